/**
 * Reads the payload of the current record for all filters (docs/contract/laser-filter.md §4 gives the order of the
 * checks).
 *
 * A payload is walked once per codec, however many filters read it. But filters of one codec can disagree on whether a
 * record is readable: they may allow other schema ids, sizes or depths, or ignore headers. Each such group gets its own
 * `SlotSource` on the same slots. Only limits that a walker has to check itself can cost another walk.
 */
import type { SchemaFamily } from '../../codec/value.js';
import type { NeedleGate, PayloadWalker, RowJudge, SchemaWalker } from '../../codec/walker.js';
import { needsSchema, type PlainCodec } from '../../core/codecs.js';
import { comparePaths, type Path, pathKey } from '../../core/path.js';
import { SLOT_ARRAY, SLOT_MISSING, SLOT_OBJECT, type Slots } from '../../core/slots.js';
import type { ValueTape } from '../../core/value-tape.js';
import {
  MISSING_SCHEMA,
  NO_REASON,
  type Reason,
  SCHEMA_MISMATCH,
  SCHEMA_NOT_ALLOWED,
  TOO_DEEP,
  TOO_LARGE,
} from '../../core/verdict.js';
import { forEachLeaf, limitsFor, type LoweredFilter, readsLeniently } from '../ir.js';
import type { FamilySchema, ProgramDeps } from './deps.js';
import { needleGateOf } from './needles.js';
import { NO_NEEDLES, type ProgramRecord, type Reading, SlotSource, Texts } from './record.js';

export interface Payload {
  readonly source: SlotSource;
  /** Slots by `pathKey`. */
  readonly slots: ReadonlyMap<string, number>;
  readonly values: PayloadValues;
}

/** Filters with the same key read the payload from the same source. */
export function payloadKey(filter: LoweredFilter): string {
  const { codec, schemaRefs, payloadBytesMax, depthMax, heedsHeaders } = filter;
  return `${codec} ${payloadBytesMax} ${depthMax} ${heedsHeaders} ${readsLeniently(filter)} ${schemaRefs.join(' ')}`;
}

/** Returns one source per `payloadKey`. The filters of a codec share a walker over the union of their paths. */
export function payloadSources<Schema extends FamilySchema>(
  filters: readonly LoweredFilter[],
  record: ProgramRecord,
  deps: ProgramDeps<Schema>,
  schemas: ReadonlyMap<number, Schema>,
  isGated: boolean,
): ReadonlyMap<string, Payload> {
  const payloads = new Map<string, Payload>();
  for (const codec of new Set(filters.map((filter) => filter.codec))) {
    if (codec === 'headers_only') continue;
    const readers = filters.filter((filter) => filter.codec === codec);
    const paths = wantedPaths(readers);
    const slots = new Map(paths.map((path, slot) => [pathKey(path), slot]));
    const { values, readingOf } = needsSchema(codec)
      ? schemaReadings(codec, readers, paths, record, deps, schemas)
      : plainReadings(codec, readers, paths, record, deps, isGated);
    for (const reader of readers) {
      const key = payloadKey(reader);
      const contentType = reader.heedsHeaders ? codec : null;
      if (payloads.has(key)) continue;
      const source = new SlotSource(values.slots, values.texts, readingOf(reader), contentType);
      payloads.set(key, { source, slots, values });
    }
  }
  return payloads;
}

/** A walker, with the serial number of the last record that it walked and the result. */
interface Walk<Walker extends PayloadWalker = PayloadWalker> {
  readonly walker: Walker;
  serial: number;
  reason: Reason;
}

function walkBy<Walker extends PayloadWalker>(walker: Walker): Walk<Walker> {
  return { walker, serial: 0, reason: NO_REASON };
}

/**
 * The values of the payload in one codec, whichever of the codec's walkers found them.
 *
 * These walkers differ only in their limits, so all that succeed find the same values. But they may share the kernel's
 * memory, so any walk can spoil what the one before it left. Therefore the last walker that succeeded holds the values,
 * and walks again if another one fails after it. A record costs at most two walks per walker.
 *
 * Invariant: after the first success on a record, `slots`, `texts` and `lay` work until the next record begins.
 */
export class PayloadValues {
  readonly slots: Slots;
  readonly texts: Texts;
  /** That of the walker that reads every payload first. */
  readonly rowJudge: RowJudge | undefined;
  private readonly record: ProgramRecord;
  private readonly tape: ValueTape;
  /** The walker that holds the values, and the serial number of their record. */
  private holder: PayloadWalker;
  private serial = 0;

  /** Leaves read the slots of `first`. */
  constructor(record: ProgramRecord, tape: ValueTape, first: PayloadWalker) {
    this.slots = first.slots;
    this.texts = new Texts(record, first);
    this.rowJudge = first.rowJudge;
    this.record = record;
    this.tape = tape;
    this.holder = first;
  }

  /** Returns the result of `walk` on the current record. Only the first call for a record does any work. */
  read(walk: Walk): Reason {
    const { record } = this;
    if (walk.serial === record.serial) return walk.reason;
    const wasHeld = this.serial === record.serial;
    walk.serial = record.serial;
    walk.reason = this.fill(walk.walker);
    if (wasHeld) {
      if (walk.reason !== NO_REASON) this.fill(this.holder);
      // Escaped text on the tape belongs to an earlier walk.
      this.tape.clear();
    }
    return walk.reason;
  }

  /** Appends the value in `slot` to the tape. Appends nothing if it is missing. */
  lay(slot: number): void {
    const { slots, tape } = this;
    const index = slots.base + slot;
    const kind = slots.kinds[index];
    if (kind === SLOT_ARRAY || kind === SLOT_OBJECT) this.holder.lay(tape, this.record.bytes, slot);
    else if (kind !== SLOT_MISSING) tape.addScalar(slots, index);
  }

  private fill(walker: PayloadWalker): Reason {
    const { record, slots } = this;
    const reason = walker.walk(record.bytes, record.payloadStart, record.payloadEnd);
    if (reason !== NO_REASON) return reason;
    this.serial = record.serial;
    if (walker !== this.holder) this.holder = this.texts.walker = walker;
    if (walker.slots !== slots) slots.takeRow(walker.slots);
    return NO_REASON;
  }
}

interface CodecReadings {
  readonly values: PayloadValues;
  readonly readingOf: (reader: LoweredFilter) => Reading;
}

/**
 * Sets up reading for a codec without schemas. A payload is walked once with the smallest depth limit and the
 * strictest rules of all filters. It is walked again only if that fails and some filter allows more.
 */
function plainReadings<Schema extends FamilySchema>(
  codec: PlainCodec,
  readers: readonly LoweredFilter[],
  paths: readonly Path[],
  record: ProgramRecord,
  deps: ProgramDeps<Schema>,
  isGated: boolean,
): CodecReadings {
  const depths = new Set(readers.map((reader) => limitsFor(reader, deps.limits).maxDepth));
  const least = Math.min(...depths);
  const areAllLenient = readers.every(readsLeniently);
  const walks = new Map<string, Walk>();
  const walkOf = (maxDepth: number, isLenient: boolean, gate: NeedleGate | null = null): Walk => {
    const key = `${maxDepth} ${isLenient}`;
    const limits = { maxPayloadBytes: deps.limits.maxPayloadBytes, maxDepth, ...(isLenient && { isLenient }) };
    if (!walks.has(key)) walks.set(key, walkBy(deps.makeWalker(codec, paths, limits, gate)));
    return walks.get(key)!;
  };
  const first = walkOf(least, areAllLenient, isGated ? needleGateOf(readers) : null);
  const values = new PayloadValues(record, deps.tape, first.walker);
  const readingOf = (reader: LoweredFilter): Reading => {
    const { maxPayloadBytes, maxDepth } = limitsFor(reader, deps.limits);
    const own = walkOf(maxDepth, readsLeniently(reader));
    const hasOtherRules = readsLeniently(reader) !== areAllLenient;
    return () => {
      if (record.payloadEnd - record.payloadStart > maxPayloadBytes) return TOO_LARGE;
      const reason = values.read(first);
      if (reason === TOO_DEEP || (hasOtherRules && reason !== NO_REASON)) return values.read(own);
      return reason === NO_REASON && first.walker.isBarren ? NO_NEEDLES : reason;
    };
  };
  return { values, readingOf };
}

/**
 * Sets up reading for a codec with schemas. Filters with the same limits share a walker, which knows all their schemas.
 * A smaller size limit needs its own walker, because it also limits the number of values, and Avro values can take zero
 * bytes.
 */
function schemaReadings<Schema extends FamilySchema>(
  codec: SchemaFamily,
  readers: readonly LoweredFilter[],
  paths: readonly Path[],
  record: ProgramRecord,
  deps: ProgramDeps<Schema>,
  schemas: ReadonlyMap<number, Schema>,
): CodecReadings {
  const family: Schema[] = [];
  // The index of each schema id in `family`, or −1 if the schema belongs to another codec.
  const places = new Map<number, number>();
  for (const id of new Set(readers.flatMap(({ schemaRefs }) => schemaRefs))) {
    const schema = schemas.get(id);
    if (schema === undefined) throw new Error(`no writer schema ${id} was given`);
    places.set(id, schema.family === codec ? family.push(schema) - 1 : -1);
  }
  const walks = new Map<string, Walk<SchemaWalker>>();
  const walkOf = (reader: LoweredFilter): Walk<SchemaWalker> => {
    const limits = limitsFor(reader, deps.limits);
    const key = `${limits.maxPayloadBytes} ${limits.maxDepth} ${limits.isLenient}`;
    if (!walks.has(key)) walks.set(key, walkBy(deps.makeSchemaWalker(codec, paths, limits, family)));
    return walks.get(key)!;
  };
  const values = new PayloadValues(record, deps.tape, walkOf(readers[0]!).walker);
  const readingOf = (reader: LoweredFilter): Reading => {
    const { maxPayloadBytes } = limitsFor(reader, deps.limits);
    const allowed = new Map(reader.schemaRefs.map((id) => [id, places.get(id)!]));
    const walk = walkOf(reader);
    return () => {
      if (record.payloadEnd - record.payloadStart > maxPayloadBytes) return TOO_LARGE;
      const id = record.schemaId;
      if (id < 0) return MISSING_SCHEMA;
      const place = allowed.get(id);
      if (place === undefined) return SCHEMA_NOT_ALLOWED;
      if (place < 0) return SCHEMA_MISMATCH;
      if (walk.serial !== record.serial) walk.walker.chooseSchema(place);
      return values.read(walk);
    };
  };
  return { values, readingOf };
}

function wantedPaths(filters: readonly LoweredFilter[]): Path[] {
  const paths: Path[] = [];
  for (const { root } of filters) {
    forEachLeaf(root, ({ node, source }) => {
      if (node !== 'constant' && (source.from === 'payload' || source.from === 'within')) paths.push(source.path);
    });
  }
  paths.sort(comparePaths);
  return paths.filter((path, index) => index === 0 || comparePaths(paths[index - 1]!, path) !== 0);
}
