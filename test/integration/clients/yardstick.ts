/** Measures idleness without a clock: against a consumer that idles at the broker, and waits 500 ms in each fetch. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { endingWithUs } from '../../support/installed.js';

/** Long enough for every client to fetch again after a reply, and for one that spins to stand out. */
const WAITS = 6;

/** Returns by how much `count` grows during some of that consumer's waits, and how many waits were begun by then. */
export async function waitsAtBroker(
  broker: string,
  topic: string,
  count: () => Promise<number>,
): Promise<{ waits: number; growth: number }> {
  const parameters = ['-C', '-b', broker, '-t', topic, '-p', '0', '-o', 'end', '-d', 'protocol'];
  const kcat = spawn(...endingWithUs('KILL', 'kcat', parameters));
  let waits = 0;
  const log = createInterface({ input: kcat.stderr });
  const reach = (goal: number): Promise<void> =>
    new Promise((resolve, reject) => {
      log.on('line', () => waits >= goal && resolve());
      log.on('close', () => reject(new Error('kcat has ended')));
    });
  log.on('line', (line) => (waits += Number(line.includes('Sent FetchRequest'))));
  try {
    await reach(1);
    const before = await count();
    await reach(waits + WAITS);
    const after = await count();
    return { waits, growth: after - before };
  } finally {
    kcat.kill();
  }
}
