/** A group of a simulated service, with a log per partition written as text, for tests of readers and consumers. */
import { Connection } from '../../../src/client/connection.js';
import type { GroupAddress } from '../../../src/client/group-address.js';
import { ConsumerGroup } from '../../../src/client/group.js';
import type { ReaderBuilder } from '../../../src/client/reader-builder.js';
import { SimulatedService, type SimulatedRecord } from './simulated-service.js';
import { VirtualTimer } from './virtual-timer.js';

export const GROUP: GroupAddress = { stream: 's', topic: 't', generation: '', store: 'data', group: 'g' };

const OUTCOMES = { m: 'matched', r: 'rejected', u: 'unevaluated', f: 'fault', d: 'dropped' } as const;

export interface StagedGroup {
  readonly service: SimulatedService;
  readonly timer: VirtualTimer;
  /** Codes of the attempts that the client made again. */
  readonly retries: string[];
  readonly group: ConsumerGroup;
  /** A reader of all partitions. */
  reading(): ReaderBuilder;
}

/** One log per text: `m` matched, `r` rejected, `u` unevaluated, `d` dropped, `f` fault, `.` a gap; offsets from 0. */
export function stagedGroup(...logs: readonly string[]): StagedGroup {
  const service = new SimulatedService(new Map(logs.map((text, partitionId) => [partitionId, logOf(text)])));
  const timer = new VirtualTimer();
  const retries: string[] = [];
  const connection = new Connection({
    address: 'http://simulated',
    fetch: service.fetch,
    timer,
    onRetry: ({ code }) => void retries.push(code),
  });
  const group = new ConsumerGroup(connection, GROUP);
  const reading = (): ReaderBuilder => {
    const builder = group.reader();
    for (const partitionId of logs.keys()) builder.partition(partitionId);
    return builder;
  };
  return { service, timer, retries, group, reading };
}

export function logOf(text: string): SimulatedRecord[] {
  return [...text].flatMap((letter, offset) =>
    letter === '.' ? [] : [{ offset, outcome: OUTCOMES[letter as keyof typeof OUTCOMES] }],
  );
}
