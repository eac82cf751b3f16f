/**
 * Replacement values for hidden columns of Debezium's logical types, by the type name that Kafka Connect's converters
 * write into a schema. A sink connector parses these values, so a hidden timestamp, for example, can't become "". Most
 * of these types can't hold a hash either.
 *
 * Types not listed here get the ordinary empty values: 0 is a valid count of days, and "" a valid path of `Ltree`.
 */

export const NIL_UUID = '00000000-0000-0000-0000-000000000000';
export const EPOCH_TEXT = '1970-01-01T00:00:00Z';

const ENUM = 'io.debezium.data.Enum';
const UUID = 'io.debezium.data.Uuid';

const EMPTY_TEXTS: ReadonlyMap<string, string> = new Map([
  ['io.debezium.time.ZonedTimestamp', EPOCH_TEXT],
  ['io.debezium.time.IsoTimestamp', EPOCH_TEXT],
  ['io.debezium.time.ZonedTime', '00:00:00Z'],
  ['io.debezium.time.IsoTime', '00:00:00Z'],
  ['io.debezium.time.IsoDate', '1970-01-01Z'],
  ['io.debezium.time.Interval', 'P0Y0M0DT0H0M0S'],
  ['io.debezium.data.Json', '{}'],
  ['io.debezium.data.Xml', '<empty/>'],
  [UUID, NIL_UUID],
]);

/** The string and bytes types that can't hold a hash, because a hash has the form of a UUID. */
const UNFIT_FOR_HASH: ReadonlySet<string> = new Set([
  ...[...EMPTY_TEXTS.keys()].filter((name) => name !== UUID),
  ENUM,
  'io.debezium.data.EnumSet',
  'io.debezium.data.Bits',
]);

/** The replacement values for a hidden struct, by field name. Bytes are in base64, as in JSON. */
export type EmptyMembers = ReadonlyMap<string, number | string>;

/** A geometry in well-known binary (WKB): 1 for little-endian, the shape's type, then a zero count or coordinates. */
const shape = (kind: number, zeros: number): EmptyMembers =>
  new Map([['wkb', Buffer.concat([Buffer.of(1, kind, 0, 0, 0), Buffer.alloc(zeros)]).toString('base64')]]);

const EMPTY_COLLECTION = shape(7, 4);
const ORIGIN = shape(1, 16);
const EPOCH: EmptyMembers = new Map(
  Object.entries({ year: 1970, month: 1, day: 1, hour: 0, minute: 0, second: 0, nanos: 0 }),
);

const EMPTY_MEMBERS: ReadonlyMap<string, EmptyMembers> = new Map([
  ['io.debezium.data.geometry.Geometry', EMPTY_COLLECTION],
  ['io.debezium.data.geometry.Geography', EMPTY_COLLECTION],
  ['io.debezium.data.geometry.Point', ORIGIN],
  ...['Date', 'Time', 'Timestamp', 'ZonedTime', 'ZonedTimestamp'].map(
    (kind) => [`io.debezium.time.Structured${kind}`, EPOCH] as const,
  ),
]);

/**
 * Returns the string that replaces a hidden value of this type, or undefined if "" will do. An enum gets the first
 * symbol of its parameter `allowed`, such as `small,large`. There, a backslash escapes a comma or a backslash.
 */
export function emptyTextOf(name: string | undefined, allowed = ''): string | undefined {
  if (name !== ENUM) return EMPTY_TEXTS.get(name ?? '');
  let symbol = '';
  for (let at = 0; at < allowed.length && allowed[at] !== ','; at++) {
    if (allowed[at] === '\\' && (allowed[at + 1] === ',' || allowed[at + 1] === '\\')) at++;
    symbol += allowed[at];
  }
  return symbol;
}

/** Returns the values that a sink needs in a hidden struct of this type, even where its schema allows null. */
export function emptyMembersOf(name: string | undefined): EmptyMembers | undefined {
  return EMPTY_MEMBERS.get(name ?? '');
}

export function isUnfitForHash(name: string | undefined): name is string {
  return UNFIT_FOR_HASH.has(name ?? '');
}
