/** Times `winnow grep` for one id, in turn with a kcat that reads the same topic and prints nothing. */
import { join } from 'node:path';
import { orderAt } from '../../../test/support/datasets/orders.js';
import { inTurns } from '../../support/harness.js';
import { timeCommand, type TimedCommand } from '../../support/time-command.js';
import type { Side } from './load.js';
import { expectOrders, selectOrders } from './selection.js';
import type { Compression, Stage, Transport } from './stage.js';

export interface Grep {
  readonly name: string;
  readonly compression: Compression;
  readonly transport: Transport;
}

export const GREPS: readonly Grep[] = [
  { name: 'grep, plain', compression: 'none', transport: 'plain' },
  { name: 'grep, lz4', compression: 'lz4', transport: 'plain' },
  { name: 'grep, snappy', compression: 'snappy', transport: 'plain' },
  { name: 'grep, zstd', compression: 'zstd', transport: 'plain' },
  { name: 'grep, gzip', compression: 'gzip', transport: 'plain' },
  { name: 'grep, TLS', compression: 'none', transport: 'TLS' },
  { name: 'grep, TLS and zstd', compression: 'zstd', transport: 'TLS' },
];

/** Returns the rounds of each side, and then those of kcat. */
export async function runGrep(
  { compression, transport }: Grep,
  stage: Stage,
  sides: readonly Side[],
  { records, rounds }: { readonly records: number; readonly rounds: number },
): Promise<TimedCommand[][]> {
  const topic = await stage.topic(compression, records);
  const broker = await stage.endpoint(transport);
  const index = Math.floor(records / 2);
  const greps = sides.map(({ dist, nodeArguments }) => async () => {
    const winnow = [process.execPath, ...nodeArguments, join(dist, 'src/cli/main.js')];
    const run = await timeCommand([...winnow, 'grep', '-F', orderAt(index).id, broker.url(`/${topic}`)], stage.folder);
    expectOrders([run.out], selectOrders([index]));
    return run;
  });
  const kcat = (): Promise<TimedCommand> =>
    timeCommand(['kcat', '-C', ...broker.kcat, '-t', topic, '-q', '-f', '', '-c', String(records)], stage.folder);
  // This fills the builds' compile caches, and warms the broker up.
  await stage.once(`first grep ${transport}`, () => inTurns(greps, 1, (run) => run()));
  return inTurns([...greps, kcat], rounds, (run) => run());
}
