/** The local guard in readers and consumers of a whole service (docs/contract/catalog.md §7 "Local guard"). */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, type ConsumerGroup, laser, type LocalGuard, Winnow } from '../../src/client/client.js';
import { compileFilter, type GuardOptions, openLocalGuard } from '../../src/guard/guard.js';
import { FLEET, type FleetService, fleetService } from '../support/client/fleet-service.js';

/** Built beside the guard, which looks for it there. */
const REGEX = new URL('../../dist/workers/regex-module.js', import.meta.url);

interface Tampered {
  matched: number;
  examined: number;
  rejected: number;
  records: { offset: number; payload: string }[];
}

let fleet: FleetService;
/** What happens to pages on their way; undone by whoever sets it. */
let tamper: ((page: Tampered) => void) | undefined;
/** Paths that were asked for. */
let asked: string[] = [];

beforeAll(async () => {
  fleet = await fleetService();
});
afterAll(() => fleet.stop());

const fetchTampered: typeof fetch = async (url, init) => {
  const { pathname } = new URL(String(url));
  asked.push(pathname);
  if (tamper === undefined || pathname !== '/v1/scan') return fetch(url, init);
  // A page is easiest to change as JSON, which the client accepts too.
  const reply = await fetch(url, { ...init, headers: { ...init?.headers, accept: 'application/json' } });
  const page = (await reply.json()) as Tampered;
  tamper(page);
  return Response.json(page);
};

function groupNamed(name: string): ConsumerGroup {
  const winnow = new Winnow({ address: fleet.service.address, fetch: fetchTampered });
  return winnow.stream('fleet').topic('telemetry', { store: 'data' }).consumerGroup(name);
}

function guard(options?: GuardOptions): Promise<LocalGuard> {
  return openLocalGuard(options, REGEX, new URL('kernel-module.js', REGEX));
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');
/** Selects offsets 0, 2 and 5, and passes 3, which is no JSON. */
const ON_MODE = {
  filter: laser.laserText({
    codec: 'json',
    faultPolicy: 'pass',
    expr: laser.text('mode', 'regex', '^(safe|nominal)$'),
  }),
};

it('agrees with what the service delivers, by the revision that the group is bound to', async () => {
  const group = groupNamed('agreeing');
  await group.create({ filter: ON_MODE });
  const localGuard = await guard();
  asked = [];
  await using reader = group.reader().partition(0).count(2).localGuard(localGuard).build();
  expect([(await reader.nextPage())!.offsets, (await reader.nextPage())!.offsets]).toEqual([
    [0, 2],
    [3, 5],
  ]);
  // Asked for once.
  expect(asked.filter((path) => path.endsWith('/filter'))).toHaveLength(1);
  const consumer = group.consumer({ partitions: [0], localGuard });
  for await (const { offset } of consumer) if (offset === 5) break;
  await consumer.close();
});

it('agrees about a group without a filter', async () => {
  const group = groupNamed('unfiltered');
  await group.create();
  await using reader = group
    .reader()
    .partition(0)
    .localGuard(await guard())
    .build();
  expect((await reader.nextPage())!.offsets).toHaveLength(7);
});

it('fails a page that was changed before anything of it is handed over or stored', async () => {
  const group = groupNamed('tampered');
  await group.create({ filter: ON_MODE });
  const reader = group
    .reader()
    .partition(0)
    .idleInterval(1)
    .localGuard(await guard())
    .build();
  const changes: ((page: Tampered) => void)[] = [
    // One that the filter rejects, in the place of a match and as an extra record.
    ({ records }) => (records[0]!.payload = base64('{"satellite":"A1","mode":"lost"}')),
    (page) => {
      page.records.splice(1, 0, { ...page.records[0]!, offset: 1, payload: base64('{"battery":17}') });
      page.matched++;
      page.rejected--;
    },
  ];
  for (const change of changes) {
    tamper = change;
    await expect(reader.nextPage()).rejects.toMatchObject({
      name: 'ReplyError',
      code: 'backend',
      message: expect.stringMatching(/record [01] was delivered, but the filter does not select it/),
    });
  }
  tamper = undefined;
  expect(await group.offsets()).toEqual(new Map());
  expect((await reader.nextPage())!.offsets).toEqual([0, 2, 3, 5]);
});

it('holds the service to the filter that the application gives, and asks it for none', async () => {
  const group = groupNamed('given');
  await group.create({ filter: ON_MODE });
  asked = [];
  await using reader = group
    .reader()
    .partition(0)
    .localGuard(await guard({ filter: ON_MODE }))
    .build();
  expect((await reader.nextPage())!.offsets).toEqual([0, 2, 3, 5]);
  expect(asked.filter((path) => path.endsWith('/filter'))).toEqual([]);
  const another = { filter: laser.laserText({ codec: 'json', expr: laser.present('battery') }) };
  const misled = group
    .reader()
    .partition(0)
    .localGuard(await guard({ filter: another }))
    .build();
  await expect(misled.nextPage()).rejects.toMatchObject({ name: 'WinnowError', code: 'conflict' });
});

it.each([
  ['stopping', cel`battery > 10`],
  ['passing', ON_MODE],
  ['mismatching', { ...cel`satellite == "A1" && (mode > 1 || battery > 50)`, fault_policy: 'drop' }],
  ['on-headers', cel`headers.severity >= 3 && headers.team != "orbit"`],
  ['net', { dialect: 'net', filter: { $not: { path: 'battery', value: 17n } } }],
  ['iii', { dialect: 'iii', document: 'input', filter: { 'input.battery': { $gt: 10 } } }],
] as const)('a compiled filter predicts what a group delivers and leaves out: %s', async (name, filter) => {
  const { evaluate, digest } = await compileFilter(filter);
  const predicted = { offsets: [] as number[], leftOut: {} as Record<string, number>, digest };
  for (const [offset, { payload, ...headers }] of FLEET.entries()) {
    const { action, fault } = evaluate({ payload, headers });
    if (action === 'stop') break;
    if (action === 'deliver') predicted.offsets.push(offset);
    if (action === 'leave_out') predicted.leftOut[fault!] = (predicted.leftOut[fault!] ?? 0) + 1;
  }
  const group = groupNamed(`predicted-${name}`);
  await group.create({ filter, overrule: ['no_record_fits'] });
  await using reader = group.reader().partition(0).build();
  const { offsets, leftOut, policy } = (await reader.nextPage())!;
  expect({ offsets, leftOut: leftOut ?? {}, digest: policy.digest }).toEqual(predicted);
});

it('refuses `true` for a guard, and says where to get one', () => {
  const reading = groupNamed('unguarded').reader();
  expect(() => reading.localGuard(true as never)).toThrow('openLocalGuard()');
});
