/**
 * Lists the buffers that are transferred with a task or a reply instead of being copied
 * (docs/internals/architecture.md). Cloning a page of 64 MiB takes 876 ms; transferring it takes 16. The sender's views
 * are empty afterwards. Pages in shared memory stay where they are.
 */
import type { BatchesReply } from '../../engine/scan/channel/task.js';
import type { ChunksReply, ScanState, SliceReply, SliceTask, WorkerReply, WorkerTask } from '../../engine/scan/task.js';
import { bytesIn } from '../../engine/body/segment-room.js';

/** Returns a task's buffers: the progress table and the open pages, or a request's body. */
export function taskBuffers(task: WorkerTask): ArrayBuffer[] {
  if (task.kind === 'body') return [task.bytes.buffer].filter(isMovable);
  if (task.kind === 'batches') return task.progress?.state ? stateBuffers(task.progress.state) : [];
  const state = task.kind === 'slice' ? task.state : task.kind === 'chunks' ? task.jobs[0]!.state : null;
  return state === null ? [] : stateBuffers(state);
}

/** Returns the shared memory in which a task brings a request's body, or its segments. */
export function sharedBodyOf(task: WorkerTask): SharedArrayBuffer[] {
  if (task.kind === 'batches') return [task.bytes.buffer as SharedArrayBuffer];
  const parts = task.kind === 'body' ? [task.bytes, task.room] : 'inline' in task ? task.inline : [];
  return parts
    .map((part) => (ArrayBuffer.isView(part) ? part.buffer : part))
    .filter((memory) => memory instanceof SharedArrayBuffer);
}

/** Returns the encoded filters that a task runs first. Scans that repeat a cached list share one such buffer. */
export function filtersOf(task: WorkerTask): SharedArrayBuffer | undefined {
  if (task.kind === 'batches') return task.batches[0]!.lists[task.progress?.list ?? 0]?.memory;
  const packed = 'slice' in task ? task.slice : task;
  if ('scanKey' in packed) return packed.packedFilters ?? packed.spec;
  // SAFETY: the only other tasks with `jobs` are the Kafka proxy's, whose types this file doesn't see. Each job has a spec.
  return 'jobs' in packed ? (packed.jobs as readonly Pick<SliceTask, 'spec'>[])[0]?.spec : undefined;
}

/** Returns a reply's buffers: the finished pages, the progress table and the open pages, or those that the reply lists. */
export function replyBuffers({ kind }: WorkerTask, reply: WorkerReply<unknown>): ArrayBuffer[] {
  // Check the task's kind first: a decoded body has arbitrary members, so it can look like any other reply.
  if (kind === 'body') return 'ok' in reply ? bodyBuffers(reply.ok) : [];
  if ('problem' in reply) return reply.paused?.state ? stateBuffers(reply.paused.state) : [];
  if (reply.transfer !== undefined) return reply.transfer;
  if (kind === 'batches') return batchesBuffers(reply.ok as BatchesReply);
  if (isChunksReply(reply.ok)) return reply.ok.slices.flatMap((one) => (one ? sliceBuffers(one) : []));
  return isSliceReply(reply.ok) ? sliceBuffers(reply.ok) : [];
}

function bodyBuffers(body: unknown): ArrayBuffer[] {
  return [...new Set(bytesIn(body).map(({ bytes }) => bytes.buffer))].filter(isMovable);
}

function batchesBuffers({ bytes, progress }: BatchesReply): ArrayBuffer[] {
  return [bytes.buffer as ArrayBuffer, ...(progress?.state ? stateBuffers(progress.state) : [])];
}

function sliceBuffers({ pages, state }: SliceReply): ArrayBuffer[] {
  return [...pages.map(({ bytes }) => bytes.buffer).filter(isMovable), ...stateBuffers(state)];
}

function stateBuffers({ table, pages }: ScanState): ArrayBuffer[] {
  const ofPages = pages.flatMap(({ bytes, places, unevaluated }) => [
    bytes.buffer,
    places.buffer,
    unevaluated?.cells.buffer,
  ]);
  return [table.buffer, ...ofPages.filter(isMovable)];
}

function isChunksReply(value: unknown): value is ChunksReply {
  return typeof value === 'object' && value !== null && 'slices' in value;
}

function isMovable(buffer: ArrayBufferLike | undefined): buffer is ArrayBuffer {
  return buffer instanceof ArrayBuffer;
}

function isSliceReply(value: unknown): value is SliceReply {
  return typeof value === 'object' && value !== null && 'pages' in value && 'state' in value;
}
