/**
 * The model of a view's definition: its properties, and what they mean for a record. It uses none of the product's code.
 * `coverage.test.ts` compares `PROPERTIES` with the schema of the request and with the flags of the commands.
 */
import { savedOptionsOf } from '../../../src/core/options/saved-filter.js';
import * as fc from 'fast-check';
import type { ViewStatus } from '../../../src/api/views.js';
import type { LogRecord, Row } from './records.js';

/** Each returns undefined for a mismatch. */
const CONDITIONS = {
  'after.region == "eu"': ({ region }: Row) => region === 'eu',
  'after.region in ["eu", "uk"]': ({ region }: Row) => region !== 'us',
  'after.region == "us"': ({ region }: Row) => region === 'us',
  'after.area == "eu"': ({ area }: Row) => area === 'eu',
  'after.total > 50': ({ total }: Row) => (typeof total === 'number' ? total > 50 : undefined),
  'after.org == "acme"': ({ org }: Row) => org === 'acme',
  'record.key != null': () => true,
} as const;

export type Condition = keyof typeof CONDITIONS;

export const TENANT = { name: 'acme', field: 'after.org', condition: 'after.org == "acme"' } as const;
const ANY_KEY: Condition = 'record.key != null';

export const SECRET_FIELDS = ['email', 'contact', 'phone'] as const;
type SecretField = (typeof SECRET_FIELDS)[number];

export interface Definition {
  /** All must hold. */
  readonly filter: readonly Condition[];
  /** True if the filter and its options are those of a saved filter. */
  readonly saved: boolean;
  readonly private: boolean;
  readonly tenant: boolean;
  /** With 0 there is none. */
  readonly byte_rate: number;
  /** Unless it is empty, it has `id`. */
  readonly keep: readonly (keyof Row)[];
  readonly hide: readonly SecretField[];
  readonly hash: readonly SecretField[];
  readonly hash_context: string;
  readonly as_table: 'none' | 'debezium' | 'upsert';
  readonly fault_policy: 'stop' | 'drop' | 'pass';
  readonly foreign_policy: 'reject' | 'pass';
  readonly mismatch_policy: 'reject' | 'pass';
  readonly validate: 'candidates' | 'all';
  readonly codec: 'auto' | 'json';
}

export type PropertyName = keyof Definition;

interface Property<Value> {
  /** What a view has that doesn't name it. */
  readonly usual: Value;
  /** The other values. */
  readonly others: fc.Arbitrary<Value>;
  /** How often a new view has another value, in tenths. */
  readonly share: number;
  /** Its members in the body of `PUT`, and its flags. */
  readonly members: readonly string[];
  readonly flags: readonly string[];
  /** Its value in a request and in a file of `winnow apply`. Absent if it has no key of its name there. */
  written?(value: Value): string | number | boolean | readonly string[];
  read(status: ViewStatus): Value | undefined;
}

/** One of the options that stand beside a filter. */
function option<Value extends string>(name: string, share: number, usual: Value, ...others: Value[]): Property<Value> {
  return {
    usual,
    others: fc.constantFrom(...others),
    share,
    members: [name],
    flags: [`--${name.replace('_', '-')}`],
    written: (value) => value,
    read: ({ revision }) => savedOptionsOf(revision!)[name] as Value | undefined,
  };
}

/** A list names each column in both rows of an event. */
function list<Field extends string>(name: string, others: Field[][], more: string[] = []): Property<readonly Field[]> {
  return {
    ...option(name, 3, '', ''),
    usual: [],
    others: fc.constantFrom(...others),
    written: (fields) =>
      fields.length === 0 ? [] : [...more, ...fields.flatMap((one) => [`before.${one}`, `after.${one}`])],
    read: ({ revision }) =>
      ((savedOptionsOf(revision!)[name] ?? []) as string[]).flatMap(
        (path) => (/^after\.(.*)/.exec(path)?.[1] as Field) ?? [],
      ),
  };
}

const FILTERS = fc
  .tuple(
    fc.constantFrom<Condition>('after.region == "eu"', 'after.region in ["eu", "uk"]', 'after.region == "us"'),
    fc.subarray<Condition>(['after.total > 50', TENANT.condition, ANY_KEY]),
  )
  .map(([region, others]) => [region, ...others]);

export const PROPERTIES: { readonly [Name in PropertyName]: Property<Definition[Name]> } = {
  filter: {
    usual: ['after.region == "eu"'],
    others: FILTERS,
    share: 8,
    members: ['filter', 'filter_text'],
    flags: ['--where'],
    written: (conditions) => conditions.join(' && '),
    // `winnow apply` adds a term that matches no record of a tenant.
    read: ({ revision }) =>
      revision!.filter_text.replace(/[()]| \|\| payload == null/g, '').split(' && ') as Condition[],
  },
  saved: {
    usual: false,
    others: fc.constant(true),
    share: 1,
    members: ['filter_id', 'revision'],
    flags: ['--saved', '--revision'],
    read: ({ saved_filter }) => saved_filter !== undefined,
  },
  private: {
    usual: false,
    others: fc.constant(true),
    share: 5,
    members: ['private'],
    flags: ['--private'],
    written: (value) => value,
    read: (status) => status.private,
  },
  tenant: {
    usual: false,
    others: fc.constant(true),
    share: 3,
    members: ['tenant_condition', 'leave_tenant'],
    flags: ['--tenant-condition', '--leave-tenant'],
    read: ({ tenant }) => tenant?.name === TENANT.name,
  },
  // Both are too high to hold a consumer back.
  byte_rate: {
    usual: 0,
    others: fc.constantFrom(2 ** 20, 5 * 2 ** 20),
    share: 3,
    members: ['byte_rate'],
    flags: ['--byte-rate'],
    written: (rate) => (rate === 0 ? 'none' : `${rate / 2 ** 20}MiB`),
    read: ({ byte_rate }) => byte_rate,
  },
  keep: list<keyof Row>('keep', [['id'], ['id', 'email'], ['id', 'phone', 'region']], ['op', 'source', 'record.key']),
  hide: list<SecretField>('hide', [['email'], ['phone'], ['email', 'phone']]),
  hash: list<SecretField>('hash', [['email'], ['phone'], ['email', 'phone']]),
  hash_context: option<string>('hash_context', 4, '', 'red', 'blue'),
  as_table: option('as_table', 4, 'none', 'debezium', 'upsert'),
  fault_policy: option('fault_policy', 4, 'stop', 'drop', 'pass'),
  foreign_policy: option('foreign_policy', 1, 'reject', 'pass'),
  mismatch_policy: option('mismatch_policy', 1, 'reject', 'pass'),
  validate: { ...option('validate', 3, 'candidates', 'all'), flags: ['--validate', '--fast'] },
  codec: option('codec', 2, 'auto', 'json'),
};

export const PROPERTY_NAMES = Object.keys(PROPERTIES) as PropertyName[];

const propertyOf = (name: PropertyName): Property<unknown> => PROPERTIES[name];

export const USUAL = definitionBy(({ usual }) => usual);

function definitionBy(valueOf: (property: Property<unknown>) => unknown): Definition {
  return Object.fromEntries(PROPERTY_NAMES.map((name) => [name, valueOf(PROPERTIES[name])])) as unknown as Definition;
}

export function definitionIn(status: ViewStatus): Definition {
  return definitionBy((property) => property.read(status) ?? property.usual);
}

export function writtenValue(
  name: PropertyName,
  definition: Definition,
): ReturnType<Required<Property<unknown>>['written']> | undefined {
  if (name === 'keep' && asksForEveryField(definition)) return ['*', 'record.key', 'headers'];
  return propertyOf(name).written?.(definition[name]);
}

/** A private view that hides or hashes must have `keep`, so an empty list in the model is written as `*`. */
function asksForEveryField({ private: isPrivate, keep, hide, hash }: Definition): boolean {
  return isPrivate && keep.length === 0 && hide.length + hash.length > 0;
}

/** Returns the properties that differ. The order within a list or a filter doesn't count. */
export function differences(one: Definition, other: Definition): PropertyName[] {
  const text = (value: unknown): string => String(Array.isArray(value) ? [...new Set(value)].toSorted() : value);
  const isKeepOther = asksForEveryField(one) !== asksForEveryField(other);
  return PROPERTY_NAMES.filter((name) => text(one[name]) !== text(other[name]) || (name === 'keep' && isKeepOther));
}

export function hidesFields({ keep, hide, hash }: Definition): boolean {
  return keep.length + hide.length + hash.length > 0;
}

export function rewrites(definition: Definition): boolean {
  return hidesFields(definition) || definition.as_table !== 'none';
}

/** True if the contract allows these properties together. */
export function isAllowed(one: Definition): boolean {
  const passes = [one.fault_policy, one.foreign_policy, one.mismatch_policy].includes('pass');
  return [
    !passes || (!one.private && !one.tenant && !rewrites(one)),
    !one.saved || (!one.tenant && !rewrites(one) && (!passes || one.validate === 'all')),
    !one.tenant || (one.private && one.filter.includes(TENANT.condition) && one.as_table !== 'upsert'),
    one.as_table !== 'upsert' || !one.private || one.filter.includes(ANY_KEY),
    one.hash_context === '' || one.hash.length > 0,
    !one.hash.some((field) => one.hide.includes(field) || one.keep.includes(field)),
    !one.hide.some((field) => one.keep.includes(field)),
  ].every(Boolean);
}

/** Takes as many of the wishes as go together, in the order of the properties. */
export function granted(wishes: Partial<Definition>): Definition {
  let definition = USUAL;
  for (const name of PROPERTY_NAMES) {
    const next = { ...definition, [name]: wishes[name] ?? USUAL[name] };
    if (name === 'tenant' && next.tenant) next.filter = [...new Set([TENANT.condition, ...next.filter])];
    if (isAllowed(next)) definition = next;
  }
  return definition;
}

/** Some properties for a new view. */
export const WISHES = fc
  .tuple(
    ...PROPERTY_NAMES.map((name) => {
      const { others, share } = propertyOf(name);
      return fc.tuple(fc.nat(9), others).map(([tenth, value]) => (tenth < 10 - share ? {} : { [name]: value }));
    }),
  )
  .map((parts): Partial<Definition> => Object.assign({}, ...parts));

/** A value for one property. */
export function settingOf(name: PropertyName): fc.Arbitrary<Partial<Definition>> {
  const { usual, others } = propertyOf(name);
  const values = fc.oneof({ arbitrary: others, weight: 3 }, { arbitrary: fc.constant(usual), weight: 1 });
  return values.map((value) => ({ [name]: value }));
}

/** With `as_delete`, a table's reader gets a delete. With `stops`, the partition waits, unless the record can't match. */
export type Fate = 'selected' | 'as_delete' | 'rejected' | 'dropped' | 'stops';

export function fateOf(definition: Definition, record: LogRecord): Fate {
  const { before, after, isBroken, state } = record;
  if (state !== 'committed') return 'rejected';
  if (isBroken) return ({ stop: 'stops', drop: 'dropped', pass: 'selected' } as const)[definition.fault_policy];
  if (matches(definition, after)) return 'selected';
  if (hasChangedColumn(definition, record)) return 'stops';
  if (definition.as_table === 'upsert') return 'as_delete';
  return definition.as_table === 'debezium' && matches(definition, before) ? 'as_delete' : 'rejected';
}

/** True if a table can't judge the record, because a tested column has another type. */
export function hasChangedColumn(definition: Definition, { before, after, isBroken }: LogRecord): boolean {
  if (isBroken || definition.as_table === 'none' || matches(definition, after)) return false;
  const rows = definition.as_table === 'debezium' ? [before, after] : [after];
  return rows.some((row) => matches({ ...definition, mismatch_policy: 'pass' }, row) && !matches(definition, row));
}

export function isDelivered(definition: Definition, record: LogRecord): boolean {
  return ['selected', 'as_delete'].includes(fateOf(definition, record));
}

export function matches({ filter, mismatch_policy }: Definition, row: Row | null): boolean {
  return row !== null && filter.every((condition) => CONDITIONS[condition](row) ?? mismatch_policy === 'pass');
}

export function failedConditions({ filter }: Definition, row: Row | null): Condition[] {
  return filter.filter((condition) => row === null || CONDITIONS[condition](row) !== true);
}

const FORMS = ['hidden', 'hashed', 'plain'] as const;

export function formOf({ keep, hide, hash }: Definition, field: keyof Row): (typeof FORMS)[number] {
  if (hash.includes(field as SecretField)) return 'hashed';
  return hide.includes(field as SecretField) || (keep.length > 0 && !keep.includes(field)) ? 'hidden' : 'plain';
}

/** Returns the fields of which readers learn more under `next`. */
export function baredFields(present: Definition, next: Definition): SecretField[] {
  return SECRET_FIELDS.filter((field) => FORMS.indexOf(formOf(next, field)) > FORMS.indexOf(formOf(present, field)));
}
