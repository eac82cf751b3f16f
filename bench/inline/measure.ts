/** Runs one inline load on new servers, which take turns. Replies are checked after each round's timing. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { Agent } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeIdentity } from '../../test/support/certificates.js';
import { inTurns } from '../harness.js';
import { usageOf } from '../macro/process-usage.js';
import { ScanClient } from '../macro/scan-client.js';
import { type ServiceProcess, startService } from '../service-process.js';
import { bodyOf, checkPages, type InlineLoad } from './loads.js';

export interface Server {
  readonly name: string;
  readonly isFloor?: boolean;
  start(): Promise<ServiceProcess>;
}

export interface Round {
  /** CPU time of one request, without the caller's and the proxy's. */
  readonly allThreadsMs: number;
  readonly mainThreadMs: number;
  readonly latenciesMs: readonly number[];
  /** Since the server started. */
  readonly peakMiB: number;
}

/** Returns the rounds of each server, and when the warm-up ended, on the clock of profiles. */
export async function measureLoad(
  load: InlineLoad,
  servers: readonly Server[],
  rounds: number,
): Promise<{ roundsByServer: Round[][]; warmAtUs: number }> {
  const body = bodyOf(load);
  const type = load.isJson ? 'application/json' : 'application/msgpack';
  const folder = mkdtempSync(join(tmpdir(), 'winnow-bench-inline-'));
  const cleanUps: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
  try {
    const runs: (() => Promise<Round>)[] = [];
    for (const server of servers) runs.push(await open(server));
    await inTurns(runs, load.warmUpRounds, (run) => run());
    const warmAtUs = Number(process.hrtime.bigint() / 1000n);
    return { roundsByServer: await inTurns(runs, rounds, (run) => run()), warmAtUs };
  } finally {
    await Promise.all(cleanUps.map(async (cleanUp) => cleanUp()));
  }

  async function open({ start, isFloor }: Server): Promise<() => Promise<Round>> {
    const { address, pid, stop } = await start();
    cleanUps.push(stop);
    const newClient = load.isTls ? await startProxy(new URL(address).port) : () => new ScanClient(address);
    const clients = Array.from({ length: load.callers ?? 1 }, newClient);
    cleanUps.push(...clients.map((client) => () => client.close()));
    return async () => {
      const replies: Buffer[] = [];
      const callers = clients.map((client) => async () => replies.push(await client.post(body, type, type)));
      const round = await timeRound(pid, callers, load.requests);
      if (isFloor) checkFloor(body, replies);
      else checkPages(load, replies);
      return round;
    };
  }

  async function startProxy(port: string): Promise<() => ScanClient> {
    const { cert, both } = makeIdentity(folder, `proxy-${port}`);
    const main = join(import.meta.dirname, 'tls-proxy.js');
    const { address, stop } = await startService({ IDENTITY: both, TARGET_PORT: port }, [], main);
    cleanUps.push(stop);
    return () => new ScanClient(address, new Agent({ keepAlive: true, ca: readFileSync(cert) }));
  }
}

async function timeRound(pid: number, callers: readonly (() => Promise<unknown>)[], requests: number): Promise<Round> {
  const before = usageOf(pid);
  if (before === null) throw new Error('Reading the CPU time of threads needs Linux.');
  const latenciesMs: number[] = [];
  let unsent = requests;
  await Promise.all(
    callers.map(async (call) => {
      while (unsent-- > 0) {
        const sentAt = performance.now();
        await call();
        latenciesMs.push(performance.now() - sentAt);
      }
    }),
  );
  const after = usageOf(pid)!;
  return {
    allThreadsMs: (after.allThreadsMs - before.allThreadsMs) / requests,
    mainThreadMs: (after.mainThreadMs - before.mainThreadMs) / requests,
    latenciesMs,
    peakMiB: after.peakRssBytes / 2 ** 20,
  };
}

function checkFloor(body: Uint8Array, replies: readonly Buffer[]): void {
  const expected = body.subarray(-Math.ceil(body.length / 20));
  if (!replies.every((reply) => reply.equals(expected))) throw new Error("The floor didn't return the body's end.");
}
