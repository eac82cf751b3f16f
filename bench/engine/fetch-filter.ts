/**
 * The Kafka listener's filtering of fetches, on a real worker but without sockets: what eight groups save by sharing passes, and
 * what one group costs. Each filter selects about 5 %. The times are processor times of the whole process.
 */
import { compressFrameSync } from 'lz4-napi';
import { loadConfig } from '../../src/config/load.js';
import type { Compression } from '../../src/views/tasks/fetch/fetch-task.js';
import { PROCESS_CLOCK } from '../../src/core/clock.js';
import { ScanPool } from '../../src/server/pool/scan-pool.js';
import { NO_METRICS } from '../../src/server/run/run-metrics.js';
import { sharedCopyOf } from '../../src/server/run/slice-driver.js';
import { type Runtime, startRuntime } from '../../src/app/runtime.js';
import type { ResolvedEntry } from '../../src/engine/scan/plan/plan-resolved.js';
import { kafkaBatch } from '../../test/support/kafka/kafka-writer.js';
import { workerModules } from '../../test/support/kernel.js';
import { selectivityFilter } from '../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../test/support/datasets/orbit.js';
import { type Case, type CaseResult, Checksum, measure, type Side } from '../support/harness.js';
import type { Part } from './micro/parts.js';
import { ownNanoseconds } from '../../test/support/process-usage.js';

const GROUPS = 8;
const STAYS = new AbortController().signal;
const LZ4 = [3, (bytes: Uint8Array) => compressFrameSync(Buffer.from(bytes))] as const;

/** A consumer that is catching up, and two at the end of the log. */
const SHAPES = [
  { fetches: 40, batches: 15, records: 100 },
  { fetches: 300, batches: 1, records: 100 },
  { fetches: 1000, batches: 1, records: 1 },
];
type Shape = (typeof SHAPES)[number];

const nameOf = ({ batches, records }: Shape): string =>
  `Filtering fetches of ${batches * records} for ${GROUPS} groups`;

export function fetchFilterPart(scale: number): Part {
  return {
    key: 'kernel: fetch filter',
    names: SHAPES.map(nameOf),
    async run({ rounds, warmups, only }) {
      const runtime = await startRuntime({
        config: loadConfig('', {}),
        workers: 1,
        modules: workerModules,
        schemas: [],
        continuationKeys: [new Uint8Array(32)],
        cacheBytesMax: 64 * 2 ** 20,
        metrics: NO_METRICS,
        startPool: (options, warmUp) =>
          ScanPool.start({ ...options, onRestart: console.error, onFault: console.error }, warmUp),
      });
      try {
        const groups = await Promise.all(Array.from({ length: GROUPS }, (_, id) => groupOf(runtime, id)));
        const results: CaseResult[] = [];
        for (const shape of SHAPES.filter((one) => nameOf(one).includes(only))) {
          const scaled = { ...shape, fetches: Math.ceil(shape.fetches * scale) };
          results.push(await measure(sharingCase(runtime, groups, scaled), rounds, warmups));
        }
        return { results, figures: [] };
      } finally {
        await runtime.close();
      }
    },
  };
}

async function groupOf({ runner }: Runtime, id: number): Promise<ResolvedEntry> {
  const asker = { shard: 'default', requestId: '', arrivedAtMs: PROCESS_CLOCK.nowMs() };
  return {
    policy: { revision: { filter_id: id, revision: 1 }, group: { group_id: id, policy_generation: 1 } },
    definition: await runner.define({ filter_text: JSON.stringify(selectivityFilter(5 + id / 100)) }, asker, STAYS),
  };
}

function sharingCase({ fetchFilter }: Runtime, groups: readonly ResolvedEntry[], shape: Shape): Case {
  const fetches = fetchesOf(shape);
  const perFetch = shape.batches * shape.records;
  const side = (name: string, readers: number, isShared: boolean, compression: Compression = 'auto'): Side => ({
    name,
    isAside: readers < GROUPS,
    now: ownNanoseconds,
    async run() {
      const sum = new Checksum();
      for (const [index, records] of fetches.entries()) {
        for (let group = 0; group < readers; group += 1) {
          const partition = isShared ? 0 : group;
          const request = {
            stream: '',
            topic: name,
            partition,
            entry: groups[group]!,
            records,
            from: index * perFetch,
            bytesMax: 2 ** 20,
            compression,
          };
          const filtered = (await fetchFilter.filter([request], STAYS))[0]!;
          if ('problem' in filtered) throw new Error(filtered.problem.detail);
          sum.add(filtered.counts.matched);
          sum.add(filtered.lastOffset);
        }
      }
      return sum.value;
    },
  });
  return {
    name: nameOf(shape),
    engine: 'kernel',
    size: () => ({ records: fetches.length * perFetch, bytes: fetches.reduce((sum, { length }) => sum + length, 0) }),
    ratio: 'speedup',
    sides: () => [
      side('one partition', GROUPS, true),
      side('a partition each', GROUPS, false),
      side('one group', 1, false),
      side('one group, codec kept', 1, false, 'keep'),
    ],
  };
}

function fetchesOf(shape: Shape): Uint8Array[] {
  const dataset = orbitDataset();
  let offset = 0;
  const record = () => ({ value: dataset.record(offset++).payload });
  const batch = () =>
    kafkaBatch({ baseOffset: offset, records: Array.from({ length: shape.records }, record), codec: LZ4 });
  const fetch = () => new Uint8Array(sharedCopyOf(Buffer.concat(Array.from({ length: shape.batches }, batch))));
  return Array.from({ length: shape.fetches }, fetch);
}
