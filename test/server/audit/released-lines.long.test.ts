/** Users keep the audit for years, and search it by its members. Release 0.5.0 wrote `audit.log` for the reads below. */
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { AuditLine } from '../../../src/server/audit/audit.js';
import { openLog } from '../../../src/server/http/log.js';
import { winnow } from '../../support/command.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import { ALL, AuditStage, inStore, LARGE, onBroker, reading, START } from './stage.js';

const RELEASED = join(import.meta.dirname, '../../fixtures/release-0.5.0/audit.log');
const released = readFileSync(RELEASED, 'utf8');
let written: string;

beforeAll(async () => {
  const file = join(newFolder(), 'audit.log');
  copyFileSync(RELEASED, file);
  const stage = new AuditStage({ partner: reading('large') });
  await stage.start(openLog('error'), file);
  await stage.send(
    'owner',
    '/v1/views/large',
    { topic: 'orders', private: true, overrule: ['no_acl'], ...LARGE, operation_id: '1' },
    'PUT',
  );
  await stage.send('owner', '/v1/search', { ...LARGE, ...inStore('orders') }, 'POST', {
    'x-forwarded-for': '192.0.2.7',
  });
  await stage.send('owner', '/v1/search', { ...LARGE, ...inStore('orders'), invert: true });
  await stage.send('owner', '/v1/fields', inStore('invoices'));
  for (const topic of ['large', 'invoices']) await stage.send('partner', '/v1/search', { ...ALL, ...onBroker(topic) });
  await stage.send('stranger', '/v1/search', { ...ALL, ...onBroker('orders') });
  await winnow(['grep', 'true', `kafka://billing:password@${stage.service.kafkaAddress}/large?sasl=plain`]);
  await stage.stop();
  written = readFileSync(file, 'utf8');
});
afterAll(removeFolders);

/** Adds up the lines of each read, because a timer may have written one early. */
function readsIn(text: string): AuditLine[] {
  const sums = new Map<string, AuditLine>();
  for (const line of text.trimEnd().split('\n')) {
    const { records, counted = 0, ...read } = JSON.parse(line) as AuditLine;
    const sum = sums.get(JSON.stringify(read)) ?? { records: 0, counted: 0 };
    sums.set(JSON.stringify(read), { ...read, records: sum.records + records, counted: sum.counted! + counted });
  }
  return [...sums.values()];
}

it('the file of release 0.5.0 keeps its lines', () => {
  expect(written.slice(0, released.length)).toBe(released);
});

it.each(readsIn(released))('a read of $caller via $via with the outcome $outcome has the same members', (read) => {
  expect(readsIn(written.slice(released.length))).toContainEqual(expect.objectContaining(read));
});

it('an inverted search has the members that release 0.6.0 gave it', () => {
  const [read] = readsIn(readFileSync(join(RELEASED, '../../release-0.6.0/audit.log'), 'utf8'));
  expect(readsIn(written)).toContainEqual(expect.objectContaining({ ...read, time: START, since: START }));
});
