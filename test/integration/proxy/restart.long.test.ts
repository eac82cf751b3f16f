/** A rolling restart of two replicas under running consumers. `test/support/replicas/behind-tcp-balancer.ts` describes the scene. */
import { expect, it } from 'vitest';
import { restartInTurn } from '../../support/replicas/behind-tcp-balancer.js';
import { FETCH_MODE } from '../../support/kafka/fetch-mode.js';

function byPartition(records: readonly string[]): string[] {
  return records.toSorted((a, b) => Number(a.split(' ')[1]) - Number(b.split(' ')[1]));
}

it("a view's consumers get each match once and in order while replicas restart", { timeout: 600_000 }, async () => {
  const { matches, readings } = await restartInTurn(1, FETCH_MODE);
  expect(readings.map(({ client }) => client)).toEqual(['Java', 'librdkafka', 'franz-go']);
  for (const { client, records, notes } of readings)
    expect(byPartition(records), [client, ...notes].join('\n')).toEqual(byPartition(matches));
});
