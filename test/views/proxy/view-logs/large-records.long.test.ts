/** One tenant's record stops no other, and no record stalls a view for good (docs/contract/kafka-progress.md). */
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel, type ViewDefinition, Winnow } from '../../../../src/client/client.js';
import { FETCH_FILTER_BACKOFF_MS_MIN } from '../../../../src/core/limits/fetch-filter-limits.js';
import { PAYLOAD_BYTES_MAX as LIMIT } from '../../../../src/core/limits/limits.js';
import { TENANCY } from '../../../../src/engine/filter/dialect/cel/tenancy.js';
import { winnow } from '../../../support/command.js';
import { fuzzSample } from '../../../support/fuzz-mode.js';
import { serviceWith, stat } from '../../../support/http-service.js';
import { MIB, until } from '../relay/stage.js';
import type { Consumer } from './consumer.js';
import { type Base, recordOf, Stage } from './stage.js';

const SPINNING_WORKER = new URL('../../../../dist/test/support/spinning-worker.js', import.meta.url);
const GZIP = { codec: [1, gzipSync] } as const;
const [A, B] = [recordOf('a'), recordOf('b')];

/** A record of tenant b with a payload of this size. */
const large = (bytes: number): string => recordOf('b', bytes - B.length);

function stepsOn(stage: Stage) {
  const statusOf = ({ place }: Consumer) => stage.winnow.view(place.topic).status();
  const run = (words: string) => winnow([...words.split(' '), '--address', stage.service.address]);
  const poll = async (reader: Consumer): Promise<void> => {
    if ((await reader.poll())[0]!.bytes === 0) stage.skipTime(FETCH_FILTER_BACKOFF_MS_MIN);
  };
  let views = 0;
  return {
    statusOf,
    run,
    poll,
    open: async (base: Base, kind: string, options: Partial<ViewDefinition> = {}) =>
      stage.open({ [await base.view(`${kind}${views++}`, { ...cel`kind == ${kind}`, ...options })]: 0 }),
    faultsOf: async (base: Base, { place: { topic } }: Consumer) => {
      await stage.winnow.view(`${topic}-faults`).create(base.name, { faults_of: topic });
      return stage.open({ [`${topic}-faults`]: 0 });
    },
    readAll: async (base: Base, reader: Consumer) => {
      while (reader.place.offset < base.log().end) await poll(reader);
      return reader.got;
    },
    stopOf: async (reader: Consumer) => {
      for (;;) {
        await poll(reader);
        const { stuck, last_fault } = await statusOf(reader);
        if (stuck && last_fault!.reason !== 'stalled') return last_fault;
      }
    },
    /** Runs the skip that `view show` advises, and returns what it prints. */
    skip: async ({ place }: Consumer) => {
      const { out } = await run(`view show ${place.topic}`);
      const ended = await run(/winnow (view skip .*)/.exec(out)![1]!);
      expect(ended).toMatchObject({ code: 0 });
      return ended.out;
    },
    /** Returns what a search of the view finds and reports, by offset. */
    search: async ({ place: { topic } }: Consumer) => {
      const seen: Record<string, string> = {};
      const source = { stream: 'kafka', topic };
      const onProblem = ({ offset, reason }: { offset?: number; reason: string }) => void (seen[`${offset}`] = reason);
      for await (const { offset } of stage.winnow.search({ source, broker: 'kafka', filter: cel`true`, onProblem }))
        seen[offset] = 'match';
      return seen;
    },
  };
}

describe.each(fuzzSample(['true', 'false']))('with kafka.fetch_once %s', (fetch_once) => {
  const kafka = { fetch_once, tail_interval: '0ms' };

  describe('a large record', () => {
    const stage = new Stage({ kafka, env: () => ({ WINNOW_LIMITS_BATCH_BYTES_MAX: '17 MiB' }) });
    const { open, faultsOf, readAll, stopOf, statusOf, skip, search, run } = stepsOn(stage);

    it.each([
      ['plain', {}],
      ['compressed', GZIP],
    ])('at the limit, in a %s batch, concerns only its own tenant', async (_, how) => {
      const base = stage.base();
      base.log().append([A, large(LIMIT), A, B], how);
      for (const options of [{}, { keep: ['kind'] }]) {
        const other = await open(base, 'a', options);
        expect(await readAll(base, other)).toEqual([0, 2]);
        expect(await statusOf(other)).not.toHaveProperty('left_out');
        expect(await readAll(base, await faultsOf(base, other))).toEqual([]);
        expect(await search(other)).toEqual({ 0: 'match', 2: 'match' });
      }
      const own = await open(base, 'b');
      expect(await readAll(base, own)).toEqual([1, 3]);
      expect(Object.keys(await search(own))).toEqual(['1', '3']);
      const hiding = await open(base, 'b', { hide: ['text'] });
      expect(await readAll(base, hiding)).toEqual([1, 3]);
      expect(await readAll(base, await faultsOf(base, hiding))).toEqual([]);
    });

    it('over the limit is one problem, and one skip also moves the views that come later', async () => {
      const [base, elsewhere] = [stage.base(), stage.base()];
      for (const one of [base, elsewhere]) one.log().append([A, large(LIMIT + 1), A], GZIP);
      const stuck = [await open(base, 'a'), await open(base, 'a', { keep: ['kind'] }), await open(base, 'a')];
      const [late, passing] = [await open(base, 'a'), await open(base, 'a', { fault_policy: 'pass' })];
      const apart = await open(elsewhere, 'a');
      for (const reader of [...stuck, apart])
        expect(await stopOf(reader)).toMatchObject({ offset: 1, detail: `the payload has ${LIMIT + 1} bytes` });
      expect(await search(late)).toEqual({ 0: 'match', 1: 'too_large', 2: 'match' });
      expect(stage.service.lines.filter(({ message }) => message === 'view is stuck')).toHaveLength(3);

      for (const name of ['WINNOW_KAFKA_BROKER', 'WINNOW_CATALOG_FILE']) vi.stubEnv(name, stage.env[name]);
      vi.stubEnv('WINNOW_KAFKA_LISTEN', stage.service.kafkaAddress);
      onTestFinished(() => void vi.unstubAllEnvs());
      const { problems } = JSON.parse((await run('kafka check --json')).out) as { problems: string[] };
      expect(problems.filter((text) => text.includes(` ${base.name},`))).toEqual([
        expect.stringMatching(/with 2 other views.*--all-views$/),
      ]);

      await skip(stuck[0]!);
      for (const reader of [...stuck, late]) {
        expect(await readAll(base, reader)).toEqual([0, 2]);
        expect(await statusOf(reader)).toMatchObject({ stuck: false, left_out: { too_large: 1 } });
      }
      expect(await readAll(base, passing)).toEqual([0, 1, 2]);
      expect(await statusOf(apart)).toMatchObject({ stuck: true });
    });

    it.each([
      ['headers.note.matches("[a-x]{1,200}$")', []],
      ['!record.key.matches("[yz]{1,200}$")', []],
      ['headers.note.contains("x")', [0]],
    ])(
      "with an overlong header and key doesn't stop another tenant whose table has the filter %s",
      async (filter, ofOwner) => {
        const base = stage.base();
        const withText = (text: string) => ({ each: { key: text, headers: [['note', text] as const] } });
        base.log().append([B], withText('x'.repeat(2 * MIB)));
        base.log().append([A], withText('x'));
        const filterOf = TENANCY.filtersOf('kind', filter);
        const viewOf = (kind: string) => open(base, kind, { filter: filterOf(kind), fault_policy: 'drop' });
        expect(await readAll(base, await viewOf('b'))).toEqual(ofOwner);
        const other = await viewOf('a');
        expect(await readAll(base, other)).toEqual([1]);
        expect(await statusOf(other)).not.toHaveProperty('left_out');
      },
    );

    it("in a batch that can't be unpacked is dropped if it is alone there, and needs a skip otherwise", async () => {
      const base = stage.base();
      for (const batch of [[A], [large(17 * MIB)], [A], [A, large(17 * MIB)], [A]]) base.log().append(batch, GZIP);
      const reader = await open(base, 'a', { fault_policy: 'drop' });
      expect(await stopOf(reader)).toMatchObject({ offset: 3, reason: 'oversized_batch' });
      expect(await skip(reader)).toBe('partition 0 leaves out the whole batch at offset 3, and goes on after it\n');
      expect(await readAll(base, reader)).toEqual([0, 2, 5]);
      expect(await statusOf(reader)).toMatchObject({ stuck: false, left_out: { too_large: 3 } });
      expect(Object.values(await search(reader)).join()).toBe('match,too_large,match,too_large,too_large,match');
    });

    it('is counted and skipped only in the views that the caller has rights on', async () => {
      const base = stage.base();
      base.log().append([large(LIMIT + 1)], GZIP);
      const readers = [await open(base, 'a'), await open(base, 'c'), await open(base, 'd')];
      for (const reader of readers) await stopOf(reader);
      const [first, second] = readers.map(({ place }) => place.topic) as [string, string];
      const grants = [first, second].map((name) => `filter:read:kafka/${name}/* offset:store:kafka/${name}/*`);
      const key = `two sha256:${createHash('sha256').update('two').digest('hex')} ${grants.join(' ')}`;
      const replica = await serviceWith({ ...stage.env, WINNOW_AUTH_KEYS: key });
      onTestFinished(() => replica.close());
      const view = new Winnow({ address: replica.address, token: 'two' }).view(first);
      expect((await view.status()).partitions).toMatchObject([{ last_fault: { other_views: 1 } }]);
      await expect(view.skipInAllViews(0, 1)).rejects.toMatchObject({ code: 'conflict' });
      expect(await view.skipInAllViews(0, 0)).toBe(2);
      for (const reader of readers.slice(0, 2)) expect(await readAll(base, reader)).toEqual([]);
      expect(await statusOf(readers[2]!)).toMatchObject({ stuck: true });
    });
  });

  describe('a record at which the filter keeps losing its worker', () => {
    const stage = new Stage({
      kafka: { ...kafka, cache_max: '1 MiB' },
      env: () => ({ WINNOW_SLICE_KILL_AFTER: '200ms' }),
      workerUrl: SPINNING_WORKER,
    });
    const { open, faultsOf, readAll, stopOf, statusOf, skip, search, poll } = stepsOn(stage);
    const restarts = () => stat(stage.service, 'winnow_worker_restarts_total');

    function baseWithOne(): Base {
      const base = stage.base();
      base.log().append([A, B, JSON.stringify({ kind: 'a', text: 'endless' }), A, B]);
      return base;
    }

    it('stops its view right there, costs no more workers, and can be skipped', async () => {
      const base = baseWithOne();
      const reader = await open(base, 'a');
      expect(await stopOf(reader)).toMatchObject({ offset: 2, detail: expect.stringContaining('worker') });
      const lost = await restarts();
      expect(lost).toBeGreaterThan(0);
      expect(await readAll(base, await open(base, 'b'))).toEqual([1, 4]);
      for (let round = 0; round < 20; round++) {
        base.write('c', { padding: 100_000 });
        await poll(reader);
      }
      await skip(reader);
      expect(await readAll(base, reader)).toEqual([0, 3]);
      stage.skipTime(60_000);
      expect(await readAll(base, await stage.open({ [reader.place.topic]: 0 }))).toEqual([0, 3]);
      expect(await restarts()).toBe(lost);
    });

    it('is dropped and counted, and reaches the view of faults', async () => {
      const base = baseWithOne();
      const reader = await open(base, 'a', { fault_policy: 'drop', hide: ['text'] });
      expect(await readAll(base, reader)).toEqual([0, 3]);
      expect(await statusOf(reader)).toMatchObject({ stuck: false, left_out: { too_large: 1 } });
      expect(await readAll(base, await faultsOf(base, reader))).toEqual([2]);
    });

    it('is reported by a search that is tried again', async () => {
      const reader = await open(baseWithOne(), 'a');
      await until(async () => expect(await search(reader)).toEqual({ 0: 'match', 2: 'too_large', 3: 'match' }));
    });
  });
});
