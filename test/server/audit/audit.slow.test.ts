/** How reads are added up into lines, and which names those have. */
import { expect, it, onTestFinished } from 'vitest';
import { Audit, type AuditLine, NAME_LENGTH_MAX, TALLIED_LENGTH_MAX } from '../../../src/server/audit/audit.js';
import type { Read } from '../../../src/server/audit/read.js';
import { findRecordSources } from '../../../src/server/http/audit/places.js';

const PERIOD_MS = 60_000;
const READ: Read = { caller: 'billing', login: 'key', address: '::1', via: 'scan', topic: 'orders', outcome: 'ok' };

function started() {
  const lines: AuditLine[] = [];
  let nowMs = 0;
  const clock = { nowMs: () => nowMs, unixMs: () => nowMs };
  const audit = new Audit({ periodMs: PERIOD_MS, clock, wallClock: clock, write: (line) => lines.push(line) });
  onTestFinished(() => audit.close());
  const pass = (ms: number): void => {
    nowMs += ms;
    audit.writeDue();
  };
  return { audit, lines, pass };
}

it('a read that goes on gets a line at once, then one for each period, and one at the end', async () => {
  const { audit, lines, pass } = started();
  for (let second = 0; second < 150; second++) {
    audit.note({ ...READ }, 2, 1);
    pass(1000);
  }
  await audit.close();
  expect(lines.map(({ records, counted, since }) => [records, counted, since.slice(14, 19)])).toEqual([
    [2, 1, '00:00'],
    [120, 60, '00:01'],
    [120, 60, '01:01'],
    [58, 29, '02:01'],
  ]);
});

it('a read without records gets a line, a pause gets none, and the next read is told at once', () => {
  const { audit, lines, pass } = started();
  audit.note(READ, 0);
  for (let period = 0; period < 3; period++) pass(PERIOD_MS);
  expect(lines).toEqual([{ ...READ, records: 0, since: '1970-01-01T00:00:00.000Z' }]);
  audit.note(READ, 5);
  pass(1);
  expect(lines.map(({ records }) => records)).toEqual([0, 5]);
});

it('reads that differ in any member are never added up', () => {
  const { audit, lines, pass } = started();
  const others = [{}, { caller: 'support' }, { login: 'token' }, { view: 'eu' }, { outcome: 'forbidden' }] as const;
  for (const other of others) audit.note({ ...READ, ...other }, 1);
  pass(1);
  expect(lines).toMatchObject(others.map((other) => ({ ...READ, ...other, records: 1 })));
});

it('what is noted after the end becomes a line at once', async () => {
  const { audit, lines } = started();
  await audit.close();
  audit.note(READ, 3);
  expect(lines).toMatchObject([{ records: 3 }]);
});

it('a flood of different reads is written early instead of kept, and no record is lost', async () => {
  const { audit, lines } = started();
  const readOf = (at: number): Read => ({ ...READ, filter_digest: String(at).padStart(NAME_LENGTH_MAX, '0') });
  const keptMax = Math.floor(TALLIED_LENGTH_MAX / JSON.stringify(readOf(0)).length);
  for (let at = 0; at < keptMax + 1000; at++) audit.note(readOf(at), 1);
  expect(lines).toHaveLength(1000);
  await audit.close();
  expect(new Set(lines.map(({ filter_digest }) => filter_digest)).size).toBe(keptMax + 1000);
  expect(lines.every(({ records }) => records === 1)).toBe(true);
});

it('a name that is cut or mended passes for no other, not even for one that imitates it', () => {
  const { audit, lines, pass } = started();
  const longest = 'x'.repeat(NAME_LENGTH_MAX);
  const names = [longest, `${longest}a`, `${longest}b`, `${longest.slice(1)}😀`, '\uD800', '\uD801', '\uFFFD'];
  for (const caller of names) audit.note({ ...READ, caller }, 1);
  pass(1);
  audit.note({ ...READ, caller: lines[1]!.caller }, 1);
  pass(1);
  const written = lines.map(({ caller }) => caller!);
  expect(written[0]).toBe(longest);
  expect(new Set(written).size).toBe(names.length + 1);
  expect(written.filter((name) => name.length > NAME_LENGTH_MAX + 33 || /\p{Surrogate}/u.test(name))).toEqual([]);
});

it.each([
  ['shop/orders/0/a.log', { stream: 'shop', topic: 'orders', folder: 'shop/orders/0' }],
  ['orders-2-17/a.log', { topic: 'orders-2', folder: 'orders-2-17' }],
  ['old/orders-0.9f3c-delete/a.log', { topic: 'orders', folder: 'old/orders-0.9f3c-delete' }],
  ['streams/1/topics/2/partitions/3/a.log', { stream: '1', topic: '2', folder: 'streams/1/topics/2/partitions/3' }],
  ['orders.ndjson', { folder: '.', file: 'orders.ndjson' }],
])('the stored file %s is named by its path, not by its label', (path, place) => {
  const request = { source: { stream: 'label', topic: 'label' }, segments: [{ store: 'data', path }] };
  expect(findRecordSources(request)).toEqual([{ store: 'data', ...place }]);
});
