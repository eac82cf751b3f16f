/**
 * Whole scans of recorded Kafka partitions whose files were cut or changed. A scan returns the right records, or those before the
 * damage and an error that names the file and the byte. Only the last batch of the newest file may count as not written yet.
 */
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { type Problem, problemOf } from '../../../src/core/error-codes.js';
import { openSegmentSource } from '../../../src/engine/scan/segment-place.js';
import { HEAD_BYTES, RECORDS_AT } from '../../../src/engine/segment/kafka/layout.js';
import type { Isolation } from '../../../src/engine/source/files/listed-partition.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import { FUZZ_SUITE, fuzzSample, fuzzScale, fuzzSeed, testSize } from '../../support/fuzz-mode.js';
import { type StoredBatch, storedBatches } from '../../support/kafka/kafka-drain.js';
import { expectedOf, KAFKA_PARTITIONS } from '../../support/kafka/kafka-fixtures.js';
import { EVERYTHING } from '../../support/kafka/kafka-pages.js';
import { layOut } from '../../support/kafka/kafka-stores.js';
import { newKernel } from '../../support/kernel.js';
import { listed } from '../../support/segment/listed-partition.js';
import { newRunner, planOf, runPlan } from '../../support/scan/scan-harness.js';
import { Seeded } from '../../support/random/seeded.js';

const seed = fuzzSeed(5);
const root = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-kafka-fuzz-')));
afterAll(() => rmSync(root, { recursive: true }));

const PARTITIONS = KAFKA_PARTITIONS.map((recorded) => {
  const { store, folder, topic } = layOut(join(root, recorded.name), recorded.name);
  // A broker always keeps these files; most recordings have their numbers in `case.json`.
  writeFileSync(join(store, 'replication-offset-checkpoint'), `0\n1\n${topic} 0 ${recorded.highWatermark}\n`);
  writeFileSync(join(store, 'log-start-offset-checkpoint'), `0\n1\n${topic} 0 ${recorded.logStart}\n`);
  // This brings back the segments that are in tiered storage.
  for (const { baseOffset, bytes } of recorded.segments) writeFileSync(join(folder, fileNameOf(baseOffset)), bytes);
  return { ...recorded, store, folder, topic };
});
const stores = new Stores(Object.fromEntries(PARTITIONS.map(({ name, store }) => [name, { folder: store }])));
const runners = [newKernel(), undefined].map((kernel) =>
  newRunner({ kernel, openSegment: (...segment) => openSegmentSource(stores, ...segment) }),
);

interface Reading {
  readonly isolation: Isolation;
  readonly offset: number;
  readonly engine: number;
}

interface Outcome {
  readonly records: readonly { readonly offset: number }[];
  readonly problem: Problem | undefined;
}

describe.each(PARTITIONS)(`$name (seed ${seed})`, FUZZ_SUITE, (recorded) => {
  const { name, store, folder, topic, segments } = recorded;
  const random = new Seeded(seed);

  function scan({ isolation, offset, engine }: Reading): Outcome {
    const start = { offset };
    const source = { stream: 'data', topic };
    const request = { v: 1, source, partition_id: 0, store: name, filters: EVERYTHING, start, count: 1000, isolation };
    try {
      const found = listed(new Stores({ data: { folder: store } }), `data/${topic}/0`, { starts: [start], isolation });
      const options = { encoding: 'json', partition: { ...found, store: name } } as const;
      const result = runPlan([runners[engine]!], planOf(request, options), options);
      if ('problem' in result) return { records: [], problem: result.problem };
      return { records: result.pages.flatMap((page) => page.records as Outcome['records']), problem: result.damage };
    } catch (thrown) {
      return { records: [], problem: problemOf(thrown) };
    }
  }

  const whole = {
    committed: scan({ isolation: 'committed', offset: 0, engine: 0 }).records,
    uncommitted: scan({ isolation: 'uncommitted', offset: 0, engine: 0 }).records,
  };

  /** What is wrong with a scan while a file holds `bytes`. Records from `unwritten` on may be left out without an error. */
  function flawOf(index: number, bytes: Uint8Array, unwritten: number): string | undefined {
    const file = fileNameOf(segments[index]!.baseOffset);
    const reading: Reading = {
      isolation: random.chance(0.5) ? 'committed' : 'uncommitted',
      offset: random.chance(0.5) ? 0 : random.below(recorded.highWatermark),
      engine: random.below(runners.length),
    };
    writeFileSync(join(folder, file), bytes);
    const { records, problem } = scan(reading);
    writeFileSync(join(folder, file), segments[index]!.bytes);
    const right = whole[reading.isolation].filter(({ offset }) => offset >= reading.offset);
    const flaw = (what: string): string => `${what} (${file}, ${Object.values(reading).join(' ')})`;
    if (!isDeepStrictEqual(records, right.slice(0, records.length))) return flaw('wrong records');
    if (problem !== undefined) {
      return problem.detail.includes(file) && /byte \d+/.test(problem.detail) ? undefined : flaw(problem.detail);
    }
    // A transaction whose marker is not written yet holds back the records before that, too.
    const isHeldBack = reading.isolation === 'committed' && recorded.aborted.length > 0 && unwritten < Infinity;
    const missing = right[records.length]?.offset ?? Infinity;
    return missing >= unwritten || isHeldBack ? undefined : flaw(`silent from offset ${missing} on`);
  }

  const batches = segments.flatMap(({ bytes }, index) => storedBatches(bytes).map((batch) => ({ ...batch, index })));
  const isNewest = (index: number): boolean => index === segments.length - 1 && name !== 'tiered';

  /** True where the batch now lies in a gap that compaction left. Nothing in the log tells that from a right offset. */
  function movedIntoGap(at: number, moved: StoredBatch | undefined): boolean {
    if (moved === undefined || moved.firstOffset === batches[at]!.firstOffset) return false;
    const next = batches[at + 1]?.firstOffset ?? recorded.highWatermark;
    return moved.firstOffset > (batches[at - 1]?.lastOffset ?? -1) && moved.lastOffset < next;
  }

  it('is read whole', () => {
    for (const isolation of ['committed', 'uncommitted'] as const) {
      const expected = expectedOf(recorded, isolation === 'committed');
      expect(whole[isolation]).toMatchObject(expected.map(({ offset }) => ({ offset })));
    }
  });

  it('gives the right records or names the place, wherever a file is cut', () => {
    const flaws: string[] = [];
    for (const { index, start, next, firstOffset } of fuzzSample(batches, 5)) {
      // An older file that is cut between two batches looks like a compacted one.
      const every = Array.from({ length: next - start }, (_, at) => start + at).slice(isNewest(index) ? 0 : 1);
      for (const cut of testSize === 'fuzz' ? every : [every[0]!, every[random.below(every.length)]!]) {
        const flaw = flawOf(index, segments[index]!.bytes.subarray(0, cut), isNewest(index) ? firstOffset : Infinity);
        if (flaw !== undefined) flaws.push(`cut at ${cut}: ${flaw}`);
      }
    }
    expect(flaws).toEqual([]);
  });

  it('gives the right records or names the place, whichever byte is changed', () => {
    const flaws: string[] = [];
    for (let round = 0; round < fuzzScale(120, 3000); round += 1) {
      const which = random.below(batches.length);
      const { index, start, next, firstOffset } = batches[which]!;
      // Mostly in the header, whose first bytes no checksum covers.
      const at = random.below(Math.min([HEAD_BYTES, RECORDS_AT, Infinity][round % 3]!, next - start));
      const change = random.chance(0.5) ? 1 << random.below(8) : 1 + random.below(255);
      const { bytes } = segments[index]!;
      const changed = bytes.with(start + at, bytes[start + at]! ^ change);
      if (movedIntoGap(which, storedBatches(changed.subarray(start, next))[0])) continue;
      const flaw = flawOf(index, changed, isNewest(index) && which === batches.length - 1 ? firstOffset : Infinity);
      if (flaw !== undefined) flaws.push(`byte ${start} + ${at} ^ ${change}: ${flaw}`);
    }
    expect(flaws).toEqual([]);
  });
});
