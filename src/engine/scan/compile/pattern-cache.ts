/**
 * One worker's compiled patterns. A filter needs its patterns once for its check and again to run, and callers send
 * the same filters over and over. An evicted pattern lives as long as a program uses it.
 */
import { PATTERNS_PER_WORKER_MAX } from '../../../core/limits/limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { CompiledRegex, RegexEngine } from '../../filter/text/regex.js';

/** About 40 patterns. To compile an ordinary one again takes a few milliseconds. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

export class PatternCache implements RegexEngine {
  private readonly engine: RegexEngine;
  private readonly kept = new RecentlyUsed<CompiledRegex>(PATTERNS_PER_WORKER_MAX, Infinity);
  /** Finds trimmed patterns that a program still has. Otherwise each further program would get its own copies. */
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

  /** Call this between programs. A weak reference holds its pattern until the task ends, so this bounds how many. */
  trim(): void {
    for (const key of this.kept.keys()) {
      if (this.kept.totalWeight <= KEPT_BYTES_MAX) return;
      this.trimmed.set(key, new WeakRef(this.kept.get(key)!), 0);
      this.kept.delete(key);
    }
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
