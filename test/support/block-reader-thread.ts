/** Reads blocks while the main thread rewrites them, and reports how many were wrong. A block repeats one byte. */
import { parentPort, workerData } from 'node:worker_threads';
import type { BlockName } from '../../src/engine/scan/columns/exchange.js';
import { MemoryReader } from '../../src/server/column-cache/memory-blocks.js';

const { memory, names, reads } = workerData as { memory: SharedArrayBuffer; names: BlockName[]; reads: number };
const reader = new MemoryReader(memory);
let wrong = 0;
for (let found = 0, index = 0; found < reads; index = (index + 1) % names.length) {
  const bytes = reader.read(names[index]!);
  if (bytes === undefined) continue;
  found += 1;
  const byte = bytes[0]!;
  if (byte % names.length !== index || !Buffer.alloc(20_000 + byte, byte).equals(bytes)) wrong += 1;
}
parentPort!.postMessage(wrong, []);
