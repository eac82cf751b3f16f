/** Writes to the audit log what a Fetch or ShareFetch delivers, and the topics for which it is denied. */
import { FetchedBatches } from '../../../connectors/kafka/client/fetched-batches.js';
import type { TopicRead } from '../connection-audit.js';
import type { FetchCall } from '../exchange.js';
import type { ReaderOfTopic, Selection } from './selections.js';

/** Call this before the reply is sent, so that no record is delivered without being audited. */
export function noteDelivered(call: FetchCall, reading: ReaderOfTopic, selection: Selection, records: number): void {
  if (call.disconnected.aborted) return;
  const digest = selection.is === 'filtered' ? selection.common.entry.definition?.digest : undefined;
  call.audit?.noteRead(readOf(reading, digest), records);
}

export function noteForbidden(call: FetchCall, reading: ReaderOfTopic): void {
  call.audit?.noteForbidden(readOf(reading));
}

/** Counts the records in batches. That includes aborted records, and those before the client's offset. */
export function recordsIn(unfiltered: Uint8Array): number {
  return new FetchedBatches(unfiltered, []).countRecords();
}

function readOf({ reader, topic }: ReaderOfTopic, digest?: string): TopicRead {
  return {
    topic,
    view: reader.is === 'view' ? reader.view.name : undefined,
    group: reader.is === 'group' ? reader.group : undefined,
    filter_digest: digest,
  };
}
