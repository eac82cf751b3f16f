/**
 * Reads the payload of the current record for all filters (docs/contract/codecs.md §1 gives the order of the
 * checks).
 *
 * A payload is walked (parsed) once per codec, however many filters read it. But filters of one codec can disagree on
 * whether it is readable: they may allow other schema ids, sizes or depths, or ignore headers. Each group gets its own
 * `SlotSource`. Only another schema, or rules and limits that a walker has to check itself, can cost another walk.
 * `auto` shares the walk and the slots of `json`, and copies the values of Avro and Protobuf into them.
 */
import type { PackedParts, SchemaFinder, ValueRead } from '../../codec/schema-source.js';
import { isHeaderCodec, needsSchema, type PlainCodec } from '../../../core/codecs.js';
import { compressionOf } from '../../../core/record/compression.js';
import { comparePaths, type Path, pathKey } from '../../../core/record/path.js';
import { PAYLOAD_SCHEMA_HEADERS, type SchemaHeaders } from '../../../core/record/schema-headers.js';
import { groupInSteps, mapInSteps, QUICK_ITEMS_PER_STEP, type Steps } from '../../../core/steps.js';
import { Slots } from '../../../core/record/slots.js';
import { NO_REASON, type Reason, TOO_DEEP, TOO_LARGE } from '../../../core/record/verdict.js';
import {
  celRulesOf,
  forEachLeaf,
  type Leaf,
  limitsFor,
  type LoweredFilter,
  mayBeCompressed,
  readsLeniently,
  readsSchemaReference,
  sourcesOf,
} from '../ir.js';
import { wholePacked } from '../term-packed.js';
import type { FamilySchema, ProgramDeps } from './deps.js';
import { payloadKey } from './payload-key.js';
import { isTypedWithoutSchema, PayloadValues, plainCodecOf, type Walk, walkBy, walkersKey } from './payload-values.js';
import { type ProgramRecord, SlotSource } from './record.js';
import { SchemaReading } from './schema-reading.js';
import { SchemaWalks } from './schema-walks.js';
import { ANY_BYTE, hasFormat, type PayloadFormat } from './prefilter/payload-format.js';

export interface Payload {
  readonly source: SlotSource;
  /** Slots by `pathKey`. */
  readonly slots: ReadonlyMap<string, number>;
  readonly values: PayloadValues;
  /** Knows the schema of the loaded payload. Null if the filters don't look for one. */
  readonly named: Pick<
    SchemaReading,
    'id' | 'findId' | 'typeName' | 'lacksSchemas' | 'writer' | 'someUnknownField'
  > | null;
  /** Returns null if the current record has no payload, is foreign, or has headers or a schema that can't be read. */
  format(): PayloadFormat | null;
  /** Returns the walk for the schema of a payload format. */
  walkOf(schema: FamilySchema): Walk | null;
  /** True if the payload is loaded, and has an encrypted field at the path that `read` names. */
  isEncrypted(read: ValueRead): boolean;
  /** True if the payload was read, and is compressed. */
  isCompressed(): boolean;
  /** Returns the parts that weren't unpacked: a Protobuf `Any`, say, or the whole payload if it is compressed. */
  packed(): PackedParts | undefined;
}

const COMPRESSED = wholePacked('the payload is compressed');

/** What the payload and key readers of one program share. */
export interface ReadingSetting<Schema extends FamilySchema> {
  readonly record: ProgramRecord;
  readonly deps: ProgramDeps<Schema>;
  readonly finder: SchemaFinder<Schema>;
  /** The slots of headers, by their keys. */
  readonly keySlots: ReadonlyMap<string, number>;
}

/** Returns one source per `payloadKey`. The filters of a codec share a walker over the union of their paths. */
export function* payloadSources<Schema extends FamilySchema>(
  filters: readonly LoweredFilter[],
  setting: ReadingSetting<Schema>,
): Steps<ReadonlyMap<string, Payload>> {
  const { record, deps, finder } = setting;
  const payloads = new Map<string, Payload>();
  const headers = slotsOfHeaders(PAYLOAD_SCHEMA_HEADERS, setting.keySlots);
  const hasAuto = filters.some(({ codec }) => codec === 'auto');
  for (const readers of (yield* groupInSteps(filters, walkersKey)).values()) {
    const codec = plainCodecOf(readers[0]!);
    if (codec === 'headers_only') continue;
    const paths = yield* wantedPaths(readers);
    const slots = new Map(paths.map((path, slot) => [pathKey(path), slot]));
    const mayUseCodec = (filter: LoweredFilter): boolean =>
      plainCodecOf(filter) === codec || (filter.codec === 'auto' && isHeaderCodec(codec));
    const isAlone = readers.length === filters.filter(mayUseCodec).length;
    // Filters with the same `payloadKey` have the same limits, so the first stands for all.
    const alike = yield* groupInSteps(readers, payloadKey);
    const firsts = Array.from(alike.values(), ([first]) => first!);
    const plain = needsSchema(codec) ? null : plainReadings(codec, firsts, paths, isAlone, setting);
    const readerGroups = Map.groupBy(firsts, (reader) => {
      const { maxPayloadBytes, maxDepth, isTyped, celRules, entryLists } = limitsFor(reader, deps.limits);
      return JSON.stringify([maxPayloadBytes, maxDepth, isTyped, celRules, entryLists, reader.readerSchema]);
    });
    for (const readerGroup of readerGroups.values()) {
      const limits = limitsFor(readerGroup[0]!, deps.limits);
      const walks = new SchemaWalks(
        readerGroup.flatMap((first) => alike.get(payloadKey(first))!),
        paths,
        limits,
        deps,
        finder,
      );
      // Groups can see different values, but their walkers share the kernel's slots. So each group keeps a copy.
      const shared = readerGroups.size === 1 && !hasAuto ? walks.first?.slots : undefined;
      const values = plain?.values ?? new PayloadValues(record, deps.tape, shared ?? new Slots(paths.length));
      for (const reader of readerGroup) {
        const key = payloadKey(reader);
        if (payloads.has(key)) continue;
        const readJson = plain?.readingOf(reader) ?? null;
        const parts = { record, finder, headers, isKey: false, values, walks, readJson };
        const named = readsSchemaReference(reader)
          ? new SchemaReading(reader, { ...parts, names: deps.makeNameReader(reader, finder) })
          : null;
        const isAuto = reader.codec === 'auto';
        /** The serial number of the last record whose payload was compressed. */
        let compressedSerial = 0;
        const reading = (): Reason => {
          const { payloadStart: start, payloadEnd: end } = record;
          if (end - start > limits.maxPayloadBytes) return TOO_LARGE;
          const inHeader = isAuto ? record.contentTypeName : undefined;
          const reason = isHeaderCodec(inHeader)
            ? named!.readWithoutSchema(walks.ofCodec(inHeader), start, end)
            : named === null
              ? readJson!(start, end)
              : named.read(start, end);
          if (mayBeCompressed(reader, reason) && compressionOf(record.bytes, start, end) !== undefined) {
            compressedSerial = record.serial;
            record.requireGuards();
          }
          return reason;
        };
        const contentType = reader.heedsHeaders ? (reader.codec as typeof codec) : null;
        const source = new SlotSource(values.slots, values.texts, reading, contentType, values);
        values.sources.push(source);
        const format = (): PayloadFormat | null => {
          const { bytes, payloadStart: datumStart, payloadEnd } = record;
          if (!record.hasHeaders() || source.isForeign) return null;
          const found = named === null ? { encoding: codec, datumStart, allows: ANY_BYTE } : named.format();
          // Under `auto`, the header may name another codec than the one that the payload's bytes suggest.
          const inHeader = isAuto ? record.contentTypeName : undefined;
          if (inHeader !== undefined && inHeader !== 'raw' && inHeader !== found?.encoding) return null;
          return found && hasFormat(found, bytes, payloadEnd) ? found : null;
        };
        const isEncrypted = (read: ValueRead): boolean =>
          source.isReady && !record.isPayloadNull && named?.encrypted?.(read) !== undefined;
        const isCompressed = (): boolean => compressedSerial === record.serial;
        const packed = (): PackedParts | undefined =>
          isCompressed() ? COMPRESSED : source.isReady && !record.isPayloadNull ? values.packed : undefined;
        const walkOf = (schema: Schema): Walk | null => walks.of(schema);
        payloads.set(key, { source, slots, values, named, format, walkOf, isEncrypted, isCompressed, packed });
      }
    }
  }
  return payloads;
}

export function slotsOfHeaders(
  { confluent, globalId, contentId, messageType }: SchemaHeaders<string>,
  keySlots: ReadonlyMap<string, number>,
): SchemaHeaders<number> {
  const slotOf = (key: string): number => keySlots.get(key) ?? -1;
  return {
    confluent: slotOf(confluent),
    globalId: slotOf(globalId),
    contentId: slotOf(contentId),
    messageType: slotOf(messageType),
  };
}

/**
 * Sets up reading for a codec without schemas. A payload is walked once with the smallest depth limit and the
 * strictest rules of all filters. It is walked again only if that fails and some filter allows more.
 *
 * Typed and plain readers of CBOR each have their own walk. Unless these readers are the codec's only ones (`isAlone`),
 * they keep a copy of the kernel's slots.
 */
function plainReadings<Schema extends FamilySchema>(
  codec: PlainCodec,
  readers: readonly LoweredFilter[],
  paths: readonly Path[],
  isAlone: boolean,
  { record, deps }: ReadingSetting<Schema>,
) {
  const depths = new Set(readers.map((reader) => limitsFor(reader, deps.limits).maxDepth));
  const least = Math.min(...depths);
  const areAllLenient = readers.every(readsLeniently);
  const typing = isTypedWithoutSchema(readers[0]!) && { isTyped: true, celRules: celRulesOf(readers[0]!) };
  const walks = new Map<string, Walk>();
  const walkOf = (maxDepth: number, isLenient: boolean): Walk => {
    const key = `${maxDepth} ${isLenient}`;
    // Of the readers of JSON, only `auto` is lenient.
    const rules = isLenient && { isLenient, ...(codec === 'json' && { isLenientJson: true }) };
    const limits = { maxPayloadBytes: deps.limits.maxPayloadBytes, maxDepth, ...rules, ...typing };
    return walks.getOrInsertComputed(key, () => walkBy(deps.makeWalker(codec, paths, limits)));
  };
  const first = walkOf(least, areAllLenient);
  const slots = isAlone ? first.walker.slots : new Slots(paths.length);
  const values = new PayloadValues(record, deps.tape, slots, first.walker);
  const readingOf = (reader: LoweredFilter) => {
    const { maxDepth } = limitsFor(reader, deps.limits);
    const own =
      maxDepth === least && readsLeniently(reader) === areAllLenient ? first : walkOf(maxDepth, readsLeniently(reader));
    const hasOtherRules = readsLeniently(reader) !== areAllLenient;
    return (start: number, end: number): Reason => {
      const reason = values.read(first, start, end);
      return reason === TOO_DEEP || (hasOtherRules && reason !== NO_REASON) ? values.read(own, start, end) : reason;
    };
  };
  return { values, readingOf };
}

function* wantedPaths(filters: readonly LoweredFilter[]): Steps<Path[]> {
  const paths = new Map<string, Path>();
  const gather = (leaf: Leaf): void => {
    if (leaf.node === 'constant') return;
    for (const source of sourcesOf(leaf)) if ('path' in source) paths.set(pathKey(source.path), source.path);
  };
  yield* mapInSteps(filters, ({ root }) => forEachLeaf(root, gather), QUICK_ITEMS_PER_STEP);
  return [...paths.values()].sort(comparePaths);
}
