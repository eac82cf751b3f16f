/** `bench:inline --memory`: prints the peak memory of a service that gets many large bodies at once. */
import { measureMemory, type MemoryLoad, type MemoryResult } from '../../../test/support/body-memory.js';
import { printHead, printRow, rangeOf } from '../../views/table.js';
import type { Server } from './measure.js';

export async function compareMemory(
  servers: readonly Server[],
  loads: readonly MemoryLoad[],
  rounds: number,
): Promise<void> {
  printHead(['Load', 'Side', 'Peak MiB', 'Served']);
  for (const load of loads) {
    for (const server of servers) {
      const results: MemoryResult[] = [];
      for (let round = 0; round < rounds; round += 1) results.push(await measureMemory(server, load));
      const [peaks, served] = [results.map((one) => one.peakMiB), results.map((one) => one.served)];
      printRow([load.name, server.name, rangeOf(peaks), rangeOf(served)]);
    }
  }
}
