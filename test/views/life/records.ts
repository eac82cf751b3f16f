/** The records of a life: Debezium's change events of a small table of orders, and some that are cut off. */

export interface Row {
  readonly id: number;
  readonly org: string;
  /** After a rename, a row has `area` in place of `region`, or `contact` in place of `email`. */
  readonly region?: string;
  readonly area?: string;
  /** A string is a mismatch for the conditions that test it. */
  readonly total: number | string;
  readonly email?: string;
  readonly contact?: string;
  readonly phone: string;
}

export const NEW_NAMES = { region: 'area', email: 'contact' } as const;
export type RenamedField = keyof typeof NEW_NAMES;

/** What a producer does to one row. A `delete` of a row that doesn't exist inserts it. */
export interface Write extends Required<Pick<Row, 'id' | 'region' | 'total'>> {
  readonly kind: 'put' | 'delete' | 'broken';
}

export interface Change {
  readonly id: number;
  readonly before: Row | null;
  readonly after: Row | null;
  readonly isBroken: boolean;
}

export interface Place {
  readonly partition: number;
  readonly offset: number;
}

export interface LogRecord extends Change, Place {
  readonly key: string;
  readonly value: string;
  /** The value of its one header, {@link HEADER}. */
  readonly header: string;
  /** A record outside of any transaction is `committed`. A `marker` ends a transaction, and only takes an offset. */
  state: 'committed' | 'open' | 'aborted' | 'marker';
}

export const HEADER = 'trace';

export type TransactionEnd = 'commit' | 'abort';

/** What a consumer's program has got. */
export interface Delivery extends Place {
  readonly value: string | null;
  readonly header: string | undefined;
}

/** A row never changes hands. */
export function rowOf({ id, region, total }: Write, renamed: RenamedField | undefined): Row {
  const nameOf = (field: RenamedField): string => (field === renamed ? NEW_NAMES[field] : field);
  return {
    id,
    org: id % 3 === 2 ? 'birch' : 'acme',
    [nameOf('region')]: region,
    total,
    [nameOf('email')]: `mail-${id}`,
    phone: `phone-${id}`,
  };
}

export function encoded({ id, before, after, isBroken }: Change): Pick<LogRecord, 'key' | 'value' | 'header'> {
  const op = before === null ? 'c' : after === null ? 'd' : 'u';
  const value = JSON.stringify({ before, after, source: { db: 'shop', table: 'orders' }, op });
  return { key: JSON.stringify({ id }), value: isBroken ? value.slice(0, -3) : value, header: `trace-${id}` };
}

export function placeText({ partition, offset }: Place): string {
  return `offset ${offset} of partition ${partition}`;
}
