/** One caller in a shard of its own, which sends a short scan 10 ms after each reply while the groups read. */
import { setTimeout as sleep } from 'node:timers/promises';
import { decodeMsgpack } from '../../../src/api/msgpack.js';
import { filterEntry } from '../../engine/macro/loads.js';
import { PageClient } from '../../engine/macro/page-client.js';
import { type ReplyFrame, scanBody } from '../../engine/macro/scan-client.js';
import type { Partition } from './partitions.js';
import type { Group } from './topics.js';

const PAUSE_MS = 10;

export interface QuietScan {
  readonly partition: Partition;
  readonly group: Group;
  /** How many records each scan examines. */
  readonly records: number;
}

/** Scans until `load` has settled. Returns each scan's time, from its request to its last byte. */
export async function timeQuietScans(address: string, scan: QuietScan, load: Promise<unknown>): Promise<number[]> {
  const { partition, group, records } = scan;
  // The segment isn't sealed, so that no side answers from columns.
  const segments = [{ format: 'iggy', store: 'data', path: partition.files[0] }];
  const filters = [filterEntry(group.filter)];
  const body = scanBody({ partition_id: partition.id, segments, filters, max_examined: records, pages: 1 });
  const client = new PageClient(address, 'quiet');
  const ended = new AbortController();
  const end = (): void => ended.abort();
  load.then(end, end);
  const timesMs: number[] = [];
  try {
    do {
      const sentAt = performance.now();
      const reply = await client.post(body, 'application/msgpack');
      timesMs.push(performance.now() - sentAt);
      const { examined } = decodeMsgpack(reply) as ReplyFrame;
      if (examined !== records) throw new Error(`The quiet shard's scan examined ${examined} of ${records} records.`);
      await sleep(PAUSE_MS);
    } while (!ended.signal.aborted);
  } finally {
    client.close();
  }
  return timesMs;
}
