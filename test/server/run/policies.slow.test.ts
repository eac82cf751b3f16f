/**
 * Reads by group and by revision (docs/contract/catalog.md §3): what runs, what pages and continuations say of it, and that whatever is
 * missing refuses.
 */
import { describe, expect, it } from 'vitest';
import { refuse } from '../../../src/core/error-codes.js';
import { refusal, revisionOf } from '../../support/catalog/fake-catalog.js';
import { GroupReads } from '../../support/group-reads.js';
import { filterText } from '../../support/scan/scan-requests.js';
import type { Revision } from '../../../src/server/catalog/catalog.js';

const REVISION = revisionOf({}, { filter_text: filterText({ fault_policy: 'drop' }) });
const HELD = { dialect: 'laser', digest: REVISION.digest, filter_id: 7, revision: 3 };

describe('a read by group', () => {
  it('runs the filter that is bound to it, and says so', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', REVISION, 4);
    const page = await reads.page({ group: 'g' });
    expect(page).toMatchObject({ offsets: [1, 3], examined: 5, dropped: 1 });
    expect(page.policy).toEqual({ mode: 'filtered', ...HELD, group_id: 5, policy_generation: 4 });
  });

  it('returns every record where the group has none, and looks into no payload and no header', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', null, 2);
    const page = await reads.page({ group: 'g' });
    expect(page).toMatchObject({ offsets: [0, 1, 2, 3, 4], matched: 5, unevaluated_count: 0 });
    expect(page.policy).toEqual({ mode: 'unfiltered', group_id: 5, policy_generation: 2 });
  });

  it('goes in one pass with filters that are sent', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('bound', REVISION);
    reads.catalog.bind('free', null);
    const filters = [
      { id: 'a', group: 'free' },
      { id: 'b', filter: filterText({ fault_policy: 'drop' }) },
      { id: 'c', group: 'bound' },
    ];
    const result = await reads.read({}, { filters }, { framed: true });
    if ('problem' in result) throw new Error(result.problem.detail);
    expect(Object.fromEntries(result.pages.map(({ id, offsets }) => [id, offsets]))).toEqual({
      a: [0, 1, 2, 3, 4],
      b: [1, 3],
      c: [1, 3],
    });
    expect(result.begin.map(({ policy }) => policy)).toMatchObject([
      { mode: 'unfiltered' },
      { digest: REVISION.digest },
      { mode: 'filtered', group_id: 5 },
    ]);
  });

  it('starts at its next record: after the stored offset, or at the first where none is stored', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', null);
    expect((await reads.page({ group: 'g', start: 'next' })).offsets).toEqual([0, 1, 2, 3, 4]);
    reads.catalog.store('g', 1, 3);
    expect((await reads.page({ group: 'g' }, { start: 'next' })).offsets).toEqual([0, 1, 2, 3, 4]);
    reads.catalog.store('g', 0, 0);
    expect((await reads.page({ group: 'g' }, { start: 'next' })).offsets).toEqual([1, 2, 3, 4]);
  });
});

it('asks once about a group that many entries name, and for the offset of its own partition alone', async () => {
  const reads = new GroupReads({ cache: { cached: 0, age_max: 0, unbound_age_max: 0 } });
  reads.catalog.bind('g', null);
  const filters = Array.from({ length: 50 }, (_, index) => ({ id: `${index}`, group: 'g', start: 'next' }));
  const result = await reads.read({}, { filters }, { framed: true });
  expect('problem' in result ? result.problem : result.pages.length).toBe(50);
  expect(reads.catalog.asked).toEqual({ policy: 1, offset: 1 });
});

describe('a read by revision', () => {
  it('runs that revision', async () => {
    const reads = new GroupReads();
    reads.catalog.save(REVISION);
    const page = await reads.page({ revision: { filter_id: 7, revision: 3 } });
    expect(page).toMatchObject({ offsets: [1, 3] });
    expect(page.policy).toEqual({ mode: 'filtered', ...HELD });
  });
});

describe('a continuation', () => {
  it('goes on under the same policy, and under no other', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', REVISION, 1);
    reads.catalog.bind('free', null, 1);
    reads.catalog.save(REVISION);
    const { continuation } = await reads.page({ group: 'g' }, { count: 1 });
    const start = { start: { continue: continuation } };
    expect((await reads.page({ group: 'g', ...start })).offsets).toEqual([3]);
    const others = [
      { group: 'free' },
      { revision: { filter_id: 7, revision: 3 } },
      { filter: filterText({ fault_policy: 'drop' }) },
    ];
    for (const entry of others)
      expect(await reads.read({ ...entry, ...start })).toMatchObject({ problem: { code: 'conflict' } });
    reads.catalog.bind('g', REVISION, 2);
    expect(await reads.read({ group: 'g', ...start })).toMatchObject({ problem: { code: 'conflict' } });
    reads.catalog.bind('g', REVISION, 1, 6);
    expect(await reads.read({ group: 'g', ...start })).toMatchObject({ problem: { code: 'conflict' } });
  });

  it('of a filter that was sent does not go on for a group', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', REVISION);
    const { continuation } = await reads.page({ filter: filterText({ fault_policy: 'drop' }) }, { count: 1 });
    const result = await reads.read({ group: 'g', start: { continue: continuation } });
    expect(result).toMatchObject({ problem: { code: 'conflict' } });
  });
});

const NEVER = (): Promise<never> => new Promise(() => undefined);
const AVRO = { filter_text: filterText({ codec: 'avro', schema_refs: [9] }) };
const SCHEMAS = [
  { id: 9, source: { kind: 'avro', schema: '{"type":"record","name":"r","fields":[{"name":"n","type":"int"}]}' } },
];
const OTHER = [
  { id: 9, source: { kind: 'avro', schema: '{"type":"record","name":"r","fields":[{"name":"n","type":"long"}]}' } },
];

/** Every way in which the policy of a bound group can be missing. */
const MISSING: readonly [string, string, (reads: GroupReads) => object | void][] = [
  ['its revision is paused', 'revision_disabled', ({ catalog }) => catalog.bind('g', { ...REVISION, enabled: false })],
  ['the named filter is archived', 'conflict', ({ catalog }) => byRevision(catalog.save(REVISION, 'archived'))],
  ['the named filter was dropped', 'not_found', ({ catalog }) => byRevision(catalog.save(REVISION, 'dropped'))],
  ['the catalog is closed', 'catalog_unavailable', ({ catalog }) => void catalog.close()],
  ['its file is locked', 'catalog_unavailable', failing(() => Promise.reject(new Error('database is locked')))],
  ['the connection is lost', 'catalog_unavailable', failing(() => Promise.reject(new Error('ECONNRESET')))],
  ['the catalog does not answer', 'catalog_unavailable', failing(NEVER)],
  ['the catalog is before the wanted position', 'catalog_unavailable', () => ({ min_catalog_position: 99 })],
  ['the dialect is unknown', 'unsupported', bound({ dialect: 'later' })],
  ['a member beside the filter is unknown', 'unsupported', bound({ beside: { later: true } })],
  ['the version is unknown', 'version_skew', bound({ filter_text: filterText({ v: 2 }) })],
  ['the text reads as another filter', 'conflict', bound({ digest: '0'.repeat(64) })],
  ['its schema is gone', 'conflict', ({ catalog }) => catalog.bind('g', revisionOf({}, { ...AVRO, schemas: SCHEMAS }))],
  [
    'its schema is another',
    'conflict',
    ({ catalog }) => {
      catalog.bind('g', revisionOf({}, { ...AVRO, schemas: SCHEMAS }));
      return { schemas: OTHER };
    },
  ],
  ['the group is unknown', 'not_found', () => ({ filters: [{ id: 'f', group: 'nobody' }] })],
  [
    'the source has another generation',
    'source_changed',
    () => ({ source: { stream: 's', topic: 't', generation: 'h' } }),
  ],
];

function failing(fails: () => Promise<never>) {
  return ({ catalog }: GroupReads): void => {
    catalog.fails = fails;
  };
}

function bound(more: Partial<Revision>) {
  return ({ catalog }: GroupReads): void => catalog.bind('g', { ...REVISION, ...more });
}

function byRevision(_saved: void): object {
  return { filters: [{ id: 'f', revision: { filter_id: 7, revision: 3 } }] };
}

describe('nothing is widened', () => {
  it.each(MISSING)('where %s a read is refused: %s', async (_, code, loses) => {
    for (const isKnown of [false, true]) {
      const reads = new GroupReads({ confirmMsMax: 5, answerMsMax: 5 });
      reads.catalog.bind('g', REVISION);
      // With an answer of before at hand as without one.
      if (isKnown) await reads.page({ group: 'g' });
      const more = loses(reads) ?? {};
      const result = await reads.read({ group: 'g' }, more);
      expect(result).toMatchObject({ problem: { code } });
      expect(result).not.toHaveProperty('pages');
      if ('problem' in result)
        expect(result.problem.field).toMatch(/^\/(filters\/0\/(group|revision)|min_catalog_position)$/);
    }
  });

  it('a saved filter that is refused is not told to whoever reads its group', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', { ...REVISION, filter_text: filterText({ expr: { secret: 'secret' } }) });
    const result = await reads.read({ group: 'g' });
    expect(result).toMatchObject({ problem: { code: 'conflict' } });
    expect(JSON.stringify(result)).not.toContain('secret');
  });
});

describe('the members of an entry', () => {
  const REFUSED: readonly [string, object, object?][] = [
    ['/filters/0', { group: 'g', revision: { filter_id: 1, revision: 1 } }],
    ['/filters/0/filter', { group: 'g', filter: filterText() }],
    ['/filters/0/codec', { group: 'g', codec: 'json' }],
    ['/filters/0/strict', { revision: { filter_id: 7, revision: 3 }, strict: true }],
    ['/filters/0/start', { revision: { filter_id: 7, revision: 3 }, start: 'next' }],
    ['/start', { filter: filterText() }, { start: 'next' }],
  ];
  it.each(REFUSED)('at %s are refused where they contradict each other', async (field, entry, more) => {
    const reads = new GroupReads();
    reads.catalog.bind('g', null);
    reads.catalog.save(REVISION);
    expect(await reads.read(entry, more)).toMatchObject({ problem: { code: 'invalid_request', field } });
  });

  it('may say which digest is expected', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', REVISION);
    reads.catalog.bind('free', null);
    expect((await reads.page({ group: 'g', expect_digest: REVISION.digest.toUpperCase() })).offsets).toEqual([1, 3]);
    const conflict = { problem: { code: 'conflict', field: '/filters/0/expect_digest' } };
    expect(await reads.read({ group: 'g', expect_digest: '0'.repeat(64) })).toMatchObject(conflict);
    expect(await reads.read({ group: 'free', expect_digest: REVISION.digest })).toMatchObject(conflict);
  });
});

describe('kept policies', () => {
  const read = { group: 'g' };

  it('are used again once the catalog has confirmed that it stands where it stood', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', REVISION);
    await reads.page(read);
    await reads.page(read);
    expect(reads.counts).toEqual({
      'lookup ok': 1,
      'confirmation ok': 1,
      'filtered catalog': 1,
      'filtered cache': 1,
    });
  });

  it('never show a policy that was changed', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', null, 1);
    expect((await reads.page(read)).offsets).toHaveLength(5);
    reads.catalog.bind('g', REVISION, 2);
    expect((await reads.page(read)).offsets).toEqual([1, 3]);
    reads.catalog.save(REVISION);
    const byName = { revision: { filter_id: 7, revision: 3 } };
    await reads.page(byName);
    reads.catalog.save({ ...REVISION, enabled: false });
    expect(await reads.read(byName)).toMatchObject({ problem: { code: 'revision_disabled' } });
  });

  it('grow old: one without a filter sooner', async () => {
    const reads = new GroupReads();
    reads.catalog.bind('g', REVISION);
    reads.catalog.bind('free', null);
    const lookups = async (group: string, nowMs: number): Promise<number> => {
      reads.nowMs = nowMs;
      const before = reads.catalog.asked['policy'] ?? 0;
      await reads.page({ group });
      return reads.catalog.asked['policy']! - before;
    };
    expect(await lookups('g', 0)).toBe(1);
    expect(await lookups('free', 0)).toBe(1);
    expect(await lookups('free', 1_000)).toBe(0);
    expect(await lookups('free', 1_001)).toBe(1);
    expect(await lookups('g', 60_000)).toBe(0);
    expect(await lookups('g', 60_001)).toBe(1);
  });

  it('are none where they are switched off', async () => {
    for (const off of [{ age_max: 0 }, { cached: 0 }, { unbound_age_max: 0 }]) {
      const cache = { cached: 9, age_max: 60_000, unbound_age_max: 1_000, ...off };
      const reads = new GroupReads({ cache });
      reads.catalog.bind('g', null);
      await reads.page(read);
      await reads.page(read);
      expect(reads.catalog.asked).toEqual({ policy: 2 });
    }
  });

  it('make room for others, those used longest ago first', async () => {
    const reads = new GroupReads({ cache: { cached: 2, age_max: 60_000, unbound_age_max: 1_000 } });
    for (const group of ['a', 'b', 'c']) reads.catalog.bind(group, REVISION);
    for (const group of ['a', 'b', 'a', 'c', 'a']) await reads.page({ group });
    expect(reads.catalog.asked['policy']).toBe(3);
  });

  it('are not used where nobody confirms them', async () => {
    const reads = new GroupReads({ confirmMsMax: 5 });
    reads.catalog.bind('g', REVISION);
    await reads.page(read);
    let questions = 0;
    // The confirmation fails, the lookup behind it is answered.
    reads.catalog.fails = () => {
      questions += 1;
      return questions === 1 ? Promise.reject(refusal('catalog_unavailable')) : (Promise.resolve() as Promise<never>);
    };
    await reads.page(read);
    expect(reads.counts).toMatchObject({ 'confirmation failed': 1, 'lookup ok': 2, 'filtered catalog': 2 });
  });
});

it.each(['active', 'archived', 'dropped'] as const)("a stranger can't tell that a filter is %s", async (state) => {
  const reads = new GroupReads();
  reads.catalog.save({ ...REVISION, enabled: false }, state);
  const place = { source: { stream: 's', topic: 't' }, partition_id: 0, segments: [] };
  const query = { place, filters: [{ revision: { filter_id: 7, revision: 3 } }] };
  await expect(reads.policies.resolve(query, () => refuse('forbidden', 'not yours'))).rejects.toThrow('not yours');
});
