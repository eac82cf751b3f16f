/** `bench:inline --shards`: the latency of a quiet shard's scans, alone and beside a greedy shard. */
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import { inTurns, quantileOf } from '../../support/harness.js';
import { medianOf, printHead, printRow, rangeOf } from '../../views/table.js';
import { ScanClient, unlessRefused } from '../../engine/macro/scan-client.js';
import type { ServiceProcess } from '../../../test/support/service-process.js';
import type { Greed } from './greedy-shard.js';
import { bodyOf, checkPages, type InlineLoad, LARGE, MEDIUM, SHARE_FILTER, typeOf } from './loads.js';
import type { Server } from './measure.js';

export interface Side {
  readonly build: string;
  readonly address: string;
  readonly apiKey: string | undefined;
  readonly greedy?: InlineLoad & { readonly body: Uint8Array };
}

export interface Turn {
  /** Of the quiet shard's scans that were served. */
  readonly latenciesMs: readonly number[];
  readonly refused: number;
  readonly greedyScansPerSecond: number;
}

export const QUIET: InlineLoad = { name: 'MessagePack 256 kB', ...MEDIUM };
/** Between a reply and the quiet shard's next scan. */
const QUIET_PAUSE_MS = 10;

/** Twice a shard's slots. */
const GREEDY_CALLERS = 32;

/** A worker scans in slices, but reads a list in one go. */
export const GREEDY_LOADS: readonly InlineLoad[] = [
  { name: '4 MB of batches', ...LARGE },
  { name: '4 MB as a MessagePack list', ...LARGE, list: 'payload' },
  { name: '4 MB as a JSON list', ...LARGE, list: 'payload', isJson: true },
  { name: '4 MB on a channel', ...LARGE, list: 'payload', isOnChannel: true },
];

/** The first server is this build. The others get no lists, which they may not know. */
export async function compareShards(
  servers: readonly Server[],
  loads: readonly InlineLoad[],
  rounds: number,
  turnMs: number,
): Promise<void> {
  const quietBody = bodyOf(QUIET);
  const greedyLoads = loads.map((load) => ({ ...load, body: bodyOf(load) }));
  const services: ServiceProcess[] = [];
  try {
    for (const { start } of servers) services.push(await start({}));
    const sides = services.flatMap(({ address }, at): Side[] => {
      const alone = { build: servers[at]!.name, address, apiKey: servers[at]!.apiKey };
      const known = greedyLoads.filter(({ list }) => at === 0 || list === undefined);
      return [alone, ...known.map((greedy) => ({ ...alone, greedy }))];
    });
    const turnsBySide = await inTurns(sides, 1 + rounds, (side) => takeTurn(side, quietBody, turnMs));
    const ofQuiet = ['p50, ms', 'p99, ms', "The rounds' p99", 'Served', 'Refused'];
    printHead(['Build', 'The greedy shard sends', ...ofQuiet, 'Greedy scans a second']);
    // The first round warms up.
    for (const [at, side] of sides.entries()) printSide(side, turnsBySide[at]!.slice(1));
  } finally {
    await Promise.all(services.map((service) => service.stop()));
  }
}

/** Times the quiet shard's scans, and throws if one of them has wrong matches. */
export async function takeTurn({ address, apiKey, greedy }: Side, body: Uint8Array, turnMs: number): Promise<Turn> {
  const client = new ScanClient(address, { shard: 'quiet', apiKey });
  const scan = (): Promise<Buffer | undefined> => unlessRefused(client.post(body, typeOf(QUIET)));
  // A broker's connection is open already.
  await scan();
  const add = greedy?.isOnChannel ? encodeMsgpack({ add: SHARE_FILTER }) : undefined;
  const stopGreedy =
    greedy &&
    (await startGreedy({ address, apiKey, callers: GREEDY_CALLERS, body: greedy.body, type: typeOf(greedy), add }));
  const turn = { latenciesMs: [] as number[], refused: 0, greedyScansPerSecond: Number.NaN };
  const pages: Buffer[] = [];
  try {
    for (const endsAt = performance.now() + turnMs; performance.now() < endsAt; await setTimeout(QUIET_PAUSE_MS)) {
      const sentAt = performance.now();
      const page = await scan();
      if (page === undefined) {
        turn.refused += 1;
        continue;
      }
      turn.latenciesMs.push(performance.now() - sentAt);
      pages.push(page);
    }
  } finally {
    client.close();
    if (stopGreedy) turn.greedyScansPerSecond = await stopGreedy();
  }
  checkPages(QUIET, pages);
  return turn;
}

/** Resolves when the shard is being served, with what stops it and tells its scans a second. */
async function startGreedy(workerData: Greed): Promise<() => Promise<number>> {
  const thread = new Worker(join(import.meta.dirname, 'greedy-shard.js'), { workerData });
  await once(thread, 'message');
  const startedAt = performance.now();
  const ended = once(thread, 'message');
  return async () => {
    thread.postMessage('stop', []);
    const [served] = await ended;
    return (1000 * served) / (performance.now() - startedAt);
  };
}

function printSide({ build, greedy }: Side, turns: readonly Turn[]): void {
  const all = turns.flatMap(({ latenciesMs }) => latenciesMs);
  const p99s = turns.map(({ latenciesMs }) => quantileOf(latenciesMs, 0.99));
  printRow([
    build,
    greedy?.name ?? 'nothing',
    ...[0.5, 0.99].map((share) => medianOf([quantileOf(all, share)], 1)),
    rangeOf(p99s),
    String(all.length),
    String(turns.reduce((sum, { refused }) => sum + refused, 0)),
    medianOf(turns.map(({ greedyScansPerSecond }) => greedyScansPerSecond)),
  ]);
}
