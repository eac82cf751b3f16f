/** The paths of `--select` and `--count-by`, and the advice about those that no record has. */
import { refuse } from '../../../core/error-codes.js';
import { stringOf, textAt } from '../../../core/json/text-at.js';
import { csvCell } from '../../../core/safe-text.js';
import { EXPRESSIONS } from '../../../filter/dialect/dialects.js';
import { nearestWord } from '../../../filter/dialect/nearest-word.js';
import { type CountedRun, type FieldMisses, forEachRow } from '../../../scan/pages/plain-page.js';
import { type DecodedParts, needsKey, needsPayload, noMisses, readRow, UNREAD } from '../../../scan/count/row.js';
import { type Row, rowOfText } from '../../../scan/count/row-text.js';
import type { RowField, RowSpec } from '../../../scan/plan/spec.js';
import type { JsonRoot } from '../../input/json-form.js';
import { pathsIn } from '../../option-flags.js';
import { figure } from '../../terminal-text.js';
import type { GrepArguments } from './arguments.js';
import type { GrepMatch } from './search.js';
import type { Payloads } from '../payloads.js';

export type { Row };

interface Column extends RowField {
  /** The path as it was typed. */
  readonly name: string;
  isSeen: boolean;
}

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
  readonly spec: RowSpec;
  /** The payload of the first row, for advice. */
  example: string | undefined;
  private readonly columns: readonly Column[];
  private readonly misses: readonly FieldMisses[];

  constructor(list: string, option: string, padsTimes: boolean = false) {
    const names = pathsIn(list);
    // An empty list is refused as an empty path is.
    this.names = names.length > 0 ? names : [''];
    this.columns = this.names.map((name) => columnOf(name, option));
    this.root = this.columns.some(({ path }) => typeof path[0] === 'number') ? 'lists' : 'objects';
    this.spec = { fields: this.columns.map(({ root, path }) => ({ root, path })), padsTimes };
    this.misses = noMisses(this.spec);
  }

  /** True while some path was in no row. */
  get hasUnseen(): boolean {
    return this.columns.some(({ isSeen }) => !isSeen);
  }

  /** Returns undefined if the payload is needed and doesn't decode. With `takesText`, plain text counts as a string. */
  async payloadOf(
    found: GrepMatch,
    payloads: Payloads,
    takesText: boolean,
  ): Promise<Omit<DecodedParts, 'key'> | undefined> {
    const { fields, padsTimes } = this.spec;
    const { json, names } = fields.some(needsPayload) ? await payloads.readable(found, padsTimes) : UNREAD;
    const isText = takesText && names.schema_id === undefined && names.schema_guid === undefined;
    const payload = json ?? (isText ? JSON.stringify(found.payload!.toString()) : undefined);
    return payload === undefined ? undefined : { payload, names };
  }

  /** Returns undefined if `payloadOf` does. */
  async rowOf(found: GrepMatch, payloads: Payloads, takesText: boolean): Promise<Row | undefined> {
    const { spec } = this;
    const decoded = await this.payloadOf(found, payloads, takesText);
    if (decoded === undefined) return undefined;
    const { payload, names } = decoded;
    // A line has no headers, so `headers.host` may mean a field.
    this.example ??= ('line' in found ? (await payloads.readable(found)).json : undefined) ?? payload;
    const key = spec.fields.some(needsKey) ? await payloads.readableKey(found, spec.padsTimes) : undefined;
    const row = readRow(spec, found, { payload, names, key }, this.misses);
    this.noteRow(row);
    return row;
  }

  /** Notes which paths the rows had that a worker has counted. */
  noteRun(run: CountedRun): void {
    if (this.hasUnseen) forEachRow(run, (text) => this.noteRow(rowOfText(text)));
    this.misses.forEach((misses, at) => {
      misses.packed += run.misses[at]!.packed;
      misses.dotted += run.misses[at]!.dotted;
    });
  }

  /** Returns a message for each path that none of the rows had, or that some may have had unseen. */
  unseenLines(): string[] {
    const { example } = this;
    return this.columns.flatMap((column, at) => {
      const { packed, dotted } = this.misses[at]!;
      if (packed > 0)
        return `\`${column.name}\` counts as missing in ${figure(packed)} of the records, where it lies in a google.protobuf.Any that can't be unpacked`;
      if (column.isSeen || example === undefined) return [];
      const meant = dotted > 0 ? fieldText([column.path.join('.')], 'headers') : meantBy(column, example);
      return `no selected record has \`${column.name}\`${meant === undefined ? '' : `; did you mean \`${meant}\`?`}`;
    });
  }

  private noteRow(row: Row): void {
    this.columns.forEach((column, at) => (column.isSeen ||= row[at] !== undefined));
  }
}

function columnOf(name: string, option: string): Column {
  const field = fieldOf(name);
  if (field !== undefined && (field.root !== 'record' || RECORD_FIELDS.includes(String(field.path[0]))))
    return { name, ...field, isSeen: false };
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
