/** A group member's `maxPollIntervalMs`, and the handler for when it is exceeded (docs/contract/clients.md §4). */
import type { GroupAddress } from './group-address.js';

/** Called when a member has left its group, with the partitions that it had. If it throws, the next read throws. */
export type GiveUpHandler = (partitionIds: readonly number[]) => Promise<void> | void;

export interface PollLimit {
  readonly ms: number;
  readonly onGiveUp: GiveUpHandler | undefined;
}

/** The default handler. */
export function giveUpWarningFor({ stream, topic, group }: GroupAddress, ms: number): GiveUpHandler {
  return (partitionIds) =>
    console.warn(
      `winnow: A member of group ${stream}/${topic}/${group} has not read for ${ms} ms, so it gave up its partitions ` +
        `[${partitionIds.join(', ')}]. The record in hand comes again. If records need longer, raise maxPollIntervalMs.`,
    );
}
