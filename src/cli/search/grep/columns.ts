/**
 * The paths of `--select` and `--count-by`, and their values in a record.
 *
 * Invariant: a value is JSON text, cut out of what `--json` prints. So it is the same in every codec, and is exact. Only
 * the times of `--csv` differ: they have the width of their type.
 */
import { refuse } from '../../../core/error-codes.js';
import { stringOf, textAt } from '../../../core/json/text-at.js';
import { TYPE_MEMBER } from '../../../core/record/any.js';
import type { Path } from '../../../core/record/path.js';
import { csvCell } from '../../../core/safe-text.js';
import { EXPRESSIONS } from '../../../filter/dialect/dialects.js';
import { nearestWord } from '../../../filter/dialect/nearest-word.js';
import { withFraction } from '../../../scan/describe/padded-times.js';
import type { LogRecord } from '../../../scan/describe/record-decoder.js';
import { headersByName, textOf, timeOf } from '../../../scan/describe/record-text.js';
import { base64Of } from '../../../segment/header-reply.js';
import type { JsonRoot } from '../../input/json-form.js';
import { pathsIn } from '../../option-flags.js';
import { figure } from '../../terminal-text.js';
import type { GrepArguments } from './arguments.js';
import type { GrepMatch } from './search.js';
import type { Payloads } from '../payloads.js';

interface Column {
  /** The path as it was typed. */
  readonly name: string;
  readonly root: string;
  readonly path: Path;
  isSeen: boolean;
  /** The rows in which the path leads into an `Any` that stayed packed. */
  packed: number;
}

/** A value as JSON text for each column. Undefined if the record doesn't have it. */
export type Row = readonly (string | undefined)[];

const { fieldOf, fieldText, meantField } = EXPRESSIONS.writing!;

const RECORD_FIELDS = ['key', 'time', 'partition', 'offset', 'schema', 'schema_id'];

/** Returns undefined if whole records are printed. */
export function columnsOf({ select, countBy, csv = false }: GrepArguments): Columns | undefined {
  if (countBy !== undefined) return new Columns(countBy, '--count-by', csv);
  return select === undefined ? undefined : new Columns(select, '--select', csv);
}

export class Columns {
  readonly names: readonly string[];
  readonly root: JsonRoot;
  private readonly columns: readonly Column[];
  private readonly readsPayload: boolean;
  /** True if all times of a type have one width. */
  private readonly padsTimes: boolean;
  /** The payload of the first row, for advice. */
  private example: string | undefined;
  /** For each path such as `headers.error.class`, the header that has its dots in its name, once a row had it. */
  private readonly dottedHeaders = new Map<Column, string>();

  constructor(list: string, option: string, padsTimes: boolean = false) {
    this.padsTimes = padsTimes;
    const names = pathsIn(list);
    // An empty list is refused as an empty path is.
    this.names = names.length > 0 ? names : [''];
    this.columns = this.names.map((name) => columnOf(name, option));
    this.root = this.columns.some(({ path }) => typeof path[0] === 'number') ? 'lists' : 'objects';
    this.readsPayload = this.columns.some(
      ({ root, path }) => root === 'payload' || (root === 'record' && String(path[0]).startsWith('schema')),
    );
  }

  /** Returns undefined if the payload is needed and doesn't decode. With `takesText`, plain text counts as a string. */
  async rowOf(found: GrepMatch, payloads: Payloads, takesText: boolean): Promise<Row | undefined> {
    const { padsTimes } = this;
    const { json, names } = this.readsPayload ? await payloads.readable(found, padsTimes) : { json: 'null', names: {} };
    const isText = takesText && names.schema_id === undefined && names.schema_guid === undefined;
    const payload = json ?? (isText ? JSON.stringify(found.payload!.toString()) : undefined);
    if (payload === undefined) return undefined;
    // A line has no headers, so `headers.host` may mean a field.
    this.example ??= ('line' in found ? (await payloads.readable(found)).json : undefined) ?? payload;
    const row = [];
    for (const column of this.columns) {
      const { root, path } = column;
      let value: string | undefined;
      if (root === 'payload') value = valueAt(payload, path);
      else if (!('record' in found)) value = path[0] === 'offset' && root === 'record' ? `${found.offset}` : undefined;
      else if (root === 'headers') value = this.headerOf(column, JSON.stringify(headersByName(found.record)));
      else if (path[0] === 'key')
        value = valueAt((await payloads.readableKey(found, padsTimes)) ?? keyText(found), path.slice(1));
      else if (path[0] === 'time') value = JSON.stringify(recordTime(found.record, padsTimes));
      else value = textAt(JSON.stringify({ ...names, partition: found.partition, offset: found.record.offset }), path);
      if (value === undefined && root === 'payload' && isInPackedAny(payload, path)) column.packed += 1;
      column.isSeen ||= value !== undefined;
      row.push(value);
    }
    return row;
  }

  /** Returns a message for each path that none of the rows had, or that some may have had unseen. */
  unseenLines(): string[] {
    const { example } = this;
    if (example === undefined) return [];
    return this.columns.flatMap((column) => {
      if (column.packed > 0)
        return `\`${column.name}\` counts as missing in ${figure(column.packed)} of the records, where it lies in a google.protobuf.Any that can't be unpacked`;
      if (column.isSeen) return [];
      const meant = this.dottedHeaders.get(column) ?? meantBy(column, example);
      return `no selected record has \`${column.name}\`${meant === undefined ? '' : `; did you mean \`${meant}\`?`}`;
    });
  }

  private headerOf(column: Column, headers: string): string | undefined {
    const { path } = column;
    if (path.length > 1 && !column.isSeen && textAt(headers, [path.join('.')]) !== undefined)
      this.dottedHeaders.set(column, fieldText([path.join('.')], 'headers'));
    return textAt(headers, path);
  }
}

/** An `Any` that is unpacked prints its `type_url` under another name. */
function valueAt(json: string | undefined, path: Path): string | undefined {
  const value = textAt(json, path);
  return value ?? (path.at(-1) === 'type_url' ? textAt(json, [...path.slice(0, -1), TYPE_MEMBER]) : undefined);
}

/** Only an `Any` that stays packed prints a `type_url`. */
function isInPackedAny(json: string, path: Path): boolean {
  if (!json.includes('"type_url":')) return false;
  return path.some((_, depth) => textAt(json, [...path.slice(0, depth), 'type_url']) !== undefined);
}

function columnOf(name: string, option: string): Column {
  const field = fieldOf(name);
  if (field !== undefined && (field.root !== 'record' || RECORD_FIELDS.includes(String(field.path[0]))))
    return { name, ...field, isSeen: false, packed: 0 };
  const advice = adviceFor(name);
  return refuse('invalid_request', `${option} takes paths such as user.id or items[0], not "${name}". ${advice}`);
}

function adviceFor(name: string): string {
  const meant = meantField(name);
  const literal = fieldText([name]);
  const offer = meant === undefined ? literal : fieldText(meant.path, meant.root);
  if (offer !== literal) return `Did you mean ${offer}?`;
  if (/^record\b/.test(name)) return `A record has ${RECORD_FIELDS.map((one) => `record.${one}`).join(', ')}.`;
  const steps = /^[^.[\]]+(?:\.[^.[\]]+)+$/.test(name) ? `Did you mean ${fieldText(name.split('.'))}? ` : '';
  return `${steps}For a field of that name, write ${literal}.`;
}

/** Iggy's records, which have an id, count microseconds. Kafka's count milliseconds, and so have one width anyway. */
function recordTime({ id, timestamp }: LogRecord, isPadded: boolean): string | undefined {
  const time = timeOf(timestamp);
  return time !== undefined && isPadded && id !== undefined ? withFraction(time, 6) : time;
}

function keyText({ record: { key } }: Extract<GrepMatch, { record: unknown }>): string | undefined {
  return key ? JSON.stringify(textOf(key) ?? { base64: base64Of(key) }) : undefined;
}

/** Looks in one payload for the path under its root's name, as one key with dots, without `value.`, and misspelt. */
function meantBy({ name, root, path }: Column, payload: string): string | undefined {
  const parent = textAt(payload, path.slice(0, -1));
  const keys = root === 'payload' && parent?.startsWith('{') ? Object.keys(JSON.parse(parent) as object) : [];
  const near = nearestWord(String(path.at(-1)), keys);
  const habit = meantField(name);
  const guesses = [
    [root, ...path],
    [name],
    ...(habit?.root === 'payload' && habit.path.length > 0 ? [habit.path] : []),
    ...(near === undefined ? [] : [[...path.slice(0, -1), near]]),
  ];
  const meant = guesses.find((guess) => textAt(payload, guess) !== undefined);
  return meant ? fieldText(meant) : RECORD_FIELDS.includes(name) ? `record.${name}` : undefined;
}

/** Returns a row of RFC 4180, without its line end. Null and missing values are empty. */
export function csvLine(row: Row): string {
  const cells = row.map((json = 'null') => {
    const text = json === 'null' ? '' : json[0] === '"' ? stringOf(json) : json;
    return csvCell(text, /^-\d+(\.\d+)?(e[+-]?\d+)?$/i.test(text));
  });
  // Readers skip an empty line.
  return cells.join(',') || '""';
}
