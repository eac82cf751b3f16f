/** The lag from a group's first waiting match on (docs/operating/lag.md), against a mock cluster. */
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { MATCH_RECHECK_MS } from '../../../src/core/limits/status-limits.js';
import { winnow } from '../../support/command.js';
import { ask, serviceWith, stat, type TestService } from '../../support/http-service.js';
import { releaseTest } from '../../support/release-test.js';
import { until } from './relay/stage.js';
import { type Consumer, LIBRARIES } from './view-logs/consumer.js';
import { type Base, LOGIN, only, Stage } from './view-logs/stage.js';

/** Longer than the service rests after a measurement. */
const SCRAPE_INTERVAL_MS = 20_000;

const stage = new Stage();

afterEach(() => {
  stage.broker.commits.clear();
  stage.broker.offsets.clear();
});

/** `offsets` are by partition. Those beyond them have no commit. */
function commit(group: string, topic: string, ...offsets: number[]): void {
  stage.broker.commits.set(group, topic);
  stage.broker.offsets.set(group, offsets);
}

/** Returns the text of a scrape whose figures were measured after this call. */
async function scrape(service: TestService = stage.service): Promise<string> {
  stage.skipTime(SCRAPE_INTERVAL_MS);
  return newFigures(service);
}

async function newFigures(service: TestService): Promise<string> {
  let text = '';
  await until(async () => {
    ({ text } = await ask(service, { method: 'GET', path: '/metrics' }));
    expect(Number(/^winnow_group_status_age_seconds (\d+)/m.exec(text)?.[1]) * 1000).toBeLessThan(SCRAPE_INTERVAL_MS);
  });
  return text;
}

/** Returns each group's match lag. */
async function lags(service?: TestService): Promise<Record<string, number>> {
  const series = (await scrape(service)).matchAll(/^winnow_\w+_match_lag{.*group="(\w+)".*} (\d+)$/gm);
  return Object.fromEntries(Array.from(series, ([, group, lag]) => [group, Number(lag)]));
}

async function readToEnd(reader: Consumer, base: Base): Promise<void> {
  while (reader.place.offset < base.log().end) await reader.poll();
}

async function replica(env: Record<string, string> = {}): Promise<TestService> {
  const service = await serviceWith({ ...stage.env, WINNOW_KAFKA_LISTEN: '127.0.0.1:0', ...env });
  onTestFinished(() => service.close());
  return service;
}

describe("the match lag in a view's status", () => {
  async function shown(view: string, { address }: TestService = stage.service): Promise<(number | undefined)[]> {
    const { groups } = await new Winnow({ address }).view(view).status({ matchLag: true });
    return [groups[0]!.lag, groups[0]!.match_lag];
  }

  it('is measured for a private view without kafka.fetch_once, and the others say what they lack', async () => {
    const [guarded, open] = [stage.base(), stage.base()];
    const env = { WINNOW_KAFKA_FETCH_ONCE: 'false', WINNOW_KAFKA_PRIVATE_BASES: guarded.name };
    const service = await replica(env);
    const client = new Winnow({ address: service.address });
    const [secret, plain] = [`of-${guarded.name}`, await open.view('a')];
    await client.view(secret).create(guarded.name, cel`false`, { private: true, overrule: ['no_acl'] });
    onTestFinished(async () => void (await client.view(secret).delete({ deleteTopic: true })));
    for (const base of [guarded, open]) base.write('....');
    commit('g', secret, 1);
    commit('h', plain, 1);
    const [sent, why] = [
      open.bytesSent(),
      async (view: string, { address }: TestService) =>
        (await winnow(['view', 'show', view, '--address', address])).out.match(/^no lag +(.*)/m)?.[1],
    ];
    expect([await lags(service), await shown(secret, service)]).toEqual([{ g: 0 }, [3, 0]]);
    expect(await why(secret, service)).toBeUndefined();
    expect(await why(plain, service)).toContain('needs kafka.fetch_once = true or a private view');
    expect(open.bytesSent()).toBe(sent);
    expect(await why(secret, await replica({ WINNOW_KAFKA_FETCH_ONCE: 'false' }))).toContain(
      "isn't in kafka.private_bases",
    );
    expect(await why(secret, await replica({ ...env, WINNOW_KAFKA_MATCH_LAG_RATE: '0' }))).toContain(
      'match_lag_rate is 0',
    );
  });

  it('needs no scrape, and is not 0 once the group has gone back or the filter has changed', async () => {
    const base = stage.base();
    const view = await base.view('a');
    base.write('a...');
    commit('g', view, 1);
    stage.skipTime(SCRAPE_INTERVAL_MS);
    expect(await shown(view)).toEqual([3, 0]);
    commit('g', view, 0);
    expect((await shown(view))[1]).toBeOneOf([undefined, 4]);
    commit('g', view, 1);
    await new Winnow({ address: stage.service.address }).view(view).change(cel`true`);
    expect((await shown(view))[1]).toBeOneOf([undefined, 3]);
    stage.skipTime(SCRAPE_INTERVAL_MS);
    expect(await shown(view)).toEqual([3, 3]);
  });

  it.each(['0', '1'])('is absent if %s bytes a second are too few to end the search', async (rate) => {
    const base = stage.base();
    const view = await base.view('a');
    for (let batch = 0; batch < 10; batch += 1) base.write('.'.repeat(1000));
    commit('g', view, 1);
    expect(await shown(view, await replica({ WINNOW_KAFKA_MATCH_LAG_RATE: rate }))).toEqual([9999, undefined]);
  });
});

describe('the match lag', () => {
  it('is 0 among rejected records, and counts from a match on until that is committed', async () => {
    const base = stage.base();
    const view = await base.view('a');
    base.write('a...');
    commit('g', view, 1);
    expect(await lags()).toEqual({ g: 0 });
    base.log().append(['{}', null, null], { gap: 2 });
    expect(await lags()).toEqual({ g: 0 });
    base.write('.a..');
    expect(await lags()).toEqual({ g: 3 });
    base.write('..');
    expect(await lags()).toEqual({ g: 5 });
    commit('g', view, 11);
    const text = await scrape();
    expect(text).toContain(`winnow_view_match_lag{stream="kafka",view="${view}",group="g"} 0\n`);
    expect(text).toContain(`winnow_view_lag{stream="kafka",view="${view}",group="g",partition="0"} 4\n`);
    commit('g', view, 0);
    expect(await lags()).toEqual({ g: 15 });
  });

  it("counts from a table's delete on, although the filter rejects its record", async () => {
    const base = stage.base();
    await stage.winnow.view('table').create(base.name, { ...cel`after.kind == "a"`, as_table: 'debezium' });
    const leaving = (kind: string): string => JSON.stringify({ before: { kind }, after: { kind: 'b' }, op: 'u' });
    base.log().append(['b', 'b', 'a', 'b'].map(leaving));
    commit('g', 'table', 0);
    expect(await lags()).toEqual({ g: 2 });
  });

  it('reads a partition without a commit from its start, and is absent for a group without any', async () => {
    const base = stage.base(2);
    base.write('a..');
    base.write('a..', { partition: 1 });
    const group = stage.winnow.stream('kafka').topic(base.name).consumerGroup('billing');
    await group.create({ filter: only('a') });
    expect(await lags()).toEqual({});
    commit('billing', base.name, 1);
    expect(await scrape()).toContain(`winnow_group_match_lag{stream="kafka",topic="${base.name}",group="billing"} 3\n`);
    base.log(1).start = 1;
    expect(await lags()).toEqual({ billing: 0 });
  });

  it('reads each record once for all views of a base, and nothing after a match', async () => {
    const base = stage.base();
    for (const kind of 'abc') commit(kind, await base.view(kind), 0);
    for (let round = 0; round < 2; round++) {
      base.write('....');
      expect(await lags()).toEqual({ a: 0, b: 0, c: 0 });
    }
    base.write('abc');
    expect(await lags()).toEqual({ a: 3, b: 2, c: 1 });
    const { bytes } = base.log();
    base.write('....');
    expect(await lags()).toEqual({ a: 7, b: 6, c: 5 });
    expect(base.bytesSent()).toBe(bytes);
  });

  it('reads nothing that the proxy has rejected for the view, and still finds the matches around that', async () => {
    const base = stage.base();
    const view = await base.view('a');
    base.write('a.a..');
    const reader = await stage.open({ [view]: 0 }, { library: LIBRARIES.librdkafka });
    await readToEnd(reader, base);
    base.write('...');
    await readToEnd(reader, base);
    const before = await stat(stage.service, 'winnow_match_lag_bytes_total', {});
    commit('g', view, 3);
    expect(await lags()).toEqual({ g: 0 });
    expect(await stat(stage.service, 'winnow_match_lag_bytes_total', {})).toBe(before);
    commit('early', view, 1);
    base.write('.a');
    expect(await lags()).toEqual({ g: 1, early: 8 });
    base.write('..');
    await readToEnd(reader, base);
    stage.skipTime(MATCH_RECHECK_MS);
    expect(await lags()).toEqual({ g: 3, early: 10 });
  });

  it.each(['seeks past it', 'had another filter', 'read a log that is cut since'])(
    'counts a match although a reader of the view %s',
    async (how) => {
      const base = stage.base();
      const view = await base.view('a', only(how === 'had another filter' ? 'b' : 'a'));
      base.write('..');
      const reader = await stage.open({ [view]: 0 });
      await readToEnd(reader, base);
      base.write(how === 'read a log that is cut since' ? '.' : 'a');
      base.write('.');
      if (how === 'seeks past it') reader.place.offset = 3;
      await readToEnd(reader, base);
      if (how === 'had another filter') await stage.winnow.view(view).change(only('a'));
      if (how === 'read a log that is cut since') {
        base.log().elect(undefined, 2);
        base.write('a.');
      }
      commit('g', view, 0);
      expect(await lags()).toEqual({ g: 2 });
    },
  );

  it('lets every scrape get new figures although each search takes all its time', async () => {
    const base = stage.base();
    commit('g', await base.view('a'), 0);
    stage.broker.beforeFetch = () => stage.skipTime(SCRAPE_INTERVAL_MS / 4);
    for (let round = 0; round < 18; round++) {
      base.write('.');
      stage.skipTime(SCRAPE_INTERVAL_MS);
      await ask(stage.service, { method: 'GET', path: '/metrics' });
      await until(() => expect(base.bytesSent()).toBe(base.log().bytes));
      await newFigures(stage.service);
    }
  });

  it('judges the records again for a new filter', async () => {
    const base = stage.base();
    const view = await base.view('a');
    base.write('.b.');
    commit('g', view, 0);
    expect(await lags()).toEqual({ g: 0 });
    await stage.winnow.view(view).change(only('b'));
    expect(await lags()).toEqual({ g: 2 });
  });

  it('keeps what it has read when a leader changes, unless the log was cut', async () => {
    const base = stage.base();
    commit('g', await base.view('a'), 0);
    base.write('..');
    base.write('..');
    expect(await lags()).toEqual({ g: 0 });
    base.log().elect();
    expect([await lags(), base.bytesSent()]).toEqual([{ g: 0 }, base.log().bytes]);
    base.log().elect(undefined, 2);
    base.write('a.');
    expect(await lags()).toEqual({ g: 2 });
  });

  it('counts a match of an open transaction, but no rejected or aborted record', async () => {
    const base = stage.base();
    commit('g', await base.view('a'), 0);
    base.write('..', { producer: 7 });
    expect(await lags()).toEqual({ g: 0 });
    base.write('a', { producer: 7 });
    expect(await lags()).toEqual({ g: 1 });
    base.log().endTransaction(7, 'abort');
    stage.skipTime(MATCH_RECHECK_MS);
    expect(await lags()).toEqual({ g: 0 });
    base.write('a', { producer: 7 });
    base.log().endTransaction(7, 'commit');
    expect(await lags()).toEqual({ g: 2 });
  });

  it('counts from a fault that stops the readers until it is skipped, and from damage', async () => {
    const base = stage.base();
    const view = await base.view('a');
    base.write('.!.');
    commit('g', view, 0);
    expect(await lags()).toEqual({ g: 2 });
    const reader = await stage.open({ [view]: 1 });
    await until(async () => {
      await reader.poll();
      await stage.winnow.view(view).skip(0, 1);
    });
    stage.skipTime(MATCH_RECHECK_MS);
    expect(await lags()).toEqual({ g: 0 });
    base.write('...', { damage: (bytes) => (bytes[bytes.length - 2]! ^= 1) });
    expect(await lags()).toEqual({ g: 3 });
  });

  it('counts what a view of faults or a view that hides fields delivers, also while it is paused', async () => {
    const base = stage.base();
    const view = `${base.name}-hiding`;
    await stage.winnow.view(view).create(base.name, { ...only('a'), fault_policy: 'drop', hide: ['text'] });
    await stage.winnow.view(`${view}-faults`).create(base.name, { faults_of: view });
    base.write('.!.a');
    commit('matches', view, 0);
    commit('faults', `${view}-faults`, 0);
    await stage.winnow.view(view).pause();
    expect(await lags()).toEqual({ matches: 1, faults: 3 });
  });

  it('is absent while one partition is unknown, and goes on from where it was', async () => {
    const base = stage.base(2);
    const view = await base.view('a');
    base.write('...');
    commit('g', view, 0, 0);
    expect(await lags()).toEqual({ g: 0 });
    commit('g', view, 0, 9);
    expect(await lags()).toEqual({});
    commit('g', view, 0, 0);
    stage.broker.denied.add('ListGroups');
    expect(await lags()).toEqual({});
    stage.broker.denied.clear();
    expect([await lags(), base.bytesSent()]).toEqual([{ g: 0 }, base.log().bytes]);
  });

  it('is absent while the login may not read the base, and the log says why', async () => {
    const base = stage.base();
    commit('g', await base.view('a'), 0);
    base.write('...');
    stage.broker.unreadable.add(`${LOGIN} ${base.name}`);
    expect([await lags(), await lags(), base.bytesSent()]).toEqual([{}, {}, 0]);
    expect(stage.broker.fetchesOf(base.name)).toHaveLength(1);
    expect(stage.service.lines.filter(({ message }) => message === 'the match lag is not measured')).toHaveLength(1);
    stage.broker.unreadable.clear();
    stage.skipTime(MATCH_RECHECK_MS);
    expect(await lags()).toEqual({ g: 0 });
  });

  releaseTest(
    'is 1 on a new replica until it has read to the end at its rate, which holds no other base up',
    async () => {
      const [long, short] = [stage.base(), stage.base()];
      commit('long', await long.view('a'), 0);
      commit('short', await short.view('a'), 0);
      for (let batch = 0; batch < 20; batch++) long.write('.', { padding: 10_000 });
      short.write('.');
      const service = await replica({ WINNOW_KAFKA_MATCH_LAG_RATE: '1 KiB' });
      expect(await lags(service)).toEqual({ long: 1, short: 0 });
      expect(long.bytesSent()).toBeLessThan(long.log().bytes / 2);
      await until(async () => expect(await lags(service)).toEqual({ long: 0, short: 0 }));
    },
  );

  releaseTest('is absent and reads nothing without kafka.fetch_once', async () => {
    const base = stage.base();
    commit('g', await base.view('a'), 0);
    base.write('...');
    expect([await lags(await replica({ WINNOW_KAFKA_FETCH_ONCE: 'false' })), base.bytesSent()]).toEqual([{}, 0]);
  });
});
