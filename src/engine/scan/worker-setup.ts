/** What a worker is given when it starts. `task.ts` has the messages that follow. */
import type { SchemaSetup } from '../codec/schema-source.js';
import type { StoreRoot } from '../../core/store-root.js';
import type { HashSecrets } from './task.js';

/** Handed to each worker once, at its start. */
export interface WorkerSetup extends SchemaSetup {
  /** By store name. */
  readonly stores: Readonly<Record<string, StoreRoot>>;
  /** Newest first, at least 16 bytes each. The first key signs, all of them verify. */
  readonly continuationKeys: readonly Uint8Array[];
  readonly modules: WorkerModules;
  /** The shared page buffers (`core/page-memory.ts`); none by default. */
  readonly pageMemory?: SharedArrayBuffer;
  /** Most bytes that a compressed batch may unpack to; BATCH_BYTES_MAX by default. */
  readonly batchBytesMax?: number;
  /** The largest payload that filters read; PAYLOAD_BYTES_MAX by default. */
  readonly payloadBytesMax?: number;
  /** The worker's share of `memory.max`, for its caches. By default, each cache has its highest limit. */
  readonly cacheBytes?: number;
  readonly hashSecrets?: HashSecrets;
  /** `TURNS_CELLS` Int32 cells in which the main thread counts waiting tasks. Without them, no slice is extended. */
  readonly turns?: SharedArrayBuffer;
}

/** The WebAssembly that workers run, compiled once per process; compiled modules may cross threads. */
export interface WorkerModules {
  /** The Rust regex engine. */
  readonly regex: WebAssembly.Module;
  /** The payload decoders. If null, payloads are read in TypeScript. */
  readonly kernel: WebAssembly.Module | null;
}
