/**
 * The dangerous situations that every run must reach. Most need several operations in the right order, which a few dozen
 * random lives seldom have. So each situation has a script: a life with fixed operations, and the checks of any other.
 *
 * An operation calls `life.note` when it finds itself in a situation. A script whose situation isn't noted fails.
 */
import type { Definition } from './definition.js';
import type { Birth } from './lives.js';
import type { Write } from './records.js';

interface Script {
  readonly birth: Birth;
  /** Each has a name of `OPERATIONS`, and what the operation is given. At the end, all groups read what is left. */
  readonly steps: readonly (readonly [operation: string, given?: unknown])[];
  /** True if it needs the mock's clock, ACLs or members, or if a real broker would add nothing. */
  readonly onlyOnMock?: true;
}

/** Rows that the usual filter selects. With two partitions, the odd ids are in the second. */
function matching(...ids: number[]): Write[] {
  return ids.map((id) => ({ kind: 'put', id, region: 'eu', total: 90 }));
}

function birthOf(wishes: Partial<Definition>, more: Partial<Birth> = {}): Birth {
  const sides = { earliest: 'view', latest: 'view' } as const;
  return { wishes, partitions: 1, sides, writes: matching(0, 1, 3), isRead: false, by: 'request', ...more };
}

const LATEST = { group: 'latest' };
const LATEST_ON_BASE: Partial<Birth> = { sides: { earliest: 'view', latest: 'base' } };
const LATEST_READS = ['consume', { ...LATEST, commits: 'last record', staysOn: false }] as const;

/** Afterwards the `latest` group has a commit on the base, but only in the first partition. */
const LATEST_COMMITS_ON_BASE = [['start without reading', LATEST], ['produce', matching(0)], LATEST_READS] as const;

/** None of these may end the warning of a drift. */
const UNRELATED_TO_DRIFT = [
  ['produce and consume', []],
  ['change', { to: { filter: ['after.region == "eu"', 'after.total > 50'] }, by: 'command' }],
  ['restart'],
  // The log then has no record with the old name.
  ['retention', { partition: 0, records: 100 }],
  ['restart'],
  ['restore'],
  ['change', { to: { byte_rate: 2 ** 20 }, by: 'file' }],
] as const;

/** The groups read past the matches that the old filter misses. */
function rewoundAfterRepair(by: 'command' | 'file'): Script {
  return {
    onlyOnMock: true,
    birth: birthOf({}, { isRead: true }),
    steps: [
      ['rename a field', { field: 'region' }],
      ['produce and consume', []],
      ['repair the filter and rewind', { by }],
    ],
  };
}

const scripts = {
  'a group with unread matches moves to the view without a copy': {
    onlyOnMock: true,
    birth: birthOf({}, LATEST_ON_BASE),
    steps: [...LATEST_COMMITS_ON_BASE, ['produce', matching(1, 3)], ['move without a copy', LATEST]],
  },
  'undo would show a hashed field': {
    onlyOnMock: true,
    birth: birthOf({ hash: ['email'] }),
    steps: [
      ['change', { to: { hash: ['email', 'phone'] }, by: 'request' }],
      ['undo', { steps: 1, consents: true, rewinds: false }],
    ],
  },
  "a tenant's condition is followed by ||": {
    onlyOnMock: true,
    birth: birthOf({ private: true, tenant: true }),
    steps: [['escape the tenant']],
  },
  'a commit races with an assignment': {
    onlyOnMock: true,
    birth: birthOf({}),
    steps: [['commit during the assignment']],
  },
  'keep meets a header': { birth: birthOf({ keep: ['id'] }), steps: [] },
  'a latest group starts during a transaction': {
    birth: birthOf({}),
    steps: [['begin a transaction', { writes: matching(0, 1), end: 'commit' }], LATEST_READS],
  },
  "a copy goes to the log's end during a transaction": {
    onlyOnMock: true,
    birth: birthOf({}, { ...LATEST_ON_BASE, partitions: 2 }),
    steps: [
      ...LATEST_COMMITS_ON_BASE,
      ['begin a transaction', { writes: matching(1, 3), end: 'commit' }],
      ['copy offsets', { ...LATEST, namesPolicy: true }],
    ],
  },
  'a group reads past an aborted transaction': {
    birth: birthOf({ hide: ['email'] }),
    steps: [
      ['begin a transaction', { writes: matching(0, 1), end: 'abort' }],
      ['produce and consume', matching(3)],
    ],
  },
  'two wrong changes are undone and rewound': {
    onlyOnMock: true,
    birth: birthOf({}, { isRead: true }),
    steps: [
      ['change', { to: { filter: ['after.region == "us"'] }, by: 'command' }],
      ['produce', matching(0, 1)],
      ['consume', { ...LATEST, commits: 'position', staysOn: false }],
      ['change', { to: { filter: ['after.region == "us"', 'after.total > 50'] }, by: 'request' }],
      ['produce and consume', matching(3)],
      ['undo', { steps: 2, consents: false, rewinds: true }],
    ],
  },
  'a broken record stops the view': {
    onlyOnMock: true,
    birth: birthOf({}, { isRead: true }),
    steps: [
      ['produce and consume', [{ ...matching(0)[0], kind: 'broken' }, ...matching(1)]],
      ['pause'],
      ['follow view show'],
      ['produce and consume', []],
      ['follow view show'],
    ],
  },
  'the view is made again under a running consumer': {
    onlyOnMock: true,
    birth: birthOf({}),
    steps: [
      ['start without reading', LATEST],
      ['produce', matching(0)],
      ['delete and create again', { topic: '', swapsPrivate: false }],
      ['check health'],
    ],
  },
  'a tested field is renamed, and the filter repaired': {
    onlyOnMock: true,
    birth: birthOf({}, { isRead: true }),
    steps: [
      ['rename a field', { field: 'region' }],
      ...UNRELATED_TO_DRIFT,
      ['change', { to: { filter: ['after.area == "eu"'] }, by: 'command' }],
      ['restart'],
    ],
  },
  'a drift is repaired by command, and rewound': rewoundAfterRepair('command'),
  'a drift is repaired by file, and rewound': rewoundAfterRepair('file'),
  'the producer takes a rename back': {
    onlyOnMock: true,
    birth: birthOf({}),
    steps: [['rename a field', { field: 'region' }], ['take the rename back'], ['restart']],
  },
  'a leak is accepted': {
    onlyOnMock: true,
    birth: birthOf({ private: true, hide: ['email'] }),
    steps: [['rename a field', { field: 'email' }], ['accept the drift'], ['restart']],
  },
  'a hidden field is renamed, and hidden again': {
    onlyOnMock: true,
    birth: birthOf({ hide: ['email'] }, { isRead: true }),
    steps: [
      ['rename a field', { field: 'email' }],
      ...UNRELATED_TO_DRIFT,
      ['change', { to: { hide: ['email', 'contact'] }, by: 'command' }],
      ['restart'],
    ],
  },
  "a table's column has another type": {
    onlyOnMock: true,
    birth: birthOf({ as_table: 'upsert', filter: ['after.region == "eu"', 'after.total > 50'] }, { isRead: true }),
    steps: [
      ['produce and consume', [{ ...matching(0)[0], total: 'many' }]],
      ['check health'],
      ['change', { to: { as_table: 'debezium' }, by: 'request' }],
      ['produce and consume', matching(2)],
      ['follow view show'],
      ['produce and consume', [{ ...matching(1)[0], total: 'many' }]],
    ],
  },
} satisfies Record<string, Script>;

export type Situation = keyof typeof scripts;

export const SCRIPTS: Readonly<Record<Situation, Script>> = scripts;
