/** Hundreds of views of one base, each for one tenant. */
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel } from '../../../../src/client/client.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { RIGHTS_TRUSTED_MS, SILENT_RIGHTS_TRUSTED_MS } from '../../../../src/views/proxy/limits.js';
import { TopicPrograms } from '../../../../src/views/proxy/passes/topic-programs.js';
import { TaskScheduler } from '../../../../src/views/proxy/passes/task-scheduler.js';
import { FAN_OUT_MARKER_MS } from '../../../../src/views/proxy/view-logs/limits.js';
import { until } from '../relay/stage.js';
import type { Consumer } from './consumer.js';
import { type Base, recordOf, SLEEPING, Stage } from './stage.js';

const stage = new Stage({ kafka: { private_bases: '*' }, env: () => ({ WINNOW_SLICE_TIME_MAX: '1s' }) });

/** The start of 600 tenants takes about ten seconds of CPU time, which other test files can stretch several times. */
const CROWD_MS_MAX = 90_000;

function spyOn(...method) {
  const spy = vi.spyOn(...method);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

/** Appends a record for each tenant, in batches of 50. So a record's tenant is its offset modulo their number. */
function writeForAll(base: Base, tenants: number): void {
  const records = Array.from({ length: tenants }, (_, tenant) => recordOf(`t${tenant}`));
  while (records.length > 0) base.log().append(records.splice(0, 50));
}

/** Each reader must get exactly its tenant's records, from where it is up to the end. */
async function expectOwnRecords(base: Base, readers: readonly Consumer[]): Promise<void> {
  const expected = readers.map(({ place, got }, tenant) => {
    const offsets = [...got];
    for (let at = tenant; at < base.log().end; at += readers.length) if (at >= place.offset) offsets.push(at);
    return offsets;
  });
  const got = await Promise.all(
    readers.map((reader, tenant) => reader.read(expected[tenant]!.length, SLEEPING, CROWD_MS_MAX)),
  );
  expect(got).toEqual(expected);
}

describe('600 tenants', { timeout: 120_000 }, () => {
  const TENANTS = 600;
  const views: string[] = [];
  let base: Base;
  const openAll = (offsetOf: (tenant: number) => number) =>
    Promise.all(views.map((view, tenant) => stage.open({ [view]: offsetOf(tenant) })));

  beforeAll(async () => {
    base = stage.base();
    for (let tenant = 0; tenant < TENANTS; tenant++) views.push(await base.view(`t${tenant}`));
    for (let round = 0; round < 10; round++) writeForAll(base, TENANTS);
  }, 120_000);

  it('that start together get their own records, and come to share one pass', async () => {
    const passes = spyOn(TopicPrograms.prototype, 'notePass');
    const readers = await openAll(() => 0);
    await expectOwnRecords(base, readers);
    expect(passes.mock.calls.length).toBeLessThan(TENANTS / 2);
    while (!passes.mock.calls.some(([{ filters }]) => filters.length === TENANTS)) {
      writeForAll(base, TENANTS);
      await expectOwnRecords(base, readers);
    }
  });

  it('that go on behind their last matches, inside batches, need no pass each', async () => {
    const [passes, ownPasses] = [spyOn(TopicPrograms.prototype, 'notePass'), spyOn(TaskScheduler.prototype, 'run')];
    await expectOwnRecords(base, await openAll((tenant) => (tenant % 3) * TENANTS + tenant + 1));
    expect(passes.mock.calls.length).toBeLessThan(TENANTS / 2);
    expect(ownPasses).not.toHaveBeenCalled();
  });

  it('all get past the records of others, although their markers are rarer', async () => {
    const readers = await openAll(() => base.log().end);
    await Promise.all(readers.map((reader) => reader.poll()));
    writeForAll(base, TENANTS);
    await expectOwnRecords(base, readers);
    base.write('x');
    await until(async () => {
      stage.skipTime(FAN_OUT_MARKER_MS);
      await Promise.all(readers.map((reader) => reader.poll()));
      expect(new Set(readers.map(({ place }) => place.offset))).toEqual(new Set([base.log().end]));
    });
  });
});

it('tenants with a pattern each get their records in shared passes', async () => {
  const [base, readers] = [stage.base(), [] as Consumer[]];
  for (let tenant = 0; tenant < 70; tenant++)
    readers.push(await stage.open({ [await base.view(`t${tenant}`, cel`kind.matches(${`^t+${tenant}$`})`)]: 0 }));
  const [failures, passes] = ['noteFailure', 'notePass'].map((name) => spyOn(TopicPrograms.prototype, name));
  await until(async () => {
    passes.mockClear();
    writeForAll(base, readers.length);
    await expectOwnRecords(base, readers);
    expect(passes.mock.calls.length).toBeLessThan(readers.length);
  });
  expect(failures).not.toHaveBeenCalled();
});

it("a change of one view doesn't end the wait of another's reader", async () => {
  const base = stage.base();
  const [waiting, other] = await base.follow('ab');
  await base.costOf([waiting!, other!], () => base.write('ab'), 2);
  const reply = waiting!.poll(SLEEPING);
  await stage.winnow.view(other!.place.topic).change(cel`kind in ["b", "c"]`);
  await base.costOf([other!], () => base.write('c'), 3);
  base.write('a');
  expect(await reply).toMatchObject([{ records: [{ offset: 7 }] }]);
});

describe.each([
  ['an ordinary', false],
  ['a private', true],
])('the reader of %s view whose base has been silent for long', (_, isPrivate) => {
  async function silent() {
    const base = stage.base();
    const view = await base.view('a', undefined, isPrivate);
    const reader = await stage.open({ [view]: 0 }, { user: 'bob' });
    const right = `bob ${isPrivate ? view : base.name}`;
    const asked = () => stage.broker.rightsAsked.filter((one) => one === right).length;
    /** The broker answers a tail fetch between two steps, or the log's end would be in doubt. */
    const wait = async (ms: number) => {
      for (let left = ms; left > 0; left -= 2 * RIGHTS_TRUSTED_MS) {
        const answers = await reader.poll();
        if (answers[0]!.error !== KAFKA_ERRORS.none) return answers;
        const { length } = stage.broker.fetchesOf(base.name);
        await until(() => expect(stage.broker.fetchesOf(base.name).length).toBeGreaterThan(length));
        stage.skipTime(2 * RIGHTS_TRUSTED_MS);
      }
      return reader.poll();
    };
    let before: number;
    do {
      before = asked();
      await wait(RIGHTS_TRUSTED_MS);
    } while (asked() > before);
    stage.broker.unreadable.add(right);
    return { base, reader, wait };
  }

  it.each([
    ['no match', 'a'],
    ['no new offset', 'b'],
  ])('is asked about less often, but gets %s after a revocation', async (_what, kind) => {
    const { base, reader } = await silent();
    stage.skipTime(RIGHTS_TRUSTED_MS);
    base.write(kind);
    for (let error = 0; error !== KAFKA_ERRORS.topicForbidden;) {
      const [answer] = await reader.poll();
      expect([answer!.bytes, answer!.highWatermark > 0]).toEqual([0, false]);
      error = answer!.error;
    }
  });

  it('learns of a revocation all the same', async () => {
    const { wait } = await silent();
    expect(await wait(SILENT_RIGHTS_TRUSTED_MS)).toMatchObject([{ error: KAFKA_ERRORS.topicForbidden }]);
  });
});
