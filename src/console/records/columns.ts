/** Chooses the columns of the table from its first records, and shares its width among them. */
import type { SearchRecord } from '../../client/client.js';
import { sumOf } from '../parts/format.js';
import { highlightsIn } from './highlights.js';
import { typeOf } from '../../core/json/json-levels.js';
import type { HighlightRule } from './sought.js';
import { dataPath, keyPath, pathOf, type ValuePath, valueAt } from './values.js';

export interface Column {
  /** A path in CEL, or a word such as `Key`. */
  readonly name: string;
  /**
   * `chosen` is a field that the user added. If there is none, the `main` column (message or payload) is the key one.
   */
  readonly kind: 'time' | 'topic' | 'partition' | 'offset' | 'value' | 'main' | 'chosen';
  /** For a column of values. The key's path depends on the record. */
  readonly pathIn?: (record: SearchRecord) => ValuePath | undefined;
  /** The column's minimum width, in characters. */
  readonly least: number;
  /** The column's preferred width, in characters. */
  readonly wanted: number;
}

/** A `narrow` table omits the date, and a `tiny` one partition and offset. The record's detail panel shows them. */
export type TableSize = 'wide' | 'narrow' | 'tiny';

/** How many records decide the columns: more than a screen shows, and few enough to parse in one animation frame. */
export const SAMPLE_RECORDS = 50;

/** The width of a character in the widest font of records.css, and a cell's padding there. */
const [CHARACTER_PX, PADDING_PX] = [7.3, 16];
/** A UUID in quotes. A key up to this length is never cut. */
const ID_LENGTH = 38;
const [TEXT_LEAST, MAIN_LEAST, TEXT_WANTED] = [22, 30, 90];
const TIME_LENGTHS = { wide: 23, narrow: 13, tiny: 14 };

/** What common loggers and log shippers call these fields. */
const MESSAGES = ['message', 'msg', 'log', 'body', 'Body', 'Message', 'MESSAGE', 'payload["@m"]', 'short_message'];
const LEVELS = ['level', 'severity', 'log.level', 'payload["log.level"]', 'levelname', 'severityText', 'Level'];
const SERVICES = ['service', 'service.name', 'payload["service.name"]', 'service_name', 'app'];

export function sizeOf(widthPx: number): TableSize {
  if (widthPx < 480) return 'tiny';
  return widthPx < 900 ? 'narrow' : 'wide';
}

/** True for a line of a file. A record of Iggy has an id, and one of Kafka has a key, which may be null. */
export function isLine({ id, key, key_text, cut }: SearchRecord): boolean {
  return [id, key, key_text, cut?.['key'], cut?.['key_text']].every((member) => member === undefined);
}

/** The Time, Topic, Partition and Offset columns. The lines of a file have no partition, and often no time. */
export function positionColumns(records: readonly SearchRecord[], size: TableSize): Column[] {
  const hasTimeOrPartition = records.some(({ time, partition }) => time || partition > 0);
  const topicLength = records.reduce((most, { topic = '' }) => Math.max(most, topic.length), 0);
  const digits = String(records.reduce((most, { offset }) => Math.max(most, offset), 0)).length;
  const columns: Column[] = [];
  const add = (name: string, kind: Column['kind'], wanted: number, least = wanted): void =>
    void columns.push({ name, kind, wanted, least: Math.min(least, wanted) });
  if (hasTimeOrPartition) add('Time', 'time', TIME_LENGTHS[size]);
  if (topicLength > 0) add('Topic', 'topic', clamped(topicLength, 5, ID_LENGTH), TEXT_LEAST);
  if (hasTimeOrPartition && size !== 'tiny' && !records.every(isLine))
    add('Partition', 'partition', size === 'wide' ? 7 : 4);
  if (!hasTimeOrPartition || size !== 'tiny') add('Offset', 'offset', Math.max(digits, 6));
  return columns;
}

export function chosenColumns(paths: readonly string[], sample: readonly SearchRecord[]): Column[] {
  // At least 14 characters, so that the heading's buttons fit.
  return paths.map((path) => measureColumn({ name: path, kind: 'chosen', pathIn: fixedPath(path) }, sample, 14));
}

/** The key, a log's level, service and message, the headers if the match is in them, and the payload. */
export function defaultColumns(
  sample: readonly SearchRecord[],
  hasKey: boolean,
  sought: readonly HighlightRule[],
): Column[] {
  const columns: Column[] = [];
  const add = (name: string, kind: Column['kind'], path = name): void =>
    void columns.push(measureColumn({ name, kind, pathIn: fixedPath(path) }, sample));
  if (hasKey) {
    const key = createUnwrappedColumn({ name: 'Key', kind: 'value' }, keyPath, sample);
    const length = Math.min(key.wanted, ID_LENGTH);
    columns.push({ ...key, least: length, wanted: length });
  }
  const message = commonField(MESSAGES, sample);
  if (message !== undefined) {
    for (const path of [commonField(LEVELS, sample), commonField(SERVICES, sample)]) if (path) add(path, 'value');
    add(message, 'main');
  }
  const headers = pathOf('headers');
  if (sample.some((record) => highlightsIn(valueAt(record, headers), headers, sought).length > 0))
    add('Headers', 'value', 'headers');
  const payload = pathOf('payload')!;
  return [
    ...columns,
    createUnwrappedColumn({ name: 'Payload', kind: message === undefined ? 'main' : 'value' }, () => payload, sample),
  ];
}

/** Builds a column. If values are Kafka Connect's `{schema, payload}` envelopes, it shows only their `payload`. */
function createUnwrappedColumn(
  { name, kind }: Pick<Column, 'name' | 'kind'>,
  wholeIn: (record: SearchRecord) => ValuePath,
  sample: readonly SearchRecord[],
): Column {
  const dataIn = (record: SearchRecord): ValuePath | undefined => dataPath(record, wholeIn(record));
  if (!sample.some(dataIn)) return measureColumn({ name, kind, pathIn: wholeIn }, sample);
  const pathIn = (record: SearchRecord): ValuePath => dataIn(record) ?? wholeIn(record);
  return measureColumn({ name: `${name} (schema folded)`, kind, pathIn }, sample);
}

/** The first of the paths at which most records, and some of each topic, have a text or a number. */
function commonField(paths: readonly string[], sample: readonly SearchRecord[]): string | undefined {
  return paths.find((text) => {
    const path = pathOf(text);
    const having = sample.filter((record) => {
      const value = valueAt(record, path);
      return value.kind === 'json' && ['string', 'number'].includes(typeOf(value));
    });
    const topics = new Set(having.map(({ topic }) => topic));
    return having.length > sample.length / 2 && sample.every(({ topic }) => topics.has(topic));
  });
}

function fixedPath(text: string): () => ValuePath | undefined {
  const path = pathOf(text);
  return () => path;
}

function measureColumn(
  column: Required<Pick<Column, 'name' | 'kind' | 'pathIn'>>,
  sample: readonly SearchRecord[],
  shortest: number = 6,
): Column {
  const lengths = sample.map((record) => {
    const value = valueAt(record, column.pathIn(record));
    if (value.kind === 'json') return value.text.length;
    return value.kind === 'bytes' ? ID_LENGTH : value.kind.length;
  });
  const longest = lengths.reduce((most, length) => Math.max(most, length), column.name.length);
  // Later records may have one digit more.
  const wanted = clamped(longest + 1, shortest, TEXT_WANTED);
  return { ...column, wanted, least: Math.min(wanted, column.kind === 'main' ? MAIN_LEAST : TEXT_LEAST) };
}

/**
 * Returns each column's width in pixels. A width that the user has set is kept, and other columns get their minimum.
 * The remaining pixels go to those from left to right, up to their preferred widths, and then to the last column.
 */
export function widthsOf(columns: readonly Column[], totalPx: number, set: ReadonlyMap<string, number>): number[] {
  const widths = columns.map(({ name, least }) => set.get(name) ?? pixelsOf(least));
  let remainingPx = Math.max(0, totalPx - sumOf(widths));
  return columns.map(({ name, wanted }, at) => {
    const width = widths[at]!;
    if (set.has(name)) return width;
    const more = at === columns.length - 1 ? remainingPx : Math.min(remainingPx, pixelsOf(wanted) - width);
    remainingPx -= more;
    return width + more;
  });
}

/** Widths for phones, where the last column has a line of its own. The others share a line, and the widest are cut. */
export function stackedWidthsOf(columns: readonly Column[], totalPx: number): number[] {
  const [first = 0, ...others] = columns.slice(0, -1).map(({ wanted }) => pixelsOf(wanted));
  let remainingPx = totalPx - first;
  let widest = remainingPx;
  for (const [at, width] of others.toSorted((a, b) => a - b).entries()) {
    widest = Math.min(width, Math.floor(remainingPx / (others.length - at)));
    remainingPx -= widest;
  }
  return [first, ...others.map((width) => Math.min(width, widest)), totalPx];
}

function pixelsOf(characters: number): number {
  return Math.ceil(characters * CHARACTER_PX) + PADDING_PX;
}

/** How many characters fit a cell, not counting an ellipsis at each end. */
export function charactersFitting(widthPx: number): number {
  return Math.floor((widthPx - PADDING_PX) / CHARACTER_PX) - 2;
}

function clamped(length: number, least: number, most: number): number {
  return Math.max(least, Math.min(length, most));
}
