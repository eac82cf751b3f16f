/**
 * Reads one record of a view's base (its source topic), and runs filter revisions on that record.
 *
 * Invariant: a verdict comes from the same code that filters the consumers' fetches. The preview API only supplies the
 * explanation, such as the condition that failed.
 */
import type { Revision } from '../../../server/catalog/catalog.js';
import { withViewDefaults } from '../../../server/catalog/selection.js';
import type { StoredView } from '../../../server/catalog/views/view.js';
import { asRefusal, refuse } from '../../../core/error-codes.js';
import { VIEW_FETCH_BYTES } from '../../../core/limits/broker-limits.js';
import { hidesFields, tableFormOf } from '../../../core/options/filter-options.js';
import { withoutLists } from '../../../core/options/view-options.js';
import { faultText } from '../../../core/record/fault-advice.js';
import { printedId } from '../../../connectors/kafka/client/requests.js';
import { runnableEntryOf } from '../../../server/run/definition.js';
import { EVERY_RECORD, explainRange } from '../../../server/samples/newest-records.js';
import type { LogChunk, ResolvedEntry } from '../../status/record-fate.js';
import type { PreviewReply, PreviewRequest } from '../../../api/preview.js';
import type { Rejection, WithRejectionRequest, WithRejection } from '../../../api/rejection.js';
import type { TestedField, WhyReply, WhyVerdict } from '../../../api/view-why.js';
import type { RouteCall } from '../../../server/http/route.js';
import { kafkaOf } from '../routes/view-call.js';

export interface AskedRecord {
  readonly call: RouteCall;
  readonly view: StoredView;
  readonly partition: number;
  readonly offset: number;
}

export interface StoredRecord extends AskedRecord {
  readonly chunk: LogChunk;
  readonly timeMicros: number;
}

interface TrialTerms {
  readonly isSkipped: boolean;
  /** False if the answer must not quote any field value of the record. */
  readonly mayQuote: boolean;
}

/** The reasons for leaving out a record, or for stopping at it, for which the answer also shows the fields that the filter tested. */
const NEEDS_FIELDS: readonly string[] = ['type_mismatch', 'column_changed', 'older_row'];

type Previewed = PreviewReply & WithRejection;

type Found = Pick<WhyReply, 'record' | 'detail'> & { readonly stored?: StoredRecord };

export async function findRecord(asked: AskedRecord): Promise<Found> {
  const { call, view, partition, offset } = asked;
  const { stream, topic } = view;
  const { disconnected } = call.trace;
  const { remote } = call.runner().logs.broker(stream);
  const log = await remote.open({ stream, topic, isCommitted: false }, partition, disconnected);
  if ((await log.stateFor([], [], disconnected)).topicId !== printedId(view.base_id))
    refuse('source_changed', `The base of the view ${view.name} was created again, so its offsets mean other records.`);
  const end = await log.end(disconnected);
  if (offset >= end) return { record: 'unwritten', detail: `It isn't written yet. The next offset is ${end}.` };
  const chunk = await log.read(offset, VIEW_FETCH_BYTES, disconnected);
  if (offset < chunk.logStart)
    return { record: 'deleted', detail: `It was deleted. The log starts at offset ${chunk.logStart}.` };
  const seen = await preview(asked, EVERY_RECORD).catch((thrown: unknown) => {
    if (asRefusal(thrown).code !== 'source_corrupt') throw thrown;
  });
  if (!seen)
    return { record: 'stored', detail: "Its batch can't be read.", stored: { ...asked, chunk, timeMicros: 0 } };
  if (isAbsent(seen, offset))
    return { record: 'absent', detail: "It has no record. It was compacted away, or is a transaction's marker." };
  const stored = { ...asked, chunk, timeMicros: Number(seen.records[0]?.timestamp ?? 0) };
  const committed = await remote.open({ stream, topic, isCommitted: true }, partition, disconnected);
  if (offset >= (await committed.end(disconnected)))
    return { record: 'held_back', detail: 'An open transaction holds it back from read_committed consumers.', stored };
  if (isAbsent(await preview(asked, { ...EVERY_RECORD, isolation: 'committed' }), offset))
    return { record: 'aborted', detail: 'Its transaction was aborted.', stored };
  return { record: 'stored', detail: 'It is in the log.', stored };
}

/**
 * Returns one revision's verdict on the record. `detail` starts with a verb ("lets it through."), and the caller adds
 * the subject. A view of faults delivers the records that another view's filter can't evaluate: for such a view, pass
 * the other view's `revision`.
 */
export async function tryRevision(
  record: StoredRecord,
  revision: Revision,
  { isSkipped, mayQuote }: TrialTerms,
): Promise<WhyVerdict> {
  const { call, view, chunk, partition, offset } = record;
  const isOfFaults = view.faults_of !== undefined;
  const entry: ResolvedEntry = {
    policy: { revision: { filter_id: revision.filter_id, revision: revision.revision } },
    definition: withViewDefaults(revision),
    view: isOfFaults ? 'faults' : 'matches',
    ...(view.tenant && { isOfTenant: true }),
    ...(view.private && { isPrivate: true }),
  };
  const filter = await kafkaOf(call).filterOf(entry, view.topic, call.trace.shard);
  const { isDelivered, stop, leftOut } = await filter.fateOf(chunk, partition, offset, call.trace.disconnected);
  const asTable = isOfFaults ? undefined : tableFormOf(revision.beside);
  const explain = async (): Promise<Partial<Rejection> & { readonly needs: string | undefined }> => {
    const why = { asTable, mayQuote: mayQuote && !hidesFields(revision.beside) };
    const { rejection } = await preview(record, { ...withoutLists(runnableEntryOf(revision)), why });
    const failed = rejection?.failed;
    return { ...rejection, needs: failed && `needs ${failed.condition}, ${lackText(failed.fields)}` };
  };
  if (stop !== undefined) {
    const { reason } = stop;
    const { failed, needs } = NEEDS_FIELDS.includes(reason) ? await explain() : {};
    const stops = `${needs ? `${needs}. So it ` : ''}stops at it (${faultText(stop)})`;
    return isSkipped
      ? { verdict: 'left_out', reason, ...failed, detail: `${stops}, and an operator has skipped it.` }
      : { verdict: 'stops', reason, ...failed, detail: `${stops}.` };
  }
  if (isOfFaults && !isDelivered) return { verdict: 'rejected', detail: `rejects it: no fault of ${view.faults_of}.` };
  const selected = { verdict: 'selected', detail: 'lets it through.' } as const;
  if (isDelivered && asTable === undefined) return selected;
  if (leftOut !== undefined && !NEEDS_FIELDS.includes(leftOut))
    return { verdict: 'left_out', reason: leftOut, detail: `can't deliver it (${leftOut}).` };
  const { failed, isRemoval, needs } = await explain();
  if (leftOut !== undefined)
    return { verdict: 'left_out', reason: leftOut, ...failed, detail: `${needs ?? "can't deliver it"} (${leftOut}).` };
  if (!isDelivered) return { verdict: 'rejected', ...failed, detail: `${needs ?? 'rejects it'}.` };
  if (isRemoval)
    return { ...selected, as_delete: true, detail: 'lets it through, as the delete or truncate that it is.' };
  const removal = asTable === 'upsert' ? 'a tombstone' : 'a delete';
  return failed ? { ...selected, ...failed, as_delete: true, detail: `${needs}. So it becomes ${removal}.` } : selected;
}

function lackText(fields: readonly TestedField[]): string {
  const facts = fields.map(({ field, value = 'missing' }) => `${field} is ${value}`);
  return facts.length === 0 ? "which the record doesn't meet" : `but ${facts.join(' and ')}`;
}

/** Previews the first record at or after the offset. */
async function preview(
  { call, view, partition, offset }: AskedRecord,
  filter: PreviewRequest & WithRejectionRequest,
): Promise<Previewed> {
  const { shard, callerId, arrivedAtMs, requestId, mayList, baseOfView, rights, disconnected } = call.trace;
  const asker = { shard, callerId, arrivedAtMs, requestId, mayList, baseOfView, rights };
  const log = { source: { stream: view.stream, topic: view.topic }, broker: view.stream, partition_id: partition };
  const request = { isolation: 'uncommitted', ...filter, ...log, from_offset: offset, max_examined: 1 } as const;
  const reply = await explainRange<Previewed>(call.runner(), ['preview', request], asker, disconnected);
  const [problem] = reply.sample?.problems ?? [];
  const isCut = reply.records.length === 0 && reply.fault === undefined && reply.stop !== 'end_of_visible';
  if (problem !== undefined || isCut)
    refuse('unavailable', `The record couldn't be read. ${problem?.detail ?? `Reading stopped (${reply.stop}).`}`);
  return reply;
}

/** True if the log has no record at `offset`. False if the batch can't be read, since it may contain the record. */
function isAbsent({ records: [first], fault }: PreviewReply, offset: number): boolean {
  return first === undefined ? fault === undefined : first.offset !== offset;
}
