/** Re-exports the code that reads batch headers. The main thread may use that, but not the code that reads records. */
export { FetchedBatches } from '../../../engine/segment/kafka/fetched-batches.js';
export { type Marker, PROGRESS_BATCH_BYTES, progressBatch } from '../../../engine/segment/kafka/batch-writer.js';
export type { AbortedFrom } from '../../../engine/segment/kafka/transactions.js';
