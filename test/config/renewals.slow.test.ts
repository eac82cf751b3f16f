/** Files that change while they are in use, and new connections to brokers afterwards. */
import { once } from 'node:events';
import { copyFileSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import type { BrokerSettings } from '../../src/config/broker-url.js';
import { followBrokers } from '../../src/config/followed-tls.js';
import type { IggySettings } from '../../src/config/iggy-url.js';
import { loadConfig } from '../../src/config/load.js';
import { Renewals } from '../../src/config/renewals.js';
import { readTlsFiles } from '../../src/config/tls-files.js';
import { IggyServer } from '../../src/connectors/iggy/server.js';
import { Cluster } from '../../src/connectors/kafka/client/cluster.js';
import { VERSIONS } from '../../src/connectors/kafka/client/requests.js';
import { makeIdentity } from '../support/certificates.js';
import { IggyStandIn } from '../support/iggy/stand-in.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';
import { publish } from '../support/secret-volume.js';

afterAll(removeFolders);

const made = newFolder();
const [OLD, NEW] = ['old', 'new'].map((name) => makeIdentity(made, name));
const pairOf = ({ cert, key }: typeof OLD) => ({ cert: readFileSync(cert), key: readFileSync(key) });

function logged() {
  const lines: string[] = [];
  const renewals = new Renewals({
    info: () => lines.push('renewed'),
    warn: (fields) => lines.push((fields as { fault: string }).fault),
  });
  return { lines, renewals };
}

function followedPair() {
  const [folder, { lines, renewals }] = [newFolder(), logged()];
  publish(folder, pairOf(OLD));
  const paths = { cert: join(folder, 'cert'), key: join(folder, 'key') };
  const files = renewals.follow('pair', (read) => readTlsFiles('pair', paths, read));
  return { folder, paths, files, lines, renewals };
}

it.each<[string, (folder: string) => void]>([
  ['a swap of ..data', (folder) => publish(folder, pairOf(NEW))],
  ['a write in place', (folder) => ['cert', 'key'].forEach((name) => copyFileSync(NEW[name], join(folder, name)))],
  [
    'a rename',
    (folder) => {
      for (const name of ['cert', 'key']) {
        copyFileSync(NEW[name], join(folder, 'next'));
        renameSync(join(folder, 'next'), join(folder, name));
      }
    },
  ],
])('loads a pair after %s, and logs that once', async (_, renew) => {
  const { folder, files, lines, renewals } = followedPair();
  renew(folder);
  await Promise.all([renewals.check(), renewals.check()]);
  expect(files.value).toEqual(pairOf(NEW));
  expect(lines).toEqual(['renewed']);
});

it('does nothing if the same content is written again', async () => {
  const { folder, lines, renewals } = followedPair();
  publish(folder, pairOf(OLD));
  await renewals.check();
  expect(lines).toEqual([]);
});

it.each<[string, (path: string) => void]>([
  ["isn't that of the first certificate", (path) => copyFileSync(NEW.cert, path)],
  ["can't be read (ENOENT)", (path) => rmSync(path)],
  ['has no certificate', (path) => writeFileSync(path, '')],
])('keeps the old pair with one warning, "%s", until the files are right', async (fault, spoil) => {
  const { paths, files, lines, renewals } = followedPair();
  spoil(paths.cert);
  await renewals.check();
  await renewals.check();
  expect(files.value).toEqual(pairOf(OLD));
  expect(lines).toEqual([expect.stringContaining(fault)]);
  expect(renewals.faults.get('pair')).toContain(fault);
  copyFileSync(NEW.key, paths.key);
  copyFileSync(NEW.cert, paths.cert);
  await renewals.check();
  expect(files.value).toEqual(pairOf(NEW));
  expect(renewals.faults.get('pair')).toBeUndefined();
});

it('refuses authorities that are cut off, which Node would take', async () => {
  const [ca, { lines, renewals }] = [join(newFolder(), 'ca'), logged()];
  copyFileSync(OLD.cert, ca);
  const files = renewals.follow('ca', (read) => readTlsFiles('ca', { ca }, read));
  writeFileSync(ca, `${readFileSync(NEW.cert)}${readFileSync(OLD.cert)}`.slice(0, -100));
  await renewals.check();
  expect(files.value.ca).toEqual(readFileSync(OLD.cert));
  expect(lines).toEqual([expect.stringContaining('cut off')]);
});

it('waits until the files rest, so a pair that changes in two steps causes no warning', async () => {
  const { paths, lines, renewals } = followedPair();
  for (const name of ['cert', 'key']) {
    copyFileSync(NEW[name], paths[name]);
    await renewals.check(true);
  }
  expect(lines).toEqual([]);
  await renewals.check(true);
  expect(lines).toEqual(['renewed']);
});

it('checks by itself until it is stopped', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const { folder, lines, renewals } = followedPair();
  renewals.start();
  publish(folder, pairOf(NEW));
  await vi.waitFor(() => {
    vi.runOnlyPendingTimers();
    expect(lines).toEqual(['renewed']);
  }, 30_000);
  renewals.stop();
  await renewals.check();
  expect(vi.getTimerCount()).toBe(0);
});

it("a new connection to Kafka has the last pair and authority that loaded, also in another of the broker's clients", async () => {
  const folder = newFolder();
  const shown: unknown[] = [];
  const trusted = [OLD, NEW].map(({ cert }) => readFileSync(cert));
  const server = createServer({ ...pairOf(OLD), ca: trusted, requestCert: true }, (socket) => {
    shown.push(socket.getPeerCertificate().subject.CN);
    socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  publish(folder, { ...pairOf(OLD), ca: trusted[0] });
  const query = ['ca', 'cert', 'key'].map((name) => `${name}=${folder}/${name}`).join('&');
  const url = `kafkas://localhost:${(server.address() as AddressInfo).port}?${query}`;
  const config = loadConfig('', { WINNOW_BROKERS_MAIN: url });
  const settings = config.brokers['main'] as BrokerSettings;
  const { lines, renewals } = logged();
  followBrokers(config, renewals);
  const [one, other] = [new Cluster('main', settings), new Cluster('main', settings)];
  const connect = (cluster: Cluster) => cluster.send(settings.addresses[0], VERSIONS).catch(String);

  await connect(one);
  server.setSecureContext({ ...pairOf(NEW), ca: trusted });
  expect(await connect(one)).toContain('ca=FILE');
  publish(folder, { ...pairOf(NEW), ca: trusted[1] });
  await connect(one);
  publish(folder, { ...pairOf(NEW), key: readFileSync(OLD.key), ca: trusted[1] });
  await connect(other);
  expect(shown).toEqual(['old', 'new', 'new']);
  expect(lines).toEqual(['renewed', expect.stringContaining("isn't that of the first certificate")]);
});

it('a new connection to Iggy trusts a renewed authority, also without a service that checks', async () => {
  const standIn = await IggyStandIn.start({ tls: NEW });
  onTestFinished(() => standIn.close());
  const ca = join(newFolder(), 'ca');
  copyFileSync(OLD.cert, ca);
  const { brokers } = loadConfig('', { WINNOW_BROKERS_MAIN: standIn.url().replace(NEW.cert, ca) });
  const server = new IggyServer('main', brokers['main'] as IggySettings);
  onTestFinished(() => server.close());
  await expect(server.listed({ stream: 's', topic: 't' })).rejects.toThrow('ca=FILE');
  copyFileSync(NEW.cert, ca);
  expect(await server.listed({ stream: 's', topic: 't' })).toBeNull();
});
