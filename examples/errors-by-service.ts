/** Counts the matches of several topics by a field. */
import { cel, type Winnow } from 'winnow/client';

/** Returns how many errors each service has in all log topics, most first. */
export async function errorsByService(winnow: Winnow): Promise<[service: unknown, errors: number][]> {
  const search = winnow.search({
    source: { stream: 'kafka' },
    broker: 'kafka',
    topics: ['logs*'],
    filter: cel`level == "ERROR"`,
    count_by: ['service'],
  });
  // It throws if the search is incomplete.
  const { counts = [] } = await search.finish();
  return counts.map(({ values_json, count }) => [JSON.parse(values_json?.['service'] ?? 'null'), count]);
}
