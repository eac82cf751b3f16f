/** A worker's side of the column cache: it reads blocks, and knows which topics must have none. */
import type { BlockName } from '../../engine/scan/columns/exchange.js';
import type { GrantPattern } from '../../core/access/grant-pattern.js';
import { WALL_CLOCK } from '../../core/clock.js';
import type { ColumnDeps } from '../../engine/scan/columns/worker-columns.js';
import { readBlockFile } from './block-file.js';
import type { BlockLocation } from './block-store.js';
import { MemoryReader } from './memory-blocks.js';
import type { StoreRoots } from '../../engine/source/files/file-topics.js';
import { isForbidden, namedFileOf } from './origin.js';

/** The settings that a worker gets when it starts. */
export interface ColumnSetup {
  readonly place: BlockLocation;
  /** One counter in shared memory (`BlockReader.epoch`). When it changes, workers discard the blocks that they hold. */
  readonly epoch: Int32Array;
  readonly forbidden: readonly GrantPattern[];
}

export function columnDepsOf({ place, epoch, forbidden }: ColumnSetup, stores: StoreRoots): ColumnDeps {
  return {
    blocks: {
      read: readerOf(place),
      get epoch(): number {
        return Atomics.load(epoch, 0);
      },
    },
    wallClock: WALL_CLOCK,
    isAllowed(spec, segment): boolean {
      const file = namedFileOf(spec, segment);
      return file !== undefined && !isForbidden(forbidden, file, stores);
    },
  };
}

function readerOf(place: BlockLocation): (name: BlockName) => Uint8Array | undefined {
  if ('folder' in place) return (name) => readBlockFile(place.folder, name)?.bytes;
  const memory = new MemoryReader(place.memory);
  return (name) => memory.read(name);
}
