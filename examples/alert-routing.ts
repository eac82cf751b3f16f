/** Sends each alert to the team named in its headers. The filter reads only headers, so any payload works. */
import { cel, Commit, type Winnow, type WinnowRecord } from 'winnow/client';

export type Pager = (alert: WinnowRecord) => Promise<void>;

export async function routeAlerts(
  winnow: Winnow,
  pagers: ReadonlyMap<string, Pager>,
  fallback: Pager,
  signal: AbortSignal,
): Promise<void> {
  const group = winnow.stream('fleet').topic('telemetry', { store: 'data' }).consumerGroup('alerts');
  await group.create({ filter: cel`int(headers.severity) >= 3` });
  // Commit each alert before sending the next one, so that a crash repeats at most one.
  const consumer = group.consumer({ partitions: [0], commit: Commit.each });
  await consumer.run((alert) => (pagers.get(String(alert.header('team'))) ?? fallback)(alert), signal);
}
