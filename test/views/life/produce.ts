/** The producer of a life. It writes each record to the model and to the cluster. */
import type { Life } from './life.js';
import type { Write } from './records.js';

export async function produce(
  { model, cluster, base }: Life,
  writes: readonly Write[],
  state: 'committed' | 'open' = 'committed',
): Promise<void> {
  // A real consumer would wait for good at a broken record.
  const records = writes
    .filter(({ kind }) => cluster.isMock || kind !== 'broken')
    .map((write) => model.append(write, state));
  for (const partition of model.log.keys()) {
    const batch = records.filter((record) => record.partition === partition);
    if (batch.length > 0) await cluster.append(base, batch);
  }
}

export async function endTransaction({ model, cluster, base }: Life): Promise<void> {
  const outcome = model.transactionEnd;
  if (outcome === undefined) return;
  model.endTransaction();
  await cluster.endTransaction(base, outcome, model.ends);
}
