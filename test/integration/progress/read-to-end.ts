/** Runs `read_to_end.py`: many real groups in one process, each with the name of its topic. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { confluentFolder } from '../../support/consumers/libraries.js';
import { endingWithUs } from '../../support/installed.js';

interface Reading {
  /** Each group's records, sorted. */
  readonly got: readonly (readonly [partition: number, offset: number])[][];
  /** What the library showed to the program. */
  readonly errors: readonly string[];
  readonly seconds: number;
}

export async function readToEnd(address: string, topics: readonly string[], atOnce = topics.length): Promise<Reading> {
  const words = [join(import.meta.dirname, 'read_to_end.py'), address, String(atOnce), ...topics];
  const env = { ...process.env, PYTHONPATH: confluentFolder() };
  const { stdout } = await promisify(execFile)(...endingWithUs('KILL', 'python3', words), { env });
  return JSON.parse(stdout) as Reading;
}
