/** Works out how much of all its inputs `winnow grep` has read, and how long the rest will take. */
import type { Input, TopicInput } from '../../input/list.js';

export type GrepInput = Input | TopicInput;

/** The speed is measured over this window, so a slow start or a cached part of a file soon stops counting. */
const RECENT_MS = 10_000;

/** No estimate is shown before this much progress or time. A slow start would predict minutes for a short search. */
const ENOUGH = { share: 0.05, ms: 3000 };

export class RunShare {
  /** The part of the whole that each input stands for. */
  private readonly parts = new Map<GrepInput, { readonly start: number; readonly weight: number }>();
  private total = 0;
  private readonly samples: { readonly atMs: number; readonly share: number }[] = [];

  /** Files are weighted by size. A log's size isn't known in advance, so with any log all inputs weigh the same. */
  constructor(inputs: readonly GrepInput[]) {
    const readable = inputs.filter(({ kind }) => kind !== 'unreadable');
    const areFiles = readable.every(({ kind }) => kind === 'file');
    for (const input of readable) {
      const weight = areFiles && input.kind === 'file' ? Math.max(input.bytes, 1) : 1;
      this.parts.set(input, { start: this.total, weight });
      this.total += weight;
    }
  }

  /** Returns the share of the whole, if that much of `input` and all inputs before it were read. */
  at(input: GrepInput, share: number): number | undefined {
    const part = this.parts.get(input);
    return part && (part.start + part.weight * share) / this.total;
  }

  /** Records the overall progress, and estimates the time left. Undefined if there was too little recent progress. */
  leftMs(share: number, nowMs: number): number | undefined {
    const { samples } = this;
    // A search can start again, as `-c` does at a bad record.
    if (share < (samples.at(-1)?.share ?? 0)) samples.length = 0;
    samples.push({ atMs: nowMs, share });
    while (samples.length > 2 && samples[0]!.atMs < nowMs - RECENT_MS) samples.shift();
    const tookMs = nowMs - samples[0]!.atMs;
    const gained = share - samples[0]!.share;
    const isKnown = gained >= ENOUGH.share || (gained > 0 && tookMs >= ENOUGH.ms);
    return isKnown && share < 1 ? (tookMs * (1 - share)) / gained : undefined;
  }
}
