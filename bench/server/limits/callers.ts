/**
 * The callers of one load, on their own thread. The thread says when it has built its bodies. At any message, it closes
 * its connections and answers with its counts. A wrong reply ends the thread with an error.
 */
import { setMaxListeners } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { checkReply, isUnavailable } from './check-reply.js';
import { LIMIT_LOADS, type Scan, WORST_LOAD } from './loads.js';

export interface CallersSetup {
  readonly address: string;
  readonly name: string;
}

export interface Counts {
  /** Scans that ran to their end, and scans that their deadline stopped. Both are checked. */
  complete: number;
  late: number;
  refused: number;
  /** Of the matches of each different complete reply, in any order. */
  checksum: number;
}

/** Without it, refused callers would take the cores that they share with the service. */
const REFUSED_PAUSE_MS = 500;

/** An upload that has waited for memory can run out of time on a busy machine, and then gets 408. */
const RETRIED_STATUSES = new Set([408, 429, 503]);

const { address, name } = workerData as CallersSetup;
const load = [...LIMIT_LOADS, WORST_LOAD].find((one) => one.name === name)!;
const nextScan = load.prepare();
const counts: Counts = { complete: 0, late: 0, refused: 0, checksum: 0 };
const checksums = new Set<number>();
const stop = new AbortController();
const { signal } = stop;

setMaxListeners(0, signal);
parentPort!.once('message', () => stop.abort());
parentPort!.postMessage('ready', []);
await Promise.all(Array.from({ length: load.callers }, (_, caller) => call(caller)));
for (const checksum of checksums) counts.checksum = (counts.checksum ^ checksum) >>> 0;
parentPort!.postMessage(counts, []);

async function call(caller: number): Promise<void> {
  const shard = `${name.replaceAll(/\W/g, '-')}-${caller % load.shards}`;
  try {
    for (let sequence = 0; ; sequence += 1) {
      const scan = nextScan(caller, sequence);
      while (!(await send(scan, shard))) await setTimeout(REFUSED_PAUSE_MS, undefined, { signal });
    }
  } catch (thrown) {
    if (!signal.aborted) throw thrown;
  }
}

/** Returns false if the scan was refused, and should be sent again. */
async function send(scan: Scan, shard: string): Promise<boolean> {
  const headers = { 'content-type': scan.type, 'content-length': scan.body.length, 'winnow-shard': shard };
  const reply = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`${address}/v1/scan/stream`, { method: 'POST', headers, signal }, resolve)
      .on('error', reject)
      .end(scan.body);
  });
  if (reply.statusCode === 200 && load.stallMs !== undefined) await setTimeout(load.stallMs, undefined, { signal });
  const body = await text(reply);
  if (RETRIED_STATUSES.has(reply.statusCode!) || (reply.statusCode === 200 && isUnavailable(scan, body))) {
    counts.refused += 1;
    return false;
  }
  if (reply.statusCode !== 200) throw new Error(`${name}: a scan was answered ${reply.statusCode}: ${body}`);
  const checksum = checkReply(scan, body);
  counts[checksum === undefined ? 'late' : 'complete'] += 1;
  if (checksum !== undefined) checksums.add(checksum);
  return true;
}
