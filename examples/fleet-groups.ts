/** Reads four filtered groups of one Iggy topic. Each has its own offsets, and gets only its matches. */
import { PolicyChangedError, Winnow } from 'winnow/client';

const GROUPS = ['safe-mode-entered', 'safe-mode-updates', 'thruster-alarms', 'heavy-cargo'];

export async function followFleet(
  address: string,
  handle: (group: string, offset: number, change: unknown) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const changes = new Winnow({ address }).stream('fleet').topic('changes', { broker: 'iggy' });
  const running = GROUPS.map(async (name) => {
    const consumer = changes.consumerGroup(name).consumer();
    for (;;) {
      try {
        return await consumer.run((record) => handle(name, record.offset, record.json()), signal);
      } catch (error) {
        // The group was reset, or has a new filter.
        if (!(error instanceof PolicyChangedError)) throw error;
        consumer.rejoin();
      }
    }
  });
  await Promise.all(running);
}
