/** Reads four filtered groups of one Iggy topic. Each has its own offsets, and gets only its matches. */
import { Winnow } from 'winnow/client';

const GROUPS = ['safe-mode-entered', 'safe-mode-updates', 'thruster-alarms', 'heavy-cargo'];

export async function followFleet(
  address: string,
  handle: (group: string, offset: number, change: unknown) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const changes = new Winnow({ address }).stream('fleet').topic('changes', { broker: 'iggy' });
  const running = GROUPS.map((name) => {
    // It goes on by itself if the group is reset, or gets a new filter.
    const consumer = changes.consumerGroup(name).consumer({ autoRejoin: true });
    return consumer.run((record) => handle(name, record.offset, record.json()), signal);
  });
  await Promise.all(running);
}
