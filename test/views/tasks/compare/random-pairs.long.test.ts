/** Whenever the comparison says "no more", real scans of both definitions agree with it. */
import { expect, test } from 'vitest';
import type { Definition } from '../../../../src/server/catalog/catalog.js';
import { Refusal } from '../../../../src/core/error-codes.js';
import { Hasher } from '../../../../src/engine/rewrite/hash.js';
import { Splice } from '../../../../src/engine/rewrite/splice.js';
import { sharedCopyOf } from '../../../../src/core/copy-bytes.js';
import { partsOf, recordsOf } from '../../../../src/engine/scan/pages/plain-page.js';
import type { SliceRunner } from '../../../../src/engine/scan/slice.js';
import { CONTROL_CELLS } from '../../../../src/engine/scan/task.js';
import { packedForThread } from '../../../../src/api/msgpack.js';
import { gainsOf, saved, VIEW_SECRET, viewRunner } from '../../../support/compare.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import {
  editedView,
  PLANTED,
  type PlantedRecord,
  plantedRecord,
  randomView,
  type RandomView,
  requestOfView,
  VIEW_SCHEMA,
} from '../../../support/random/random-views.js';
import { Seeded } from '../../../support/random/seeded.js';
import { planOf, WIDE_BOUNDS } from '../../../support/scan/scan-harness.js';
import { requestOf } from '../../../support/scan/scan-requests.js';

const PAIRS = fuzzScale(3000, 100_000);
const RECORDS = 80;
const PAIRS_PER_LOG = 50;
const HASHES = /[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}/g;

/** What a reader gets of one record. */
interface Shown {
  readonly values: readonly string[];
  readonly hashes: readonly string[];
  readonly fields: readonly string[];
}

let scans = 0;

/** Returns the records of a view by their offsets. */
function read(runner: SliceRunner, definition: Definition, bytes: Uint8Array): Map<number, Shown> {
  const policy = { revision: { filter_id: 1, revision: 1 }, group: { group_id: 1, policy_generation: 1 } };
  const request = requestOf([{ format: 'kafka', bytes }], { filters: [{ id: 'f', group: 'g' }] });
  const { spec, inline, deadlineAtMs } = planOf(request, {
    resolved: new Map([[0, { policy, definition, view: 'matches' }]]),
  });
  const reply = runner.run({
    kind: 'slice',
    scanKey: String((scans += 1)),
    spec: sharedCopyOf(packedForThread({ ...spec, encoding: 'plain' })),
    control: new SharedArrayBuffer(4 * CONTROL_CELLS),
    inline: inline.map(sharedCopyOf),
    bounds: WIDE_BOUNDS,
    deadlineAtMs,
    state: null,
  });
  if ('problem' in reply) throw new Error(reply.problem.detail);
  expect(reply.ok.pages.map(({ counts }) => counts.examined)).toEqual([RECORDS]);
  const shown = recordsOf(reply.ok.pages[0]!.plain!).map((record): [number, Shown] => {
    const all = Buffer.from(record.frame).toString('latin1');
    const fields = fieldsOf(jsonIn(partsOf(record).payload));
    return [record.offset, { values: all.match(PLANTED) ?? [], hashes: all.match(HASHES) ?? [], fields }];
  });
  return new Map(shown);
}

function jsonIn(payload: Uint8Array | null | undefined): unknown {
  try {
    return JSON.parse(Buffer.from(payload ?? []).toString());
  } catch {
    return null;
  }
}

function fieldsOf(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, member]) => [name, ...fieldsOf(member).map((one) => `${name}/${one}`)]);
}

/** Returns what `after` has and `before` lacks. A hash is nothing new to a reader who got its whole text. */
function surplus(before: Shown, after: Shown, { texts }: PlantedRecord, context: string | undefined): string[] {
  const hashes = after.hashes.filter((hash) => !before.hashes.includes(hash));
  const known = texts.filter((text) => (text.match(PLANTED) ?? []).every((value) => before.values.includes(value)));
  const knownHashes = hashes.length === 0 ? [] : known.map((text) => hashOf(text, context));
  return [
    ...after.values.filter((value) => !before.values.includes(value)),
    ...after.fields.filter((field) => !before.fields.includes(field)),
    ...hashes.filter((hash) => !knownHashes.includes(hash)),
  ];
}

const out = new Splice();

function hashOf(text: string, context: string | undefined): string {
  out.begin(64);
  new Hasher(VIEW_SECRET, context).writeText(out, Buffer.from(text), 0, text.length);
  return Buffer.from(out.bytes.subarray(0, out.length)).toString();
}

/** Returns undefined for a definition that no view can have. */
function savedView(view: RandomView, runner: SliceRunner): Definition | undefined {
  try {
    return saved(requestOfView(view), runner);
  } catch (thrown) {
    if (thrown instanceof Refusal) return undefined;
    throw thrown;
  }
}

test.each([
  ['JSON', false],
  ['JSON and Avro', true],
])('a view of %s that shows no more delivers no new record, field or value', FUZZ_SUITE, (_, hasSchemas) => {
  const seed = fuzzSeed(61);
  const random = new Seeded(seed + Number(hasSchemas));
  const runner = viewRunner(hasSchemas ? [VIEW_SCHEMA] : []);
  const counts = { pairs: 0, noMore: 0, compared: 0, fitOnlyNow: 0 };
  while (counts.pairs < PAIRS) {
    const records = Array.from({ length: RECORDS }, () => plantedRecord(random, hasSchemas));
    const log = kafkaBatch({ baseOffset: 0, records });
    for (let round = 0; round < PAIRS_PER_LOG; round++) {
      const view = randomView(random);
      const next = editedView(random, random.chance(0.3) ? editedView(random, view) : view);
      const [before, after] = [savedView(view, runner), savedView(next, runner)];
      if (before === undefined || after === undefined || JSON.stringify(before) === JSON.stringify(after)) continue;
      counts.pairs++;
      if (gainsOf(before, after, hasSchemas).length > 0) continue;
      counts.noMore++;
      const about = `seed ${seed}: ${JSON.stringify(requestOfView(view))} to ${JSON.stringify(requestOfView(next))}`;
      const earlier = read(runner, before, log);
      let selected: Map<number, Shown> | undefined;
      for (const [offset, shown] of read(runner, after, log)) {
        const record = records[offset]!;
        let gained: string[];
        if (earlier.has(offset)) {
          counts.compared++;
          gained = surplus(earlier.get(offset)!, shown, record, after.beside['hash_context'] as string | undefined);
        } else {
          // The one exception: the earlier filter selected the record, and only its lists didn't fit.
          counts.fitOnlyNow++;
          const unlisted = { ...view, options: { ...view.options, keep: [], hide: [], hash: [] } };
          selected ??= read(runner, savedView(unlisted, runner)!, log);
          gained = selected.has(offset) ? [] : ['the record'];
        }
        if (gained.length > 0) expect.fail(`${about} shows ${gained.join()} of ${JSON.stringify(record)}`);
      }
    }
  }
  expect(counts.noMore / counts.pairs).toBeGreaterThan(1 / 3);
  expect(counts.compared / counts.noMore).toBeGreaterThan(10);
  // The exception is checked less closely, so it must stay one.
  expect(counts.fitOnlyNow / counts.compared).toBeLessThan(0.15);
});
