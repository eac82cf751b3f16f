/** Every case of the gate: who may get bytes, and from where. */
import { expect, test } from 'vitest';
import type { StoredView } from '../../../../src/server/catalog/views/view.js';
import type { ReadRight } from '../../../../src/views/proxy/exchange.js';
import { gate, passGate, type Route } from '../../../../src/views/proxy/fetch/gate.js';

const RIGHTS = ['granted', 'denied', 'unreported', 'no topic', undefined] as const;
const SETTINGS = { private_bases: ['orders'] };

function routeOf(more: Partial<StoredView>, topic = 'orders'): Route {
  const view = { name: 'eu', topic, state: 'active', ...more } as StoredView;
  return { is: 'open', reader: { is: 'view', view }, topic, source: topic };
}

function outcomesOf(route: Route): string[] {
  return RIGHTS.map((right) => gate(route, right, SETTINGS)).map((one) =>
    one.is === 'open' ? one.mode : one.why.reason,
  );
}

const WITHOUT_RIGHT = ['view_forbidden', 'view_forbidden', 'view_deleted', 'view_forbidden'];

test.each<[string, Route, string[]]>([
  ['a private view', routeOf({ private: true }), ['shared only', ...WITHOUT_RIGHT]],
  ['a paused private view', routeOf({ private: true, state: 'paused' }), ['view_paused', ...WITHOUT_RIGHT]],
  ['a deleted private view', routeOf({ private: true, state: 'deleted' }), ['view_deleted', ...WITHOUT_RIGHT]],
  ['a private view of an unlisted base', routeOf({ private: true }, 'hr'), ['base_forbidden', ...WITHOUT_RIGHT]],
  ['an ordinary view', routeOf({}), ['shared or client', ...Array(4).fill('client')]],
  ['a paused view', routeOf({ state: 'paused' }), Array(5).fill('view_paused')],
  ['a deleted view', routeOf({ state: 'deleted' }), Array(5).fill('view_deleted')],
  [
    'another topic',
    { is: 'open', reader: { is: 'group', group: 'g' }, topic: 't', source: 't' },
    Array(5).fill('client'),
  ],
])('for %s, each right gives its mode', (_, route, outcomes) => {
  expect(outcomesOf(route)).toEqual(outcomes);
});

test.each([
  [true, ['eu', 'orders'], 'shared or client'],
  [false, ['eu'], 'client'],
])(
  "a private view needs its own name's right, and an ordinary one its base's if sharing is %s",
  async (mayShare, names, mode) => {
    const asked: string[] = [];
    const mayRead = async (topics: readonly string[]): Promise<Map<string, ReadRight>> => {
      asked.push(...topics);
      return new Map(topics.map((topic) => [topic, 'granted']));
    };
    const routes = new Map([
      ['eu', routeOf({ private: true })],
      ['us', routeOf({ name: 'us' })],
    ]);
    const gated = await passGate(routes, { mayRead }, () => mayShare, SETTINGS);
    expect(asked).toEqual(names);
    expect([...gated.routes.values()]).toMatchObject([{ mode: 'shared only' }, { mode }]);
  },
);
