/** Runs `read_to_end.py`: many real groups in one process. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { confluentFolder } from '../../support/consumers/libraries.js';
import { endingWithUs } from '../../support/installed.js';

const PROGRAM = 'test/integration/progress/read_to_end.py';

export interface Reading {
  /** Each group's records, sorted. */
  readonly got: readonly (readonly [partition: number, offset: number])[][];
  /** What the library showed to the program. */
  readonly errors: readonly string[];
  readonly seconds: number;
}

interface Options {
  /** How many groups run at a time. All by default. */
  readonly atOnce?: number;
  /** What all groups read. By default, each reads the topic that has its name. */
  readonly topic?: string | undefined;
}

export async function readToEnd(address: string, groups: readonly string[], options: Options = {}): Promise<Reading> {
  const { atOnce = groups.length, topic = '' } = options;
  const words = [PROGRAM, address, String(atOnce), topic, ...groups];
  const env = { ...process.env, PYTHONPATH: confluentFolder() };
  const { stdout } = await promisify(execFile)(...endingWithUs('KILL', 'python3', words), { env });
  return JSON.parse(stdout) as Reading;
}
