/** Runs inline loads on new servers, which take turns. Replies are checked after each round's timing. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { Agent } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeIdentity } from '../../../test/support/certificates.js';
import { inTurns } from '../../support/harness.js';
import { usageOf } from '../../../test/support/process-usage.js';
import { ScanClient } from '../../engine/macro/scan-client.js';
import type { ServiceProcess } from '../../../test/support/service-process.js';
import { chooseTlsCurve } from '../../../test/support/tls-curve.js';
import { bodyOf, checkPages, type InlineLoad, replyTypeOf, typeOf } from './loads.js';

export interface Server {
  readonly name: string;
  /** Absent for this build. */
  readonly kind?: 'other build' | 'go' | 'floor';
  readonly apiKey?: string | undefined;
  /** What it changes in the load, for itself. */
  readonly form?: Partial<InlineLoad>;
  start(settings: Record<string, string>): Promise<ServiceProcess>;
}

export interface Round {
  /** CPU time of one request, without the caller's. */
  readonly allThreadsMs: number;
  readonly mainThreadMs: number;
  readonly latenciesMs: readonly number[];
  /** Since the server started. */
  readonly peakMiB: number;
}

interface Side {
  readonly pid: number;
  readonly hasMainThread: boolean;
  /** Of one round. */
  readonly requests: number;
  readonly callers: readonly ((body: Uint8Array) => Promise<Buffer>)[];
  nextBody(): Uint8Array;
  check(replies: readonly Buffer[]): void;
}

interface Call {
  readonly reply: Buffer;
  readonly latencyMs: number;
}

/** A virtual machine's speed can halve from one second to the next. With short turns, that reaches all sides alike. */
const TURN_REQUESTS = 20;

/** Returns the rounds of each server, and when the warm-up ended, on the clock of profiles. */
export async function measureLoad(
  load: InlineLoad,
  servers: readonly Server[],
  rounds: number,
): Promise<{ roundsByServer: Round[][]; warmAtUs: number }> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-bench-inline-'));
  const cleanUps: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
  let shared: Promise<ServiceProcess> | undefined;
  try {
    const opening = servers.map(open);
    // If one server fails to start, the others must have started before the clean-up can stop them.
    await Promise.allSettled(opening);
    const sides = await Promise.all(opening);
    const timeRound = load.sharesServer ? timeEachRequest : timeWholeRound;
    const turnCount = load.sharesServer ? load.requests : (load.turns ?? Math.ceil(load.requests / TURN_REQUESTS));
    for (let round = 0; round < load.warmUpRounds; round++) await timeRound(sides, turnCount);
    const warmAtUs = Number(process.hrtime.bigint() / 1000n);
    const measured: Round[][] = [];
    while (measured.length < rounds) measured.push(await timeRound(sides, turnCount));
    return { roundsByServer: sides.map((_, at) => measured.map((round) => round[at]!)), warmAtUs };
  } finally {
    await Promise.all(cleanUps.map(async (cleanUp) => cleanUp()));
  }

  async function open({ start, kind, apiKey, form }: Server): Promise<Side> {
    const own = { ...load, ...form };
    const isFloor = kind === 'floor';
    const [body, type, replyType] = [bodyOf(own), typeOf(own), replyTypeOf(own)];
    let sequence = 0;
    // The floor doesn't read the filters, and its replies are compared with `body`.
    const nextBody = (): Uint8Array => (own.hasNewFilter && !isFloor ? bodyOf(own, sequence++) : body);
    const tls = own.isTls ? makeIdentity(folder, 'winnow', 2, ['127.0.0.1']) : undefined;
    if (tls) chooseTlsCurve(folder);
    const settings = {
      ...(tls && { WINNOW_HTTP_TLS_CERT: tls.cert, WINNOW_HTTP_TLS_KEY: tls.key }),
      ...(isFloor && own.isZstd && { FLOOR_UNPACKS: 'true' }),
    };
    const isOwn = shared === undefined;
    const starting = shared ?? start(settings);
    if (load.sharesServer) shared = starting;
    const { address, pid, stop } = await starting;
    if (isOwn) cleanUps.push(stop);
    const clients = Array.from(
      { length: load.callers ?? 1 },
      () =>
        new ScanClient(address, { apiKey, agent: tls && new Agent({ keepAlive: true, ca: readFileSync(tls.cert) }) }),
    );
    cleanUps.push(...clients.map((client) => () => client.close()));
    return {
      pid,
      hasMainThread: kind !== 'go',
      requests: (kind && kind !== 'floor' ? load.fewerRequests?.[kind] : undefined) ?? load.requests,
      nextBody,
      callers: clients.map((client) => (sent) => client.post(sent, replyType, type)),
      check: (replies) => (isFloor ? checkFloor(body, replies) : checkPages(own, replies)),
    };
  }
}

/** CPU time is read around the whole round, so it includes the garbage that a side collects after its turn. */
async function timeWholeRound(sides: readonly Side[], turnCount: number): Promise<Round[]> {
  const usagesBefore = sides.map(({ pid }) => usageOf(pid));
  if (usagesBefore.includes(null)) throw new Error('Reading the CPU time of threads needs Linux.');
  const turns = await inTurns(sides, turnCount, (side, turn) => {
    const sentBefore = (next: number): number => Math.ceil((side.requests * next) / turnCount);
    return takeTurn(side, sentBefore(turn + 1) - sentBefore(turn));
  });
  const usagesAfter = sides.map(({ pid }) => usageOf(pid));
  return sides.map(({ check, hasMainThread }, at) => {
    const [before, after, calls] = [usagesBefore[at]!, usagesAfter[at]!, turns[at]!.flat()];
    check(calls.map(({ reply }) => reply));
    return {
      allThreadsMs: (after.allThreadsMs - before.allThreadsMs) / calls.length,
      mainThreadMs: hasMainThread ? (after.mainThreadMs - before.mainThreadMs) / calls.length : Number.NaN,
      latenciesMs: calls.map(({ latencyMs }) => latencyMs),
      peakMiB: after.peakRssBytes / 2 ** 20,
    };
  });
}

/** For sides that share a server. They must leave the same garbage, because any of them may collect it. */
async function timeEachRequest(sides: readonly Side[], requests: number): Promise<Round[]> {
  const turns = await inTurns(
    sides,
    requests,
    async (side) => (await timeWholeRound([{ ...side, requests: 1 }], 1))[0]!,
  );
  return turns.map((own) => ({
    allThreadsMs: own.reduce((sum, turn) => sum + turn.allThreadsMs, 0) / requests,
    mainThreadMs: own.reduce((sum, turn) => sum + turn.mainThreadMs, 0) / requests,
    latenciesMs: own.flatMap((turn) => turn.latenciesMs),
    peakMiB: own.at(-1)!.peakMiB,
  }));
}

async function takeTurn({ callers, nextBody }: Side, requests: number): Promise<Call[]> {
  const calls: Call[] = [];
  let unsent = requests;
  await Promise.all(
    callers.map(async (call) => {
      while (unsent-- > 0) {
        const body = nextBody();
        const sentAt = performance.now();
        const reply = await call(body);
        calls.push({ reply, latencyMs: performance.now() - sentAt });
      }
    }),
  );
  return calls;
}

function checkFloor(body: Uint8Array, replies: readonly Buffer[]): void {
  const expected = body.subarray(-Math.ceil(body.length / 20));
  if (!replies.every((reply) => reply.equals(expected))) throw new Error("The floor didn't return the body's end.");
}
