/** `bench:inline --thresholds`: from how many messages in a call a Go broker saves CPU time by calling Winnow. */
import { inTurns, spreadOf } from '../../support/harness.js';
import { medianOf, printHead, printRow, ratiosOf } from '../../views/table.js';
import { processNanoseconds } from '../../../test/support/process-usage.js';
import type { ServiceProcess } from '../../../test/support/service-process.js';
import { startGoPeer } from './go-peer.js';
import type { Server } from './measure.js';
import { checkMatches, createScan, type Subscribers } from './subscribers.js';

export type Batch = Subscribers & { readonly name: string };

/** CPU time for one batch. */
interface Turn {
  readonly brokerMs: number;
  readonly winnowMs: number;
}

interface Result {
  readonly batch: Batch;
  /** By round, in CPU time for one batch. */
  readonly celGoMs: readonly number[];
  readonly callMs: readonly number[];
  readonly callAndWinnowMs: readonly number[];
}

export const BATCHES: readonly Batch[] = [1, 100, 1000].flatMap((filters) =>
  [1, 10, 30, 100, 300, 1000].map((records) => ({
    name: `filters=${filters}, messages=${records}`,
    filters,
    records,
    hasShortMessages: true,
  })),
);

/** V8 needs a few thousand calls to optimize the code that runs once for a request. */
const WARM_UP_TURNS = 25;

export async function findThresholds(
  server: Server,
  batches: readonly Batch[],
  rounds: number,
  turnMs: number,
): Promise<void> {
  const services: ServiceProcess[] = [];
  const results: Result[] = [];
  try {
    for (const start of [startGoPeer, () => server.start({})]) services.push(await start());
    await takeTurn(batches[0]!, true, WARM_UP_TURNS * turnMs);
    printHead(['Filters', 'Messages', 'cel-go, CPU ms', 'The call ÷ cel-go', 'The call and Winnow ÷ cel-go']);
    for (const batch of batches) {
      await takeTurn(batch, true, 2 * turnMs);
      const [alone, calling] = await inTurns([false, true], rounds, (calls) => takeTurn(batch, calls, turnMs));
      const celGoMs = alone!.map(({ brokerMs }) => brokerMs);
      const callMs = calling!.map(({ brokerMs }) => brokerMs);
      const callAndWinnowMs = calling!.map(({ brokerMs, winnowMs }) => brokerMs + winnowMs);
      results.push({ batch, celGoMs, callMs, callAndWinnowMs });
      const ratios = [callMs, callAndWinnowMs].map((times) => ratiosOf(times, celGoMs));
      printRow([String(batch.filters), String(batch.records), medianOf(celGoMs, 3), ...ratios]);
    }
  } finally {
    await Promise.all(services.map((service) => service.stop()));
  }
  printThresholds(results);

  async function takeTurn(batch: Batch, callsWinnow: boolean, durationMs: number): Promise<Turn> {
    const [broker, winnow] = services as [ServiceProcess, ServiceProcess];
    const target = callsWinnow && { winnow: winnow.address, apiKey: server.apiKey };
    const body = JSON.stringify({ scan: createScan(batch), durationMs, ...target });
    const before = processNanoseconds(winnow.pid);
    const response = await fetch(`${broker.address}/turn`, { method: 'POST', body });
    const reply = await response.text();
    const winnowMs = (processNanoseconds(winnow.pid) - before) / 1e6;
    if (!response.ok) throw new Error(`The Go broker failed: ${reply}`);
    checkMatches(batch, [Buffer.from(reply)]);
    const turn = JSON.parse(reply) as { batches: number; cpuMs: number };
    return { brokerMs: turn.cpuMs, winnowMs: winnowMs / turn.batches };
  }
}

function printThresholds(results: readonly Result[]): void {
  console.log();
  printHead(['Filters', 'Messages from which the broker gains', 'Messages from which both together gain']);
  for (const filters of new Set(results.map(({ batch }) => batch.filters))) {
    const own = results.filter(({ batch }) => batch.filters === filters);
    const cells = (['callMs', 'callAndWinnowMs'] as const).map((time) =>
      describeThreshold(
        own.map((result) => ({
          messages: result.batch.records,
          ratio: spreadOf(result[time].map((ms, round) => ms / result.celGoMs[round]!)).median,
        })),
      ),
    );
    printRow([String(filters), ...cells]);
  }
}

/** Says from where the ratio stays below 1. Between two points, which rise in `messages`, it interpolates logarithms. */
export function describeThreshold(points: readonly { messages: number; ratio: number }[]): string {
  const at = points.findLastIndex(({ ratio }) => ratio >= 1);
  const [loss, gain] = [points[at], points[at + 1]];
  if (loss === undefined) return `at most ${gain!.messages}`;
  if (gain === undefined) return `over ${loss.messages}`;
  const share = Math.log(loss.ratio) / Math.log(loss.ratio / gain.ratio);
  return `about ${Math.round(loss.messages * (gain.messages / loss.messages) ** share)}`;
}
