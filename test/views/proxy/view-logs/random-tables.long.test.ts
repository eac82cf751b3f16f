/** Random histories of a table go through the proxy to tenants, who build their own tables from what arrives. */
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { winnow } from '../../../support/command.js';
import { FUZZ_SUITE, fuzzSample, fuzzSeed, testSize } from '../../../support/fuzz-mode.js';
import type { SeenRecord } from '../../../support/kafka/kafkajs-batches.js';
import {
  type Alteration,
  AlteredTable,
  asJson,
  MEANT_FILTERS,
  type MeantFilter,
} from '../../../support/random/altered-table.js';
import { type Feed, RandomTable, type Row, TENANTS } from '../../../support/random/random-table.js';
import { Seeded } from '../../../support/random/seeded.js';
import { newFolder, removeFolders, writeUnder } from '../../../support/scan/column-store.js';
import type { Consumer } from './consumer.js';
import { Stage } from './stage.js';

/** Each has its own history. */
const PARTITIONS = 4;
const ROUNDS = { quick: 15, full: 75, fuzz: 2000 }[testSize];
const READ_MS_MAX = 60_000;

interface Case extends Feed {
  readonly form: 'debezium' | 'upsert';
  readonly tenantField: string;
}

const IN_KEY = { keyColumns: ['org', 'id'], tenantField: 'record.key.org' } as const;
const CASES: readonly Case[] = [
  { form: 'debezium', payloads: 'events', keyColumns: ['id'], tenantField: 'after.org' },
  { form: 'debezium', payloads: 'events', ...IN_KEY },
  { form: 'upsert', payloads: 'rows', ...IN_KEY },
  { form: 'upsert', payloads: 'events without old rows', ...IN_KEY },
];

afterAll(removeFolders);

/** With `debezium` it ignores tombstones, as Flink does. With `upsert`, only those delete a row, as in a KTable. */
class TableReader {
  /** By partition, and then by key. */
  readonly tables = Array.from({ length: PARTITIONS }, () => new Map<unknown, unknown>());
  readonly #seen = new Map<string, SeenRecord>();
  readonly #consumer: Consumer;
  readonly #case: Case;

  constructor(consumer: Consumer, given: Case) {
    this.#consumer = consumer;
    this.#case = given;
  }

  /** Goes back and keeps its rows, as after a crash. Sometimes it starts again with none. */
  rewind(random: Seeded): void {
    const place = random.pick(this.#consumer.places);
    place.offset = random.chance(0.1) ? 0 : Math.max(place.offset - random.below(50), 0);
    if (place.offset === 0) this.tables[place.index]!.clear();
  }

  async catchUp(sources: RandomTable[], check?: (record: SeenRecord, source: RandomTable) => void): Promise<void> {
    const untilMs = performance.now() + READ_MS_MAX;
    while (this.#consumer.places.some(({ index, offset }) => offset < sources[index]!.records.length)) {
      if (performance.now() > untilMs) throw new Error(`${this.#consumer.place.topic} has stalled.`);
      for (const { error, place, records } of await this.#consumer.poll()) {
        expect(error).toBe(0);
        for (const record of records) {
          check?.(record, sources[place.index]!);
          this.#take(place.index, record);
        }
      }
    }
  }

  #take(partition: number, record: SeenRecord): void {
    const { form, payloads } = this.#case;
    const { key, value, offset } = record;
    const table = this.tables[partition]!;
    const earlier = this.#seen.get(`${partition} ${offset}`);
    if (earlier !== undefined) expect(record, 'a record that is read again').toEqual(earlier);
    this.#seen.set(`${partition} ${offset}`, record);
    if (value === null) {
      if (form === 'upsert') table.delete(key);
      return;
    }
    const payload = JSON.parse(value as string);
    // A reader that keeps a sum takes `before` back, so that must be the row that it has.
    if (form === 'debezium' && earlier === undefined && payload.op !== 'r') {
      expect(payload.before).toEqual(table.get(key) ?? null);
      expect(payload.op === 'c').toBe(!table.has(key));
    }
    if (form === 'debezium' && payload.op === 'd') table.delete(key);
    else table.set(key, payloads === 'rows' ? payload : payload.after);
  }
}

function definitionsOf(topic: string, { form, payloads, tenantField }: Case): string {
  const shared = `
    topic = "${topic}"
    private = true
    as_table = "${form}"
    tenant_field = "${tenantField}"
    tenants = ${JSON.stringify(TENANTS)}
    filter = '${payloads === 'rows' ? 'region' : 'after.region'} == "eu"'`;
  return `
    [views."${topic}-whole-{tenant}"]${shared}
    [views."${topic}-hiding-{tenant}"]${shared}
    keep = ["*", "record.key", "headers"]
    hide = ${JSON.stringify(payloads === 'rows' ? ['card'] : ['before.card', 'after.card'])}`;
}

async function expectOwnTable(
  reader: TableReader,
  sources: RandomTable[],
  { form }: Case,
  tenant: string,
  hides: boolean,
) {
  const matches = ({ org, region }: Row): boolean => org === tenant && region === 'eu';
  const mayKnowKey = form === 'debezium' ? matches : ({ org }: Row): boolean => org === tenant;
  const others = TENANTS.filter((other) => other !== tenant);
  const secrets = new RegExp([...others, '"region":(?!"eu")', '(new|old)key', ...(hides ? ['CARD'] : [])].join('|'));
  await reader.catchUp(sources, ({ offset, key, value, headers }, { records }) => {
    expect(key).toBe(records[offset]!.key);
    expect(records[offset]!.versions.some(mayKnowKey), `${tenant} may know the key at ${offset}`).toBe(true);
    expect(([key, value, ...headers.flat()] as string[]).join()).not.toMatch(secrets);
  });
  const shown = (row: Row): object => (hides ? { ...row, card: undefined } : row);
  const queries = sources.map(({ rows }) => [...rows].filter(([, row]) => matches(row)));
  expect(reader.tables).toEqual(queries.map((rows) => new Map(rows.map(([key, row]) => [key, shown(row)]))));
}

describe.each(fuzzSample(['true', 'false']))('with kafka.fetch_once %s', FUZZ_SUITE, (fetch_once) => {
  const stage = new Stage({ kafka: { fetch_once, private_bases: '*', tail_interval: '0ms' } });

  async function readerOf(topic: string, given: Case): Promise<TableReader> {
    const starts = Array.from({ length: PARTITIONS }, (_, index) => [`${topic}/${index}`, 0]);
    return new TableReader(await stage.open(Object.fromEntries(starts), { user: 'reader' }), given);
  }

  it.each(CASES)(
    '$form of $payloads by $tenantField gives each tenant its query, and nothing foreign',
    async (given) => {
      const [base, folder, random] = [stage.base(PARTITIONS), newFolder(), new Seeded(fuzzSeed(1))];
      writeUnder(folder, 'views.toml', definitionsOf(base.name, given));
      const applied = await winnow([
        'apply',
        join(folder, 'views.toml'),
        '--overrule',
        'no_acl,before_shows_rejected,path_not_found',
        '--address',
        stage.service.address,
      ]);
      expect(applied.code, applied.error).toBe(0);
      const views = TENANTS.flatMap((tenant) => ['whole', 'hiding'].map((kind) => ({ tenant, kind })));
      const readers = await Promise.all(
        views.map(({ tenant, kind }) => readerOf(`${base.name}-${kind}-${tenant}`, given)),
      );
      const control = given.form === 'debezium' ? await readerOf(base.name, given) : undefined;
      const sources = Array.from({ length: PARTITIONS }, () => new RandomTable(given, random));

      for (let round = 0; round < ROUNDS; round++) {
        for (const [partition, source] of sources.entries()) {
          for (let left = random.below(30); left > 0; left--) source.change();
          const log = base.log(partition);
          while (log.end < source.records.length) {
            const batch = source.records.slice(log.end, log.end + 1 + random.below(10));
            log.appendRecords(batch, random.chance(0.3) ? { codec: [1, gzipSync] } : {});
          }
        }
        await control?.catchUp(sources);
        if (control !== undefined) expect(control.tables, 'the base').toEqual(sources.map(({ rows }) => rows));
        for (const reader of readers) if (random.chance(0.5)) reader.rewind(random);
        await Promise.all(
          views.map(({ tenant, kind }, at) => expectOwnTable(readers[at]!, sources, given, tenant, kind === 'hiding')),
        );
      }
    },
  );
});

describe.each(fuzzSample(['true', 'false']))('with kafka.fetch_once %s, a table', FUZZ_SUITE, (fetch_once) => {
  const stage = new Stage({ kafka: { fetch_once, tail_interval: '0ms' } });

  /** A table's view with one reader, which has read 60 changes. Then the table is altered, and gets 60 more. */
  async function altered(as_table: Case['form'], alteration: Alteration, filter: MeantFilter) {
    const [base, table] = [stage.base(), new AlteredTable(new Seeded(fuzzSeed(1)))];
    const name = `${base.name}-copy`;
    const view = stage.winnow.view(name);
    const write = (): void => {
      const events = Array.from({ length: 60 }, () => table.change());
      const timestamp = Date.now();
      base.log().appendRecords(events.map(({ id, value }) => ({ key: `${id}`, value: asJson(value), timestamp })));
    };
    write();
    await view.create(base.name, { dialect: 'cel', filter_text: filter.where, as_table });
    const [consumer, ids] = [await stage.open({ [name]: 0 }), new Set<number>()];
    /** Returns the reader's rows, and the fault at which the reader waits. Without a fault, it has read everything. */
    const read = async () => {
      let fault;
      while (consumer.place.offset < base.log().end && fault?.offset !== consumer.place.offset) {
        for (const { key, value } of (await consumer.poll()).flatMap(({ records }) => records))
          ids[value === null || JSON.parse(value as string).op === 'd' ? 'delete' : 'add'](Number(key));
        fault = (await view.status()).partitions.find(({ stuck }) => stuck)?.last_fault;
      }
      return {
        ids: [...ids].toSorted((a, b) => a - b),
        fault: fault?.offset === consumer.place.offset ? fault : undefined,
      };
    };
    const run = (...words: string[]) => winnow(['view', ...words, name, '--address', stage.service.address]);
    expect(await read()).toEqual({ ids: table.idsOf(filter) });
    await expect.poll(() => Date.now()).toBeGreaterThan(Date.now() + 1);
    table.made.add(alteration);
    write();
    return { table, view, name, write, read, run };
  }

  it.each([
    ['debezium', 'rename', 0, 1],
    ['upsert', 'retype', 5, 7],
  ] as const)(
    'of the form %s waits at a %s until its filter is right, and then equals its query',
    async (form, alteration, ...indexes) => {
      const [first, covering] = indexes.map((at) => MEANT_FILTERS[at]!) as [MeantFilter, MeantFilter];
      const { table, view, name, write, read, run } = await altered(form, alteration, first);
      const waiting = await read();
      expect(waiting.fault).toMatchObject({ reason: 'column_changed' });
      const stop = { partition_id: 0, offset: waiting.fault!.offset };
      expect(stage.service.lines).toContainEqual(
        expect.objectContaining({ view: name, advice: expect.stringContaining('cover both forms') }),
      );
      const [shown, previewed] = [await run('show'), await run('preview')];
      expect(shown.out + shown.error).toMatch(/column_changed[^]*cover both forms/);
      expect(previewed.out + previewed.error).toMatch(/The newest rows lack `(region|active)`/);

      // The waiting rows are older than each of these filters, none of which can judge them.
      const misspelt = covering.where.replace('area', 'aera').replace('true', '"true"');
      for (const flags of [[], ['--fault-policy', 'drop'], ['--where', misspelt]]) {
        if (flags.length > 0) expect((await run('change', '--yes', ...flags)).code).toBe(0);
        const { ids, fault } = await read();
        expect([ids, fault?.offset], flags.join(' ')).toEqual([waiting.ids, stop.offset]);
        expect((await view.why(stop)).now).toMatchObject({
          verdict: 'stops',
          reason: 'column_changed',
          detail: expect.stringMatching(alteration === 'rename' ? /\.region is missing.* stops at it/ : /stops at it/),
        });
      }

      expect((await run('change', '--yes', '--where', covering.where)).code).toBe(0);
      expect(await read()).toEqual({ ids: table.idsOf(covering) });
      write();
      expect(await read()).toEqual({ ids: table.idsOf(covering) });
      expect((await view.status()).stuck).toBeFalsy();
    },
  );

  it("goes past only that row which it can't judge and which an operator skips", async () => {
    const { view, read, run } = await altered('debezium', 'rename', MEANT_FILTERS[0]!);
    const { offset } = (await read()).fault!;
    expect((await run('skip', '--partition', '0', '--offset', String(offset))).code).toBe(0);
    expect((await read()).fault!.offset).toBeGreaterThan(offset);
    expect((await view.why({ partition_id: 0, offset })).now).toMatchObject({ verdict: 'left_out' });
  });
});
