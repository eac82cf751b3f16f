/** What a consumer's owner hears while its reads keep failing. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { Winnow } from '../../src/client/client.js';
import { BROKER_CONNECT_MS_MAX } from '../../src/core/limits/broker-limits.js';
import { VirtualTimer } from '../support/client/virtual-timer.js';

const PROBLEM = { status: 503, code: 'unavailable', retryable: true, detail: 'Broker main refuses the login.' };

/** Returns the warnings of a consumer whose service refuses all requests for `ms`, each after `slowMs`. */
async function warningsOf(ms: number, partitions?: number[], onRetry?: () => void, slowMs = 0) {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const timer = new VirtualTimer();
  const fetch = async (_url, { signal }) => {
    await timer.sleep(slowMs, signal);
    signal.throwIfAborted();
    return Response.json(PROBLEM, { status: 503 });
  };
  const group = new Winnow({ address: 'http://winnow.invalid', fetch, timer, onRetry })
    .stream('main')
    .topic('orders', { broker: 'main' })
    .consumerGroup('billing');
  const done = new AbortController();
  void timer.sleep(ms).then(() => done.abort());
  await timer.until(group.consumer({ partitions }).run(() => undefined, done.signal));
  return warn.mock.calls.map(([text]) => text);
}

it.each([[[0, 1]], [undefined]])('warns with the cause once a minute, on the partitions %j', async (partitions) => {
  const warning = expect.stringContaining(PROBLEM.detail);
  expect(await warningsOf(90_000, partitions)).toEqual([warning, warning]);
});

it('names the broker also if the service first has to wait for it', async () => {
  const warnings = await warningsOf(30_000, undefined, undefined, BROKER_CONNECT_MS_MAX + 100);
  expect(warnings).toEqual([expect.stringContaining(PROBLEM.detail)]);
});

it('says nothing of a short outage', async () => {
  expect(await warningsOf(300, [0])).toEqual([]);
});

it('leaves it to onRetry if there is one', async () => {
  const onRetry = vi.fn();
  expect(await warningsOf(10_000, [0], onRetry)).toEqual([]);
  expect(onRetry).toHaveBeenCalled();
});
