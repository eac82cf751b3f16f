/** Which brokers of a list are asked, and what is said if none answers. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { addressText } from '../../../src/config/broker-url.js';
import { NEXT_BROKER_DELAY_MS } from '../../../src/core/limits/broker-limits.js';
import { firstAnswer } from '../../../src/connectors/remote/first-answer.js';
import { BrokerFault } from '../../../src/connectors/remote/retries.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

const answers = (afterMs: number) => () => new Promise<string>((resolve) => setTimeout(resolve, afterMs, 'yes'));
const silent = () => new Promise<string>(() => {});
const fails = (message: string, isFinal?: boolean) => () => Promise.reject(new BrokerFault(message, isFinal));

/** A broker's port is its place in the list. */
async function outcomeOf(...brokers: (() => Promise<string>)[]): Promise<{ asked: number[]; result: unknown }> {
  const asked: number[] = [];
  const addresses = brokers.map((_, port) => ({ host: 'b', port }));
  const result = firstAnswer(addresses, addressText, ({ port }) => brokers[asked.push(port) - 1]!()).then(
    ({ address }) => address.port,
    (thrown: unknown) => thrown,
  );
  await vi.runAllTimersAsync();
  return { asked, result: await result };
}

it.each([
  ['only the first, if that answers promptly', [answers(NEXT_BROKER_DELAY_MS - 1), silent], [0], 0],
  ['the next after each that is silent or fails', [silent, fails('no'), silent, answers(1), silent], [0, 1, 2, 3], 3],
  ['the next, but still takes a slow answer', [answers(5 * NEXT_BROKER_DELAY_MS), fails('no', true)], [0, 1], 0],
])('asks %s', async (_, brokers, asked, result) => {
  expect(await outcomeOf(...brokers)).toEqual({ asked, result });
});

it('names every broker that was tried, with its reason', async () => {
  const { result } = await outcomeOf(fails('is down'), fails('refuses the login', true), fails('is down'));
  expect(result).toMatchObject({
    message: '(b:0, b:2) is down. Another broker (b:1) refuses the login',
    isFinal: true,
  });
});
