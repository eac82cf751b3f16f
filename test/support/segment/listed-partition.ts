/** Lists a partition of a store as a scan would, but in this thread, and continues until the listing is complete. */
import { listPartition } from '../../../src/engine/scan/list-partition.js';
import type { ListTask } from '../../../src/engine/scan/task.js';
import { FrameCursor } from '../../../src/engine/source/frame-cursor.js';
import type { ListedPartition } from '../../../src/engine/source/files/listed-partition.js';
import type { Stores } from '../../../src/engine/source/files/store.js';
import { ReadBuffer } from '../../../src/engine/source/read-buffer.js';
import { KEYS } from '../scan/scan-harness.js';

const cursor = new FrameCursor(new ReadBuffer());

export interface ListOptions extends Partial<Pick<ListTask, 'starts' | 'stored' | 'isolation' | 'seen'>> {
  /** Default `data`. */
  readonly store?: string;
  /** Milliseconds that pass between two looks at the clock, of which a turn has 10; default 0. */
  readonly stepMs?: number;
}

/** What was found, and the turns that it took. */
export interface Listing {
  readonly partition: ListedPartition;
  readonly seen: ListTask['seen'];
  readonly turns: number;
}

/** Lists `STREAM/TOPIC/PARTITION`, by default from its first record on. */
export function listing(stores: Stores, name: string, options: ListOptions = {}): Listing {
  const [stream = '', topic = '', partition] = name.split('/');
  let nowMs = 0;
  const clock = { nowMs: () => (nowMs += options.stepMs ?? 0) };
  let { seen = {} } = options;
  for (let turns = 1; ; turns += 1) {
    const task: ListTask = {
      kind: 'list',
      store: options.store ?? 'data',
      partition: { stream, topic, partition: Number(partition) },
      starts: options.starts ?? ['first'],
      isolation: options.isolation ?? 'committed',
      stored: options.stored ?? [],
      seen,
      timeMaxMs: 10,
    };
    const look = listPartition(stores, task, KEYS, clock, cursor);
    seen = look.seen;
    if (look.partition !== undefined) return { partition: look.partition, seen, turns };
  }
}

/** The partition alone. */
export function listed(stores: Stores, name: string, options: ListOptions = {}): ListedPartition {
  return listing(stores, name, options).partition;
}
