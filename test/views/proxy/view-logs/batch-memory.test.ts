/** The ring that holds the login's replies. */
import { expect, test } from 'vitest';
import { BatchMemory, type Block } from '../../../../src/views/proxy/view-logs/batch-memory.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';

const KIB = 1024;

test('no block loses its bytes before it is dropped, none is dropped while held, and the ring stays in its bound', () => {
  const random = new Seeded(fuzzSeed(45));
  const memory = new BatchMemory(64 * KIB);
  const [marks, held] = [new Map<Block, number>(), new Set<Block>()];
  const faults: string[] = [];
  for (let step = 0; step < fuzzScale(2000, 200_000); step += 1) {
    const length = random.pick([1, 4 * KIB, 5000, 9 * KIB, 20 * KIB, 64 * KIB, 65 * KIB]);
    const block = memory.allocate(length, step);
    block.bytes.fill(step % 251);
    held.add(block);
    if (random.pick([true, true, false])) {
      marks.set(block, step % 251);
      block.onDrop = () =>
        void (marks.delete(block) && held.has(block) && faults.push(`dropped while held at ${step}`));
    }
    for (const one of held) if (random.pick([true, false]) && held.delete(one)) memory.release(one);
    if (step % 50 === 0) memory.dropOlder(step - 3);
    for (const [{ bytes }, mark] of marks)
      if (bytes[0] !== mark || bytes.at(-1) !== mark) faults.push(`overwritten at ${step}`);
    const loose = [...held].reduce((sum, { at, size }) => sum + (at < 0 ? size : 0), 0);
    if (memory.bytes - loose > memory.bytesMax) faults.push(`too much at ${step}`);
  }
  for (const one of held) if (held.delete(one)) memory.release(one);
  memory.dropOlder(Infinity);
  expect([faults, memory.bytes, marks.size]).toEqual([[], 0, 0]);
});

test('the oldest block goes first, and one that is held is stepped over', () => {
  const memory = new BatchMemory(40 * KIB);
  const dropped: number[] = [];
  for (let index = 0; index < 7; index += 1) {
    const block = memory.allocate(10 * KIB, 0);
    block.onDrop = () => dropped.push(index);
    expect(block.at).toBeGreaterThanOrEqual(0);
    if (index !== 1) memory.release(block);
  }
  expect(dropped).toEqual([0, 2, 3]);
});

test("the loop doesn't wait for backlogs that hold the whole ring and one more reply", async () => {
  const memory = new BatchMemory(100 * KIB);
  const started: string[] = [];
  for (let count = 0; count < 5; count++) memory.allocate(24 * KIB, 0);
  void memory.reserve(24 * KIB).then(() => started.push('behind'));
  void memory.reserve(0).then(() => started.push('loop'));
  await new Promise(setImmediate);
  expect(started).toEqual(['loop']);
});

test('all fetches wait while much more than the ring is in use, and the loop goes first', async () => {
  const memory = new BatchMemory(40 * KIB);
  const started: string[] = [];
  const block = memory.allocate(60 * KIB, 0);
  const all = [
    memory.reserve(KIB).then(() => started.push('behind')),
    memory.reserve(0).then(() => started.push('loop')),
  ];
  await new Promise(setImmediate);
  expect(started).toEqual([]);
  memory.release(block);
  await Promise.all(all);
  expect(started).toEqual(['loop', 'behind']);
});
