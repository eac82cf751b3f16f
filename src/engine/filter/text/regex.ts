/**
 * The interface of the regex engine: Rust's regex syntax and semantics, with searches in linear time
 * (docs/contract/laser-filter.md §3). The caller supplies the engine's WebAssembly module, so this folder does no I/O.
 */
import type { WorkBudget } from '../work-budget.js';

/** One pattern. It owns no WebAssembly memory: the engine caches its program, and compiles it again when needed. */
export interface CompiledRegex {
  /**
   * Searches the UTF-8 bytes `start`…`end` of `bytes`. The caller bounds the length. Returns undefined if `budget`
   * doesn't cover the search. The default is a whole budget.
   */
  search(bytes: Uint8Array, start: number, end: number, budget?: WorkBudget): boolean | undefined;
}

export interface RegexEngine {
  /** If set, the longest text that any pattern may be run on. Otherwise each has its own limit (`pattern-bound.ts`). */
  readonly subjectBytesMax?: number;
  /**
   * Compiles a pattern, or throws an `invalid_request` refusal that quotes the engine's error message. A pattern that
   * `isValidated` is compiled by its first search, which counts the work.
   */
  compile(pattern: string, caseInsensitive: boolean, isValidated?: boolean): CompiledRegex;
  /** Like `compile`, for a pattern that comes from a record. Only the last such pattern stays cached. */
  compileBriefly(pattern: string): CompiledRegex;
}
