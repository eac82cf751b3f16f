/**
 * Fills an index from the start of a partition. The checkpoint is stored in the index, in the same transaction as the
 * records, so an interrupted backfill resumes at the first page that wasn't written.
 */
import { cel, type Winnow, type WinnowRecord } from 'winnow/client';

export interface Index {
  /** Returns the last checkpoint written, if there is one. */
  checkpoint(): Promise<string | undefined>;
  /** Writes the records and their checkpoint in one transaction. */
  write(records: readonly WinnowRecord[], checkpoint: string): Promise<void>;
}

export async function backfill(winnow: Winnow, index: Index): Promise<void> {
  const group = winnow.stream('fleet').topic('telemetry', { store: 'data' }).consumerGroup('backfill');
  await group.create({ filter: cel`has(mode)` });
  const continuation = await index.checkpoint();
  const reader = group
    .reader()
    .partition(0)
    .count(2)
    .start(continuation === undefined ? { kind: 'first' } : { kind: 'continue', continuation })
    .build();
  try {
    while (!reader.isAtEnd) {
      const page = await reader.nextPage({ timeoutMs: 1000 });
      // A timeout isn't the end of the log. Only isAtEnd says that.
      if (page === undefined) continue;
      await index.write(page.records, page.continuation);
      await reader.ackPage(page);
    }
  } finally {
    await reader.close();
  }
}
