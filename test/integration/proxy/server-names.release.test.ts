/** Real clients read a view on real brokers through one TLS port. nss_wrapper leads their host names to loopback. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { CheckReport } from '../../../src/cli/admin/kafka-report.js';
import { makeIdentity } from '../../support/certificates.js';
import { MAIN } from '../../support/command.js';
import { NSS_WRAPPER } from '../../support/installed.js';
import { FRANZ, JAVA, LIBRDKAFKA } from '../clients/clients.js';
import { linesOf, Reader } from '../clients/reader.js';
import { run } from '../deploy/host.js';
import { eventually, isWanted, Scene } from './scene.js';

const TIMEOUT_MS = 600_000;
const BOOTSTRAP = 'kafka.winnow.test';
const NAMES = [1, 2, 3, 4].map((node) => `broker-${node}.winnow.test`);
/** They choose TLS 1.3, so one is held to 1.2. */
const CLIENTS = [
  JAVA,
  { ...JAVA, settings: ['ssl.protocol=TLSv1.2', 'ssl.enabled.protocols=TLSv1.2'] },
  LIBRDKAFKA,
  FRANZ,
];

it(
  'Java, librdkafka and franz-go read from three brokers, from a fourth that joins, and after a restart',
  { timeout: TIMEOUT_MS },
  async () => {
    const scene = await Scene.start({ brokers: 3 });
    onTestFinished(() => scene.stop(), TIMEOUT_MS);
    const [port] = scene.ports;
    const hosts = join(scene.folder, 'hosts');
    writeFileSync(hosts, [BOOTSTRAP, ...NAMES].map((name) => `127.0.0.1 ${name}\n`).join(''));
    // Go asks the C library for a name only if it is told to.
    const env = { LD_PRELOAD: NSS_WRAPPER, NSS_WRAPPER_HOSTS: hosts, GODEBUG: 'netdns=cgo' };
    const { cert, key } = makeIdentity(scene.folder, 'proxy', 2, ['*.winnow.test']);
    const settings = {
      WINNOW_KAFKA_PORTS: '',
      WINNOW_KAFKA_SERVER_NAMES: 'broker-{node}.winnow.test',
      WINNOW_KAFKA_ADVERTISED_HOST: BOOTSTRAP,
      WINNOW_KAFKA_TLS_CERT: cert,
      WINNOW_KAFKA_TLS_KEY: key,
    };
    await scene.listen(settings);
    const base = await scene.topic(4);
    const view = await scene.view(base);

    /** Moves each partition to its node, and writes to all. Returns the view's lines from its start. */
    async function writeOn(leaders: readonly number[]): Promise<string[]> {
      for (const [partition, node] of leaders.entries())
        await scene.official.move({ topic: base.name, partition, nodes: [node] });
      await eventually(async () => expect(await scene.official.leaders(base.name)).toEqual(leaders));
      await scene.write(base, '..x.x');
      return linesOf(view.name, (await scene.log(base)).records.filter(isWanted));
    }

    const onThree = await writeOn([1, 2, 3, 3]);
    const readers = CLIENTS.map(
      (client, at) => new Reader(client, `${BOOTSTRAP}:${port}`, view.name, `group-${at}`, { ca: cert, env }),
    );
    onTestFinished(async () => void (await Promise.all(readers.map((reader) => reader.stop('SIGKILL')))));
    for (const reader of readers) await reader.expectLines(onThree);

    await scene.addBrokers(1);
    const onFour = await writeOn([1, 2, 3, 4]);
    for (const reader of readers) await reader.expectLines(onFour);

    // Clients log the lost connections, and may repeat what they hadn't committed.
    await scene.listen(settings);
    const afterRestart = await writeOn([1, 2, 3, 4]);
    expect(afterRestart).toHaveLength(24);
    for (const reader of readers)
      await eventually(() => expect([...new Set(reader.lines)], reader.errors.join('\n')).toEqual(afterRestart));

    const check = [process.execPath, MAIN, 'kafka', 'check', '--json', '--address', scene.httpAddress];
    const report: CheckReport = JSON.parse(await run(check, { env: { ...env, NODE_EXTRA_CA_CERTS: cert } }));
    expect(report).toMatchObject({
      bootstrap_servers: `${BOOTSTRAP}:${port}`,
      brokers: NAMES.map((name) => ({ advertised: `${name}:${port}` })),
      problems: [],
    });
  },
);
