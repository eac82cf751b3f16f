/** Revocation lists in `http.tls_ca`, and CAs that are removed from that file while the service runs. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type TLSSocket } from 'node:tls';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { Revocations } from '../../../../src/config/revocations.js';
import { type Identity, issueIdentity, revocationList } from '../../../support/certificates.js';
import { serviceWith, stopServices } from '../../../support/http-service.js';
import { askSecurely, HttpTls } from '../../../support/http-tls.js';

afterEach(stopServices);

const tls = new HttpTls();
const issue = (name: string, issuer?: Identity): Identity => issueIdentity(tls.folder, name, `/CN=${name}`, issuer);
const pemOf = (...identities: Identity[]): string => identities.map(({ cert }) => readFileSync(cert)).join('');

const [root, other] = [issue('root'), issue('other')];
const brokers = issue('brokers', root);
/** Each caller's chain, as the caller sends it. */
const CALLERS = {
  stolen: [issue('stolen', brokers), brokers],
  broker: [issue('broker', brokers), brokers, root],
  direct: [issue('direct', root)],
  stranger: [issue('stranger', other)],
} satisfies Record<string, Identity[]>;
const STOLEN = revocationList(brokers, [CALLERS.stolen[0]!]);
const FILE = join(tls.folder, 'callers.pem');

async function start(content: string) {
  writeFileSync(FILE, content);
  const service = await serviceWith({ ...tls.oneWay, WINNOW_HTTP_TLS_CA: FILE });
  const optionsOf = (chain: Identity[]) => ({ ...tls.showing(chain[0]), cert: pemOf(...chain) });
  const get = (chain: Identity[]) => askSecurely(`${service.address}/stats`, optionsOf(chain));
  return {
    get,
    async admitted(): Promise<string[]> {
      const replies = await Promise.all(Object.values(CALLERS).map(get));
      return Object.keys(CALLERS).filter((_, at) => replies[at]!.status === 200);
    },
    change(text: string): Promise<void> {
      writeFileSync(FILE, text);
      return service.renewFiles();
    },
    async open(chain: Identity[]): Promise<TLSSocket> {
      const socket = connect(service.port, '127.0.0.1', optionsOf(chain)).on('error', () => undefined);
      onTestFinished(() => void socket.destroy());
      expect(await statusOver(socket)).toBe(200);
      return socket;
    },
    faults: (): string[] => service.lines.flatMap((line) => (line['fault'] as string) ?? []),
  };
}

async function statusOver(socket: TLSSocket): Promise<number> {
  socket.write('HEAD /stats HTTP/1.1\r\nHost: x\r\n\r\n');
  return Number(String(await once(socket, 'data')).split(' ')[1]);
}

const EXPIRED = '-crl_lastupdate 20200101000000Z -crl_nextupdate 20200102000000Z';

it.each([
  ['no list', pemOf(root, other), ['stolen', 'broker', 'direct', 'stranger']],
  ['an empty list', pemOf(root) + revocationList(root, []), ['stolen', 'broker', 'direct']],
  ['a list of only one of its CAs', pemOf(root, other) + STOLEN, ['broker', 'direct', 'stranger']],
  ['an intermediate CA without its root', STOLEN + pemOf(brokers), ['broker']],
  ['two lists', pemOf(root) + STOLEN + revocationList(root, CALLERS.direct), ['broker']],
  ['an expired list', pemOf(root) + revocationList(root, CALLERS.direct, EXPIRED), ['stolen', 'broker']],
  ['a revoked CA that callers send', pemOf(root) + revocationList(root, [brokers]), ['direct']],
  ['a revoked CA of its own', pemOf(brokers, other) + revocationList(root, [brokers]), ['stranger']],
  [
    "another CA's list with a caller's serial number",
    pemOf(root) + revocationList(other, CALLERS.direct),
    ['stolen', 'broker', 'direct'],
  ],
])('a file with %s admits the right callers', async (_what, content, names) => {
  const { admitted, faults } = await start(content);
  expect([await admitted(), faults()]).toEqual([names, []]);
});

it('tells a revoked caller why it is refused', async () => {
  const { get } = await start(pemOf(root) + STOLEN);
  expect(JSON.parse((await get(CALLERS.stolen)).text)).toMatchObject({
    code: 'forbidden',
    detail: expect.stringContaining('CERT_REVOKED'),
  });
});

it("a forged copy of a revoked CA doesn't stand in for that CA", () => {
  const revocations = new Revocations(pemOf(root) + revocationList(root, [brokers]));
  const [leaf, real] = CALLERS.stolen.map((identity) => new X509Certificate(pemOf(identity)));
  const forged = Buffer.from(real!.raw);
  forged[forged.indexOf(real!.serialNumber, 0, 'hex') + 5]! ^= 1;
  expect(leaf!.verify(new X509Certificate(forged).publicKey)).toBe(true);
  expect(revocations.admits([leaf!.raw, forged, real!.raw])).toBe(false);
});

it("doesn't start with a list that is cut off", async () => {
  await expect(start(pemOf(root) + STOLEN.slice(0, 150))).rejects.toThrow(/X509 CRL at line \d+ cut off/);
});

it('closes the connection of a caller that a new list revokes, and no other', async () => {
  const { admitted, change, open } = await start(pemOf(root));
  const [stolen, broker] = await Promise.all([open(CALLERS.stolen), open(CALLERS.broker)]);
  await Promise.all([change(pemOf(root) + STOLEN), once(stolen, 'close')]);
  expect([await statusOver(broker), await admitted()]).toEqual([200, ['broker', 'direct']]);
  await change(pemOf(root));
  expect(await admitted()).toEqual(['stolen', 'broker', 'direct']);
});

it.each([
  ['is empty', '', []],
  ['has only a damaged CA', pemOf(brokers).slice(0, 200), []],
  ['has one CA cut off, and lacks the other', pemOf(root).slice(0, 200), ['broker', 'direct']],
  ['has the old list cut off', pemOf(root, other) + STOLEN.slice(0, 150), ['broker', 'direct', 'stranger']],
  [
    'has a CA cut off, and a new list',
    revocationList(root, CALLERS.direct) + pemOf(other, root).slice(0, -200),
    ['broker', 'stranger'],
  ],
])('if a new file %s, only its removals and revocations count', async (_what, content, names) => {
  const before = pemOf(root, other) + STOLEN;
  const { admitted, change, faults } = await start(before);
  await change(content);
  expect([await admitted(), faults().length]).toEqual([names, 1]);
  await change(before);
  expect(await admitted()).toEqual(['broker', 'direct', 'stranger']);
});
