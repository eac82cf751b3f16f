/**
 * The values inside the key of the current record, for `record.key.id` (docs/contract/schema-payloads.md §4).
 *
 * Keys are read by the adapter. They are short, and the kernel still holds the payloads of the batch.
 */
import type { PackedParts, ValueRead } from '../../codec/schema-source.js';
import { NO_ID } from '../../codec/walker.js';
import { mayEndInWindow, WINDOW_BYTES } from '../../core/record/key-window.js';
import { comparePaths, type Path, pathKey } from '../../core/record/path.js';
import { MARK_KEY_LAST } from '../../core/record/record-marks.js';
import { KEY_SCHEMA_HEADERS } from '../../core/record/schema-headers.js';
import { MALFORMED, NO_REASON, type Reason, TOO_LARGE } from '../../core/record/verdict.js';
import { forEachLeaf, isKeyFault, KEY_RULES, limitsFor, type LoweredFilter, sourcesOf } from '../ir.js';
import type { FamilySchema } from './deps.js';
import { PayloadValues, walkBy } from './payload-values.js';
import { type ReadingSetting, slotsOfHeaders } from './payloads.js';
import { SchemaReading } from './schema-reading.js';
import { SchemaWalks } from './schema-walks.js';

/** What the record's key turned out to be. */
export type KeyState = 'structured' | 'unstructured' | 'none';

export interface KeyValues {
  /** They may be used only if `state` is `structured`. */
  readonly values: PayloadValues;
  readonly slots: ReadonlyMap<string, number>;
  readonly state: KeyState;
  /** Where the values end in the record's bytes. A window may follow them. */
  readonly end: number;
  /** Reads the key, once for each record. Returns the fault, or else NO_REASON and sets `state`. */
  load(): Reason;
  /** True if the loaded key has ciphertext there. */
  isEncrypted(read: ValueRead): boolean;
  /** Returns the parts of the loaded key that stayed packed, if it has any. */
  packed(): PackedParts | undefined;
  /** Takes the range of the key. The headers must be valid. */
  namesSchema(start: number, end: number): boolean;
}

/** Returns the distinct paths that the filters read inside keys, sorted. */
export function keyPathsOf(filters: readonly LoweredFilter[]): Path[] {
  const paths = new Map<string, Path>();
  for (const { root } of filters) {
    forEachLeaf(root, (leaf) => {
      for (const source of sourcesOf(leaf)) {
        const path = source.from === 'key' ? source.keyPath : source.from === 'search' ? source.path : undefined;
        if (path !== undefined) paths.set(pathKey(path), path);
      }
    });
  }
  return [...paths.values()].toSorted(comparePaths);
}

/** `filter` is one of those that read keys. They all have the same limits. */
export function keyValues<Schema extends FamilySchema>(
  filter: LoweredFilter,
  paths: readonly Path[],
  { record, deps, finder, keySlots }: ReadingSetting<Schema>,
): KeyValues {
  const limits = limitsFor({ ...filter, ...KEY_RULES }, deps.limits);
  const json = walkBy(deps.portable.makeWalker('json', paths, limits));
  const values = new PayloadValues(record, deps.tape, json.walker.slots, json.walker);
  const names = deps.makeNameReader(KEY_RULES, finder);
  const reading = new SchemaReading(KEY_RULES, {
    record,
    finder,
    names,
    headers: slotsOfHeaders(KEY_SCHEMA_HEADERS, keySlots),
    isKey: true,
    values,
    walks: new SchemaWalks([], paths, limits, { ...deps, ...deps.portable }, finder),
    readJson: (start, end) => values.read(json, start, end),
  });
  /** A key that doesn't decode whole may do so without its window. */
  const read = (start: number, end: number): Reason => {
    const whole = reading.read(start, (key.end = end));
    if (whole !== MALFORMED) return whole;
    for (let form = 0; form < WINDOW_BYTES.length; form++) {
      const length = WINDOW_BYTES[form]!;
      if (!mayEndInWindow(record.bytes, start, end, length)) continue;
      if (reading.read(start, (key.end = end - length)) === NO_REASON) return NO_REASON;
    }
    return whole;
  };
  let serial = 0;
  let fault: Reason = NO_REASON;
  const key = {
    values,
    slots: new Map(paths.map((path, slot) => [pathKey(path), slot])),
    state: 'none' as KeyState,
    end: 0,
    packed: (): PackedParts | undefined => (key.state === 'structured' ? values.packed : undefined),
    namesSchema: (start: number, end: number) => reading.namesSchema(start, end),
    isEncrypted: (value: ValueRead): boolean => key.state === 'structured' && reading.encrypted?.(value) !== undefined,
    load(): Reason {
      if (serial === record.serial) return fault;
      serial = record.serial;
      key.state = 'none';
      if ((record.marks & MARK_KEY_LAST) === 0) return (fault = NO_REASON);
      const end = record.headersEnd;
      const start = deps.recordKeyStart(record.bytes, record.headersStart, end);
      names.name = NO_ID;
      const reason = end - start > limits.maxPayloadBytes ? TOO_LARGE : read(start, end);
      key.state = reason === NO_REASON ? 'structured' : 'unstructured';
      return (fault = isKeyFault(reason, names.name, finder.options.hasRegistry) ? reason : NO_REASON);
    },
  };
  return key;
}
