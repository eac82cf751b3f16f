/**
 * One worker's cache of compiled regex patterns. A filter needs its patterns once for validation and again to run, and
 * callers send the same filters over and over. An evicted pattern lives as long as a program uses it.
 */
import { PATTERNS_PER_WORKER_MAX } from '../../../core/limits/limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { CompiledRegex, RegexEngine } from '../../filter/text/regex.js';

/** About 40 patterns. To compile an ordinary one again takes a few milliseconds. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

export class PatternCache implements RegexEngine {
  private readonly engine: RegexEngine;
  private readonly kept = new RecentlyUsed<CompiledRegex>(PATTERNS_PER_WORKER_MAX, Infinity);
  /** Weak references to patterns that `trim` evicted, so that new programs share those that are still in use. */
  private readonly trimmed = new RecentlyUsed<WeakRef<CompiledRegex>>(PATTERNS_PER_WORKER_MAX, Infinity);

  constructor(engine: RegexEngine) {
    this.engine = engine;
  }

  /** Returns the compiled pattern. Throws what the engine throws; failures aren't cached. */
  compile(pattern: string, caseInsensitive: boolean): CompiledRegex {
    const key = patternKey(pattern, caseInsensitive);
    const compiled =
      this.kept.get(key) ?? this.trimmed.get(key)?.deref() ?? this.engine.compile(pattern, caseInsensitive);
    this.kept.set(key, compiled, compiled.memoryBytes ?? 0);
    return compiled;
  }

  compileBriefly(pattern: string): CompiledRegex {
    return this.engine.compileBriefly(pattern);
  }

  /**
   * Evicts patterns down to `KEPT_BYTES_MAX`. Call it only between compiling programs: a new `WeakRef` keeps its
   * pattern alive until the current task ends, so trimming on every insert would pin too many patterns.
   */
  trim(): void {
    for (const key of this.kept.keys()) {
      if (this.kept.totalWeight <= KEPT_BYTES_MAX) return;
      this.trimmed.set(key, new WeakRef(this.kept.get(key)!), 0);
      this.kept.delete(key);
    }
  }

  /** The number of cached patterns, not counting those that `trim` evicted. */
  get size(): number {
    return this.kept.size;
  }
}

/** Two patterns with the same key compile to the same thing. */
export function patternKey(pattern: string, caseInsensitive: boolean): string {
  return `${caseInsensitive ? 'i' : '-'}${pattern}`;
}
