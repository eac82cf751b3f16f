/** The check that keeps a benchmark from printing a figure for the wrong records. */
import { expect, it } from 'vitest';
import { expectOrders, repeated, selectOrders, selectShare, shareOf } from '../../bench/server/costs/selection.js';
import { orderAt } from '../support/datasets/orders.js';

const [first, second] = [JSON.stringify(orderAt(0)), JSON.stringify(orderAt(1))];
const both = selectOrders([0, 1]);

it('accepts the expected orders in any order, in lines or between binary bytes', () => {
  const framed = Buffer.concat([second, first].flatMap((payload) => [Buffer.of(0, 0xe2), Buffer.from(payload)]));
  expect(() => expectOrders([`${first}\n${second}\n`, framed], repeated(both, 2))).not.toThrow();
});

it.each([
  ['lost', [first]],
  ['delivered twice', [first, second, second]],
  ['changed', [first, second.replace('"seq":1', '"seq":2')]],
])('refuses an output in which an order is %s', (_, outputs) => {
  expect(() => expectOrders(outputs, both)).toThrow('Expected the orders');
});

it.each([3, 10, 30])('a share of %d percent keeps about that many orders', (percent) => {
  expect(selectShare(shareOf(percent, 1), 50_000).count / 500).toBeCloseTo(percent, 0);
});
