/**
 * Limits on a worker's caches of compiled filters, in bytes as `scan/compile/compiled-memory.ts` estimates them. Their
 * sum must stay well below WORKER_HEAP_MIB_MAX. Each cache keeps its newest entry, whatever its size.
 * `divideCacheBytes` lowers the limits to a worker's share of `memory.max`.
 */
import { SCHEMAS_CACHED_BYTES_MAX } from './limits.js';

const MIB = 1024 * 1024;

/** Single filters, for scans and the Kafka proxy. Most of them also count in the programs that they are part of. */
const COMPILED_FILTERS_BYTES_MAX = 80 * MIB;

/**
 * Programs (sets of filters that are linked to run together) of scans and of the Kafka proxy. They are used
 * round-robin, so a cache that is too small would link each one again every time. This holds a full catalog of short
 * filters that hide fields.
 */
export const PROGRAMS_BYTES_MAX = 320 * MIB;

/** The share of the program cache for scans' programs that may never be used again: new ones and superseded ones. */
export const NEW_PROGRAMS_SHARE = 0.3;

/** Lists of filters that are partly compiled, apart from the largest. They are the new programs of the next moment. */
export const COMPILATIONS_BYTES_MAX: number = NEW_PROGRAMS_SHARE * PROGRAMS_BYTES_MAX;

/** If memory is short, a partly compiled list that has had no slice for this long goes first. Retries come sooner. */
export const COMPILATION_ABANDONED_MS = 10_000;

/**
 * The time that one step of compiling may take on top of `slice.kill_after`. The longest steps are a schema of 1 MiB,
 * with up to 0.9 s, and an expression of 16 KiB, with up to 0.3 s.
 */
export const COMPILE_STEP_MS_MAX = 4000;

/** How many evicted programs a worker recognises when they come back. It keeps only their keys. */
export const EVICTED_KEYS_MAX = 256;

/** The decoded descriptions (specs) of running scans. The cache of repeated filter lists has the same limit. */
const DECODED_SPECS_BYTES_MAX = 32 * MIB;

/** The entries in each cache of specs, filter lists and scan programs: the default limit of concurrent scans. */
export const SCANS_CACHED_MAX = 64;

/** A program that hasn't run for this long may be evicted. */
export const PROGRAM_IDLE_MS = 60_000;

/**
 * The WebAssembly memory for compiled regexes and their search caches in a thread that has no share of `memory.max`. It
 * is outside the heap.
 */
export const REGEX_MEMORY_BYTES_DEFAULT = 96 * MIB;

/** The characters of the keys and states of a worker's samples for hints. */
const SAMPLES_CHARS_MAX = 4 * MIB;

/** The limits of one worker's caches. */
export interface CacheLimits {
  readonly programBytes: number;
  readonly compilationBytes: number;
  readonly filterBytes: number;
  /** For each of the two caches of specs and of lists of filters. */
  readonly specBytes: number;
  readonly regexBytes: number;
  /** Bytes of source text, for each of the two caches of schemas. */
  readonly schemaBytes: number;
  readonly sampleChars: number;
}

/**
 * Divides a worker's share of `memory.max`. The parts add up to more than the share, because a program's size includes
 * its filters, and a spec's size includes its list. Regexes get much, because the patterns that don't fit are compiled
 * again for every record. They are outside the heap, so their part has no maximum.
 */
export function divideCacheBytes(bytes = Infinity): CacheLimits {
  const part = (share: number, max: number): number => Math.min(Math.floor(bytes * share), max);
  return {
    programBytes: part(5 / 8, PROGRAMS_BYTES_MAX),
    compilationBytes: part((5 / 8) * NEW_PROGRAMS_SHARE, COMPILATIONS_BYTES_MAX),
    filterBytes: part(5 / 16, COMPILED_FILTERS_BYTES_MAX),
    specBytes: part(1 / 8, DECODED_SPECS_BYTES_MAX),
    regexBytes: bytes === Infinity ? REGEX_MEMORY_BYTES_DEFAULT : part(3 / 4, Infinity),
    schemaBytes: part(1 / 64, SCHEMAS_CACHED_BYTES_MAX),
    sampleChars: part(1 / 64, SAMPLES_CHARS_MAX),
  };
}
