/**
 * Moves a group past one record (docs/contract/catalog.md §4).
 *
 * Invariant: a skip loses only the record that it names. A scan first proves that the group has nothing to receive
 * before that record. If the group's consumer sends its records as `segments`, the service can't scan them again, so
 * the stored offset must be the one right before the record. The skip is then stored as an acknowledgment, not a reset,
 * so the readers of other partitions aren't disturbed.
 */
import type { Catalog } from '../../catalog/catalog.js';
import { Refusal, refuse } from '../../../core/error-codes.js';
import { identityOfPage } from '../../../core/log-identity.js';
import { commandText } from '../../../core/shell-word.js';
import { isDamage } from '../../../core/record/fault-advice.js';
import type { ScanQuery, TopicLocation } from '../../../engine/scan/plan/query.js';
import type { PlainPage } from '../../../engine/scan/pages/plain-page.js';
import type { WantedOffset } from './locate-offset.js';

export interface Skip extends Omit<WantedOffset, 'to' | 'log'> {
  /** Throws if it isn't clear which log is meant. */
  log(this: void): WantedOffset['log'];
  readonly offset: number;
  /** The isolation level of the group's consumers. It decides whether an aborted record can be the next one. */
  readonly isolation: NonNullable<TopicLocation['isolation']>;
}

/** Returns the stored offset, and whether this call moved it. Throws `conflict` if the record isn't the next one. */
export async function skipRecord(
  catalog: Catalog,
  { group, partitionId: partition_id, log, offset, isolation }: Skip,
  scan: (query: ScanQuery) => Promise<PlainPage>,
  authorize: () => void,
): Promise<{ readonly offset: number; readonly isMoved: boolean }> {
  const { identity, policy_generation, binding } = await catalog.group(group);
  const stored = await catalog.offset(group, partition_id);
  if (stored !== null && stored.offset >= offset) return { offset: stored.offset, isMoved: false };
  const { source_generation: generation, group_id } = identity;
  const progress = await catalog.progress.of(group);
  const met = progress?.faults.get(partition_id);
  // True if the group reads `segments` and is stuck at this very record. Faults of the log itself don't count:
  // corruption isn't limited to one record, and a skip doesn't fix an offset that belongs to another log.
  const isInSegments =
    progress?.place === undefined && met?.isStuck === true && met.fault.offset === offset && !isDamage(met.fault);
  const findInLog = async (): Promise<PlainPage> => {
    const query: ScanQuery = {
      place: { ...log(), source: { stream: group.stream, topic: group.topic, generation }, partition_id, isolation },
      filters: [{ group: group.group }],
      reply: 'offsets',
      count: 1,
    };
    let page = await scan({ ...query, start: 'next' });
    // All these scans share the request's deadline.
    while (
      ['budget', 'flushed'].includes(page.stop) &&
      nextOn(page) === undefined &&
      (page.next_scan_offset ?? 0) <= offset
    ) {
      page = await scan({ ...query, start: { continue: page.continuation } });
    }
    return nextOn(page) === offset ? page : refuseSkip(page, offset);
  };
  const refuseUnproven = (thrown: unknown): never => {
    if (!isInSegments || !(thrown instanceof Refusal) || thrown.code === 'forbidden') throw thrown;
    const names = [group.stream, group.topic, group.group];
    const ack = commandText('winnow group ack', names, `--partition ${partition_id} --offset ${offset}`);
    return refuse(
      'conflict',
      `Record ${offset} of partition ${partition_id} was not skipped, because the group reads "segments" and has not acknowledged the records before it. If its consumer has handled them, run: ${ack}`,
      { field: '/offset' },
    );
  };
  const isNext = isInSegments && offset === (stored?.offset ?? -1) + 1;
  const log_identity = isNext ? undefined : identityOfPage(await findInLog().catch(refuseUnproven));
  const mode = binding === undefined ? 'unfiltered' : 'filtered';
  const acknowledgment = {
    group,
    partition_id,
    offset,
    generation,
    group_id,
    policy_generation,
    mode,
    ...(log_identity === undefined ? {} : { log_identity }),
  } as const;
  return { ...(await catalog.acknowledge(acknowledgment, authorize)), isMoved: true };
}

/** Returns the first record that the group would receive or stop at. */
function nextOn({ offsets, fault, stop }: PlainPage): number | undefined {
  return offsets[0] ?? (stop === 'corrupt' ? undefined : fault?.offset);
}

function refuseSkip(page: PlainPage, offset: number): never {
  const { stop, partition_id } = page;
  const next = nextOn(page);
  const refused = `Record ${offset} of partition ${partition_id} was not skipped`;
  if (next !== undefined) {
    refuse(
      'conflict',
      `${refused}, because the group's next record is ${next}. To pass several records, reset the group.`,
      { field: '/offset' },
    );
  }
  if (stop === 'corrupt')
    refuse('source_corrupt', `${refused}, because the log is damaged. Check it with winnow inspect.`);
  if (stop === 'deadline' || stop === 'cancelled') {
    refuse('unavailable', `${refused}, because the search for it did not finish. Let the group read up to it first.`);
  }
  refuse('conflict', `${refused}, because the group has no such record to read.`, { field: '/offset' });
}
