/** Compares the kernel's search for probes with the obvious one, on texts of few letters. */
import { ANY_BYTE } from '../../../src/engine/filter/compiled/prefilter/payload-format.js';
import { clauseImage, prefilterImage } from '../../../src/engine/filter/compiled/prefilter/image.js';
import type { Wanted } from '../../../src/engine/filter/compiled/prefilter/clauses.js';
import { type Encoding, holdsSome, type Probe, probeOf } from '../../../src/engine/filter/compiled/prefilter/probes.js';
import { newKernel } from '../kernel.js';
import type { Seeded } from '../random/seeded.js';
import { some } from './documents.js';

const kernel = newKernel();
const NONE = new Uint8Array(0);
const HEAD = { depthMax: 0, payloadBytesMax: 2 ** 20, headerBytesMax: 0, headerClause: undefined, numberLengthMin: 1 };

/** Gives the kernel a prefilter with one clause, for all payloads. */
export function seekProbes(probes: readonly Probe[], encoding: Encoding, sample: Uint8Array = NONE): void {
  const clauses = [clauseImage(probes, encoding, sample)];
  kernel.usePrefilter({
    image: prefilterImage(HEAD, [{ names: NONE, prefix: NONE, allows: ANY_BYTE, clauses, encoding: 'text' }]),
  });
}

/** The payload stands between two copies of `around`. */
export function isRuledOut(payload: Uint8Array, around: Uint8Array = NONE): boolean {
  const { readBuffer, frames, exports } = kernel;
  readBuffer.set(Buffer.concat([around, payload, around]));
  // One of two rows may be let through as a sample.
  frames.payloadStarts.fill(around.length, 0, 2);
  frames.payloadEnds.fill(around.length + payload.length, 0, 2);
  frames.frameEnds.fill(around.length + payload.length, 0, 2);
  frames.marks.fill(0, 0, 2);
  exports.siftRows(2);
  return frames.marks[0] !== 0 || frames.marks[1] !== 0;
}

export function wantedText(text: string, more: Partial<Wanted> = {}): Wanted {
  return { kind: 'text', text, isStart: false, isEnd: false, path: [], reads: [], ...more } as Wanted;
}

const WORDS = ['a', 'b', 'ab', 'aba', 'bab', 'aaab', 'é', 'ab'.repeat(8), `${'a'.repeat(31)}b`, `${'a'.repeat(40)}b`];
/** Broken payloads matter most here, because only for them the obvious search decides a verdict. */
const PARTS = [
  ['"', '"', ':', ' ', '\n', '"a":', '"b" : ', '"ab":"', 'A', 'B', 'null', 'n', 'true', ','],
  ['-', '0', '4', '5', '6', '.', '.9', '.99999999999999999999', 'e', 'E-1', '+', '1234567890123456'],
  ['\\', '\\u', '\\u0061', '\\u00E9', '\\u007a', '\0', '\x01', '\x02', '\x04', '\x7f', '_', '%P'],
].flat();

function randomWanted(random: Seeded): Wanted {
  const [text, key] = [random.pick(WORDS), random.pick(WORDS)];
  const [low, high] = random.pick([
    [5, 5],
    [5, Infinity],
    [-Infinity, -5],
    [-Infinity, 0],
    [5, 4],
  ]) as [number, number];
  const search = { from: 'search', texts: [text], ignoresCase: true, path: [], workMax: 1 } as const;
  return random.pick<Wanted>([
    wantedText(text),
    wantedText(text, { search }),
    wantedText(text, { isStart: true, isEnd: true, key }),
    wantedText(text, { isStart: true, key }),
    { kind: 'number', key: random.pick(['a', key]), low, high },
    { kind: 'key', key },
  ]);
}

/** Throws if the kernel rules out a payload in which the obvious search finds a probe. */
export function compareSearches(random: Seeded, clauses: number): { found: number; ruledOut: number } {
  const spread = { found: 0, ruledOut: 0 };
  const part = (): string =>
    random.chance(0.1) ? 'z'.repeat(random.below(70)) : random.pick(random.chance(0.25) ? WORDS : PARTS);
  const bytes = (): Buffer => Buffer.from(some(random, 12, part).join(''));
  for (let round = 0; round < clauses; round++) {
    const encoding = random.pick<Encoding>(['json', 'json', 'json', 'cbor', 'avro']);
    const probes = some(random, random.pick([1, 1, 3, 20]), () => probeOf(randomWanted(random), encoding) ?? []).flat();
    if (probes.length === 0) continue;
    seekProbes(probes, encoding, bytes());
    for (let turn = 0; turn < 50; turn++) {
      const [payload, around] = [Buffer.concat([bytes(), Buffer.from(random.pick(['', 'z']))]), bytes()];
      if (payload.length === 0) continue;
      const isFound = holdsSome(probes, encoding, payload);
      spread.found += Number(isFound);
      if (!isRuledOut(payload, around)) continue;
      spread.ruledOut += 1;
      const texts = JSON.stringify([String(payload), String(around)]);
      if (isFound) throw new Error(`${encoding}: ruled out (payload, around) ${texts}, for ${shown(probes)}`);
    }
  }
  return spread;
}

function shown(probes: readonly Probe[]): string {
  return JSON.stringify(probes, (_, value) => (value instanceof Uint8Array ? String(Buffer.from(value)) : value));
}
