/** Delivers every change of a satellite's mode at least once, including changes made while this program was down. */
import { cel, Winnow } from 'winnow/client';

export async function followModes(
  address: string,
  apply: (change: { satellite: string; mode: string }) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const winnow = new Winnow({ address });
  const group = winnow.stream('fleet').topic('telemetry', { store: 'data' }).consumerGroup('modes');
  // Once the group exists, consumers only need its name.
  await group.create({ filter: cel`has(mode)` });
  const consumer = group.consumer({ partitions: [0] });
  await consumer.run((record) => apply(record.json()), signal);
}
