/** Lists the buffers of filtered batches that a worker transfers to the main thread instead of copying them. */
import { FETCH_TRANSFER_BYTES_MIN } from '../../../core/limits/fetch-filter-limits.js';
import type { WorkerReply } from '../../../engine/scan/task.js';
import type { FetchTaskReply } from './fetch-task.js';
import type { ViewTaskReply } from './view-task.js';

/** Wraps a task's result as the worker's reply. Small buffers are cheaper to copy, so `transfer` leaves them out. */
export function withTransferList(ok: FetchTaskReply | ViewTaskReply): WorkerReply<unknown> {
  const arrays =
    'passes' in ok
      ? ok.passes.flatMap((pass) => ('bytes' in pass ? [pass.bytes, pass.cells] : []))
      : [ok.cells, ok.small, ...ok.large];
  const transfer = arrays
    .map(({ buffer }) => buffer)
    .filter(({ byteLength }) => byteLength >= FETCH_TRANSFER_BYTES_MIN);
  return transfer.length === 0 ? { ok } : { ok, transfer };
}
