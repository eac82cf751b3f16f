/** What the consumers of views with lists, and of views of faults, get (docs/contract/hidden-fields.md). */
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel, type ViewDefinition, Winnow } from '../../../../src/client/client.js';
import { PAUSE_MS } from '../../../../src/core/limits/fetch-limits.js';
import { TopicPrograms } from '../../../../src/views/proxy/passes/topic-programs.js';
import { winnow } from '../../../support/command.js';
import { fuzzSample } from '../../../support/fuzz-mode.js';
import { ask, serviceWith, stat } from '../../../support/http-service.js';
import type { SeenRecord } from '../../../support/kafka/kafkajs-batches.js';
import { MockRegistry } from '../../../support/mock-registry.js';
import { until } from '../relay/stage.js';
import { Consumer, LIBRARIES, type Terms } from './consumer.js';
import { type Base, Stage } from './stage.js';
import { ANY_MISTAKE } from '../../../support/overrule.js';

const MARKER = 'MARKER';
const ORDER = { kind: 'a', email: `${MARKER}@example.org`, card: `${MARKER}-4111` };
const [SOUND, UNHASHABLE] = [JSON.stringify(ORDER), JSON.stringify({ ...ORDER, email: { at: MARKER } })];
const CUT = SOUND.slice(0, -1);
const HASH = expect.stringMatching(/^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
const HIDING = { hide: ['card'], hash: ['email'] };
const OF_KIND_A = cel`kind == "a"`;

const registry = new MockRegistry();
beforeAll(() => registry.start());
afterAll(() => registry.stop());
const env = () => ({ WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32), WINNOW_SCHEMAS_REGISTRY_URL: registry.url });

const valuesOf = (records: readonly SeenRecord[]): unknown[] => records.map(({ value }) => JSON.parse(value as string));
const faultOf = (offset: number, value: string, reason: string) => ({
  offset,
  value,
  headers: [['winnow.fault', reason]],
});

describe.each(fuzzSample(['true', 'false']))('with kafka.fetch_once %s', (fetch_once) => {
  const stage = new Stage({ kafka: { fetch_once, tail_interval: '0ms' }, env });
  const viewOf = ({ place }: Consumer) => stage.winnow.view(place.topic);
  const run = (words: string, { address } = stage.service) => winnow([...words.split(' '), '--address', address]);

  async function readerOf(base: Base, label: string, options: Partial<ViewDefinition>): Promise<Consumer> {
    return stage.open({ [await base.view(label, { ...OF_KIND_A, ...options })]: 0 });
  }

  async function faultsOf(base: Base, { place: { topic } }: Consumer, terms?: Partial<Terms>): Promise<Consumer> {
    await stage.winnow.view(`${topic}-faults`).create(base.name, { faults_of: topic });
    return stage.open({ [`${topic}-faults`]: 0 }, terms);
  }

  /** Returns the records up to the position `next`. It ends each pause of the partition. */
  async function readTo(reader: Consumer, next: number): Promise<SeenRecord[]> {
    const records: SeenRecord[] = [];
    while (reader.place.offset < next) {
      const [answer] = await reader.poll();
      expect(answer!.error).toBe(0);
      records.push(...answer!.records);
      if (answer!.bytes === 0) stage.skipTime(PAUSE_MS);
    }
    return records;
  }

  async function expectWaiting(reader: Consumer): Promise<void> {
    for (let round = 0; round < 3; round++) {
      stage.skipTime(PAUSE_MS);
      expect(await reader.poll()).toMatchObject([{ error: 0, bytes: 0 }]);
    }
  }

  describe('views that hide fields', () => {
    it.each([
      ['plain', {}],
      ['compressed', { codec: [1, gzipSync] }],
    ] as const)("share a pass over %s batches that match whole, and never get each other's bytes", async (_, how) => {
      const base = stage.base();
      const views: [Partial<ViewDefinition>, object][] = [
        [{}, ORDER],
        [{ hide: ['email'] }, { kind: 'a', card: ORDER.card }],
        [{ hide: ['card'] }, { kind: 'a', email: ORDER.email }],
        [{ keep: ['email'] }, { email: ORDER.email }],
        [{ hash: ['email'] }, { ...ORDER, email: HASH }],
      ];
      const readers: Consumer[] = [];
      for (const [at, [lists]] of views.entries()) readers.push(await readerOf(base, `v${at}`, lists));
      readers.push(await faultsOf(base, readers[0]!), await faultsOf(base, readers[4]!));
      const passes = vi.spyOn(TopicPrograms.prototype, 'notePass');
      onTestFinished(() => passes.mockRestore());
      const sharedByAll = (): number =>
        passes.mock.calls.filter(([{ filters }]) => filters.length === readers.length).length;
      for (let round = 0; round < 200 && sharedByAll() < 5; round++) {
        base.log().append(Array(20).fill(SOUND), how);
        const got = await Promise.all(readers.map((reader) => readTo(reader, base.log().end)));
        expect(got.map(valuesOf)).toEqual([...views.map(([, value]) => Array(20).fill(value)), [], []]);
      }
      expect(sharedByAll()).toBeGreaterThanOrEqual(5);

      const { end } = base.log();
      base.log().append([SOUND, UNHASHABLE, SOUND], how);
      const got = await Promise.all(readers.map((reader, at) => readTo(reader, end + (at === 4 ? 1 : 3))));
      expect(got.map(({ length }) => length)).toEqual([3, 3, 3, 3, 1, 0, 1]);
      expect(got[6]).toMatchObject([faultOf(end + 1, UNHASHABLE, 'not_rewritable')]);
    });

    it('take several tasks for a small record with many hashes, so that no worker is killed', async () => {
      const base = stage.base();
      const readers: Consumer[] = [];
      for (let at = 0; at < 8; at++) readers.push(await readerOf(base, `v${at}`, { hash: ['email', `f${at}`] }));
      const passes = vi.spyOn(TopicPrograms.prototype, 'notePass');
      onTestFinished(() => passes.mockRestore());
      const readAll = () => Promise.all(readers.map((reader) => readTo(reader, base.log().end)));
      while (!passes.mock.calls.some(([{ filters }]) => filters.length === readers.length)) {
        base.log().append([SOUND]);
        await readAll();
      }
      passes.mockClear();
      base.log().append([JSON.stringify({ kind: 'a', email: Array(15_000).fill('x') })]);
      expect((await readAll()).flat()).toHaveLength(readers.length);
      expect(passes.mock.calls.map(([, slow]) => slow.length)).not.toContain(readers.length);
    });

    it('name a way past a record that is too large once it is rewritten', async () => {
      const base = stage.base();
      // The view comes first, or its check would try the record several times.
      const reader = await readerOf(base, 'a', HIDING);
      // Hashing is slow, so padding brings the record close to the limit.
      const padding = '-'.repeat(15 * 2 ** 20);
      base.log().append([JSON.stringify({ kind: 'a', padding, email: Array(50_000).fill('x') }), SOUND]);
      const advised = `view change ${reader.place.topic} --fault-policy drop`;
      // A command in this loop would take the processor from the worker that it waits for.
      await until(async () => {
        await reader.poll();
        expect(await viewOf(reader).status()).toMatchObject({ last_fault: { reason: 'too_large' } });
      });
      const { out } = await run(`view show ${reader.place.topic}`);
      expect(out).toContain(advised);
      expect(out).not.toContain('--fault-policy pass');
      expect(await run(advised)).toMatchObject({ code: 0 });
      expect(await readTo(reader, 2)).toMatchObject([{ offset: 1 }]);
    });

    it('take no result that was kept for them before their lists changed', async () => {
      const base = stage.base();
      const [leader, follower] = [await readerOf(base, 'a', {}), await readerOf(base, 'b', {})];
      await base.costOf([leader, follower], () => base.log().append([SOUND]), 3);
      base.log().append([SOUND]);
      await readTo(leader, 4);
      await viewOf(follower).change({ ...OF_KIND_A, keep: ['kind'] });
      expect(valuesOf(await readTo(follower, 4))).toEqual([{ kind: 'a' }]);
    });

    it("deliver each record once if hashes make them outgrow a consumer's limit", async () => {
      const base = stage.base();
      const readers = [await readerOf(base, 'a', { hash: ['tags'] }), await readerOf(base, 'b', { hash: ['tags'] })];
      readers[0]!.terms = { ...readers[0]!.terms, partitionBytesMax: 1000, bytesMax: 1000 };
      const sizes = [5, 5, 20, 3000, 5, 20, 20, 5];
      for (let round = 0; round < 3; round++) {
        base.log().append(sizes.map((size) => JSON.stringify({ kind: 'a', tags: Array(size).fill('x') })));
        for (const got of await Promise.all(readers.map((reader) => readTo(reader, base.log().end))))
          expect(valuesOf(got)).toEqual(sizes.map((size) => ({ kind: 'a', tags: Array(size).fill(HASH) })));
      }
    });

    it('wait for a schema that only the rewriting needs, and so does their view of faults', async () => {
      const [base, id] = [stage.base(), fetch_once.length];
      const reader = await readerOf(base, 'a', { filter: 'true', hide: ['email'] });
      const faults = await faultsOf(base, reader);
      const avroOf = (email: string): string => String.fromCharCode(0, 0, 0, 0, id, 2 * email.length) + email;
      base.log().append([avroOf(MARKER)]);
      for (const one of [reader, faults]) {
        await until(async () => {
          await expectWaiting(one);
          expect(await viewOf(one).status()).toMatchObject({ last_fault: { reason: 'unknown_schema', schema_id: id } });
        });
      }
      registry.add(id, JSON.stringify({ type: 'record', name: 'User', fields: [{ name: 'email', type: 'string' }] }));
      expect([await readTo(reader, 1), await readTo(faults, 1)]).toMatchObject([[{ value: avroOf('') }], []]);
    });

    it.each([
      ['view skip VIEW --partition 0 --offset 1', 'not_rewritable', UNHASHABLE],
      ['view change VIEW --fault-policy drop', 'not_rewritable', UNHASHABLE],
      ['view skip VIEW --partition 0 --offset 1', 'malformed', SOUND + MARKER],
    ])('are told to run %s at a record that is %s, and nothing quotes it', async (advice, reason, record) => {
      const base = stage.base();
      const reader = await readerOf(base, 'a', { ...HIDING, filter: 'true' });
      const view = reader.place.topic;
      base.log().append([SOUND, record, SOUND]);
      const before = await readTo(reader, 1);
      await expectWaiting(reader);
      const stuck = await viewOf(reader).status();
      expect(stuck).toMatchObject({ stuck: true, last_fault: { offset: 1, reason } });
      const { out } = await run(`view show ${view}`);
      expect(out).toContain(advice.replace('VIEW', view));
      const cure = await run(advice.replace('VIEW', view));
      expect(cure).toMatchObject({ code: 0 });

      const after = await readTo(reader, 3);
      expect(reader.got).toEqual([0, 2]);
      const left_out = { [reason]: 1 };
      expect(await viewOf(reader).status()).toMatchObject({ stuck: false, left_out });
      expect(await stat(stage.service, 'winnow_view_records_left_out_total', { view, reason })).toBe(1);
      expect(stage.service.lines).toContainEqual(expect.objectContaining({ view, left_out }));
      const { text } = await ask(stage.service, { method: 'GET', path: '/metrics' });
      expect(JSON.stringify([before, after, stuck, out, cure, text, stage.service.lines])).not.toContain(MARKER);
    });

    it('go on with the record when the field that stops them is hidden', async () => {
      const base = stage.base();
      const reader = await readerOf(base, 'a', HIDING);
      base.log().append([UNHASHABLE]);
      await expectWaiting(reader);
      expect((await run(`view show ${reader.place.topic}`)).out).toMatch(
        /stuck .*not_rewritable.*email.*\n.*fix its producer.*view skip[^]*--faults-of[^]*from all records.*--hide 'card,PATH' --overrule hash_hidden/,
      );
      await run(`view change ${reader.place.topic} --hide card,email --overrule hash_hidden`);
      expect(valuesOf(await readTo(reader, 1))).toEqual([{ kind: 'a' }]);
    });

    it.each([
      ['another', { WINNOW_VIEWS_HASH_SECRET: 't'.repeat(32) }],
      ['no', {}],
    ])('wait at a replica with %s secret, which says why', async (which, secret) => {
      const base = stage.base();
      const here = await readerOf(base, 'a', HIDING);
      const view = here.place.topic;
      const { WINNOW_VIEWS_HASH_SECRET: _secret, ...others } = stage.env;
      const replica = await serviceWith({ ...others, ...secret });
      onTestFinished(() => replica.close());
      const there = await Consumer.open(replica.kafkaAddress!, { [view]: 0 }, {});
      expect((await run(`view show ${view}`, replica)).out).toMatch(/state +hash_secret\nproblem .*views.hash_secret/);
      base.log().append([SOUND]);
      const old = valuesOf(await readTo(here, 1));
      await expectWaiting(there);
      expect(replica.lines).toContainEqual(
        expect.objectContaining({ view, detail: expect.stringContaining('views.hash_secret') }),
      );

      const changed = await run(`view change ${view}`, replica);
      if (which === 'no')
        return expect(changed).toMatchObject({ code: 2, error: expect.stringContaining('views.hash_secret') });
      expect(changed.out).toContain('hashes differ');
      const renewed = valuesOf(await readTo(there, 1));
      expect(renewed).toEqual([{ kind: 'a', email: HASH }]);
      expect(renewed).not.toEqual(old);
      expect(await new Winnow({ address: replica.address }).view(view).status()).toMatchObject({ problems: [] });
      base.log().append([SOUND]);
      await expectWaiting(here);
    });
  });

  describe('a view of faults', () => {
    it('delivers them as stored, although the other view has skipped them, drops them or is paused', async () => {
      const base = stage.base();
      const reader = await readerOf(base, 'a', HIDING);
      const faults = await faultsOf(base, reader);
      base.log().append([SOUND, UNHASHABLE, CUT, '{"kind":"b"', SOUND]);
      await readTo(reader, 1);
      await expectWaiting(reader);
      const view = viewOf(reader);
      const drop = () => view.change({ ...OF_KIND_A, ...HIDING, fault_policy: 'drop' });
      for (const step of [() => view.skip(0, 1), drop, () => view.pause()]) {
        await step();
        faults.place.offset = 0;
        expect(await readTo(faults, 5)).toMatchObject([
          faultOf(1, UNHASHABLE, 'not_rewritable'),
          faultOf(2, CUT, 'malformed'),
        ]);
      }
    });

    it.each([
      [HIDING, UNHASHABLE, 'not_rewritable'],
      [{ validate: 'all' }, '{"kind":"b"', 'malformed'],
    ] as const)(
      'follows a change to %j, also for records that a client has only waited behind',
      async (more, record, reason) => {
        const base = stage.base();
        const reader = await readerOf(base, 'a', {});
        const faults = await faultsOf(base, reader, { library: LIBRARIES.unknown });
        base.log().append([record]);
        await expectWaiting(faults);
        await viewOf(reader).change({ ...OF_KIND_A, ...more }, ANY_MISTAKE);
        expect(await readTo(faults, 1)).toMatchObject([faultOf(0, record, reason)]);
      },
    );

    it('has skips of its own', async () => {
      const base = stage.base();
      const reader = await readerOf(base, 'a', HIDING);
      const faults = await faultsOf(base, reader);
      base.log().append([Uint8Array.of(0, 0, 0, 0, 99, 0), CUT]);
      await until(async () => {
        await expectWaiting(faults);
        await viewOf(faults).skip(0, 0);
      });
      expect(await readTo(faults, 2)).toMatchObject([{ offset: 1 }]);
      await expectWaiting(reader);
    });

    it('waits while the other view is deleted, has another base or is one of faults, and says so', async () => {
      const base = stage.base();
      const reader = await readerOf(base, 'a', {});
      const [faults, other] = [await faultsOf(base, reader), viewOf(reader)];
      const expectProblem = async (words: string): Promise<void> => {
        await expectWaiting(faults);
        const problem = { code: 'nothing_to_follow', detail: expect.stringContaining(words) };
        expect(await viewOf(faults).status()).toMatchObject({ problems: [problem] });
        await other.delete({ deleteTopic: true });
      };
      await other.delete();
      base.log().append([CUT]);
      await expectProblem('is deleted');
      await other.create(stage.base().name, OF_KIND_A);
      await expectProblem('has the base');
      await other.create(base.name, { faults_of: await base.view('b') });
      await expectProblem('is itself a view of the faults');
      await other.create(base.name, OF_KIND_A, ANY_MISTAKE);
      expect(await readTo(faults, 1)).toMatchObject([faultOf(0, CUT, 'malformed')]);
    });
  });
});
