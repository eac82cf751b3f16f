/**
 * Compares the kernel's JSON shape cache with the plain decoder, through a walker and through a prefilter.
 *
 * Several programs take turns in one kernel, and each reads the records of several producers. A damaged record is written
 * over its intact form, whose shape has just been learnt, so a read past its end would find just what it expects.
 */
import { decodeJson } from '../../../src/engine/codec/json/decode.js';
import { JsonKernelWalker } from '../../../src/engine/codec/json/kernel-walker.js';
import type { DecoderLimits } from '../../../src/engine/codec/walker.js';
import type { Kernel, Prefilter } from '../../../src/core/kernel.js';
import { comparePaths, type Path } from '../../../src/core/record/path.js';
import { SLOT_ARRAY, SLOT_OBJECT, SLOT_STRING, SLOT_STRING_ESCAPED } from '../../../src/core/record/slots.js';
import { clauseImage, prefilterImage } from '../../../src/engine/filter/compiled/prefilter/image.js';
import { ANY_BYTE } from '../../../src/engine/filter/compiled/prefilter/payload-format.js';
import { newKernel } from '../kernel.js';
import { ANY_DOCUMENT, randomJson } from '../random/random-json.js';
import { damageRecord, LONG_KEYS, type Producer, randomProducer } from '../random/random-shapes.js';
import { Seeded } from '../random/seeded.js';
import { beginWatched, endWatched } from '../watchdog.js';
import { compareWithDecoded, RANDOM_PATHS, spellBytes } from './walker-comparison.js';

const NO_BYTES = new Uint8Array(0);
const BACKSLASH = 0x5c;
const PAYLOAD_AT = 64;
const PATHS: readonly Path[] = [
  ...RANDOM_PATHS,
  ['Aa'],
  ['BB', 'a'],
  ['a', 1],
  ['b', 0, 'a'],
  ['b', 2, 'b'],
  [2, 0],
  ...LONG_KEYS.map((key) => [key]),
];

/** No record has this text, but the escape of an `a` could hide it. */
const PROBE = { bytes: Buffer.from('a@b@c@'), characters: 'a' };
const HIDING_ESCAPE = '\\u0061';

/** A walker and a prefilter with the same limits, as a program has them. */
export class ShapeReader {
  /** How many payloads the fast path has answered for the walker, and for the prefilter. */
  walkerHits = 0;
  prefilterHits = 0;
  private readonly kernel: Kernel;
  private readonly paths: readonly Path[];
  private readonly limits: DecoderLimits;
  private readonly walker: JsonKernelWalker;
  private readonly prefilter: Prefilter;
  private records = 0;

  constructor(kernel: Kernel, paths: readonly Path[], maxDepth = 64) {
    this.kernel = kernel;
    this.paths = paths.toSorted(comparePaths);
    this.limits = { maxPayloadBytes: 1 << 22, maxDepth };
    this.walker = new JsonKernelWalker(kernel, this.paths, this.limits);
    const head = { depthMax: maxDepth, payloadBytesMax: 1 << 22, headerBytesMax: 0, numberLengthMin: 1 };
    const clauses = [clauseImage([PROBE], 'json', NO_BYTES)];
    const format = { names: NO_BYTES, prefix: NO_BYTES, allows: ANY_BYTE, clauses, encoding: 'json' as const };
    this.prefilter = { image: prefilterImage({ ...head, headerClause: undefined }, [format]) };
  }

  /** Returns whether the payload is valid. Throws if the walker or the prefilter disagrees with the decoder. */
  check(payload: Uint8Array): boolean {
    const { kernel, walker, paths } = this;
    const decoded = decodeJson(payload, this.limits);
    const end = PAYLOAD_AT + payload.length;
    kernel.readBuffer.set(payload, PAYLOAD_AT);
    beginWatched('kernel', payload);
    try {
      kernel.tape.beginFor(this, this.records++);
      compareWithDecoded(walker, paths, kernel.readBuffer, PAYLOAD_AT, end, decoded, kernel.tape);
      if (decoded.ok) this.checkRanges();
      const text = Buffer.from(payload).toString('latin1');
      const mayBeRuledOut = decoded.ok && /^[[{]/.test(text) && !text.includes(HIDING_ESCAPE);
      if (this.isRuledOut(end) !== mayBeRuledOut) throw new Error(`the prefilter should say ${mayBeRuledOut}`);
    } catch (thrown) {
      const given = `${spellBytes(payload)} with the paths ${JSON.stringify(paths)}`;
      throw new Error(`${(thrown as Error).message}: ${given}`, { cause: thrown });
    } finally {
      endWatched();
    }
    this.walkerHits = kernel.walkerShapes.hits;
    this.prefilterHits = kernel.prefilterShapes.hits;
    return decoded.ok;
  }

  /** Checks what the values don't show: where a container ends, and that only a string with an escape is marked so. */
  private checkRanges(): void {
    const { kinds, starts, ends, count } = this.walker.slots;
    for (let slot = 0; slot < count; slot++) {
      const kind = kinds[slot]!;
      if (kind < SLOT_STRING) continue;
      const bytes = this.kernel.readBuffer.subarray(starts[slot], ends[slot]);
      const isRight =
        kind === SLOT_ARRAY || kind === SLOT_OBJECT
          ? bytes.at(-1) === bytes[0]! + 2 && decodeJson(bytes, this.limits).ok
          : bytes.includes(BACKSLASH) === (kind === SLOT_STRING_ESCAPED);
      if (!isRight) throw new Error(`a wrong range or kind at ${JSON.stringify(this.paths[slot])}`);
    }
  }

  private isRuledOut(end: number): boolean {
    const { frames, exports } = this.kernel;
    this.kernel.usePrefilter(this.prefilter);
    frames.payloadStarts[0] = PAYLOAD_AT;
    frames.payloadEnds[0] = frames.frameEnds[0] = end;
    frames.marks[0] = 0;
    exports.siftRows(1);
    return frames.marks[0] !== 0;
  }
}

export interface ShapeCounts {
  records: number;
  valid: number;
  walkerHits: number;
  prefilterHits: number;
}

/** Checks at least so many records. Throws at the first difference. */
export function runShapeDifferential(seed: number, records: number): ShapeCounts {
  const random = new Seeded(seed);
  const kernel = newKernel();
  const counts: ShapeCounts = { records: 0, valid: 0, walkerHits: 0, prefilterHits: 0 };
  const anyDocument: Producer = () => randomJson(random, ANY_DOCUMENT);
  while (counts.records < records) {
    const readers = [0, 0.1, 0.6].map((share) => {
      const paths = PATHS.filter(() => random.chance(share));
      return new ShapeReader(kernel, paths, random.pick([1, 2, 3, 64, 64, 64, 64, 64]));
    });
    const producers = [randomProducer(random), randomProducer(random), randomProducer(random)];
    for (let turn = 0; turn < 30; turn++) {
      const reader = random.pick(readers);
      const producer = random.chance(0.1) ? anyDocument : random.pick(producers);
      for (let run = 0; run < 3; run++) {
        const intact = Buffer.from(producer());
        for (const payload of [intact, ...Array.from({ length: 4 }, () => damageRecord(random, intact))]) {
          kernel.readBuffer.set(intact, PAYLOAD_AT);
          counts.valid += Number(reader.check(payload));
          counts.records += 1;
        }
      }
    }
    for (const { walkerHits, prefilterHits } of readers) {
      counts.walkerHits += walkerHits;
      counts.prefilterHits += prefilterHits;
    }
  }
  return counts;
}
