/**
 * A record that no filter delivers allocates nothing on its way through the pass: a slice over fifty thousand of them
 * leaves no more on the heap than its own few objects. One object each would be over 600 KiB.
 */
import { expect, test } from 'vitest';
import { NO_REGISTRY } from '../../../src/engine/codec/schema-source.js';
import type { SliceTask } from '../../../src/engine/scan/task.js';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { packedForThread } from '../../../src/api/msgpack.js';
import { bytesOf, guidOf, SHOP } from '../../support/filter/mixed-topic.js';
import { glueFrame } from '../../support/glue-frames.js';
import { engineKernel } from '../../support/kernel.js';
import { newRunner, planOf } from '../../support/scan/scan-harness.js';

const RECORDS = 50_000;
const ROUNDS_MAX = 200;
const GROWTH_MAX = 64 * 1024;
/** What a slice leaves for each filter, whatever number of records it passes. */
const FILTER_GROWTH_MAX = 96;
/**
 * Work that is done once for each batch leaves more or less, depending on what V8 has inlined in that process: the
 * same slice leaves between 23 and 72 kB. This allows for that, and is a sixteenth of one smallest object per record.
 */
const BATCHES_GROWTH_MAX = RECORDS;

/**
 * Heap growth of the quietest round, garbage included. Nothing is collected on purpose: a full collection drops what the
 * engine learnt, and learning it again allocates. A round in which the engine collected by itself does not count.
 */
function quietestGrowth(growthMax: number, run: () => void): number {
  let least = Infinity;
  for (let round = 0; round < ROUNDS_MAX && least >= growthMax; round += 1) {
    const before = process.memoryUsage().heapUsed;
    run();
    const growth = process.memoryUsage().heapUsed - before;
    if (growth >= 0) least = Math.min(least, growth);
  }
  return least;
}

function shared(bytes: Uint8Array): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(bytes.length);
  new Uint8Array(memory).set(bytes);
  return memory;
}

const headers = encodeHeaders([{ key: 'h', value: { kind: 'u32', value: 5 } }]);
const payloads = Array.from(
  { length: RECORDS },
  (_, offset) => `{"n":${offset},"s":"some text ${offset % 7}","deep":{"list":[1,2.5,null]}}`,
);
/** Avro, Protobuf and JSON take turns. */
const GLUE_BODIES = new Map([
  [1, '0e 02 61'],
  [3, '00 0807'],
  [4, '`{"qty":7}`'],
]);
const frames = Array.from(GLUE_BODIES, ([id, body]) => glueFrame(guidOf(id), bytesOf(body)));
const GLUE_ANSWERS = {
  answers: Array.from(GLUE_BODIES.keys(), (id) => ({
    name: `glue:${guidOf(id)}`,
    schema: { source: SHOP.get(id) ?? null, bytes: 1 },
  })),
  isFlooded: false,
};
const SEGMENTS = {
  glue: encodeIggySegment(payloads.map((_, offset) => ({ offset, headers, payload: frames[offset % frames.length]! }))),
  iggy: encodeIggySegment(payloads.map((text, offset) => ({ offset, headers, payload: Buffer.from(text) }))),
  ndjson: Buffer.from(`${payloads.join('\n')}\n`),
};

const filterOf = (expr: object) => JSON.stringify({ v: 1, evaluator_version: 1, expr, codec: 'json' });
const numbered = (op: string, value: number) => filterOf({ pred: { field: 'n', op, value: { kind: 'long', value } } });

test.each([
  ['a payload comparison', { pred: { field: 'n', op: 'lt', value: { kind: 'int', value: 0 } } }],
  ['a header', { header: { key: 'h', op: 'eq', value: { kind: 'int', value: 4 } } }],
  ['a text', { text: { field: 's', kind: 'contains', pattern: 'nothing' } }],
  ['a field that is never there', { present: 'deep.map.key' }],
])('records rejected by %s', (_, expr) => {
  expectQuiet([filterOf(expr)]);
});

test('records rejected by a thousand equalities, without being asked', () => {
  expectQuiet(Array.from({ length: 1000 }, (_, i) => numbered('eq', RECORDS + i)));
});

test.each([
  ['ranges', (i: number) => `n > ${RECORDS + i}.5`],
  ['prefixes', (i: number) => `s.startsWith("some ${i}/")`],
  ['computed texts', (i: number) => `s.lowerAscii() == "x${i}"`],
])('records rejected by three hundred %s, without being asked', (_, textOf) => {
  expectQuiet(Array.from({ length: 300 }, (_filter, i) => ({ dialect: 'cel', filter_text: textOf(i) })));
});

test('records rejected by sixteen ranges', () => {
  expectQuiet(Array.from({ length: 16 }, (_, i) => numbered('gt', RECORDS + i)));
});

test.each(['iggy', 'ndjson'] as const)('%s records rejected by forty filters that are judged in batches', (format) => {
  const filters = Array.from({ length: 40 }, (_, i) =>
    filterOf({
      all: [
        { text: { field: 's', kind: 'prefix', pattern: 'some' } },
        { pred: { field: 'n', op: 'gt', value: { kind: 'long', value: RECORDS + i } } },
      ],
    }),
  );
  const unasked = expectQuiet(filters, format, BATCHES_GROWTH_MAX);
  // So few filters stay in the kernel, whose answers spare their evaluation.
  if (engineKernel()) expect(unasked).toBeGreaterThan(0.9 * RECORDS * filters.length);
});

test("records in Glue's plain frames", () => {
  expectQuiet([{ dialect: 'cel', filter_text: 'qty > 7', codec: 'auto' }], 'glue');
});

/**
 * Runs a slice from the second record to the last but one, so that no page opens or closes in it. Returns how many
 * evaluations it was spared.
 */
function expectQuiet(filters: readonly (string | object)[], kind: keyof typeof SEGMENTS = 'iggy', allowed = 0): number {
  const segment = SEGMENTS[kind];
  const isGlue = kind === 'glue';
  const format = isGlue ? 'iggy' : kind;
  const { spec, inline } = planOf({
    v: 1,
    source: { stream: 's', topic: 't' },
    partition_id: 0,
    segments: [{ format, bytes: segment }],
    filters: filters.map((filter, i) => ({ id: `f${i}`, ...(typeof filter === 'string' ? { filter } : filter) })),
  });
  const task: SliceTask = {
    kind: 'slice',
    scanKey: 'quiet',
    spec: shared(packedForThread(spec)),
    control: new SharedArrayBuffer(16),
    inline: inline.map(shared),
    state: null,
    bounds: { recordsMax: 1, bytesMax: 2 * segment.length, timeMaxMs: 1e9 },
    deadlineAtMs: 1e9,
  };
  const runner = newRunner({ recordsBetweenChecks: 1, schemaOptions: { ...NO_REGISTRY, hasRegistry: isGlue, isGlue } });
  if (isGlue) runner.compiler.schemaCache.learn(GLUE_ANSWERS);
  const first = runner.run(task);
  if ('problem' in first) throw new Error(first.problem.detail);
  const bounds = { ...task.bounds, recordsMax: RECORDS - 2 };
  let examined = 0;
  let unasked = 0;
  const growthMax = GROWTH_MAX + filters.length * FILTER_GROWTH_MAX + allowed;
  const growth = quietestGrowth(growthMax, () => {
    const state = { ...first.ok.state, table: first.ok.state.table.slice() };
    const reply = runner.run({ ...task, bounds, state });
    examined = 'ok' in reply ? reply.ok.counters.rejected : 0;
    unasked = 'ok' in reply ? reply.ok.counters.skippedByIndex + reply.ok.counters.skippedByPrefilter : 0;
  });
  expect(examined).toBe((RECORDS - 2) * filters.length);
  expect(growth).toBeLessThan(growthMax);
  return unasked;
}
