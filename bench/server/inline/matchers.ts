/** The ways to match one batch of messages against subscribers' filters, and the CPU time that each takes. */
import { once } from 'node:events';
import { decode } from 'msgpackr';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import { usageOf } from '../../../test/support/process-usage.js';
import type { ServiceProcess } from '../../../test/support/service-process.js';
import { ScanClient, scanRequest } from '../../engine/macro/scan-client.js';
import { inTurns } from '../../support/harness.js';
import { checksumOf, type Matches, matchesIn } from './subscribers.js';

export interface Matcher {
  readonly name: string;
  readonly pid: number;
  /** Matches the batch so many times, and returns the matches of at least one pass. */
  match(passes: number): Promise<(readonly Matches[])[]>;
  close(): void | Promise<void>;
}

export interface Batch {
  /** In CEL. A filter's id is `f` and its index. */
  readonly filters: readonly string[];
  readonly messages: readonly string[];
  /** How many calls are unanswered at once. */
  readonly inFlight: number;
}

/** CPU time for one pass, in µs. */
export interface Cost {
  readonly allThreads: number;
  readonly mainThread: number;
}

/** A matcher's turn lasts about this long, because a virtual machine's speed changes from second to second. */
const TURN_MS = 150;

/** In these rounds, the JIT compilers of V8 and Java still take much CPU time. A smoke run, with one turn, has none. */
const WARM_UP_ROUNDS = 5;

const entriesOf = ({ filters }: Batch): object[] =>
  filters.map((text, at) => ({ id: `f${at}`, dialect: 'cel', filter_text: text }));
const recordsOf = ({ messages }: Batch): object[] => messages.map((text, offset) => ({ offset, payload_text: text }));

/** Sends a scan in JSON for each pass. The scan is sparse unless it has one filter. Closing stops the service. */
export function matchByScans(name: string, service: ServiceProcess, batch: Batch): Matcher {
  const isSparse = batch.filters.length > 1;
  const parts = { filters: entriesOf(batch), segments: [{ records: recordsOf(batch) }] };
  const request = scanRequest({ pages: 1, reply: 'offsets', ...(isSparse && { sparse: true }), ...parts });
  const [body, accept] = [Buffer.from(JSON.stringify(request)), `application/${isSparse ? 'x-ndjson' : 'json'}`];
  const clients = Array.from({ length: batch.inFlight }, () => new ScanClient(service.address));
  return {
    name,
    pid: service.pid,
    async match(passes) {
      const replies = await repeat(passes, clients, (client) => client.post(body, accept, 'application/json'));
      return replies.map(matchesIn);
    },
    close() {
      for (const client of clients) client.close();
      return service.stop();
    },
  };
}

/** A bare channel. It doesn't reconnect. */
export async function openChannel(
  address: string,
  headers: Record<string, string> = {},
): Promise<{ ask(message: Uint8Array): Promise<ArrayBuffer>; close(): void }> {
  const socket = new WebSocket(`${address}/v1/channel?stream=bench&topic=orbit`, { headers });
  const waiting: PromiseWithResolvers<ArrayBuffer>[] = [];
  let answered = 0;
  socket.binaryType = 'arraybuffer';
  socket.addEventListener('message', ({ data }) => waiting[answered++]!.resolve(data as ArrayBuffer));
  socket.addEventListener('close', ({ code, reason }) => {
    for (const { reject } of waiting.slice(answered)) reject(new Error(`The channel closed with ${code}. ${reason}`));
  });
  await once(socket, 'open');
  return {
    ask(message) {
      if (answered === waiting.length) answered = waiting.length = 0;
      socket.send(message);
      return waiting[waiting.push(Promise.withResolvers()) - 1]!.promise;
    },
    close: () => socket.close(),
  };
}

/** Throws if the reply is a problem. */
export function readChannelReply(bytes: ArrayBuffer): { readonly matches: readonly Matches[] } {
  const reply = decode(new Uint8Array(bytes)) as { matches: Matches[]; problem?: object };
  if (reply.problem !== undefined) throw new Error(`A channel answered ${JSON.stringify(reply.problem)}`);
  return reply;
}

/** Sends MessagePack on one channel. `ask` sends any message, and throws if it is refused. */
export async function matchOnChannel(
  name: string,
  service: ServiceProcess,
  batch: Batch,
): Promise<Matcher & { ask(message: object): Promise<unknown> }> {
  const channel = await openChannel(service.address);
  const ask = (message: object): Promise<unknown> => channel.ask(encodeMsgpack(message)).then(readChannelReply);
  await Promise.all(entriesOf(batch).map((add) => ask({ add })));
  const [message, callers] = [encodeMsgpack({ records: recordsOf(batch) }), Array.from({ length: batch.inFlight })];
  return {
    name,
    pid: service.pid,
    match: async (passes) =>
      (await repeat(passes, callers, () => channel.ask(message))).map((reply) => readChannelReply(reply).matches),
    ask,
    close() {
      channel.close();
      return service.stop();
    },
  };
}

/** Returns the costs by matcher and round. Throws unless every matcher finds `expected`. */
export async function timeMatchers(
  matchers: readonly Matcher[],
  expected: readonly Matches[],
  rounds: number,
  turns: number,
): Promise<Cost[][]> {
  if (expected.length === 0) throw new Error('Nothing matches, so an empty reply would pass.');
  const [checksum, sides] = [checksumOf(expected), matchers.map((matcher) => ({ matcher, passes: 1 }))];
  const costs = matchers.map((): Cost[] => []);
  for (let round = turns > 1 ? -WARM_UP_ROUNDS : 0; round < rounds; round++) {
    const before = matchers.map(({ pid }) => usageOf(pid)!);
    const passes = await inTurns(sides, turns, async (side) => {
      const [{ matcher, passes: count }, startedAtMs] = [side, performance.now()];
      if ((await matcher.match(count)).some((matches) => checksumOf(matches) !== checksum))
        throw new Error(`${matcher.name} has found other matches than plain JavaScript.`);
      side.passes = Math.min(Math.ceil((count * TURN_MS) / (performance.now() - startedAtMs)), 4 * count);
      return count;
    });
    for (const [at, { pid }] of round < 0 ? [] : matchers.entries()) {
      const [after, count] = [usageOf(pid)!, passes[at]!.reduce((sum, one) => sum + one)];
      const spent = (key: 'allThreadsMs' | 'mainThreadMs'): number => (1000 * (after[key] - before[at]![key])) / count;
      costs[at]!.push({ allThreads: spent('allThreadsMs'), mainThread: spent('mainThreadMs') });
    }
  }
  return costs;
}

/** Returns the first and the last reply. Reading all would take the cores that the caller shares with the service. */
async function repeat<Caller, Reply>(
  count: number,
  callers: readonly Caller[],
  call: (caller: Caller) => Promise<Reply>,
): Promise<Reply[]> {
  const replies: Reply[] = [];
  let unsent = count;
  await Promise.all(
    callers.map(async (caller) => {
      while (unsent-- > 0) {
        const reply = await call(caller);
        replies[Math.min(replies.length, 1)] = reply;
      }
    }),
  );
  return replies;
}
