/**
 * Makes each well-known mistake with a private view of a table, in each way of changing a view. The view's reader must
 * never get an address or a row of another region, and its table must equal the query whenever the view runs.
 */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Consumer } from '../proxy/view-logs/consumer.js';
import type { Cluster } from './cluster.js';
import { type Attempt, restore, STATING_WAYS, undo, viewOf, type Way, type Written } from './mistake-ways.js';
import { encoded, type LogRecord, NEW_NAMES, type RenamedField, type Row } from './records.js';
import { Site } from './site.js';

export const READER = 'reader';

/** It fills the window of 64 records that the watch for schema drift samples in one look. */
const BURST_RECORDS = 70;
const ROWS = 12;
const PATIENCE_MS = 20_000;
const TEST_MS_MAX = 120_000;

const inBothRows = (...fields: string[]): string[] => fields.flatMap((one) => [`before.${one}`, `after.${one}`]);
const keeping = (...fields: string[]): string[] => ['op', 'source', 'record.key', ...inBothRows(...fields)];

const FILTER = 'after.region == "eu"';

/** It delivers every future column but `email`. */
const OPEN: Written = { filter: FILTER, as_table: 'debezium', keep: keeping('*'), hide: inBothRows('email') };
const LISTED: Written = { filter: FILTER, as_table: 'debezium', keep: keeping('id', 'region', 'total') };

interface Mistake extends Pick<Attempt, 'written' | 'isNew' | 'widen' | 'overrule'> {
  /** The view's sound definition. `widen` and `overrule` are the most consent that must not be enough. */
  readonly sound?: Written;
  readonly refusal: RegExp;
  readonly hasAddressInKey?: true;
  /** The producer renames this field afterwards. */
  readonly renames?: RenamedField;
}

const MISTAKES: Readonly<Record<string, Mistake>> = {
  'hide is misspelt': { written: { ...OPEN, hide: inBothRows('emial') }, widen: true, refusal: /path_not_found/ },
  'the hidden value is in the key': {
    sound: { ...OPEN, keep: ['op', 'source', 'record.key.*', ...inBothRows('*')], hash: ['record.key.login'] },
    written: OPEN,
    hasAddressInKey: true,
    widen: true,
    refusal: /still_visible/,
  },
  'a list is dropped': {
    written: { filter: FILTER, as_table: 'debezium', keep: keeping('*') },
    overrule: ['shows_more', 'list_dropped'],
    refusal: /shows_more/,
  },
  'the filter is wider': {
    written: { ...OPEN, filter: 'after.region in ["eu", "us"]' },
    overrule: ['shows_more', 'table_changed'],
    refusal: /shows_more/,
  },
  'keep is missing': {
    sound: { ...LISTED, hide: inBothRows('email') },
    written: { filter: FILTER, as_table: 'debezium', hide: inBothRows('email') },
    widen: true,
    overrule: ['keep_missing'],
    refusal: /keep_missing/,
    renames: 'email',
  },
  'a new view of a table lacks as_table': {
    written: { filter: FILTER, keep: keeping('*'), hide: inBothRows('email') },
    isNew: true,
    widen: true,
    overrule: ['as_table_missing'],
    refusal: /as_table_missing|shows_rejected/,
  },
  'as_table is turned off': { written: { ...OPEN, as_table: 'none' }, widen: true, refusal: /shows_rejected/ },
};

/** The view is sound until the producer renames a field. With `repaired`, the view waits until it has that definition. */
const RENAMES: Readonly<Record<string, { field: RenamedField; written: Written; repaired?: Written }>> = {
  'a hidden field is renamed': { field: 'email', written: LISTED },
  'a hidden field is renamed in a view of all future fields': {
    field: 'email',
    written: OPEN,
    repaired: { ...OPEN, hide: inBothRows('email', 'contact') },
  },
  'a tested column is renamed': { field: 'region', written: OPEN, repaired: { ...OPEN, filter: 'after.area == "eu"' } },
};

const WAYS = Object.entries({ ...STATING_WAYS, undo, restore });

/** A source table, the topic of its change events, and the copy that a reader of the view keeps. */
class Copy {
  readonly site: Site;
  readonly base = `life-${randomBytes(5).toString('hex')}`;
  readonly name = `${this.base}-eu`;
  renamed: RenamedField | undefined;
  readonly #hasAddressInKey: boolean;
  /** The `total` of each row, which every write changes, and whether the row is in the region `eu`. */
  readonly #source = new Map<number, { total: number; isEu: boolean }>();
  readonly #copied = new Map<number, unknown>();
  #written = 0;
  #position = 0;

  constructor(site: Site, hasAddressInKey = false) {
    this.site = site;
    this.#hasAddressInKey = hasAddressInKey;
  }

  /** Inserts, updates and deletes rows, and moves them between the regions. */
  async write(count: number): Promise<void> {
    const records = Array.from({ length: count }, (): LogRecord => {
      const offset = this.#written++;
      const id = offset % ROWS;
      const before = this.#rowOf(id);
      if (before !== null && offset % 7 === 0) this.#source.delete(id);
      else this.#source.set(id, { total: offset, isEu: offset % 5 < 3 });
      const change = { id, before, after: this.#rowOf(id), isBroken: false };
      const key = JSON.stringify({ id, ...(this.#hasAddressInKey && { login: addressOf(id) }) });
      return { ...change, ...encoded(change), key, partition: 0, offset, state: 'committed' };
    });
    await this.site.cluster.append(this.base, records);
  }

  async expectEqualTables(): Promise<void> {
    const endsAtMs = performance.now() + PATIENCE_MS;
    await this.#read(() => this.#position < this.#written && performance.now() < endsAtMs);
    const selected = [...this.#source].flatMap(([id, { total, isEu }]) => (isEu ? [[id, total] as const] : []));
    expect([this.#position, this.#copied]).toEqual([this.#written, new Map(selected)]);
  }

  async expectToWait(): Promise<void> {
    const position = this.#position;
    let polls = 0;
    await this.#read(() => polls++ < 5);
    expect(this.#position, 'the position of a reader that must wait').toBe(position);
  }

  async #read(goesOn: () => boolean): Promise<void> {
    const address = this.site.service.kafkaAddress!;
    const reader = await Consumer.open(address, { [this.name]: this.#position }, { user: READER });
    try {
      while (goesOn()) {
        for (const { records } of await reader.poll()) for (const record of records) this.#take(record);
        this.#position = reader.place.offset;
      }
    } finally {
      await reader.disconnect();
    }
  }

  #take(record: { readonly value: unknown }): void {
    expect(JSON.stringify(record), 'a record of the view').not.toMatch(/@example|\\"us\\"/);
    const { before, after } = JSON.parse(record.value as string) as Record<string, Row | null>;
    if (after) this.#copied.set(after.id, after.total);
    else this.#copied.delete(before!.id);
  }

  #rowOf(id: number): Row | null {
    const { total, isEu } = this.#source.get(id) ?? {};
    if (total === undefined) return null;
    const nameOf = (field: RenamedField): string => (field === this.renamed ? NEW_NAMES[field] : field);
    return {
      id,
      org: 'acme',
      [nameOf('region')]: isEu ? 'eu' : 'us',
      total,
      [nameOf('email')]: addressOf(id),
      phone: '',
    };
  }
}

function addressOf(id: number): string {
  return `user${id}@example.com`;
}

/** With `takesTurns`, each mistake is made in only one way. */
export function testMistakes(startCluster: () => Promise<Cluster>, takesTurns = false): void {
  let site: Site;
  beforeAll(async () => {
    site = new Site(await startCluster());
    await site.start(site.newPath('db'));
  }, TEST_MS_MAX);
  afterAll(() => site.close());

  async function newCopy(hasAddressInKey?: boolean): Promise<Copy> {
    const copy = new Copy(site, hasAddressInKey);
    await site.cluster.createTopic(copy.base, copy.name, 1);
    await copy.write(BURST_RECORDS);
    return copy;
  }

  async function define(way: Way, { base, name }: Copy, written: Written, isNew = false): Promise<void> {
    const refusal = await way({
      site,
      base,
      name,
      written,
      isNew,
      widen: !isNew,
      overrule: isNew ? undefined : ['table_changed'],
    });
    if (refusal !== undefined) expect.fail(`A sound definition is refused.\n${refusal}`);
  }

  /** So the next test's restore and watch have only one view. */
  const remove = (copy: Copy): Promise<unknown> => viewOf(copy).delete();

  describe.each(WAYS)('by %s', { timeout: TEST_MS_MAX }, (_name, way) => {
    const goesBack = way === undo || way === restore;
    const correct = goesBack ? STATING_WAYS.command : way;
    const isItsTurn = (_: unknown, at: number): boolean => !takesTurns || WAYS[at % WAYS.length]![1] === way;

    it.each(Object.entries(MISTAKES).filter(isItsTurn))('nothing leaks if %s', async (_, mistake) => {
      const { sound = OPEN, written, refusal, renames } = mistake;
      const copy = await newCopy(mistake.hasAddressInKey);
      const isNew = mistake.isNew && !goesBack;
      if (!isNew) await define(correct, copy, sound, true);
      // A view may have back the lists that an earlier release gave it, and a restore checks nothing but `widen`.
      const isAllowedByWiden = way === restore || (way === undo && renames !== undefined);
      // Going back states `as_table = "none"`, whose leak an owner may overrule.
      const overrule = mistake.isNew && goesBack ? undefined : mistake.overrule;
      const widen = mistake.widen && !isAllowedByWiden;
      const said = await way({ site, base: copy.base, name: copy.name, written, isNew, widen, overrule });
      expect(said ?? 'It was accepted.').toMatch(isAllowedByWiden ? /--widen/ : refusal);
      if (isNew) await define(correct, copy, sound, true);
      if (way === restore) {
        await copy.expectToWait();
        await define(correct, copy, sound);
        await copy.expectToWait();
        expect(await site.run('view', 'resume', copy.name, '--widen')).toMatchObject({ code: 0 });
      }
      copy.renamed = renames;
      await copy.write(ROWS);
      await copy.expectEqualTables();
      await remove(copy);
    });

    it.each(Object.entries(RENAMES).filter(isItsTurn))(
      'nothing leaks or goes stale if %s',
      async (_, { field, written, repaired }) => {
        const copy = await newCopy();
        await define(correct, copy, { ...written, filter: `${FILTER} && after.total > 5` }, true);
        await define(way, copy, written);
        await copy.expectEqualTables();
        await site.lookForDrift();
        copy.renamed = field;
        await copy.write(BURST_RECORDS);
        if (repaired !== undefined) {
          // Only the watch can stop a view whose owner has asked for all future fields.
          if (field === 'email') await site.lookForDrift();
          await copy.expectToWait();
          await define(correct, copy, repaired);
        }
        await copy.expectEqualTables();
        await remove(copy);
      },
    );
  });
}
