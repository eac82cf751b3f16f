/** A server that is down or refuses our login gives exit code 2. Code 1 would blame the filter, or say "no match". */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { runHere } from '../../cli/run-here.js';
import { type Ended, MAIN, winnow } from '../../support/command.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { releaseTest } from '../../support/release-test.js';

const GOOD = '--where a==1';
const NAMED = `${GOOD} --codec avro --schema-ref 1`;

const OF_SERVICE = [
  'group list',
  'group show s t g',
  `group create s t g ${GOOD}`,
  `group configure s t g ${GOOD}`,
  'group test s t g --payload FOLDER/record',
  'group preview s t g',
  'view list',
  `view create v --topic t ${GOOD}`,
  `view change v ${GOOD}`,
  `view preview v ${GOOD}`,
  'filter list',
  `filter register f ${GOOD}`,
  `index build s t --store s --partition 0 ${GOOD}`,
  'kafka check',
  'export',
  'apply FOLDER/catalog.toml --dry-run --exit-code',
].map((command) => `${command} --address http://SERVER`);

const OF_REGISTRY = [
  `validate ${NAMED}`,
  `test ${NAMED} --payload FOLDER/record`,
  `test ${GOOD} --payload FOLDER/record --fault-policy drop`,
  `scan LOG ${GOOD} --fault-policy drop`,
  `preview LOG ${GOOD} --fault-policy drop`,
  `diff LOG ${GOOD} --with-where a==2`,
  'grep a==1 LOG',
  'grep -q a==1 LOG',
  'fields LOG',
].map((command) => `${command} --schema-registry http://SERVER`);

const OF_BROKER = [
  'grep a==1 kafka://SERVER/t',
  'grep -q a==1 kafka://SERVER/t/0',
  `scan kafka://SERVER/t ${GOOD}`,
  `preview kafka://SERVER/t ${GOOD}`,
  `diff kafka://SERVER/t ${GOOD} --with-where a==2`,
  'fields kafka://SERVER/t',
  'topics kafka://SERVER/t',
];

const OF_CATALOG = ['check', 'backup FOLDER/backup', 'new-epoch'].map(
  (verb) => `catalog ${verb} --catalog postgres://ann@SERVER/winnow?sslmode=disable`,
);

/** It names a schema. */
const RECORD = Buffer.of(0, 0, 0, 0, 1, 2);
const LOG = '00000000000000000000.log';

let folder: string;
const servers: Server[] = [];

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-outages-'));
  writeFileSync(join(folder, 'record'), RECORD);
  writeFileSync(join(folder, LOG), kafkaBatch({ baseOffset: 0, records: [{ value: RECORD }] }));
  writeFileSync(join(folder, 'catalog.toml'), '');
});

afterAll(() => {
  for (const server of servers) server.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

/** Starts a server that answers each request with this status, hangs up on everyone, or hangs. Returns its address. */
async function serverThat(does: number | 'hangs up' | 'hangs'): Promise<string> {
  const server = createServer((_, reply) => {
    if (does === 'hangs up') reply.destroy();
    else if (does !== 'hangs') reply.writeHead(does).end();
  });
  server.on('clientError', (_, socket) => does === 'hangs' || socket.destroy());
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns the command with what it said, unless it exits with 2 and a message that is no stack. */
async function faultsOf(command: string, server: string, run: (words: string[]) => Promise<Ended>): Promise<string[]> {
  const filled = command.replace('SERVER', server).replace(' LOG', ` FOLDER/${LOG}`);
  const { code, out, error } = await run(filled.split(' ').map((word) => word.replace('FOLDER', folder)));
  return code === 2 && error !== '' && !error.includes('\n    at ') ? [] : [`${command}: ${code} ${out}${error}`];
}

/** The commands retry for some seconds, so they run side by side. */
async function expectTrouble(commands: readonly string[], server: string): Promise<void> {
  expect((await Promise.all(commands.map((command) => faultsOf(command, server, winnow)))).flat()).toEqual([]);
}

it.each(OF_SERVICE)('after a refused login: %s', async (command) => {
  expect(await faultsOf(command, await serverThat(401), runHere)).toEqual([]);
});

releaseTest('if the registry refuses the login', async () => expectTrouble(OF_REGISTRY, await serverThat(401)));

releaseTest('if the broker refuses to describe the topic', async () => {
  const broker = await AdminBroker.start();
  onTestFinished(() => broker.stop());
  broker.denied.add('Metadata');
  await expectTrouble(OF_BROKER, broker.address);
});

releaseTest('if the server is down', async () =>
  expectTrouble(
    [OF_SERVICE[0]!, ...OF_REGISTRY.slice(0, 3), ...OF_BROKER, ...OF_CATALOG],
    await serverThat('hangs up'),
  ),
);

releaseTest('if the server never answers', async () =>
  expectTrouble([...OF_REGISTRY.slice(0, 3), ...OF_BROKER.slice(1, 4), OF_CATALOG[0]!], await serverThat('hangs')),
);

releaseTest('after an error that nobody catches', () => {
  const crash = 'data:text/javascript,process.once("beforeExit", () => { throw new Error("lost") })';
  expect(spawnSync(process.execPath, ['--import', crash, MAIN, '--version']).status).toBe(2);
});
