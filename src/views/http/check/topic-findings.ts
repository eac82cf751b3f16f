/**
 * Checks the topic that a filter is for: that it isn't a view, and isn't compacted. The lookup uses Winnow's own login.
 * So a caller who may set the topic's filters learns this, even without the right to read its records.
 */
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import type { TableForm } from '../../../core/options/filter-options.js';
import { isCompacted } from '../../../connectors/kafka/client/topic-storage.js';
import { Cluster } from '../../../connectors/kafka/client/cluster.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake, unchecked } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { unlessNotFound } from '../../../server/http/routes/catalog-change.js';
import type { FoundLog } from '../../../server/http/routes/find-log.js';

interface CheckedView {
  readonly isPrivate: boolean;
  readonly tableForm: TableForm | undefined;
}

/** Returns a finding if the topic is a view's empty placeholder topic, even of a view that the catalog has lost. */
export async function viewFinding(call: RouteCall, log: FoundLog): Promise<Finding | undefined> {
  if (!('broker' in log)) return undefined;
  const { remote } = call.runner().logs.broker(log.broker);
  const { stream, topic } = log.source;
  const isListed = (await unlessNotFound(() => call.catalog().view(stream, topic))) !== undefined;
  // Ignore a broker failure here: the check of the records reports it.
  const isView = isListed || (await remote.isViewTopic?.(topic, false, call.trace.disconnected).catch(asRefusal));
  if (isView !== true) return undefined;
  const whose = isListed ? 'a view' : "a view that this catalog doesn't have";
  const fact = `${topic} is the empty topic of ${whose}, so a filter on it gets no records.`;
  return mistake('topic_is_view', `${fact} Name the topic that has the records, which is that view's base.`);
}

/** Warns if the topic is compacted. Call it for a filter that reads more than the key. Only Kafka can be asked. */
export async function compactionFindings(
  { runner, trace }: RouteCall,
  log: FoundLog,
  view?: CheckedView,
): Promise<Finding[]> {
  const remote = 'broker' in log && runner().logs.broker(log.broker).remote;
  const { topic } = log.source;
  const answer = remote instanceof Cluster && (await isCompacted(remote, topic, trace.disconnected).catch(asRefusal));
  if (answer instanceof Refusal)
    return [unchecked('compaction_not_checked', `whether ${topic} is compacted`, answer.problem.detail)];
  return answer ? [mistake('topic_compacted', compactionHint(topic, view))] : [];
}

function compactionHint(topic: string, view: CheckedView | undefined): string {
  const scope = view?.isPrivate ? ' Its tombstones show keys, so the filter must also test record.key.' : '';
  const upsert = `as_table = "upsert" (--as-table upsert), which turns rejected records into tombstones.${scope}`;
  if (view?.tableForm === 'debezium')
    return (
      `The topic ${topic} is compacted. A reader that lags by more than min.compaction.lag.ms can miss the event ` +
      `that removes a row, and keeps that row. Use ${upsert}`
    );
  return (
    `The topic ${topic} is compacted, and the filter reads more than the key. Consumers miss a key's tombstone and ` +
    "its later versions that don't match, so they keep old values. Filter such a topic only by record.key, or " +
    `${view ? 'add' : 'use a view with'} ${upsert}`
  );
}
