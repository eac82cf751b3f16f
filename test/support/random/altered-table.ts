/** A table whose columns change at random too, Debezium's events for it, and filters with the queries that they mean. */
import { PLACEHOLDER } from '../../../src/core/record/placeholder.js';
import type { Seeded } from './seeded.js';

/** A row as its users think of it, whatever its columns are called. */
export interface MeantRow {
  readonly id: number;
  readonly org: string;
  readonly region: string | null;
  readonly isActive: boolean;
  readonly level: string | null;
  readonly note: string;
  /** A day since 1970, which may be infinite. The table has it as `date`, `timestamp` and `timestamptz`. */
  readonly until: number | null;
}

/** `placeholders` makes the database leave an unchanged `note` out of both rows. */
export const ALTERATIONS = ['rename', 'drop', 'add', 'retype', 'placeholders'] as const;
export type Alteration = (typeof ALTERATIONS)[number];

export type Columns = Readonly<Record<string, 'int' | 'long' | 'string' | 'boolean'>>;

export interface AlteredEvent {
  readonly id: number;
  /** The row after the event. */
  readonly meant: MeantRow | undefined;
  readonly columns: Columns;
  readonly value: { before: object | null; after: object | null; source: object; op: string };
}

export interface MeantFilter {
  readonly where: string;
  readonly query: (row: MeantRow) => boolean;
  /** After one of these, it may not be able to judge a row. */
  readonly breaksAt: readonly Alteration[];
}

const isAcmes = ({ org }: MeantRow): boolean => org === 'acme';
const isInEurope = (row: MeantRow): boolean => isAcmes(row) && row.region === 'eu';
const isActive = (row: MeantRow): boolean => isAcmes(row) && row.isActive;
const ofAcme = (where: string, query: MeantFilter['query'], ...breaksAt: Alteration[]): MeantFilter => ({
  where: `after.org == "acme" && (${where})`,
  query,
  breaksAt,
});

const LIMIT_DAY = 20_819;
const LIMIT = 'timestamp("2027-01-01T00:00:00Z")';

/** The guide's tests of the three columns of times. */
const TIMES = ['timestamp(after.due * 86400)', 'timestamp(after.made, "us")', 'timestamp(after.paid)'];

const RELATIONS: Record<string, (day: number) => boolean> = {
  [`< ${LIMIT}`]: (day) => day < LIMIT_DAY,
  [`<= ${LIMIT}`]: (day) => day <= LIMIT_DAY,
  [`> ${LIMIT}`]: (day) => day > LIMIT_DAY,
  [`>= ${LIMIT}`]: (day) => day >= LIMIT_DAY,
  [`== ${LIMIT}`]: (day) => day === LIMIT_DAY,
  [`!= ${LIMIT}`]: (day) => day !== LIMIT_DAY,
  [`in [${LIMIT}]`]: (day) => day === LIMIT_DAY,
};

/** As in SQL, NULL meets neither a comparison nor its negation. */
const TIME_FILTERS = TIMES.flatMap((time) =>
  Object.entries(RELATIONS).flatMap(([relation, holds]) => [
    ofAcme(`${time} ${relation}`, (row) => isAcmes(row) && row.until !== null && holds(row.until)),
    ofAcme(`!(${time} ${relation})`, (row) => isAcmes(row) && row.until !== null && !holds(row.until)),
  ]),
);

/** Those that break at nothing cover both forms of their column, as the advice says, or test another. */
export const MEANT_FILTERS: readonly MeantFilter[] = [
  ofAcme('after.region == "eu"', isInEurope, 'rename'),
  ofAcme('after.region == "eu" || after.area == "eu"', isInEurope),
  ofAcme('after.region == "eu" || (has(after.area) && after.area == "eu")', isInEurope),
  ofAcme('(has(after.region) && after.region == "eu") || (has(after.area) && after.area == "eu")', isInEurope),
  ofAcme('after.active == 1', isActive, 'retype'),
  ofAcme('after.active != 0', isActive, 'retype'),
  ofAcme('after.active * 2 > 1', isActive, 'retype'),
  ofAcme('after.active in [1, true]', isActive),
  ofAcme('!after.note.contains("secret")', (row) => isAcmes(row) && row.note !== 'secret', 'drop', 'placeholders'),
  ofAcme('has(after.level) && after.level == "gold"', (row) => isAcmes(row) && row.level === 'gold'),
  ...TIME_FILTERS,
];

/** JavaScript prints the two counts for infinity with the same digits as a double. */
export const asJson = (value: object): string =>
  JSON.stringify(value, (_, one) => (typeof one === 'bigint' ? Number(one) : one));

export class AlteredTable {
  readonly rows = new Map<number, MeantRow>();
  readonly made = new Set<Alteration>();
  readonly #random: Seeded;

  constructor(random: Seeded) {
    this.#random = random;
  }

  get columns(): Columns {
    const { made } = this;
    return {
      id: 'int',
      due: 'int',
      made: 'long',
      paid: 'string',
      org: 'string',
      [made.has('rename') ? 'area' : 'region']: 'string',
      active: made.has('retype') ? 'boolean' : 'int',
      ...(!made.has('drop') && { note: 'string' }),
      ...(made.has('add') && { level: 'string' }),
    };
  }

  /** Inserts, updates or deletes a row. */
  change(): AlteredEvent {
    const random = this.#random;
    const id = random.below(6);
    const fresh: MeantRow = {
      id,
      org: random.pick(['acme', 'acme', 'birch']),
      region: random.pick(['eu', 'eu', 'us', null]),
      isActive: random.chance(0.6),
      level: this.made.has('add') ? random.pick(['gold', 'tin', null]) : null,
      note: random.pick(['open', 'open', 'secret']),
      until: random.pick([LIMIT_DAY - 1, LIMIT_DAY, LIMIT_DAY + 1, Infinity, Infinity, -Infinity, -Infinity, null]),
    };
    const old = this.rows.get(id);
    const name = random.pick(Object.keys(fresh)) as keyof MeantRow;
    const meant = old === undefined ? fresh : random.chance(0.2) ? undefined : { ...old, [name]: fresh[name] };
    if (meant === undefined) this.rows.delete(id);
    else this.rows.set(id, meant);
    const isLeftOut = this.made.has('placeholders') && old !== undefined && old.note === (meant ?? old).note;
    const [before, after] = [old, meant].map((row) => (row === undefined ? null : this.#stored(row, isLeftOut)));
    const op = old === undefined ? 'c' : meant === undefined ? 'd' : 'u';
    const value = { before: before!, after: after!, source: { connector: 'mysql', table: 'orders' }, op };
    return { id, meant, columns: this.columns, value };
  }

  idsOf({ query }: Pick<MeantFilter, 'query'>): number[] {
    return [...this.rows.values()].flatMap((row) => (query(row) ? row.id : [])).toSorted((a, b) => a - b);
  }

  /** A snapshot and a later change have different numbers for an infinite date. */
  #storedTimes(day: number | null): object {
    if (day === null) return { due: null, made: null, paid: null };
    if (day === Infinity)
      return { due: this.#random.pick([-622191234, -2147472692]), made: 9223372036825200000n, paid: 'infinity' };
    if (day === -Infinity)
      return { due: this.#random.pick([-625821272, -2147472691]), made: -9223372036832400000n, paid: '-infinity' };
    return { due: day, made: BigInt(day) * 86_400_000_000n, paid: new Date(day * 86_400_000).toISOString() };
  }

  #stored(row: MeantRow, isLeftOut: boolean): object {
    const active = this.made.has('retype') ? row.isActive : Number(row.isActive);
    const values: Record<string, unknown> = {
      ...row,
      area: row.region,
      active,
      ...this.#storedTimes(row.until),
      ...(isLeftOut && { note: PLACEHOLDER }),
    };
    return Object.fromEntries(Object.keys(this.columns).map((name) => [name, values[name]]));
  }
}
