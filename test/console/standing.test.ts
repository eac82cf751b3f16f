/** How the console sums up the status of views and groups. */
import { expect, it } from 'vitest';
import { inHeldOrder, keyOf, lagOf, lagText, nameOf, statesOf } from '../../src/console/groups/standing.js';
import { type GroupOrViewStatus, worstFirst } from '../../src/console/groups/standing.js';

const DOWN = { code: 'unavailable', detail: 'The broker is down.' };
const NO_COMMIT = { code: 'no_commit', detail: 'No commit.' };
const RUNS = { stream: 's', topic: 't', stuck: false, partitions: [], binding: {}, revision: { enabled: true } };

const group = (name: string, more: object = {}): GroupOrViewStatus =>
  ({ ...RUNS, group: name, lag: 0, ...more }) as never;
const view = (name: string, more: object = {}): GroupOrViewStatus =>
  ({ ...RUNS, name, state: 'active', problems: [], groups: [], ...more }) as never;
const reader = (lag: number): object => ({ lag, partitions: [] });

it.each([
  [group('g', { lag: 1200 }), '1,200', 'ok'],
  [group('g', { lag: undefined, problem: DOWN }), 'unavailable', 'not measured'],
  [group('g', { lag: undefined, problem: NO_COMMIT, partitions: [{ lag: 7 }, {}] }), 'at least 7', 'ok'],
  [group('g', { lag: undefined, problem: NO_COMMIT, partitions: [{ problem: NO_COMMIT }] }), 'no commits', 'ok'],
  [group('g', { revision: undefined }), '0', 'not stuck'],
  [group('g', { revision: { enabled: false }, stuck: true }), '0', 'stuck, paused'],
  [group('g', { may_miss: [{}] }), '0', 'may miss matches'],
  [view('v', { groups: [{ ...reader(0), may_miss: [{}] }] }), '0', 'a group may miss matches'],
  [view('v', { groups: [{ ...reader(0), overtaken: {} }] }), '0', 'ok'],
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
  expect(inHeldOrder([group('new'), group('b'), group('a')], held).map(nameOf)).toEqual(['a', 'b', 'new']);
});
