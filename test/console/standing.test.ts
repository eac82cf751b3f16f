/** How the console sums up the status of views and groups. */
import { expect, it } from 'vitest';
import type { KafkaLoad } from '../../src/client/client.js';
import { columnsOf, inferNameTemplates, rowsOf } from '../../src/console/groups/list-rows.js';
import { inHeldOrder, keyOf, lagOf, lagText, nameOf, statesOf } from '../../src/console/groups/standing.js';
import { type GroupOrViewStatus, worstFirst } from '../../src/console/groups/standing.js';

const DOWN = { code: 'unavailable', detail: 'The broker is down.' };
const NO_COMMIT = { code: 'no_commit', detail: 'No commit.' };
const RUNS = { stream: 's', topic: 't', stuck: false, partitions: [], binding: {}, revision: { enabled: true } };

const group = (name: string, more: object = {}): GroupOrViewStatus =>
  ({ ...RUNS, group: name, lag: 0, ...more }) as never;
const view = (name: string, more: object = {}): GroupOrViewStatus =>
  ({ ...RUNS, name, state: 'active', problems: [], groups: [], ...more }) as never;
const reader = (lag: number): object => ({ lag: lag + 104, match_lag: lag, partitions: [] });

it.each([
  [group('g', { lag: 1200 }), '1,200', 'ok'],
  [group('g', { lag: undefined, problem: DOWN }), 'unavailable', 'not measured'],
  [group('g', { lag: undefined, problem: NO_COMMIT, partitions: [{ lag: 7 }, {}] }), 'at least 7', 'ok'],
  [group('g', { lag: undefined, problem: NO_COMMIT, partitions: [{ problem: NO_COMMIT }] }), 'no commits', 'ok'],
  [group('g', { revision: undefined }), '0', 'not stuck'],
  [group('g', { revision: { enabled: false }, stuck: true }), '0', 'stuck, paused'],
  [view('v', { groups: [{ ...reader(0), overtaken: {} }] }), '0', 'ok'],
  [view('v', { groups: [reader(0), { lag: 104, partitions: [] }] }), 'at most 104', 'ok'],
  [view('v', { groups: [{ lag: 0, partitions: [{ lag: 0 }] }] }), '0', 'ok'],
  [view('v', { groups: [{ lag: 104, partitions: [] }], groups_problem: DOWN }), 'unavailable', 'not measured'],
  [view('v'), 'no commits', 'ok'],
  [view('v', { groups: [reader(3), reader(9)] }), '9', 'ok'],
  [view('v', { groups: [reader(3), { problem: DOWN, partitions: [] }] }), 'at least 3', 'not measured'],
  [view('v', { groups: [reader(0)], groups_problem: DOWN }), 'at least 0', 'not measured'],
  [view('v', { groups_problem: DOWN, problems: [{ code: 'unknown' }] }), 'unavailable', 'broker unavailable'],
  [view('v', { problems: [{ code: 'base_missing' }] }), 'no commits', 'base missing'],
])('never shows an unknown lag or state as a known one (%#)', (status, lag, states) => {
  const labels = statesOf(status).map(({ label }) => label);
  expect([lagText(lagOf(status)), labels.join(', ')]).toEqual([lag, states]);
});

it('puts stuck ones first, then those with problems, then the highest lag', () => {
  const all = [
    group('idle'),
    group('behind', { lag: 50 }),
    view('far behind', { groups: [reader(900)] }),
    view('paused', { state: 'paused' }),
    group('blind', { mostly_left_out: true }),
    group('stuck', { stuck: true }),
  ];
  expect(worstFirst(all).map(nameOf)).toEqual(['stuck', 'blind', 'paused', 'far behind', 'behind', 'idle']);
});

it('keeps a held order, and adds new rows at the end', () => {
  const held = ['a', 'gone', 'b'].map((name) => keyOf(group(name)));
  expect(inHeldOrder(rowsOf([group('new'), group('b'), group('a')]), held).map(({ name }) => name)).toEqual([
    'a',
    'b',
    'new',
  ]);
});

it("folds the tenants of each definition, also where a tenant's name is in the rest of the view's name", () => {
  const tenants = ['1', '2', '11', 'v'].flatMap((name) =>
    [`v1-${name}`, `${name}.${name}`].map((whole) => view(whole, { tenant: { name } })),
  );
  const all = [...tenants, view('v1-plain'), view('lone-1', { tenant: { name: '1' } })];
  const rows = rowsOf(all, inferNameTemplates(all)).map(({ name, members }) => `${name} ${members.length}`);
  expect(rows).toEqual(['v1-{tenant} 4', '{tenant}.{tenant} 4', 'v1-plain 1', 'lone-1 1']);
});

it('sums rates by the second, and takes a view that the load lacks for idle only if the load is complete', () => {
  const views = ['a', 'b'].map((name) => ({ view: name, records_matched: 600, bytes_sent: 60_000, worker_ms: 1 }));
  const rates = (complete: boolean): string[] =>
    columnsOf(true, { window_ms: 60_000, complete, omitted: 0, views } as KafkaLoad)
      .slice(1, 4)
      .map(({ cellOf }) => cellOf([view('a'), view('b'), view('idle')]).text);
  expect(rates(true)).toEqual(['20', '2 kB', '<0.1']);
  expect(rates(false)).toEqual(['unavailable', 'unavailable', 'unavailable']);
});
