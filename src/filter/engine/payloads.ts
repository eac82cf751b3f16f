/**
 * Sets up the payload walkers of a program: their paths, their schemas, and which filters share each one
 * (docs/contract/laser-filter.md §4).
 *
 * A payload is walked once per codec, however many filters read it. But filters of one codec can disagree on whether a
 * record is readable: they may allow other schema ids or deeper nesting, or ignore headers. Each such group gets its
 * own `SlotSource` on top of the shared walker.
 */
import type { SchemaFamily } from '../../codec/value.js';
import { needsSchema, type PlainCodec } from '../../core/codecs.js';
import { comparePaths, type Path, pathKey } from '../../core/path.js';
import { forEachLeaf, limitsFor, type LoweredFilter } from '../ir.js';
import { needleGateOf } from './needles.js';
import type { FamilySchema, ProgramDeps } from './deps.js';
import { LaidPaths } from './laid.js';
import { DeeperWalk, type PayloadReading, PlainWalk, SchemaReading, SchemaWalk, SmallerReading } from './reading.js';
import type { ProgramRecord } from './record.js';
import { SlotSource } from './source.js';

export interface Payload {
  readonly source: SlotSource;
  /** Slots by `pathKey`. */
  readonly slots: ReadonlyMap<string, number>;
  readonly laid: LaidPaths;
}

/** Filters with the same key read the payload from the same source. */
export function payloadKey({ codec, schemaRefs, payloadBytesMax, depthMax, heedsHeaders }: LoweredFilter): string {
  return `${codec} ${payloadBytesMax} ${depthMax} ${heedsHeaders} ${schemaRefs.join(' ')}`;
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
    const laid = new LaidPaths(readers);
    const read = needsSchema(codec)
      ? schemaReadings(codec, readers, paths, record, deps, schemas)
      : plainReadings(codec, readers, paths, record, deps, isGated);
    for (const reader of readers) {
      const key = payloadKey(reader);
      const contentType = reader.heedsHeaders ? codec : null;
      if (payloads.has(key)) continue;
      const { maxPayloadBytes } = limitsFor(reader, deps.limits);
      const reading =
        maxPayloadBytes < deps.limits.maxPayloadBytes
          ? new SmallerReading(record, read(reader), maxPayloadBytes)
          : read(reader);
      payloads.set(key, { source: new SlotSource(record, reading, contentType), slots, laid });
    }
  }
  return payloads;
}

/**
 * Sets up reading for a codec without schemas. A payload is walked once with the smallest depth limit of all filters.
 * It is walked again only if it nests deeper and some filter allows that.
 */
function plainReadings<Schema extends FamilySchema>(
  codec: PlainCodec,
  readers: readonly LoweredFilter[],
  paths: readonly Path[],
  record: ProgramRecord,
  deps: ProgramDeps<Schema>,
  isGated: boolean,
): (reader: LoweredFilter) => PayloadReading {
  const { maxPayloadBytes } = deps.limits;
  const depthOf = (reader: LoweredFilter): number => limitsFor(reader, deps.limits).maxDepth;
  const least = Math.min(...readers.map(depthOf));
  const gate = isGated ? needleGateOf(readers) : null;
  const walker = deps.makeWalker(codec, paths, { maxPayloadBytes, maxDepth: least }, gate);
  const walk = new PlainWalk(record, walker);
  const deeper = new Map<number, PayloadReading>();
  return (reader) => {
    const maxDepth = depthOf(reader);
    if (maxDepth === least) return walk;
    let reading = deeper.get(maxDepth);
    if (reading === undefined) {
      reading = new DeeperWalk(record, walk, deps.makeWalker(codec, paths, { maxPayloadBytes, maxDepth }, null));
      deeper.set(maxDepth, reading);
    }
    return reading;
  };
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
): (reader: LoweredFilter) => PayloadReading {
  const family: Schema[] = [];
  const places = new Map<number, number>();
  for (const id of new Set(readers.flatMap(({ schemaRefs }) => schemaRefs))) {
    const schema = schemas.get(id);
    if (schema === undefined) throw new Error(`no writer schema ${id} was given`);
    places.set(id, schema.family === codec ? family.push(schema) - 1 : -1);
  }
  const walks = new Map<string, SchemaWalk>();
  return (reader) => {
    const limits = limitsFor(reader, deps.limits);
    const key = `${limits.maxPayloadBytes} ${limits.maxDepth}`;
    let walk = walks.get(key);
    if (walk === undefined) {
      const walker = deps.makeSchemaWalker(codec, paths, limits, family);
      walks.set(key, (walk = new SchemaWalk(record, walker, limits.maxPayloadBytes, places)));
    }
    return new SchemaReading(walk, new Set(reader.schemaRefs));
  };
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
