/**
 * Keeps the state of the kernel's JSON shape cache for each walker or prefilter (docs/internals/architecture.md, "JSON
 * shapes"). A state is a few words: where its owner's shapes are in the cache, and whether the fast path is paused. It
 * lives as long as its owner. `workers/kernel/json/shapes/shapes.ts` defines the words.
 *
 * Invariant: a state is used with only one set of paths and one depth limit, which are those of its owner.
 */

/** The word that counts the payloads that the fast path has found valid. */
const HITS = 5;

/** The kernel's memory has room for one state here. This class swaps the owners' states in and out. */
export class ShapeStates {
  private readonly inKernel: Uint32Array;
  private readonly states = new WeakMap<object, Uint32Array>();
  /** The copy of the state that is in the kernel. It is outdated until another state is loaded. */
  private loaded: Uint32Array | undefined;

  constructor(buffer: ArrayBuffer, at: number, bytes: number) {
    this.inKernel = new Uint32Array(buffer, at, bytes / 4);
  }

  /** How many payloads the fast path has found valid for the owner that was loaded last, modulo 2^32. */
  get hits(): number {
    return this.inKernel[HITS]!;
  }

  /** Saves the state that is in the kernel, and puts that of `owner` there. */
  load(owner: object): void {
    let state = this.states.get(owner);
    if (state === undefined) this.states.set(owner, (state = new Uint32Array(this.inKernel.length)));
    if (state === this.loaded) return;
    this.loaded?.set(this.inKernel);
    this.inKernel.set(state);
    this.loaded = state;
  }
}
