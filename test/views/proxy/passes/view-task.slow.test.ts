/**
 * Where a worker ends a task that fills view logs. Readers can share the next pass only if that is between two batches.
 */
import { expect, test } from 'vitest';
import { CHECKPOINT_CELLS, CHECKPOINT_LAST_OFFSET } from '../../../../src/views/tasks/fetch/fetch-task.js';
import { runViewTask } from '../../../../src/views/tasks/fetch/run-fetch-task.js';
import { readViewReply } from '../../../../src/views/tasks/fetch/view-task.js';
import { FilterStage } from '../../../support/kafka/fetch-filter-stage.js';
import { newRunner, SteppingClock } from '../../../support/scan/scan-harness.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { type Codec, CODECS } from '../../../support/kafka/producer-codecs.js';

const BATCH_RECORDS = 97;

function batches(count: number, first: number, codec?: Codec): Buffer {
  const records = Array.from({ length: BATCH_RECORDS }, () => ({ value: '{"n":3}' }));
  return Buffer.concat(
    Array.from({ length: count }, (_, at) => kafkaBatch({ baseOffset: (first + at) * BATCH_RECORDS, records, codec })),
  );
}

/** Returns a task with two filters over 60 batches, from offset 97 on. */
async function sharedTask(codec?: Codec) {
  const stage = new FilterStage();
  const [owner, sharer] = [stage.group('n > 1'), stage.group('n > 2')];
  for (const entry of [owner, sharer]) await stage.filter({ entry, records: batches(1, 0) });
  await stage.filter({ entry: owner, from: BATCH_RECORDS, records: batches(60, 1, codec) });
  return stage.tasks.find(({ jobs }) => jobs[0]!.filters.length === 2)!;
}

test.each([
  ['another task waits', true],
  ['it goes on for several slices, because nobody waits', false],
  ['the batches are in zstd', true, CODECS.zstd],
])(
  'a turn that is over in the middle of a batch finishes that batch, if %s',
  async (_, isAwaited, codec = undefined) => {
    const { jobs, control, bounds } = await sharedTask(codec);
    const runner = newRunner({ clock: new SteppingClock(0.01), isAwaited: () => isAwaited });
    const reply = runViewTask(runner, {
      kind: 'views',
      jobs: jobs.map((job) => ({ ...job, parts: [job] })),
      resultBytesMax: Infinity,
      control,
      bounds: { ...bounds, timeMaxMs: 10 },
    });
    const [{ hasEnded, checkpoints }] = readViewReply(reply);
    expect(hasEnded).toBe(false);
    expect((checkpoints[checkpoints.length - CHECKPOINT_CELLS + CHECKPOINT_LAST_OFFSET] + 1) % BATCH_RECORDS).toBe(0);
  },
);
