/**
 * The callers of a greedy shard, on their own thread. Each sends its next scan at once, and ignores `Retry-After`. The
 * thread says when the first scan is served. At any message, it ends its scans and answers with how many were served.
 */
import { setTimeout } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { ScanClient, unlessRefused } from '../../engine/macro/scan-client.js';
import { openChannel, readChannelReply } from './matchers.js';

export interface Greed {
  readonly address: string;
  readonly apiKey: string | undefined;
  readonly callers: number;
  readonly body: Uint8Array;
  readonly type: string;
  /** If set, the callers share one channel with this filter, and `body` is a batch for it. */
  readonly add?: Uint8Array | undefined;
}

/** Without it, refused callers would take the cores that they share with the service. */
const REFUSED_PAUSE_MS = 200;

const { address, apiKey, callers, body, type, add } = workerData as Greed;
let isStopped = false;
let served = 0;

parentPort!.once('message', () => (isStopped = true));
const headers = { 'winnow-shard': 'greedy', ...(apiKey && { authorization: `Bearer ${apiKey}` }) };
const channel = add && (await openChannel(address, headers));
if (channel) readChannelReply(await channel.ask(add));
await Promise.all(Array.from({ length: callers }, call));
channel?.close();
parentPort!.postMessage(served, []);

async function call(): Promise<void> {
  const client = new ScanClient(address, { shard: 'greedy', apiKey });
  for (;;) {
    if (isStopped) return client.close();
    const reply = channel?.ask(body).then(readChannelReply) ?? unlessRefused(client.post(body, type, type));
    if ((await reply) === undefined) await setTimeout(REFUSED_PAUSE_MS);
    else if (served++ === 0) parentPort!.postMessage('served', []);
  }
}
