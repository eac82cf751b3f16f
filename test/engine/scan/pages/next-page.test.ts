/** A request for the next page reuses what the worker prepared for the one before, unless anything else has changed. */
import { expect, it } from 'vitest';
import { sharedCopyOf } from '../../../../src/core/copy-bytes.js';
import { bindingOf } from '../../../../src/engine/scan/compile/binding.js';
import { noCounters } from '../../../../src/engine/scan/counters.js';
import type { FilterEntrySpec, ScanSpec } from '../../../../src/engine/scan/plan/spec.js';
import { inlineSource } from '../../../../src/engine/source/inline.js';
import { packedForThread } from '../../../../src/api/msgpack.js';
import { newRunner, planOf, scanned } from '../../../support/scan/scan-harness.js';

const bytes = Buffer.from('{"a":1}\n'.repeat(5));
const textOf = (path: string): string =>
  JSON.stringify({ v: 1, evaluator_version: 1, expr: { present: path }, codec: 'json' });
const request = {
  v: 1,
  source: { stream: 's', topic: 't' },
  partition_id: 0,
  segments: [{ format: 'ndjson', bytes }],
  filters: [{ id: 'f', filter_text: textOf('a') }],
  count: 2,
};
const { spec } = planOf(request);
const { compiler } = newRunner();
let scans = 0;

function entryOf(filter: Partial<FilterEntrySpec>, more: Partial<ScanSpec> = {}) {
  const encoded = packedForThread({ ...spec, filters: [{ ...spec.filters[0], ...filter }], ...more });
  return compiler.compiled(String(scans++), sharedCopyOf(encoded), noCounters()).entries[0];
}

it('another start keeps the compiled filter', () => {
  expect(entryOf({ start: { at: 'offset', offset: 3, pointer: '/start' } }, { requestId: 'next' }).lowered).toBe(
    entryOf({}).lowered,
  );
});

it('another source, filter or policy does not', () => {
  const first = entryOf({});
  for (const source of [{ stream: 'x' }, { topic: 'x' }, { generation: 'x' }, { partitionId: 1 }]) {
    expect(bindingOf({ ...spec, ...source }, entryOf({}, source))).toMatchObject(source);
  }
  expect(entryOf({ text: textOf('b') })).not.toEqual(first);
  for (const generation of [1, 2]) {
    const group = { group_id: 1, policy_generation: generation };
    expect(entryOf({ resolved: { group } })).toMatchObject({ policy: { policy: group } });
  }
  expect(() => entryOf({ expectDigest: '0'.repeat(64) })).toThrow('expect_digest');
});

it('each page opens its segment once, and closes it', () => {
  const events: string[] = [];
  const runner = newRunner({
    openSegment() {
      events.push('open');
      return Object.assign(inlineSource(bytes), { close: () => void events.push('close') });
    },
  });
  const { continuation } = scanned([runner], request).pages[0]!;
  expect(scanned([runner], { ...request, start: { continue: continuation } }).pages[0]!.next_scan_offset).toBe(4);
  expect(events).toEqual(['open', 'close', 'open', 'close']);
});
