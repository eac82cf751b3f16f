/**
 * Refuses acknowledgments and resets for a group whose offsets are in Kafka, where they would have no effect
 * (docs/contract/catalog.md §8). Winnow doesn't commit to Kafka instead, because that would use its own login, not the
 * caller's.
 */
import type { Progress, ResetTarget } from '../../catalog/catalog.js';
import { addressText } from '../../../config/broker-url.js';
import { refuse } from '../../../core/error-codes.js';
import { shellWord } from '../../../core/shell-word.js';
import type { GroupCall } from '../route.js';
import { unlessNotFound } from './catalog-change.js';
import { isInKafka } from './group-log.js';

/** The last time that Kafka's tool can read: the end of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_999;

/** Returns the group's progress if its offsets are only in Kafka, so that storing one in the catalog has no effect. */
export async function onlyInKafka(call: GroupCall): Promise<Progress | undefined> {
  const { group, groupMonitor, catalog } = call;
  if (groupMonitor?.hasScanned(group) === true) return undefined;
  await groupMonitor?.saved();
  const progress = await catalog().progress.of(group);
  return progress?.offsets.size === 0 && isInKafka(progress, call) ? progress : undefined;
}

/**
 * Refuses a reset on a view. The advised command names the proxy, because only the proxy knows a view's offsets.
 * Run against the broker, Kafka's tool would reset the group to 0.
 */
export async function refuseMoveOnView(call: GroupCall, partition: number, to: ResetTarget): Promise<void> {
  const { group, kafka, catalog } = call;
  if (
    kafka?.settings.stream === group.stream &&
    (await unlessNotFound(() => catalog().view(group.stream, group.topic)))
  )
    refuseMove(call, partition, to, kafka.address());
}

/** Throws `conflict`, with the Kafka command that resets the group to `to`. `at` overrides the bootstrap server. */
export function refuseMove({ group: key, kafka }: GroupCall, partition: number, to: ResetTarget, at?: string): never {
  const { stream, topic, group } = key;
  const broker = kafka?.settings.stream === stream ? addressText(kafka.settings.broker.addresses[0]!) : 'BROKER';
  const words = ['--bootstrap-server', at ?? broker, '--group', group];
  words.push('--topic', `${topic}:${partition}`, '--reset-offsets', ...targetWords(to), '--execute');
  refuse(
    'conflict',
    'Nothing was moved, because Kafka has the offsets of this group. A share group needs kafka-share-groups. For any ' +
      `other, stop its consumers and run: kafka-consumer-groups ${words.map(shellWord).join(' ')}`,
    { retryable: false },
  );
}

/** Returns `kafka_unmoved` for the reply if the group may also have Kafka consumers, whose offsets didn't change. */
export function unmovedMembers({ group, kafka }: GroupCall): { readonly kafka_unmoved?: true } {
  return kafka?.settings.stream === group.stream ? { kafka_unmoved: true } : {};
}

function targetWords(to: ResetTarget): string[] {
  if (typeof to === 'string') return [`--to-${to}`];
  if ('offset' in to) return ['--to-offset', String(to.offset)];
  return ['--to-datetime', new Date(Math.min(Math.ceil(Number(to.timestamp) / 1000), TIME_MS_MAX)).toISOString()];
}
