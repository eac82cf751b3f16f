/**
 * Decides which needles the kernel searches for. The search itself is in `workers/kernel/needles.ts`.
 *
 * Each reader offers several *legs*: sets of needles of which a match must contain one. The rarest leg rules out the
 * most payloads, so from time to time a sample of payloads is searched for all needles and each reader's rarest leg is
 * chosen. The search is off until then, and whenever too few payloads lack the needles for it to pay. The choice may
 * outlive a scan, since it affects only speed, never results.
 *
 * Invariant: only the owner of the kernel's path region writes the table, and it loads both together.
 */
import type { Kernel } from '../../core/kernel.js';
import { NO_REASON } from '../../core/record/verdict.js';
import type { NeedleSearch } from '../walker.js';
import { needleTable, NEEDLES_MAX, seek } from './needle-table.js';

/** The most needles that are searched for. Each costs a search, and four cost half as much as extracting the values. */
const SEARCHED_NEEDLES_MAX = 4;
/** The number of payloads in a sample, and the number walked between samples. */
const SAMPLES = 64;
const WALKS_PER_SAMPLE = 16 * 1024;
/** The search is reviewed after this many payloads, and turned off unless half of them lacked the needles. */
const WALKS_PER_VERDICT = 256;

/** The needles of one leg, as a bit set. */
type Leg = number;

export class KernelNeedles {
  private readonly kernel: Kernel;
  private readonly table: Uint8Array;
  /** The legs of each reader. Empty if the search is never on. */
  private readonly choices: readonly (readonly Leg[])[];
  private readonly lacksNeedlesReason: number;
  /** The needles found in each payload of the current sample. */
  private readonly samples = new Int32Array(SAMPLES);
  private sampled = 0;
  /** Payloads walked since the last sample, and since the last review. */
  private walksSinceSample = 0;
  private walks = 0;
  private walksWithoutNeedles = 0;
  private isOn = false;

  /** `search` is null for a program that has none. */
  constructor(kernel: Kernel, search: NeedleSearch | null) {
    this.kernel = kernel;
    this.lacksNeedlesReason = kernel.exports.LACKS_NEEDLES.value;
    const numbered = numberedLegs(search?.choices ?? []);
    this.choices = numbered?.choices ?? [];
    this.table = needleTable(numbered?.needles ?? [], search?.payloadBytesMax ?? 0);
  }

  /** Copies the table into the kernel, replacing that of any other program. */
  load(): void {
    const { buffer, exports } = this.kernel;
    new Uint8Array(buffer, exports.NEEDLES_AT.value, exports.NEEDLES_BYTES.value).set(this.table);
  }

  /** Must be called whenever the kernel has walked `count` payloads starting at row `first`. */
  noteWalked(first: number, count: number): void {
    if (this.choices.length === 0) return;
    if (this.sampled < SAMPLES) {
      this.sample(first, count);
      return;
    }
    if (this.isOn) this.judge(first, count);
    this.walksSinceSample += count;
    if (this.walksSinceSample >= WALKS_PER_SAMPLE) this.sampled = 0;
  }

  private sample(first: number, count: number): void {
    const { exports, frames } = this.kernel;
    for (let row = first; row < first + count && this.sampled < SAMPLES; row++) {
      const reason = frames.payloadReasons[row]!;
      const isValid = reason === NO_REASON || reason === this.lacksNeedlesReason;
      if (isValid) this.samples[this.sampled++] = exports.findNeedles(row);
    }
    if (this.sampled < SAMPLES) return;
    this.walksSinceSample = 0;
    this.choose();
  }

  /** Chooses each reader's rarest leg, provided that at least half the sample contains none of their needles. */
  private choose(): void {
    let chosen: Leg = 0;
    for (let reader = 0; reader < this.choices.length; reader++) {
      const legs = this.choices[reader]!;
      let rarest = legs[0]!;
      for (let at = 1; at < legs.length; at++) if (this.share(legs[at]!) < this.share(rarest)) rarest = legs[at]!;
      chosen |= rarest;
    }
    const isWorthIt = bitCount(chosen) <= SEARCHED_NEEDLES_MAX && this.share(chosen) * 2 <= SAMPLES;
    this.turn(isWorthIt ? chosen : 0);
  }

  /** Counts the sampled payloads that contain a needle of `leg`. */
  private share(leg: Leg): number {
    let count = 0;
    for (let at = 0; at < SAMPLES; at++) if ((this.samples[at]! & leg) !== 0) count += 1;
    return count;
  }

  private judge(first: number, count: number): void {
    const { payloadReasons } = this.kernel.frames;
    for (let row = first; row < first + count; row++)
      if (payloadReasons[row] === this.lacksNeedlesReason) this.walksWithoutNeedles += 1;
    this.walks += count;
    if (this.walks < WALKS_PER_VERDICT) return;
    if (this.walksWithoutNeedles * 2 < this.walks) this.turn(0);
    this.walks = 0;
    this.walksWithoutNeedles = 0;
  }

  /** Sets the needles to search for. 0 turns the search off. */
  private turn(needles: Leg): void {
    this.isOn = needles !== 0;
    this.walks = 0;
    this.walksWithoutNeedles = 0;
    seek(this.table, needles);
    this.load();
  }
}

/**
 * Numbers the distinct needles and turns legs into bit sets. Returns null if a reader has no leg that fits the table.
 */
function numberedLegs(
  choices: NeedleSearch['choices'],
): { readonly needles: readonly Uint8Array[]; readonly choices: readonly (readonly Leg[])[] } | null {
  const needles: Uint8Array[] = [];
  const numbers = new Map<string, number>();
  const numbered: Leg[][] = choices.map(() => []);
  const most = Math.max(0, ...choices.map((legs) => legs.length));
  // Every reader's first leg comes before anyone's second.
  for (let at = 0; at < most; at++) {
    for (const [reader, legs] of choices.entries()) {
      const leg = legs[at] ?? [];
      const keys = leg.map((needle) => needle.join());
      const unknown = new Set(keys.filter((key) => !numbers.has(key)));
      const fits = leg.length <= SEARCHED_NEEDLES_MAX && numbers.size + unknown.size <= NEEDLES_MAX;
      if (leg.length === 0 || !fits) continue;
      for (const [index, key] of keys.entries()) {
        if (!numbers.has(key)) numbers.set(key, needles.push(leg[index]!) - 1);
      }
      numbered[reader]!.push(keys.reduce((bits, key) => bits | (1 << numbers.get(key)!), 0));
    }
  }
  return numbered.every((legs) => legs.length > 0) ? { needles, choices: numbered } : null;
}

function bitCount(word: number): number {
  let count = 0;
  for (let rest = word; rest !== 0; rest &= rest - 1) count += 1;
  return count;
}
