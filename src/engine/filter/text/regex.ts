/**
 * The interface of the regex engine: Rust's regex syntax and semantics, with searches in linear time
 * (docs/contract/laser-filter.md §3). The caller supplies the engine's WebAssembly module, so this folder does no I/O.
 */

/** One compiled pattern. It owns WebAssembly memory until it is dropped with the filter. */
export interface CompiledRegex {
  /** The size of that memory. It grows with the longest text that was searched. */
  readonly memoryBytes?: number;
  /** Searches the UTF-8 bytes `start`…`end` of `bytes`. Allocates nothing. The caller bounds the length. */
  search(bytes: Uint8Array, start: number, end: number): boolean;
}

export interface RegexEngine {
  /** If set, the longest text that any pattern may be run on. Otherwise each has its own limit (`pattern-bound.ts`). */
  readonly subjectBytesMax?: number;
  /** Compiles a pattern, or throws an `invalid_request` refusal that quotes the engine's error message. */
  compile(pattern: string, caseInsensitive: boolean): CompiledRegex;
  /**
   * Like `compile`, for a pattern that comes from a record. The result is valid only until the next call, because all
   * such patterns reuse one WebAssembly instance.
   */
  compileBriefly(pattern: string): CompiledRegex;
}
