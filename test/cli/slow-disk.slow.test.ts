/** A command waits for a partition's files as long as it takes, and each turn gets further. */
import { readdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { type Input, InputList, logOf } from '../../src/cli/input/list.js';
import { createCliContext, withLocalEngine } from '../../src/cli/local-engine.js';
import { PROCESS_CLOCK } from '../../src/core/clock.js';
import { rangesOf } from '../../src/server/samples/ranges.js';
import { FileFolder } from '../../src/engine/source/files/file-folder.js';
import { listLog, type LogListing } from '../../src/engine/source/files/kafka/list-log.js';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { fileSeen } from '../../src/engine/source/files/stored-file.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);

/** Returns the only file of a partition. It has no index, so only a walk finds its end. */
function segmentWith(count: number, isLastTorn = false): string {
  const bytes = Buffer.concat(
    Array.from({ length: count }, (_, baseOffset) => kafkaBatch({ baseOffset, records: [{ value: '{"a":1}' }] })),
  );
  return writeUnder(newFolder(), `t-0/${fileNameOf(0)}`, isLastTorn ? bytes.fill(0xff, bytes.length - 3) : bytes);
}

it('measures a partition although every step takes minutes', async () => {
  const { inputs, stores } = new InputList([dirname(segmentWith(500))]);
  const log = logOf((inputs[0] as Extract<Input, { kind: 'partition' }>).place);
  const { partitions } = await withLocalEngine({ stores }, ({ runner, clock }) => {
    let nowMs = clock.nowMs();
    const slow = vi.spyOn(PROCESS_CLOCK, 'nowMs').mockImplementation(() => (nowMs += 120_000));
    onTestFinished(() => slow.mockRestore());
    return rangesOf(runner, log, {}, createCliContext(clock), new AbortController().signal);
  });
  expect(partitions).toMatchObject([{ start: 0, end: 500 }]);
});

it.each([
  [500, false],
  [128, true],
  [129, true],
])('finds the end of %i batches in turns, as in one pass; last one torn: %s', (count, isLastTorn) => {
  const file = segmentWith(count, isLastTorn);
  const folder = new FileFolder(dirname(file), 'the partition', '/store');
  const segments = [{ baseOffset: 0, ...fileSeen(statSync(file, { bigint: true })) }];
  const files = { folder, names: readdirSync(dirname(file)), segments };
  const turn = ({ seen }: LogListing, isOver: boolean): LogListing =>
    listLog(
      files,
      folder,
      { stream: 's', topic: 't', partition: 0 },
      { isolation: 'committed', offset: 0 },
      seen,
      () => isOver,
    );
  let listing = turn({ seen: {} }, true);
  expect(listing).toEqual({ seen: { tail: expect.anything() } });
  for (let turns = 0; turns < 20 && listing.found === undefined; turns++) listing = turn(listing, true);
  expect(listing.found?.log.end).toBe(isLastTorn ? count - 1 : count);
  expect(listing.found).toEqual(turn({ seen: {} }, false).found);
});
