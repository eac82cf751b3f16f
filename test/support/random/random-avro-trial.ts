/**
 * Compares the adapter and the Avro kernel with the plain decoder. They must give the same reason, and the
 * same value at every requested path.
 */
import { isDeepStrictEqual } from 'node:util';
import { avroDecoder } from '../../../src/engine/codec/avro/decode.js';
import { AvroKernelWalker } from '../../../src/engine/codec/avro/kernel-walker.js';
import { type AvroSchema, compileAvro } from '../../../src/engine/codec/avro/schema.js';
import type { Decoded, PayloadDecoder, Value } from '../../../src/engine/codec/value.js';
import type { DecoderLimits, PayloadWalker, SchemaWalker } from '../../../src/engine/codec/walker.js';
import { comparePaths, type Path } from '../../../src/core/record/path.js';
import { SLOT_ARRAY, SLOT_OBJECT, type Slots } from '../../../src/core/record/slots.js';
import { NO_REASON, REASON_NAMES, type Reason } from '../../../src/core/record/verdict.js';
import { avroOnAdapter, kernel } from '../codec/binary-engines.js';
import { randomAvroDatum, randomAvroSchema } from './random-avro.js';
import type { Seeded } from './seeded.js';
import { slotValue, valueAt } from '../codec/slot-value.js';
import { placeAmid, SURROUNDINGS } from './surroundings.js';
import { compareTapes } from '../codec/tape-comparison.js';

const STEPS: readonly (string | number)[] = ['a', 'b', 'c', 'mode', 'k_1', 'é', '', '键🛰', 0, 1, 2];

/** Paths that random schemas may have, in order, each once; the root among them now and then. */
export function randomAvroPaths(random: Seeded): Path[] {
  const paths: Path[] = random.chance(0.3) ? [[]] : [];
  for (let count = random.below(12); count > 0; count--) {
    paths.push(Array.from({ length: 1 + random.below(4) }, () => random.pick(STEPS)));
  }
  const sorted = paths.sort(comparePaths);
  return sorted.filter((path, index) => index === 0 || comparePaths(sorted[index - 1]!, path) !== 0);
}

const HEX_MAX = 2000;

/**
 * Where payloads stand in the read buffer, so that words meet in each of their bytes; with room for what stands around.
 */
const PLACES = 23;
const placeIn = (turn: number) => 192 + (turn % PLACES);

export class AvroTrial {
  private readonly adapter: SchemaWalker;
  private readonly overKernel: AvroKernelWalker;
  private readonly paths: readonly Path[];
  private readonly limits: DecoderLimits;
  private readonly decoders: readonly PayloadDecoder[];
  /** One for all walkers, as a worker has. */
  private readonly tape = kernel.tape;
  private turn = 0;

  constructor(schemas: readonly AvroSchema[], paths: readonly Path[], limits: DecoderLimits) {
    this.adapter = avroOnAdapter(paths, limits, schemas);
    this.overKernel = new AvroKernelWalker(kernel, paths, limits, schemas);
    this.paths = paths;
    this.limits = limits;
    this.decoders = schemas.map(avroDecoder);
  }

  /**
   * Decodes `start`…`end`, and walks it with both walkers: where it stands, and in the kernel's read buffer between
   * bytes that mean something. Throws an `Error` where they differ.
   */
  check(bytes: Uint8Array, start = 0, end = bytes.length, schema = 0): Reason {
    this.tape.beginFor(this, this.turn);
    const payload = bytes.subarray(start, end);
    try {
      const decoded = this.decoders[schema]!(payload, this.limits);
      this.compare(this.adapter, bytes, start, end, schema, decoded);
      const place = placeIn(this.turn);
      const before = SURROUNDINGS[this.turn % SURROUNDINGS.length]!;
      const after = SURROUNDINGS[(this.turn * 7) % SURROUNDINGS.length]!;
      placeAmid(kernel.readBuffer, payload, place, before, after);
      this.compare(this.overKernel, kernel.readBuffer, place, place + payload.length, schema, decoded);
      this.turn++;
      return decoded.ok ? NO_REASON : decoded.reason;
    } catch (thrown) {
      const hex = Buffer.from(payload).toString('hex').slice(0, HEX_MAX);
      const about = JSON.stringify({ limits: this.limits, paths: this.paths });
      throw new Error(`${(thrown as Error).message}: ${hex} ${about}`, { cause: thrown });
    }
  }

  private compare(
    walker: SchemaWalker,
    bytes: Uint8Array,
    start: number,
    end: number,
    schema: number,
    decoded: Decoded,
  ): void {
    const name = walker === this.adapter ? 'adapter' : 'kernel';
    walker.chooseSchema(schema);
    const reason = walker.walk(bytes, start, end);
    const wanted = decoded.ok ? NO_REASON : decoded.reason;
    if (reason !== wanted) throw new Error(`${name} ${REASON_NAMES[reason]}, decoder ${REASON_NAMES[wanted]}`);
    if (!decoded.ok) return;
    for (const [slot, path] of this.paths.entries()) {
      const value = valueAt(decoded.value, path);
      const isResolved = holds(walker, walker.slots, slot, bytes, value);
      if (!isResolved) throw new Error(`${name} has another value at ${JSON.stringify(path)}`);
    }
    compareTapes(walker, this.paths, this.tape, bytes, decoded.value);
  }
}

function holds(walker: PayloadWalker, slots: Slots, slot: number, bytes: Uint8Array, value: Value | symbol): boolean {
  const kind = slots.kinds[slot];
  if (Array.isArray(value)) return kind === SLOT_ARRAY;
  if (value instanceof Map) return kind === SLOT_OBJECT;
  if (kind === SLOT_ARRAY || kind === SLOT_OBJECT) return false;
  // Object.is inside: −0 is told from 0, an integer from a double by its type.
  return isDeepStrictEqual(slotValue(walker, slots, slot, bytes), value);
}

const LIMITS: readonly DecoderLimits[] = [
  { maxPayloadBytes: 1 << 20, maxDepth: 64 },
  { maxPayloadBytes: 60, maxDepth: 3 },
  { maxPayloadBytes: 20, maxDepth: 5 },
  { maxPayloadBytes: 400, maxDepth: 0 },
];

/**
 * Some data each, in part damaged, of as many random schemas, read for random paths. Returns how often each reason was.
 */
export function runAvroTrials(random: Seeded, schemas: number): Map<Reason, number> {
  const seen = new Map<Reason, number>();
  for (let round = 0; round < schemas; round++) {
    const text = JSON.stringify(randomAvroSchema(random));
    const schema = compileAvro(text);
    const trial = new AvroTrial([schema], randomAvroPaths(random), random.pick(LIMITS));
    for (let turn = 0; turn < 10; turn++) {
      const bytes = Uint8Array.from(randomAvroDatum(random, schema.root));
      if (bytes.length > 0 && random.chance(0.4)) {
        bytes[random.below(bytes.length)] = random.pick([0, 1, 2, 0x7f, 0x80, 0xff, random.below(256)]);
      }
      const end = random.chance(0.1) ? random.below(bytes.length + 1) : bytes.length;
      try {
        const reason = trial.check(bytes, 0, end);
        seen.set(reason, (seen.get(reason) ?? 0) + 1);
      } catch (thrown) {
        throw new Error(`${(thrown as Error).message} ${text}`, { cause: thrown });
      }
    }
  }
  return seen;
}
