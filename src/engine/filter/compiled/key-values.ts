/**
 * The values inside the key of the current record, for `record.key.id` (docs/contract/schema-payloads.md §4).
 *
 * Keys are decoded in TypeScript: they are short, and the WebAssembly kernel still holds the payloads of the batch. A
 * zlib-compressed key in AWS Glue's format is decompressed, and read as a record of its own.
 */
import { withinSmallHeap } from '../../codec/heap-budget.js';
import type { PackedParts, ValueRead } from '../../codec/schema-source.js';
import { type DecoderLimits, NO_ID } from '../../codec/walker.js';
import { isCompressedKey } from '../../../core/record/compression.js';
import { isLikelyGlueFrame } from '../../../core/record/glue-frame.js';
import { mayEndInWindow, WINDOW_BYTES } from '../../../core/record/key-window.js';
import { comparePaths, type Path, pathKey } from '../../../core/record/path.js';
import { MARK_KEY_LAST } from '../../../core/record/record-marks.js';
import { KEY_SCHEMA_HEADERS } from '../../../core/record/schema-headers.js';
import { MALFORMED, NO_REASON, type Reason, TOO_LARGE, UNKNOWN_SCHEMA } from '../../../core/record/verdict.js';
import {
  forEachLeaf,
  isKeyFault,
  KEY_RULES,
  keyLimitsFor,
  type LoweredFilter,
  packedKeyFault,
  sourcesOf,
} from '../ir.js';
import type { FamilySchema, ProgramDeps } from './deps.js';
import { PayloadValues, walkBy } from './payload-values.js';
import { type ReadingSetting, slotsOfHeaders } from './payloads.js';
import { ProgramRecord } from './record.js';
import { SchemaReading } from './schema-reading.js';
import { SchemaWalks } from './schema-walks.js';

/** What the record's key turned out to be. */
export type KeyState = 'structured' | 'unstructured' | 'none';

export interface KeyValues {
  /** They may be used only if `state` is `structured`. */
  readonly values: PayloadValues;
  readonly slots: ReadonlyMap<string, number>;
  readonly state: KeyState;
  /** What the key holds, if it is compressed. The values are then in these bytes, and not in the record's. */
  readonly unpacked: Uint8Array | null;
  /** Where the values end. The timestamps of a Kafka Streams windowed key may follow. */
  readonly end: number;
  /** Reads the key, once for each record. Returns the fault, or else NO_REASON and sets `state`. */
  load(): Reason;
  /** True if the loaded key has an encrypted field at the path that `read` names. */
  isEncrypted(read: ValueRead): boolean;
  /** Returns the parts of the loaded key that couldn't be unpacked, such as a Protobuf `Any` of an unknown type. */
  packed(): PackedParts | undefined;
  /** True if `test` is true for an unknown Protobuf field of the loaded key, which must be `structured`. */
  someUnknownField(test: (content: Uint8Array) => boolean): boolean;
  /** True if the key in this range names a schema, as any in AWS Glue's format does. The headers must be valid. */
  namesSchema(start: number, end: number): boolean;
  /** The key's registry prefix and schema (null for JSON). Undefined without a whole one, or if a field is encrypted. */
  prefixed(): { readonly prefix: Uint8Array; readonly schema: FamilySchema | null } | undefined;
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

/** `filter` is one of those that share the result. They all have the same `keyLimitsFor`. */
export function keyValues<Schema extends FamilySchema>(
  filter: LoweredFilter,
  paths: readonly Path[],
  setting: ReadingSetting<Schema>,
): KeyValues {
  const { record, deps, keySlots } = setting;
  const limits = keyLimitsFor(filter, deps.limits);
  const stored = keyReader(paths, limits, setting);
  let ofUnpacked: typeof stored | undefined;
  let reader = stored;
  const faultOf = (reason: Reason): Reason => {
    key.values = reader.values;
    key.end = reader.end;
    key.state = reason === NO_REASON ? 'structured' : 'unstructured';
    return isKeyFault(reason, reader.names.name) ? reason : NO_REASON;
  };
  const loadCompressed = (start: number, end: number): Reason => {
    key.state = 'unstructured';
    const bytes = deps.unpackPayload(record.bytes.subarray(start, end), limits.maxPayloadBytes, true);
    if ('detail' in bytes) return packedKeyFault(bytes);
    reader = ofUnpacked ??= keyReader(paths, limits, { ...setting, record: emptyRecord(deps.portable, keySlots) });
    reader.record.begin((key.unpacked = bytes), 0, 0, 0, 0, 0, undefined);
    const reason = withinSmallHeap(bytes.length, () => reader.read(0, bytes.length)) ?? TOO_LARGE;
    if (reader.record.needsGuards) record.requireGuards();
    return faultOf(reason);
  };
  let serial = 0;
  let fault: Reason = NO_REASON;
  const key = {
    values: stored.values,
    slots: new Map(paths.map((path, slot) => [pathKey(path), slot])),
    state: 'none' as KeyState,
    unpacked: null as Uint8Array | null,
    end: 0,
    packed: (): PackedParts | undefined => (key.state === 'structured' ? key.values.packed : undefined),
    someUnknownField: (test: (content: Uint8Array) => boolean) => reader.reading.someUnknownField(test),
    namesSchema: (start: number, end: number) =>
      stored.reading.namesSchema(start, end) ||
      isLikelyGlueFrame(record.bytes, start, end) ||
      isCompressedKey(record.bytes, start, end),
    prefixed(): ReturnType<KeyValues['prefixed']> {
      const { bytes, marks, headersStart, headersEnd: end } = record;
      const { names } = stored;
      const start = (marks & MARK_KEY_LAST) === 0 ? end : deps.recordKeyStart(bytes, headersStart, end);
      if (start === end || !names.readPrefix(bytes, start, end)) return undefined;
      const schema = names.resolve(bytes);
      if (typeof schema === 'number' || names.lacksIndexes || names.encryptedFields(schema, undefined) !== null)
        return undefined;
      return { prefix: bytes.slice(start, names.datumStart), schema };
    },
    isEncrypted: (value: ValueRead): boolean =>
      key.state === 'structured' && reader.reading.encrypted?.(value) !== undefined,
    load(): Reason {
      if (serial === record.serial) return fault;
      serial = record.serial;
      key.state = 'none';
      key.unpacked = null;
      reader = stored;
      if ((record.marks & MARK_KEY_LAST) === 0) return (fault = NO_REASON);
      const end = record.headersEnd;
      const start = deps.recordKeyStart(record.bytes, record.headersStart, end);
      const reason = stored.read(start, end);
      const isCompressed = reason === MALFORMED && isCompressedKey(record.bytes, start, end);
      return (fault = isCompressed ? loadCompressed(start, end) : faultOf(reason));
    },
  };
  return key;
}

/** Returns the record that holds unpacked keys. It never has headers. */
function emptyRecord(headers: Pick<ProgramDeps, 'makeHeaders'>, keySlots: ReadonlyMap<string, number>): ProgramRecord {
  return new ProgramRecord(headers.makeHeaders([...keySlots.keys()]), -1, -1, false);
}

/** Reads keys in the bytes of `setting.record`. */
function keyReader<Schema extends FamilySchema>(
  paths: readonly Path[],
  limits: DecoderLimits,
  { record, deps, finder, keySlots }: ReadingSetting<Schema>,
) {
  const json = walkBy(deps.portable.makeWalker('json', paths, limits));
  const values = new PayloadValues(record, deps.tape, json.walker.slots, json.walker);
  const rules = { ...KEY_RULES, followsCelGo: limits.celRules !== undefined };
  const names = deps.makeNameReader(rules, finder);
  const reading = new SchemaReading(rules, {
    record,
    finder,
    names,
    headers: slotsOfHeaders(KEY_SCHEMA_HEADERS, keySlots),
    isKey: true,
    values,
    walks: new SchemaWalks([], paths, limits, { ...deps, ...deps.portable }, finder),
    readJson: (start, end) => values.read(json, start, end),
  });
  const reader = {
    record,
    values,
    names,
    reading,
    /** Where the values of the last key end. */
    end: 0,
    /** If the whole key doesn't decode, tries again without the suffix that Kafka Streams adds to a windowed key. */
    read(start: number, end: number): Reason {
      names.name = NO_ID;
      if (end - start > limits.maxPayloadBytes) return TOO_LARGE;
      const whole = reading.read(start, (reader.end = end));
      if (whole !== MALFORMED) return whole;
      for (let form = 0; form < WINDOW_BYTES.length; form++) {
        const length = WINDOW_BYTES[form]!;
        if (!mayEndInWindow(record.bytes, start, end, length)) continue;
        if (reading.read(start, (reader.end = end - length)) === NO_REASON) return NO_REASON;
      }
      // Without any schemas, the key was only tried as JSON.
      return reading.isJsonOnly && record.hasHeaders() && reading.namesSchema(start, end) ? UNKNOWN_SCHEMA : whole;
    },
  };
  return reader;
}
