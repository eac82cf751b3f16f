/** Reads a group until no record has come for a while, as a batch job does. */
import { setTimeout } from 'node:timers/promises';
import type { Consumer, WinnowRecord } from 'winnow/client';

export async function readUntilIdle(
  consumer: Consumer,
  apply: (record: WinnowRecord) => Promise<void> | void,
  idleMs: number,
): Promise<void> {
  const records = consumer[Symbol.asyncIterator]();
  try {
    for (;;) {
      const result = await Promise.race([records.next(), setTimeout(idleMs)]);
      if (result === undefined || result.done) break;
      await apply(result.value);
    }
  } finally {
    await consumer.close();
  }
}
