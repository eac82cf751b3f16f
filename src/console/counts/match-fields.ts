/**
 * Adds the fields of a search's matches to the fields of a sample of the newest records, which may have another shape.
 * The service is asked for the types of each match with new fields, because in JSON a time or a decimal is a string.
 */
import { useMemo } from 'preact/hooks';
import type { Field, FieldsReply, SearchRecord } from '../../client/client.js';
import { celField } from '../../client/client.js';
import { fieldsOf } from '../cel/fields.js';
import { type Load, useLoad } from '../parts/use-load.js';
import { childrenOf, type JsonStep } from '../../core/json/json-levels.js';
import { type ShownValue, valueAt } from '../records/values.js';

/** The most matches whose fields are requested. Each costs a request, and few topics have more record shapes. */
const DESCRIBED_MAX = 8;

/** Deep enough to tell the kinds of records apart inside an envelope. Each level reads the record's text again. */
const DEPTH_MAX = 3;

/** Caches each row's field paths. A live search has a new list at every redraw, but most of its rows are the same. */
const PATHS = new WeakMap<SearchRecord, readonly string[]>();

export function useMatchFields(
  sample: FieldsReply | undefined,
  rows: readonly SearchRecord[],
  describe: (row: SearchRecord) => Promise<FieldsReply>,
): Omit<Load<FieldsReply>, 'reload'> {
  const unusual = useMemo(() => (sample && !sample.sample?.is_whole ? unusualRows(sample, rows) : []), [sample, rows]);
  const { value = sample, error } = useLoad(
    async (signal) => {
      const added = new Map<string, Field>();
      for (const row of unusual) {
        signal.throwIfAborted();
        for (const field of (await describe(row)).fields) added.set(field.path, field);
      }
      for (const { path } of fieldsOf(sample)) added.delete(path);
      // The added fields come first, since the console counts values only for the first fields of the list.
      return sample && added.size > 0 ? { ...sample, fields: [...added.values(), ...sample.fields] } : sample;
    },
    [sample, JSON.stringify([...new Set(unusual.flatMap(pathsOf))].toSorted())],
  );
  return { value, error };
}

/** The rows that have a field which neither the sample nor an earlier row has. */
function unusualRows(sample: FieldsReply, rows: readonly SearchRecord[]): SearchRecord[] {
  const known = new Set(fieldsOf(sample).map(({ path }) => path));
  const unusual: SearchRecord[] = [];
  for (const row of rows) {
    const { size } = known;
    for (const path of pathsOf(row)) known.add(path);
    if (known.size > size) unusual.push(row);
    if (unusual.length === DESCRIBED_MAX) break;
  }
  return unusual;
}

function pathsOf(row: SearchRecord): readonly string[] {
  const paths =
    PATHS.get(row) ??
    ['payload', 'headers'].flatMap((owner) => [...pathsIn(valueAt(row, { owner, steps: [] }), owner, [])]);
  PATHS.set(row, paths);
  return paths;
}

function* pathsIn(value: ShownValue, owner: string, steps: readonly JsonStep[]): Generator<string> {
  if (value.kind !== 'json' || steps.length === DEPTH_MAX) return;
  for (const [step, child] of childrenOf(value)) {
    if (typeof step === 'number' && step > 0) return;
    yield String(celField([...steps, step], owner));
    yield* pathsIn(child, owner, [...steps, step]);
  }
}
