/** What the main thread may know of batches: their headers. It can't import the code that reads records. */
export { FetchedBatches } from '../../segment/kafka/fetched-batches.js';
export { type Marker, PROGRESS_BATCH_BYTES, progressBatch } from '../../segment/kafka/filtered-batches.js';
export type { AbortedFrom } from '../../segment/kafka/transactions.js';
