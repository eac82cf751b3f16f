/** A group's member that reads to the end and leaves. It is kcat, which commits only after records that it received. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Topic } from '../proxy/scene.js';

/** Returns the offsets that it got, by partition. It starts at `latest`, unless librdkafka's `settings` say otherwise. */
export async function runMember(
  address: string,
  topic: Topic,
  group: string,
  ...settings: string[]
): Promise<number[][]> {
  const options = [`client.id=${group}`, 'fetch.wait.max.ms=50', ...settings].flatMap((setting) => ['-X', setting]);
  const words = ['-b', address, '-G', group, ...options, '-e', '-f', '%p %o\n', topic.name];
  const { stdout } = await promisify(execFile)('kcat', words, { timeout: 90_000, killSignal: 'SIGKILL' });
  const offsets = topic.partitions.map((): number[] => []);
  for (const [, partition, offset] of stdout.matchAll(/(\d+) (\d+)/g)) offsets[Number(partition)]!.push(Number(offset));
  return offsets;
}
