/**
 * `winnow view copy-offsets --to-base --base …` copies a group's offsets from a view to its source topic (its *base*)
 * without the service. The broker has both topics' commits.
 *
 * Only the service's catalog knows a view's base, and a group's earlier commits if they fell back to 0. So this checks
 * that the given base is plausible, and takes the group's commits on the base as the position that it had reached.
 */
import { hasStreams } from '../../config/remote-url.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { ADMIN_ANSWER_MS_MAX } from '../../core/limits/broker-limits.js';
import { listedPartitions } from '../../api/partition-list.js';
import { Cluster } from '../../connectors/kafka/client/cluster.js';
import { isWriteLock } from '../../connectors/kafka/client/view-topics.js';
import { furthestOffsetOf } from '../../connectors/kafka/floor.js';
import { copyOffsets } from '../../views/positions/copy.js';
import { TopicAdmin } from '../../views/topics/topic-admin.js';
import { warning } from '../../api/findings.js';
import type { CopyOffsetsRequest, OffsetCopy } from '../../api/offset-copy.js';
import type { Warning } from '../../api/warnings.js';
import { parseBrokerArgument } from '../input/broker-argument.js';
import type { ClusterArguments } from '../input/cluster-option.js';

export async function copyAtBroker(
  name: string,
  base: string,
  request: CopyOffsetsRequest,
  options: ClusterArguments,
): Promise<OffsetCopy> {
  if (request.to_base !== true) refuse('invalid_request', '--base needs --to-base. Only the service copies to a view.');
  const given = parseBrokerArgument(base, options);
  const settings = given?.brokers[given.broker];
  if (given?.topic === undefined || given.partition !== undefined || settings === undefined || hasStreams(settings))
    refuse('invalid_request', 'Give --base as kafka://HOST:PORT/TOPIC, CLUSTER/TOPIC, or TOPIC with --command-config.');
  const { topic } = given;
  await using cluster = new Cluster(given.broker, settings, ADMIN_ANSWER_MS_MAX);
  const admin = new TopicAdmin(cluster, settings, new AbortController().signal, 'your principal');
  await checkFit(admin, name, topic, request.group);
  const reached = (await admin.offsetLookup().fetchCommits(request.group, topic))();
  const copy = await copyOffsets({ admin, stream: given.broker }, { name, topic, reached }, request);
  return { ...copy, warnings: [...copy.warnings, ...doubtsOf(copy)] };
}

async function checkFit(admin: TopicAdmin, name: string, topic: string, group: string): Promise<void> {
  const misfit = (why: string): never =>
    refuse('conflict', `Nothing was copied, because ${name} doesn't seem to be a view of ${topic}: ${why}.`);
  const names = [name, topic];
  const unseen = names[(await admin.topics(names)).findIndex(({ error }) => error)];
  if (unseen !== undefined) misfit(`the broker has no topic ${unseen} that you may describe`);
  const lookup = admin.offsetLookup();
  const own = await lookup.ranges({ topic: name, isCommitted: false }, {});
  const hasRecords = own.partitions.some((range) => !(range instanceof Refusal) && range.end > 0);
  if (hasRecords && !isWriteLock((await admin.writeLimit(name)).limit))
    misfit("it has records of its own. Check the names, and that the address is the broker's");
  const commits = (await lookup.fetchCommits(group, name))(furthestOffsetOf);
  // Request the end offsets after the commits, so that a commit made in between can't be beyond the end.
  const { partitions } = await lookup.ranges({ topic, isCommitted: false }, {});
  for (const [partition, offset] of commits) {
    const range = partitions[partition];
    if (range instanceof Refusal) throw range;
    if (range === undefined || offset > range.end)
      misfit(`the group is at offset ${offset} of partition ${partition}, which ${topic} doesn't have`);
  }
}

function* doubtsOf({ from, to, partitions }: OffsetCopy): Generator<Warning> {
  yield warning(
    'base_not_checked',
    `The broker doesn't know whether ${to.topic} is the base of ${from.topic}, or whether that view is private. ` +
      'On the base, consumers get every record and every field.',
  );
  const atZero = partitions.flatMap((one) => (one.basis === 'commit' && one.offset === 0 ? one.partition_id : []));
  if (atZero.length === 0) return;
  yield warning(
    'at_zero',
    `The group is at offset 0 in ${listedPartitions(atZero)}. If a consumer has read the view at the broker, it has ` +
      'overwritten the commits there, and all records come again. Only the service knows the earlier ones.',
  );
}
