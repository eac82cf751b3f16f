/** The paths of `--select` and `--count-by`, and the advice about those that no record has. */
import { textAt } from '../../../core/json/text-at.js';
import type { Path } from '../../../core/record/path.js';
import type { HintLine } from '../../../engine/filter/advice/hints.js';
import { EXPRESSIONS } from '../../../engine/filter/dialect/dialects.js';
import { nearestWord } from '../../../engine/filter/dialect/nearest-word.js';
import { type CountedRun, type FieldMisses, forEachRow } from '../../../engine/scan/pages/plain-page.js';
import { RECORD_FIELDS, parseRowField } from '../../../engine/scan/count/fields.js';
import { RECORD_ROWS } from '../../../engine/scan/count/limits.js';
import { PrintedValue } from '../../../engine/scan/count/printed-value.js';
import {
  type DecodedParts,
  needsKey,
  needsPayload,
  noMisses,
  RecordRows,
  UNREAD,
  withInterval,
} from '../../../engine/scan/count/row.js';
import { type Row, rowOfText } from '../../../engine/scan/count/row-text.js';
import type { RowField, RowSpec } from '../../../engine/scan/plan/spec.js';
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

const { fieldText, meantField } = EXPRESSIONS.writing!;

/** Returns undefined if whole records are printed. */
export function columnsOf({ select, countBy, every, csv = false }: GrepArguments): Columns | undefined {
  if (countBy !== undefined || every !== undefined) return new Columns(countBy, '--count-by', csv, every);
  return select === undefined ? undefined : new Columns(select, '--select', csv);
}

export class Columns {
  /** The headings of a row. */
  readonly names: readonly string[];
  readonly root: JsonRoot;
  readonly spec: RowSpec;
  /** The payload of the first row, for advice. */
  example: string | undefined;
  private readonly columns: readonly Column[];
  private readonly misses: readonly FieldMisses[];
  private hasTimeless = false;

  constructor(list: string | undefined, option: string, padsTimes: boolean = false, everyMs?: number) {
    const paths = pathsIn(list ?? '');
    // An empty list is refused as an empty path is.
    if (list !== undefined && paths.length === 0) paths.push('');
    const fields = paths.map((path) => parseRowField(path, option));
    this.names = everyMs === undefined ? paths : ['time', ...paths];
    this.columns = fields.map((field, at) => ({ ...field, name: paths[at]!, isSeen: false }));
    this.root = fields.some(startsInList) ? 'lists' : 'objects';
    this.spec = { fields, padsTimes, everyMs };
    this.misses = noMisses(this.spec);
  }

  /** True while some path has had no value in any row. */
  get hasUnseen(): boolean {
    return this.columns.some(({ isSeen }) => !isSeen);
  }

  /** True if some values couldn't be read or counted. `unseenLines` says which. */
  get hasMisses(): boolean {
    return this.misses.some(({ packed, cut }) => packed + cut > 0);
  }

  /** Returns undefined if the payload is needed and doesn't decode. With `takesText`, plain text counts as a string. */
  async payloadOf(
    found: GrepMatch,
    payloads: Payloads,
    takesText: boolean,
  ): Promise<{ payload: string; names: DecodedParts['names'] } | undefined> {
    const { fields, padsTimes } = this.spec;
    const { json, names } = fields.some(needsPayload) ? await payloads.readable(found, padsTimes) : UNREAD;
    const isText = takesText && names.schema_id === undefined && names.schema_guid === undefined;
    const payload = json ?? (isText ? JSON.stringify(found.payload!.toString()) : undefined);
    return payload === undefined ? undefined : { payload, names };
  }

  /** Returns the row of `--select`, or undefined if `payloadOf` does. */
  async rowOf(found: GrepMatch, payloads: Payloads, takesText: boolean): Promise<Row | undefined> {
    const row = (await this.read(found, payloads, takesText))?.selected(this.spec.fields, this.misses);
    if (row !== undefined) this.noteRow(row);
    return row;
  }

  /** Returns the rows to count, or undefined if `payloadOf` does. `timeUs` is for a line, which has no time of its own. */
  async rowsOf(found: GrepMatch, payloads: Payloads, takesText: boolean, timeUs?: number): Promise<Row[] | undefined> {
    const { spec } = this;
    const record = await this.read(found, payloads, takesText);
    const rows = record
      ?.counted(spec.fields, this.misses)
      .rows.map((row) => withInterval(spec, timeUs ?? record.timeUs, row));
    rows?.forEach((row) => this.noteRow(row));
    return rows;
  }

  private async read(found: GrepMatch, payloads: Payloads, takesText: boolean): Promise<RecordRows | undefined> {
    const { spec } = this;
    const decoded = await this.payloadOf(found, payloads, takesText);
    if (decoded === undefined) return undefined;
    const { payload, names } = decoded;
    // Decode a line's payload even if no path needs it: lines have no headers, so `headers.host` may mean a field.
    this.example ??= ('line' in found ? (await payloads.readable(found)).json : undefined) ?? payload;
    const key = spec.fields.some(needsKey) ? await payloads.readableKey(found, spec.padsTimes) : undefined;
    return new RecordRows(found, { payload, names, key }, spec.padsTimes);
  }

  /** Records which paths had values in the rows that a worker has counted. */
  noteRun(run: CountedRun): void {
    const mayLackTimes = this.spec.everyMs !== undefined && run.lowestUs <= 0;
    if (this.hasUnseen || mayLackTimes) forEachRow(run, (text) => this.noteRow(rowOfText(text)));
    this.misses.forEach((misses, at) => {
      misses.packed += run.misses[at]!.packed;
      misses.dotted += run.misses[at]!.dotted;
      misses.cut += run.misses[at]!.cut;
    });
  }

  /** Returns messages about missing paths and missing times. */
  unseenLines(): HintLine[] {
    const timeless = 'records without a time are counted last, in rows without an interval';
    return [...this.pathLines(), ...(this.hasTimeless ? [{ text: timeless }] : [])];
  }

  /** Returns a message for each path that no row had, or that couldn't be read or fully counted in some records. */
  private pathLines(): HintLine[] {
    const { example } = this;
    return this.columns.flatMap<HintLine>((column, at) => {
      const { packed, dotted, cut } = this.misses[at]!;
      if (cut > 0)
        return {
          text: `the counts are approximate: \`${column.name}\` was counted only in part in ${figure(cut)} of the records. One record gives at most ${figure(RECORD_ROWS.values)} rows, and fewer if they are long`,
        };
      if (packed > 0)
        return {
          text: `\`${column.name}\` counts as missing in ${figure(packed)} of the records, where it lies in a google.protobuf.Any that can't be unpacked`,
        };
      if (column.isSeen || example === undefined) return [];
      const meant = dotted > 0 ? fieldText([column.path.join('.')], 'headers') : guessIntendedPath(column, example);
      const text = `no selected record has \`${column.name}\`${meant === undefined ? '' : `; did you mean \`${meant}\`?`}`;
      return { text, kind: 'missing' };
    });
  }

  private noteRow(row: Row): void {
    const first = this.spec.everyMs === undefined ? 0 : 1;
    this.hasTimeless ||= first > 0 && row[0] === undefined;
    this.columns.forEach((column, at) => (column.isSeen ||= row[first + at] !== undefined));
  }
}

function startsInList({ path, inner }: RowField): boolean {
  return path.length === 0 ? inner?.[0]!.of === 'elements' : typeof path[0] === 'number';
}

/** Guesses the intended path: with `payload` as a field, as one dotted key, without `value.`, or spelt differently. */
function guessIntendedPath({ name, root, path, inner }: Column, payload: string): string | undefined {
  if (inner !== undefined) return undefined;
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
  // The example is only one record. Others may have the field in their member `payload`, as GitHub's events do.
  const mayBeHidden = name.startsWith('payload.') && textAt(payload, [root])?.startsWith('{') === true;
  if (mayBeHidden && meant !== guesses[0])
    return [guesses[0]!, ...(meant === undefined ? [] : [meant])].map((one) => fieldText(one)).join('` or `');
  if (meant !== undefined) return fieldText(meant);
  if (RECORD_FIELDS.includes(name)) return `record.${name}`;
  return root === 'payload' ? guessNestedPath(path, new PrintedValue(payload)) : undefined;
}

/** Finds `items[].sku` for `items.sku`, and `json(log).level` for `log.level`. */
function guessNestedPath(path: Path, payload: PrintedValue): string | undefined {
  for (let depth = 1; depth < path.length; depth++) {
    const [outer, rest] = [path.slice(0, depth), path.slice(depth)];
    const value = payload.at(outer);
    if (value?.at([0, ...rest]) !== undefined) return fieldText(rest, `${fieldText(outer)}[]`);
    if (value?.embedded()?.at(rest) !== undefined) return fieldText(rest, `json(${fieldText(outer)})`);
  }
  return undefined;
}
