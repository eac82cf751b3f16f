/** The storage interface of the column cache: shared memory or a folder. Only the main thread writes to it. */
import type { BlockName } from '../../engine/scan/columns/exchange.js';
import type { SegmentOrigin } from './origin.js';

/** Tells a worker where to read. */
export type BlockLocation = { readonly memory: SharedArrayBuffer } | { readonly folder: string };

/** Writes and removals take effect in the order of their calls. Their promises never reject. */
export interface BlockStore {
  readonly place: BlockLocation;
  /** The caller keeps the sum of all blocks' `spaceFor` within this. */
  readonly bytesMax: number;
  /** False while the store is behind or failing. The caller then writes nothing. */
  readonly isReady: boolean;
  /** The space that a block of this length takes. */
  spaceFor(length: number, origin: SegmentOrigin): number;
  /** Stores a block, in place of an earlier one of that name. Resolves with false if it couldn't. */
  write(name: BlockName, bytes: Uint8Array, origin: SegmentOrigin): Promise<boolean>;
  remove(name: BlockName): void;
  /** Waits for all calls so far, and tries failed removals again. Resolves with false if some still fail. */
  settle(): Promise<boolean>;
}
