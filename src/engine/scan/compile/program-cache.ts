/**
 * One worker's cache of programs (lists of filters, compiled together). Scans and the Kafka proxy share its memory.
 *
 * Most programs of scans are never used again, because their list of filters has changed. So new programs are limited
 * to a small share of the memory. A program that is needed again after eviction becomes "established", and may use all
 * of the memory. Programs that fit into the cache together are thus built at most twice, while outdated versions of a
 * list stay within the small share.
 */
import {
  EVICTED_KEYS_MAX,
  NEW_PROGRAMS_SHARE,
  PROGRAMS_BYTES_MAX,
  SCANS_CACHED_MAX,
} from '../../../core/limits/compiled-limits.js';
import { SHARED_TOPICS_MAX } from '../../../core/limits/fetch-filter-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { Steps } from '../../../core/steps.js';

/** How many of a cached program's filters are sampled. A new list that has most of them supersedes the program. */
const SAMPLE_SIZE = 16;

interface Entry<Program> {
  readonly key: string;
  readonly program: Program;
  readonly bytes: number;
  /** Keys of some of its filters. Empty for the proxy, which names the programs that it replaces. */
  readonly sample: readonly string[];
  /** True if it isn't limited to the share of new programs. */
  readonly isEstablished: boolean;
  /** True if a newer program has most of its filters, and this one hasn't been used since. */
  isSuperseded: boolean;
  /** The value of `uses` at its last use. */
  lastUse: number;
}

type Entries<Program> = Map<string, Entry<Program>>;

export class ProgramCache<ScanProgram, FetchProgram> {
  private readonly scans: Entries<ScanProgram> = new Map();
  private readonly fetches: Entries<FetchProgram> = new Map();
  private readonly evictedScans = new RecentlyUsed<true>(EVICTED_KEYS_MAX, Infinity);
  private uses = 0;
  private usesAtSweep = 0;
  private readonly bytesMax: number;

  constructor(bytesMax: number = PROGRAMS_BYTES_MAX) {
    this.bytesMax = bytesMax;
  }

  getScan(key: string): ScanProgram | undefined {
    return this.use(this.scans.get(key));
  }

  getFetch(key: string): FetchProgram | undefined {
    return this.use(this.fetches.get(key));
  }

  /**
   * Makes room for `bytes` before it runs `link`, so that the heap needn't hold the evicted programs too. It makes room
   * again afterwards, because other programs may have come during a pause.
   */
  *addScan(key: string, filterKeys: readonly string[], bytes: number, link: Steps<ScanProgram>): Steps<ScanProgram> {
    // A program that returns after eviction is established, and doesn't supersede other programs.
    const isEstablished = this.evictedScans.has(key) || this.supersede(filterKeys);
    const makeRoom = (): void => {
      const inSmallShare = [...this.scans.values()].filter((entry) => !entry.isEstablished || entry.isSuperseded);
      this.evict(inSmallShare, Infinity, this.bytesMax * NEW_PROGRAMS_SHARE - (isEstablished ? 0 : bytes));
      this.makeRoom(this.scans, SCANS_CACHED_MAX, bytes);
    };
    makeRoom();
    const step = Math.ceil(filterKeys.length / SAMPLE_SIZE);
    const sample = filterKeys.filter((_key, i) => i % step === 0);
    const program = yield* link;
    makeRoom();
    this.scans.set(key, { key, program, bytes, sample, isEstablished, isSuperseded: false, lastUse: ++this.uses });
    return program;
  }

  /** Like `addScan`. A round of fetches uses all programs in turn, so each is established from the start. */
  *addFetch(key: string, bytes: number, link: Steps<FetchProgram>): Steps<FetchProgram> {
    this.makeRoom(this.fetches, SHARED_TOPICS_MAX, bytes);
    const program = yield* link;
    this.makeRoom(this.fetches, SHARED_TOPICS_MAX, bytes);
    const lastUse = ++this.uses;
    this.fetches.set(key, { key, program, bytes, sample: [], isEstablished: true, isSuperseded: false, lastUse });
    return program;
  }

  deleteFetch(key: string): void {
    this.fetches.delete(key);
  }

  /** Drops the programs that nobody has used since the last call. */
  dropUnused(): void {
    for (const entries of [this.scans, this.fetches])
      for (const { key, lastUse } of entries.values()) if (lastUse <= this.usesAtSweep) entries.delete(key);
    this.usesAtSweep = this.uses;
  }

  private use<Program>(entry: Entry<Program> | undefined): Program | undefined {
    if (entry === undefined) return undefined;
    entry.lastUse = ++this.uses;
    entry.isSuperseded = false;
    return entry.program;
  }

  /** Marks programs with mostly the same filters as superseded. Returns true if one of them was established. */
  private supersede(filterKeys: readonly string[]): boolean {
    const listed = new Set(filterKeys);
    let wasEstablished = false;
    for (const entry of this.scans.values()) {
      if (entry.isSuperseded) continue;
      entry.isSuperseded = 2 * entry.sample.filter((key) => listed.has(key)).length > entry.sample.length;
      wasEstablished ||= entry.isSuperseded && entry.isEstablished;
    }
    return wasEstablished;
  }

  private makeRoom(entries: Entries<unknown>, countMax: number, bytes: number): void {
    if (entries.size >= countMax) this.evict([...entries.values()], countMax - 1, Infinity);
    this.evict([...this.scans.values(), ...this.fetches.values()], Infinity, this.bytesMax - bytes);
  }

  /** Evicts until the rest of `entries` is within both bounds: superseded ones first, then the least recently used. */
  private evict(entries: readonly Entry<unknown>[], countMax: number, bytesMax: number): void {
    let count = entries.length;
    let bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0);
    const fits = (): boolean => count <= countMax && bytes <= bytesMax;
    if (fits()) return;
    for (const entry of entries.toSorted((a, b) => +b.isSuperseded - +a.isSuperseded || a.lastUse - b.lastUse)) {
      const isOfScan = this.scans.get(entry.key) === entry;
      (isOfScan ? this.scans : this.fetches).delete(entry.key);
      if (isOfScan) this.evictedScans.set(entry.key, true, 0);
      count -= 1;
      bytes -= entry.bytes;
      if (fits()) return;
    }
  }
}
