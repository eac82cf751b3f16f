/** `kafka.quota` takes the place of the broker's answer, for a principal that may not ask for its quota. */
import { expect, it } from 'vitest';
import type { Cluster } from '../../../../src/connectors/kafka/client/cluster.js';
import type { FilteringOptions } from '../../../../src/views/proxy/fetch-options.js';
import { BrokerClient } from '../../../../src/views/proxy/view-logs/broker-client.js';
import { BUDGET_SHARE, PROBE_RATE_MIN } from '../../../../src/views/proxy/view-logs/limits.js';

const CLUSTER_AUTHORIZATION_FAILED = 31;

it.each([
  ['auto', { rate: PROBE_RATE_MIN, isProbing: true, hasAsked: true }],
  ['none', { rate: Infinity, isProbing: false, hasAsked: false }],
  [50e6, { rate: BUDGET_SHARE * 50e6, isProbing: false, hasAsked: false }],
])('with kafka.quota = %s, a first backlog beside a live reader has %o', async (quota, expected) => {
  let hasAsked = false;
  const cluster = { send: async () => ((hasAsked = true), { error: CLUSTER_AUTHORIZATION_FAILED }) };
  const options = { settings: { quota, broker: {} }, clock: { nowMs: () => 0 } };
  const client = new BrokerClient(
    cluster as unknown as Cluster,
    { host: '127.0.0.1', port: 9092 },
    options as unknown as FilteringOptions,
    new AbortController().signal,
  );
  client.budget.noteLive();
  await client.allowance();
  await new Promise(setImmediate);
  expect({ rate: client.budget.rate, isProbing: client.budget.isProbing, hasAsked }).toEqual(expected);
});
