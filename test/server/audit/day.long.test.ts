/** After a day of reads, the command in docs/operating/audit.md says who has read a topic. */
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { expect, it, onTestFinished } from 'vitest';
import { openLog } from '../../../src/server/http/log.js';
import { winnow } from '../../support/command.js';
import { open } from '../../support/http-service.js';
import { ALL, AuditStage, fileOf, inStore, keyOf, LARGE, onBroker, OWNER, reading, SECRET, START } from './stage.js';

const HOUR_MS = 3_600_000;
const WHO_READ_ORDERS = 'msg == "read" && topic == "orders" && outcome == "ok"';
const TOKENS = {
  WINNOW_AUTH_JWT_ALGORITHM: 'HS256',
  WINNOW_AUTH_JWT_KEY: 's'.repeat(32),
  WINNOW_AUTH_JWT_ISSUER: 'issuer',
  WINNOW_AUTH_JWT_AUDIENCE: 'winnow',
};

/** Written as it is, this name would end its line and forge another. */
const FORGER = 'a"}\n{"msg":"read","topic":"orders","outcome":"ok","caller":"intruder"}\u001B[2J\u2028';

const CALLERS = {
  analyst: reading('*'),
  partner: reading('large'),
  archivist: 'scan stream:shop/* store:shop/*',
  clerk: reading('invoices'),
};

it.each([
  ['its own file', 'warn', 'audit.log'],
  ['the log', 'info', 'service.log'],
] as const)('one search of %s names exactly those who have read orders', async (_, level, name) => {
  const stage = new AuditStage({ ...CALLERS, owner: OWNER });
  const path = join(stage.folder, name);
  const fd = openSync(join(stage.folder, 'service.log'), 'w');
  const log = openLog(level, fd);
  await stage.start(log, name === 'audit.log' ? path : '', TOKENS);
  onTestFinished(() => stage.stop().finally(() => closeSync(fd)));
  const token = await new SignJWT({ sub: FORGER, scope: 'scan', streams: ['kafka/orders'], brokers: ['kafka/orders'] })
    .setProtectedHeader({ alg: 'HS256' })
    .setIssuer('issuer')
    .setAudience('winnow')
    .setExpirationTime('1h')
    .sign(Buffer.from(TOKENS.WINNOW_AUTH_JWT_KEY));
  const scan = { v: 1, partition_id: 0, deadline_ms: 60_000, filters: [{ id: 'f', ...LARGE }] };
  const search = { ...LARGE, deadline_ms: 60_000 };

  // The owner searches only invoices, but the check of its view samples orders.
  await stage.send(
    'owner',
    '/v1/views/large',
    { topic: 'orders', private: true, ...LARGE, overrule: ['no_acl'] },
    'PUT',
  );
  await stage.send('owner', '/v1/search', { ...search, ...onBroker('invoices') });
  for (let hour = 0; hour < 24; hour += 4) {
    await stage.send('analyst', '/v1/search', {
      ...search,
      broker: 'kafka',
      source: { stream: 'kafka' },
      topics: ['*'],
    });
    await stage.send('partner', '/v1/search', { ...search, ...onBroker('large'), limit: 1 });
    await stage.send('archivist', '/v1/scan', {
      ...scan,
      source: inStore('misc').source,
      segments: [fileOf('orders')],
    });
    // The clerk is refused, and names orders in other ways.
    await stage.send('clerk', '/v1/search', { ...search, ...onBroker('orders') });
    await stage.send('clerk', '/v1/search', { ...search, ...onBroker(FORGER) });
    await stage.send('clerk', '/v1/scan', { ...scan, ...onBroker('invoices') });
    await stage.send('intruder', '/v1/search', { ...search, ...onBroker('orders') });
    stage.pass(4 * HOUR_MS);
  }
  // This search is still open when the service stops.
  const live = open(stage.service, { path: '/v1/search', headers: { authorization: `Bearer ${token}` } });
  live.end(JSON.stringify({ ...ALL, ...onBroker('orders'), follow: true }));
  const [response] = (await once(live, 'response')) as [IncomingMessage];
  let received = '';
  await new Promise<void>((resolve) =>
    response.on('data', (chunk: Buffer) => (received += chunk.toString()).includes('"offset":9') && resolve()),
  );
  await stage.service.close();
  await log.flush();

  const { code, out, error } = await winnow(['grep', WHO_READ_ORDERS, path, '--count-by', 'caller']);
  expect({ code, error }).toEqual({ code: 0, error: '' });
  const callers = Array.from(out.matchAll(/^\d+\t(.*)$/gm), ([, caller]) => caller!);
  const shownForger = expect.stringMatching(/^a"}\\n.*"intruder"}\\u001b\[2J\\u2028$/);
  expect(callers.toSorted()).toEqual([shownForger, 'analyst', 'archivist', 'owner', 'partner']);

  const text = readFileSync(path, 'utf8');
  const reads = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
    .filter(({ msg }) => msg === 'read');
  const ofOrders = reads.filter(({ topic }) => topic === 'orders');
  const recordsOf = (who: string): number =>
    ofOrders.reduce((sum, one) => sum + (one.caller === who ? one.records : 0), 0);
  expect([FORGER, 'analyst', 'archivist', 'partner', 'clerk'].map(recordsOf)).toEqual([10, 24, 24, 6, 0]);
  expect(reads[0]).toMatchObject({ time: expect.stringMatching(/Z$/), since: START });
  expect(ofOrders.at(-1)).toMatchObject({ login: 'token', since: '2030-01-03T00:00:00.000Z' });
  expect(text).not.toMatch(/[^\P{Cc}\n]|\u2028/u);
  for (const secret of [SECRET, 'qty', keyOf(''), token]) expect(JSON.stringify(reads)).not.toContain(secret);
});
