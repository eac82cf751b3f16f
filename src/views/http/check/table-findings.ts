/**
 * Checks that a filter leaves no stale rows in a reader's copy of a table (docs/contract/views.md "Views of tables"). A
 * topic holds a table if it is compacted, or if a trial of the filter has found tombstones or change events.
 *
 * Winnow asks with its own login whether a topic is compacted. So a caller who may set the topic's filters learns
 * that, even without the right to read its records.
 */
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import type { OptionType } from '../../../core/options/filter-options.js';
import { Cluster } from '../../../connectors/kafka/client/cluster.js';
import { isCompacted } from '../../../connectors/kafka/client/topic-storage.js';
import type { Finding } from '../../../api/filter-request.js';
import { hasCode, mistake, unchecked } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import type { FoundLog } from '../../../server/http/routes/find-log.js';
import { offerOfUpsert, unstatedTableFinding } from '../../tasks/trial/table-offer.js';
import { oncePerSample } from './shared-sample.js';

export interface TableReader {
  /** Undefined for a group, which has no `as_table`. */
  readonly view: { readonly isPrivate: boolean } | undefined;
  /** Undefined if the view's owner has never stated it. */
  readonly asTable: OptionType<'as_table'> | undefined;
  readonly readsMoreThanKey: boolean;
}

const STALE_ROWS_OF_GROUP =
  'The topic has change events or tombstones, and the filter reads more than the key. A consumer that keeps a table ' +
  'is left with rows that were deleted or no longer match. Give such a consumer a view with as_table.';

/** Returns undefined unless the topic is in Kafka. */
export function clusterOf({ runner }: RouteCall, log: FoundLog): Cluster | undefined {
  const remote = 'broker' in log && runner().logs.broker(log.broker).remote;
  return remote instanceof Cluster ? remote : undefined;
}

/**
 * Completes `ofRecords`, the findings of a trial. A trial reports `as_table_missing` for every filter without a form on
 * a table's records, so this keeps that finding only where the view must state `as_table`.
 */
export async function withTableFindings(
  call: RouteCall,
  log: FoundLog,
  reader: TableReader,
  ofRecords: readonly Finding[],
): Promise<Finding[]> {
  const unstated = ofRecords.find(hasCode('as_table_missing'));
  const others = ofRecords.filter((finding) => finding !== unstated);
  if (reader.asTable === undefined ? !reader.readsMoreThanKey : reader.asTable !== 'debezium') return others;
  const { topic } = log.source;
  const cluster = clusterOf(call, log);
  const answer =
    cluster &&
    (await oncePerSample(call, ['compacted', log], () => isCompacted(cluster, topic, call.trace.disconnected)).catch(
      asRefusal,
    ));
  if (answer === true) return [compactionFinding(topic, reader), ...others];
  const findings =
    answer instanceof Refusal
      ? [unchecked('compaction_not_checked', `whether ${topic} is compacted`, answer.problem.detail)]
      : [];
  if (unstated) findings.push(reader.view ? unstated : mistake('stale_rows', STALE_ROWS_OF_GROUP));
  return [...findings, ...others];
}

function compactionFinding(topic: string, { view, asTable }: TableReader): Finding {
  const fact = `The topic ${topic} is compacted`;
  if (view && asTable === undefined) return unstatedTableFinding(fact, offerOfUpsert(view.isPrivate));
  const hint = view
    ? `${fact}. A reader that lags by more than min.compaction.lag.ms can miss the event that removes a row, and keeps that row. ${offerOfUpsert(view.isPrivate)}`
    : `${fact}, and the filter reads more than the key. Consumers miss a key's tombstone and its later versions that don't match, so they keep old values. Filter such a topic only by record.key, or use a view with as_table = "upsert" (--as-table upsert).`;
  return mistake('topic_compacted', hint);
}
