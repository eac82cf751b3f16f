/** What `winnow kafka check` says about groups, views and clients, and what it advises. */
import { describe, expect, it } from 'vitest';
import { addGroupConditions } from '../../../src/cli/admin/kafka-conditions.js';
import { checkReaders } from '../../../src/cli/admin/kafka-readers.js';
import { KafkaFindings } from '../../../src/cli/admin/kafka-report.js';
import type { ServiceAccess } from '../../../src/cli/admin/service-command.js';
import type { Revision } from '../../../src/client/change.js';
import type { KafkaSummary } from '../../../src/api/capabilities.js';
import type { GroupStatus } from '../../../src/api/group-status.js';
import type { ViewStatus } from '../../../src/api/views.js';

function problemsOf(status: Partial<GroupStatus>): readonly string[] {
  const whole = { stream: 's', topic: 't', group: 'g', partitions: [], ...status } as GroupStatus;
  const findings = new KafkaFindings();
  addGroupConditions(whole, findings);
  return findings.members().problems;
}

function stuckAt(reason: string, named: object = { schema_id: 7 }): string {
  const last_fault = { partition_id: 2, offset: 9, at_micros: 0, reason, ...named, detail: 'why' };
  return problemsOf({ partitions: [{ partition_id: 2, stuck: true, last_fault }] }).join();
}

it('gives the command that skips a broken record', () => {
  expect(stuckAt('malformed', {})).toMatch(/winnow group skip s t g --partition 2 --offset 9$/);
  // A serializer that names a schema writes sound records, so the schema is more likely wrong.
  expect(stuckAt('malformed')).not.toContain('skip');
});

it.each([
  ["it's; rm", `s t 'it'\\''s; rm' --partition 2 --offset 9`],
  ['-g', '--partition 2 --offset 9 -- s t -g'],
])('keeps the group %j one argument of that command', (group, words) => {
  const last_fault = { partition_id: 2, offset: 9, at_micros: 0, reason: 'malformed' };
  const [problem] = problemsOf({ group, partitions: [{ partition_id: 2, stuck: true, last_fault }] });
  expect(problem!.split('winnow group skip ')[1]).toBe(words);
});

it.each(['unknown_schema', 'missing_schema'])('names the schema of %s, and advises no skip', (reason) => {
  expect(stuckAt(reason)).toContain(`(${reason}, schema 7: why) in t, partition 2, offset 9`);
  expect(stuckAt(reason)).not.toMatch(/skip/i);
});

it('finds a problem only if nearly all records are left out', () => {
  const counts = { examined: 100, left_out: { malformed: 1, foreign_codec: 98 } };
  expect(problemsOf(counts)).toEqual([]);
  expect(problemsOf({ ...counts, mostly_left_out: true })).toEqual([
    expect.stringMatching(/100 examined: 98 foreign_codec, 1 malformed.*agdx\.ct/),
  ]);
});

interface Scene {
  readonly views?: readonly Partial<ViewStatus>[];
  /** The groups that have a filter on the topic `t`. */
  readonly filtered?: readonly string[];
  /** The client id of each group's member. */
  readonly members?: Readonly<Record<string, string>>;
  /** The broker's error for each of those groups. */
  readonly error?: number;
  readonly clients?: readonly string[];
  readonly waiting?: readonly string[];
  readonly lost?: readonly string[];
  readonly summary?: Partial<KafkaSummary>;
}

async function check(scene: Scene) {
  const { views = [], filtered = [], members = {}, clients = [], waiting = [], lost = [], summary } = scene;
  const view = {
    name: 'v',
    topic: 't',
    state: 'active',
    revision: { filter_text: 'a' },
    problems: [],
    partitions: [],
    groups: [],
  };
  const access = {
    winnow: {
      views: () => views.map((more) => ({ ...view, ...more })),
      groups: () => filtered.map((group) => ({ stream: 's', topic: 't', group, binding: {}, partitions: [] })),
      filters: { revisions: async () => [{ enabled: true, filter_text: 'b' }] },
    },
    connection: {
      sendWithRetries: async () => ({
        groups: [],
        unknown_readers: waiting.map((client_id) => ({ client_id, topic: 't' })),
        lost_view_readers: lost.map((topic) => ({ client_id: 'c', topic })),
        ...summary,
      }),
    },
  } as unknown as ServiceAccess;
  const settings = { stream: 's', require_filter: false, clients: new Map(clients.map((key) => [key, null])) };
  const inKafka = Object.entries(members).map(([group, clientId]) => ({
    group,
    error: scene.error ?? 0,
    members: [{ clientId, clientHost: 'h' }],
  }));
  const findings = new KafkaFindings();
  const readers = await checkReaders(settings, inKafka, access, findings, { addresses: [{ host: 'b', port: 1 }] });
  const { problems, warnings } = findings.members();
  return { readers, problems, warnings };
}

describe('views', () => {
  it('are listed with their groups, whose client ids then do not matter', async () => {
    const groups = ['one', 'two'].map((group) => ({ group, partitions: [] }));
    const read = { topic: 't', view: 'v', receives: 'matches', filter_text: 'a' };
    expect(await check({ views: [{ groups }], members: { one: 'rdkafka', two: 'rdkafka' } })).toEqual({
      readers: [
        { kind: 'view', name: 'v', ...read },
        { kind: 'group', name: 'one', ...read },
        { kind: 'group', name: 'two', ...read },
      ],
      problems: [],
      warnings: [],
    });
  });

  it("may be what a group reads that can't be described, so it isn't said to get everything", async () => {
    const { readers, warnings } = await check({ views: [{}], members: { hidden: 'c' }, error: 30 });
    expect(readers).toMatchObject([{ kind: 'view' }]);
    expect(warnings).toEqual([expect.stringContaining("Group hidden can't be described")]);
  });

  it("are a problem if clients wait for one that the catalog doesn't have", async () => {
    expect((await check({ views: [{}], lost: ['v', 'gone', 'gone'] })).problems).toEqual([
      expect.stringMatching(/^Clients wait for the view gone.*winnow view create gone --topic BASE/),
    ]);
  });

  it.each([
    [{ further_on: 'view' }, /--bootstrap-server b:1 --group=g --delete-offsets --topic t$/],
    [{ further_on: 'base' }, /--bootstrap-server b:1 --group=g --delete-offsets --topic v$/],
    [{ further_on: 'base' }, /copy-offsets" before it returns to v\. If it stays in t for good/],
    [{}, /keep both for now\.$/],
  ] as const)('have advice for the older commits of a group that reads the base too: %o', async (side, advice) => {
    const groups = [{ group: 'g', reads_base: true as const, ...side, partitions: [] }];
    const { warnings, readers } = await check({ views: [{ groups }], members: { g: 'id' } });
    expect(warnings).toEqual([expect.stringContaining('Group g has commits on both t and its view v')]);
    expect(warnings[0]).toMatch(advice);
    expect(readers).toContainEqual({ kind: 'group', name: 'g', receives: 'everything' });
  });

  it('have a warning for a running group that committed 0 as if they were empty, unless the proxy serves them', async () => {
    const groups = [
      { group: 'direct', partitions: [{ partition_id: 0, lag: 8 }] },
      {
        group: 'behind',
        partitions: [
          { partition_id: 0, lag: 8 },
          { partition_id: 1, stored_offset: 3, lag: 4 },
        ],
      },
      { group: 'idle', partitions: [{ partition_id: 0, lag: 0 }] },
    ];
    const members = Object.fromEntries(groups.map(({ group }) => [group, group]));
    expect((await check({ views: [{ groups }] })).warnings).toEqual([]);
    expect((await check({ views: [{ groups, listener: {} as never }], members })).warnings).toEqual([]);
    expect((await check({ views: [{ groups }], members })).warnings).toEqual([
      expect.stringMatching(/^Group direct .*bootstrap\.servers/),
    ]);
    expect((await check({ views: [{ groups, stuck: true }], members })).warnings).toEqual([]);
  });

  it('are advised if nothing is filtered, and a deleted one does not count', async () => {
    expect(await check({ views: [{ state: 'deleted' }] })).toEqual({
      readers: [],
      problems: [],
      warnings: [expect.stringContaining('winnow view create')],
    });
  });

  const last_fault = { partition_id: 1, offset: 5, at_micros: 0, reason: 'malformed' };
  it('deliver nothing once their base was replaced', async () => {
    const { readers } = await check({ views: [{ problems: [{ code: 'base_replaced', detail: '' }] }] });
    expect(readers).toMatchObject([{ name: 'v', receives: 'nothing' }]);
  });

  it.each<[Partial<ViewStatus>, RegExp]>([
    [{ revision: { enabled: false, filter_id: 3, revision: 2 } as Revision }, /: winnow filter enable 3 2$/],
    [{ state: 'paused' }, /^View v is paused.*: winnow view resume v$/],
    [
      { partitions: [{ partition_id: 1, stuck: true, last_fault }] },
      /^View v is stuck.*winnow view change.*: winnow view skip v --partition 1 --offset 5$/,
    ],
    [{ problems: [{ code: 'topic_too_small', detail: 'Grow it.' }] }, /^View v: Grow it\.$/],
    [{ mostly_left_out: true, examined: 9, left_out: { malformed: 9 } }, /^View v misses nearly all .* 9 malformed/],
  ])('have a problem with %j', async (view, problem) => {
    expect((await check({ views: [view] })).problems).toEqual([expect.stringMatching(problem)]);
  });
});

describe('a topic that the broker sends several times', () => {
  async function warningsOf(fetch_once: boolean, readers: string[], more: Scene = {}): Promise<string[]> {
    const summary = { fetch_once, client_reads: [{ topic: 't', readers }] };
    return (await check({ views: [{}], summary, ...more })).warnings;
  }

  it('has the advice to fetch once, with what that moves and needs', async () => {
    expect(await warningsOf(false, ['view v', 'view w'])).toEqual([
      expect.stringMatching(
        /sent t .*: view v, view w\. Set kafka\.fetch_once = true .*Quotas and audit.*Read on the bases\.$/,
      ),
    ]);
    expect(await warningsOf(false, ['view v'])).toEqual([]);
  });

  it('counts each running group of one view', async () => {
    const views = [{ groups: ['a', 'b'].map((group) => ({ group, partitions: [] })) }];
    expect(await warningsOf(false, ['view v'], { views, members: { a: 'a', b: 'b' } })).toEqual([
      expect.stringContaining('view v (group a), view v (group b). Set kafka.fetch_once'),
    ]);
    expect(await warningsOf(false, ['view v'], { views, members: { a: 'a' } })).toEqual([]);
  });

  it('advises views to groups, and the setting only while it is off', async () => {
    const [off] = await warningsOf(false, ['group a', 'view v']);
    expect(off).toMatch(/fetch_once = true.*offsets.*: winnow view create NAME --topic t --where EXPRESSION$/);
    const [on] = await warningsOf(true, ['group a', 'group b', 'view v']);
    expect(on).toMatch(/: group a, group b\. Only views share.*winnow view create/);
    expect(on).not.toContain('fetch_once');
  });

  it('has one warning with the reason if its views have fallen back', async () => {
    const fetching = { mode: 'fallback', detail: 'Give it Read.' } as const;
    const views = ['v', 'w'].map((name) => ({ name, fetching }));
    expect(await warningsOf(true, ['view v', 'view w'], { views })).toEqual([
      "The views of t use their consumers' connections, although kafka.fetch_once is on. Give it Read.",
    ]);
  });
});

describe('client ids', () => {
  it.each([
    'rdkafka',
    'kgo',
    'sarama',
    'kafkajs',
    'kafka-python-3.0.13',
    'aiokafka-0.15.0',
    'app@host (github.com/segmentio/kafka-go)',
  ])('the default %s is a warning only for a group with a filter', async (id) => {
    expect((await check({ filtered: ['g'], members: { g: id } })).warnings).toEqual([
      expect.stringContaining(`Group g has its library's default client id, "${id}"`),
    ]);
    expect((await check({ filtered: ['other'], members: { g: id } })).warnings).toEqual([]);
  });

  it('a pattern decides only for a group without a filter', async () => {
    const { warnings } = await check({ filtered: ['a'], members: { a: 'app-1', b: 'app-2' }, clients: ['app-*'] });
    expect(warnings).toEqual([
      expect.stringMatching(/^Client app-2 is in the group b, which has no filter, so app-\* /),
    ]);
  });

  it('one that waits for its group is named, with the ways out', async () => {
    expect((await check({ filtered: ['g'], waiting: ['flink-0'] })).problems).toEqual([
      expect.stringMatching(/^Client "flink-0" waits for t.*view.*kafka\.clients.*client\.id/),
    ]);
  });
});
