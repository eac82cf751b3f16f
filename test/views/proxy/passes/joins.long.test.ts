/** A reader that joins a pass at any offset gets the records and counts that a pass of its own would give it. */
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { FetchedBatches } from '../../../../src/connectors/kafka/client/fetched-batches.js';
import { fetchProgramOf } from '../../../../src/views/proxy/passes/planned-filters.js';
import { noCounts, PassCheckpoints, ReadyBatches } from '../../../../src/views/proxy/passes/ready-batches.js';
import { PendingBatches } from '../../../../src/views/proxy/passes/pending-batches.js';
import { runViewTask } from '../../../../src/views/tasks/fetch/run-fetch-task.js';
import { readViewReply } from '../../../../src/views/tasks/fetch/view-task.js';
import { GZIP } from '../../../../src/engine/segment/kafka/pack.js';
import { FilterStage, STAYS } from '../../../support/kafka/fetch-filter-stage.js';
import { readBatches } from '../../../support/kafka/kafkajs-batches.js';
import { ModelLog } from '../../../support/kafka/model-log.js';
import { Seeded } from '../../../support/random/seeded.js';
import { newRunner, SteppingClock } from '../../../support/scan/scan-harness.js';

const FILTERS = ['stop', 'drop', 'pass'].flatMap((fault_policy) =>
  ['kind == "acme"', 'kind == "birch"', 'kind == "nobody"', 'kind != "acme"'].map((filter_text) => ({
    dialect: 'cel',
    filter_text,
    fault_policy,
    validate: 'all',
  })),
);

/** Has gaps in and between batches, empty batches, transactions, compression, leader changes and broken records. */
function randomLog(random: Seeded): ModelLog {
  const log = new ModelLog(0, () => undefined);
  const [gaps, faults] = [random.pick([0, 0.2, 0.8]), random.pick([0, 0.02])];
  const valueOf = () => {
    if (random.chance(gaps)) return null;
    if (random.chance(faults)) return '{"kind":"acme",';
    return JSON.stringify({
      kind: random.pick(['acme', 'birch', 'cedar', 'cedar']),
      text: '-'.repeat(random.below(99)),
    });
  };
  for (let left = 1 + random.below(10); left > 0; left--) {
    log.append(Array.from({ length: 1 + random.below(25) }, valueOf), {
      gap: random.chance(gaps) ? random.below(9) : 0,
      producer: random.pick([undefined, undefined, 1, 2]),
      codec: random.chance(0.8) ? [GZIP, gzipSync] : undefined,
    });
    for (const { producer } of log.now.open)
      if (left === 1 || random.chance(0.5)) log.endTransaction(producer, random.pick(['commit', 'abort']));
    if (random.chance(0.2)) log.elect();
  }
  return log;
}

/** What a broker answers to a reader of committed records. */
function fetchFrom({ now, end }: ModelLog, from: number) {
  const records = Buffer.concat(now.batchesFrom(from, true).map(({ bytes }) => bytes));
  const aborted = now.abortedIn(from, end).map((one) => ({ producerId: BigInt(one.producer), firstOffset: one.first }));
  return { from, records, aborted };
}

async function recordsIn(bytes: Uint8Array) {
  const batches = (await readBatches(Buffer.from(bytes))).filter(({ isControl }) => !isControl);
  return batches.flatMap(({ records, leaderEpoch }) => records.map((record) => ({ ...record, leaderEpoch })));
}

it.each(['none', 'keep', 'auto'])('in random logs, with the compression %s', async (compression) => {
  const [stage, runner] = [new FilterStage({ keptBytesMax: 1 }), newRunner({ clock: new SteppingClock(0) })];
  const entries = FILTERS.map((filter) => stage.group(filter));
  const program = fetchProgramOf(await Promise.all(entries.map((entry) => stage.fetchFilter.plan(entry, STAYS))));

  for (let seed = 1; seed <= 150; seed++) {
    const random = new Seeded(seed);
    const log = randomLog(random);
    const filters = [...new Set(Array.from({ length: 2 + random.below(5) }, () => random.below(FILTERS.length)))];
    const starts = filters.map(() => random.below(log.end));
    const [from, ...boundaries] = [...new Set(starts)].sort((one, other) => one - other);
    const ownPass = (filter: number, start: number) =>
      stage.filter({ entry: entries[filter], compression, ...fetchFrom(log, start) });
    const owns = [];
    for (const [at, filter] of filters.entries()) owns.push(await ownPass(filter, starts[at]));

    const { records, aborted } = fetchFrom(log, 0);
    const batches = new FetchedBatches(records, aborted);
    const part = {
      records: records.subarray(new PendingBatches(batches, from).at),
      aborted: batches.aborted,
      from,
      boundaries,
    };
    const job = { ...program, filters, topic: 't', compression, parts: [{ ...part, partition: 0 }] };
    const [reply] = readViewReply(
      runViewTask(runner, { ...stage.tasks[0], kind: 'views', jobs: [job], resultBytesMax: Infinity }),
    );
    const checkpoints = new PassCheckpoints(from, reply.checkpoints);

    for (const [at, own] of owns.entries()) {
      const [start, result, counts] = [starts[at], reply.results[at], noCounts()];
      const where = `seed ${seed}, from ${from}, joining at ${start}`;
      const ready = result ? new ReadyBatches(checkpoints, result) : ReadyBatches.rejecting(checkpoints);
      const taken = ready.take(start, Infinity, Infinity, counts);
      if (taken === undefined) {
        // Only a fault at or before its offset may leave the reader to a pass of its own.
        expect((await ownPass(filters[at], from)).fault?.offset, where).toBeLessThanOrEqual(start);
        continue;
      }
      expect(await recordsIn(taken.bytes), where).toEqual(await recordsIn(own.records));
      expect([taken.lastOffset, taken.leaderEpoch], where).toEqual([own.lastOffset, own.leaderEpoch]);
      expect(counts, where).toEqual({ ...own.counts, bytesExamined: expect.closeTo(own.counts.bytesExamined, -1) });
    }
  }
});
