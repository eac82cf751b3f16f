/** Readers of the shared memory get exactly what was stored, or nothing. */
import { setImmediate as turn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { MemoryBlocks, MemoryReader } from '../../../src/server/column-cache/memory-blocks.js';
import { blockName } from '../../support/scan/column-store.js';
import { Seeded } from '../../support/random/seeded.js';

it('agrees with a map over random writes and removals, and leaves no value behind', () => {
  const memory = new SharedArrayBuffer(32 * 1024);
  const store = new MemoryBlocks(memory);
  const reader = new MemoryReader(memory);
  const random = new Seeded(1);
  const names = Array.from({ length: 24 }, (_, at) => blockName(at % 8, at >> 3));
  const model = new Map<object, string>();
  for (let step = 0; step < 1000; step++) {
    const name = random.pick(names);
    const text = ''.padEnd(random.pick([0, 1, 2047, 2048, 2049, 9000]), `secret ${step} `);
    model.set(name, text);
    if ([...model.values()].reduce((sum, { length }) => sum + store.spaceFor(length), 0) <= store.bytesMax) {
      void store.write(name, Buffer.from(text));
    } else {
      model.delete(name);
      store.remove(name);
    }
    const read = names.map((one) => reader.read(one)).map((bytes) => bytes && Buffer.from(bytes).toString());
    expect(read).toEqual(names.map((one) => model.get(one)));
  }
  expect(Buffer.from(memory).includes('secret')).toBe(true);
  for (const name of names) store.remove(name);
  expect(Buffer.from(memory).includes('secret')).toBe(false);
});

it('gives nothing to a reader whose block is replaced during the copy', () => {
  const memory = new SharedArrayBuffer(32 * 1024);
  const store = new MemoryBlocks(memory);
  const name = blockName('a');
  class Interrupted extends MemoryReader {
    protected override bytesOf(chunk: number, lengthMax?: number): Uint8Array {
      void store.write(name, new Uint8Array(200).fill(2));
      return super.bytesOf(chunk, lengthMax);
    }
  }
  void store.write(name, new Uint8Array(100).fill(1));
  expect(new Interrupted(memory).read(name)).toBeUndefined();
});

it('never gives another thread a mix of two blocks', async () => {
  const memory = new SharedArrayBuffer(64 * 1024);
  const store = new MemoryBlocks(memory);
  const names = [0, 1, 2, 3].map((index) => blockName('a', index));
  const url = new URL('../../../dist/test/support/block-reader-thread.js', import.meta.url);
  const worker = new Worker(url, { workerData: { memory, names, reads: 3000 } });
  const told: unknown[] = [];
  for (const event of ['message', 'error']) worker.on(event, (value) => told.push(value));
  while (told.length === 0) {
    for (let byte = 0; byte < 256; byte++) {
      store.remove(names[(byte + 2) % 4]!);
      void store.write(names[byte % 4]!, Buffer.alloc(20_000 + byte, byte));
    }
    await turn();
  }
  expect(told).toEqual([0]);
});
