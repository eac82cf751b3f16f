/**
 * Reads the paths that a search selects or counts, and writes its counts (docs/contract/search.md §7).
 *
 * Invariant: values stay the JSON text that workers wrote, so no number is rounded.
 */
import { refuse } from '../core/error-codes.js';
import type { RecordForm } from '../server/run/record-describer.js';
import { Counts } from '../engine/scan/count/counts.js';
import { parseRowField } from '../engine/scan/count/fields.js';
import { EVERY_MS_MAX } from '../engine/scan/count/limits.js';
import { valuesMember } from '../engine/scan/count/row-text.js';
import { objectText } from '../core/json/object-text.js';
import type { LineSpec, RowField, RowSpec } from '../engine/scan/plan/spec.js';
import type { SearchRequest } from '../api/browse/search.js';

type CountedRow = ReturnType<Counts['rows']>[number];

/** The most characters of `counts` in a frame. Each entry repeats its paths, so limiting the values isn't enough. */
const COUNTS_CHARACTERS_MAX = 4 * 1024 * 1024;

const COUNTING = ['count_by', 'every_ms', 'count_each'] as const;

/** What a request counts, and the counts of its reply so far. */
export interface Counting {
  readonly rows: RowSpec;
  readonly counts: Counts;
}

/** Returns undefined unless the request counts. */
export function countingOf(request: SearchRequest): Counting | undefined {
  const counting = COUNTING.find((member) => request[member] !== undefined);
  if (counting === undefined) return undefined;
  for (const member of ['select', 'raw'] as const) {
    const detail = `With \`${counting}\`, no records are sent. Remove \`${member}\`, or make two searches.`;
    if (request[member]) refuse('invalid_request', detail, { field: `/${member}` });
  }
  if ((request.every_ms ?? 0) > EVERY_MS_MAX) {
    const detail = '`every_ms` is in milliseconds, and may be at most ten years. An hour is 3600000.';
    refuse('invalid_request', detail, { field: '/every_ms', limit: EVERY_MS_MAX });
  }
  const rows = {
    fields: fieldsOf(request, 'count_by'),
    padsTimes: request.pad_times === true,
    ...(request.every_ms !== undefined && { everyMs: request.every_ms }),
    ...(request.count_each && { each: fieldsOf(request, 'count_each') }),
  };
  return { rows, counts: new Counts(rows) };
}

export function selectionOf(request: SearchRequest): Pick<RecordForm, 'select'> {
  if (request.select === undefined) return {};
  if (request.raw === true)
    refuse('invalid_request', 'With `select`, only its values are sent. Remove `raw` or `select`.', { field: '/raw' });
  return { select: { names: request.select, fields: fieldsOf(request, 'select') } };
}

/** Says how the workers of a scan print the frames of `select`. They don't know the fields of `record`. */
export function linesOf({
  select,
  valueBytesMax,
  isText,
}: Omit<RecordForm, 'filter' | 'schemas'>): LineSpec | undefined {
  if (select === undefined || select.fields.some(({ root }) => root === 'record')) return undefined;
  const rows = { fields: select.fields, padsTimes: false };
  const print = { form: 'object', rows, names: [], isVerbatim: false } as const;
  return { isAvro: false, print, selected: { names: select.names, valueBytesMax, isText } };
}

function fieldsOf(request: SearchRequest, member: 'select' | 'count_by' | 'count_each'): RowField[] {
  return (request[member] ?? []).map((path, at, paths) => {
    const field = `/${member}/${at}`;
    if (paths.indexOf(path) < at) refuse('invalid_request', `\`${member}\` has ${path} twice. Remove one.`, { field });
    return parseRowField(path, `\`${member}\``, field);
  });
}

/** Writes a frame with all that was counted so far. */
export function textWithCounts(frame: object, counts: Counts, request: SearchRequest): string {
  const { count_by: names, every_ms: everyMs, count_each: paths, json_as_text: isText = false } = request;
  const rows = (names ?? everyMs) === undefined ? undefined : rowsText(counts.rows(), names, isText);
  const members = {
    ...frame,
    ...(rows && (rows.isCut || counts.isApproximate) && { counts_approximate: true }),
    ...(counts.undecoded > 0 && { counts_undecoded: counts.undecoded }),
  };
  return objectText(members, { counts: rows?.text, field_counts: paths && fieldsText(counts, paths, isText) });
}

/** Keeps the order of the rows. If they don't all fit, the rarest are left out. */
function rowsText(
  rows: readonly CountedRow[],
  names: readonly string[] | undefined,
  isText: boolean,
): { text: string; isCut: boolean } {
  const texts = new Map<CountedRow, string>();
  let characters = 0;
  for (const row of rows.toSorted((a, b) => b.count - a.count)) {
    const values = names === undefined ? {} : valuesMember(names, row.values, isText);
    const text = objectText({ count: row.count, timestamp: row.startUs }, values);
    characters += text.length + 1;
    if (characters > COUNTS_CHARACTERS_MAX) break;
    texts.set(row, text);
  }
  return { text: listText(rows.flatMap((row) => texts.get(row) ?? [])), isCut: texts.size < rows.length };
}

function fieldsText(counts: Counts, paths: readonly string[], isText: boolean): string {
  const fields = counts.fields().map(({ present, values, isApproximate }, at) => {
    const entries = values.map(({ json, count }) =>
      objectText({ count }, isText ? { value_json: JSON.stringify(json) } : { value: json }),
    );
    const members = { path: paths[at], present, ...(isApproximate && { is_approximate: true }) };
    return objectText(members, { values: listText(entries) });
  });
  return listText(fields);
}

function listText(texts: readonly string[]): string {
  return `[${texts.join(',')}]`;
}
