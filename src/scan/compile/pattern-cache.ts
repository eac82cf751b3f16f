/**
 * One worker's LRU cache of compiled regex patterns (docs/contract/scan-protocol.md §4).
 *
 * A filter needs its patterns once to be checked and again to run, and callers send the same filters over and over.
 * With this cache each pattern is compiled once. An evicted pattern stays alive as long as a program uses it.
 */
import { PATTERNS_PER_WORKER_MAX } from '../../core/limits/limits.js';
import type { CompiledRegex, RegexEngine } from '../../filter/text/regex.js';

export class PatternCache implements RegexEngine {
  private readonly engine: RegexEngine;
  private readonly kept = new Map<string, CompiledRegex>();

  constructor(engine: RegexEngine) {
    this.engine = engine;
  }

  /** Returns the compiled pattern. Throws what the engine throws; failures aren't cached. */
  compile(pattern: string, caseInsensitive: boolean): CompiledRegex {
    const key = patternKey(pattern, caseInsensitive);
    const known = this.kept.get(key);
    const compiled = known ?? this.engine.compile(pattern, caseInsensitive);
    // A map keeps insertion order: taking out and putting back makes this the most recently used.
    this.kept.delete(key);
    this.kept.set(key, compiled);
    if (this.kept.size > PATTERNS_PER_WORKER_MAX) this.kept.delete(this.kept.keys().next().value!);
    return compiled;
  }

  /** Patterns kept now. */
  get size(): number {
    return this.kept.size;
  }
}

/** Two patterns with the same key compile to the same thing. */
export function patternKey(pattern: string, caseInsensitive: boolean): string {
  return `${caseInsensitive ? 'i' : '-'}${pattern}`;
}
