/**
 * Decodes single records so that `winnow grep` and `winnow scan` can print them or describe them in a message. Schemas
 * that a record refers to are fetched from the schema registry.
 *
 * Invariants:
 * - A matching record is printed even if the registry is down. The record stays undecoded, and `trouble` says why.
 * - Slow decoding yields to the event loop between records, so Ctrl-C works while a page of records is printed.
 */
import { setImmediate } from 'node:timers/promises';
import type { SchemaAnswers } from '../../engine/codec/schema-source.js';
import { Refusal } from '../../core/error-codes.js';
import { DEADLINE_MS_MAX } from '../../core/limits/limits.js';
import { type NamedFault, schemaMembers } from '../../core/record/fault-advice.js';
import { REASON_NAMES } from '../../core/record/verdict.js';
import { type EvaluationLimits, forEachLeaf, type LoweredFilter, sourcesOf } from '../../engine/filter/ir.js';
import type { RecordValues } from '../../engine/filter/reference/record-values.js';
import type { RegexEngine } from '../../engine/filter/text/regex.js';
import { rustRegexEngine } from '../../engine/filter/text/rust-regex.js';
import type { OpenRegistry } from '../../app/open-registries.js';
import { ScanCompiler } from '../../engine/scan/compile/compile.js';
import {
  type DecodedRecord,
  type PartsToDecode,
  type Readable,
  type ReadableKey,
  RecordDecoder,
  type Undecoded,
} from '../../engine/scan/describe/record-decoder.js';
import { UNREAD } from '../../engine/scan/count/row.js';
import { planFilterText } from '../../engine/scan/plan/plan-filter.js';
import type { GivenFilter } from '../filter-options.js';
import type { CompilingEngine, LocalDeps } from '../local-engine.js';

/** Yield to the event loop after decoding for this long. A scan on the main thread yields equally often. */
const TURN_AFTER_MS = 50;

/** True if decoding or printing a record was refused, because the result wouldn't fit in memory. */
export function isTooLarge(thrown: unknown): boolean {
  return thrown instanceof Refusal && thrown.code === 'too_large';
}

export type Found = Undecoded & { readonly broker?: string | undefined };

/** The decoder and the schema cache for all records that use the same schema registry. */
interface Reader extends Pick<OpenRegistry, 'client'> {
  readonly compiler: ScanCompiler;
  readonly decoder: RecordDecoder;
  /** Set once the registry has failed. It isn't asked again, because every record would wait for all the retries. */
  isDown?: true;
}

export class Payloads {
  readonly filter: LoweredFilter;
  /** The parts of a record that the filter's conditions read, such as the key or a payload field. */
  readonly sources: ReturnType<typeof sourcesOf>[number][] = [];
  readonly dialect: string;
  readonly regex: RegexEngine;
  readonly limits: EvaluationLimits;
  /** The warning for the user, set when the first registry lookup fails. */
  trouble: string | undefined;
  private readonly readers: ReadonlyMap<OpenRegistry, Reader>;
  private readonly first: Reader;
  private readonly registries: CompilingEngine['registries'];
  private readonly clock: CompilingEngine['clock'];
  private turnAtMs: number;

  /**
   * The last argument lists the broker name of each input, or undefined for a file. If the inputs use different
   * registries, each record passed in later must have `broker` set. Throws if the filter doesn't compile.
   */
  static async of(
    engine: CompilingEngine,
    given: GivenFilter,
    inFolder: LocalDeps['schemas'],
    [first, ...brokers]: readonly (string | undefined)[] = [],
  ): Promise<Payloads> {
    const { clock, payloadBytesMax, registries, hashSecret } = engine;
    const filter = planFilterText(given, '');
    const patience = { deadlineAtMs: clock.nowMs() + DEADLINE_MS_MAX, signals: [] };
    const regex = rustRegexEngine(engine.regex);
    const secrets = hashSecret && { ofViews: hashSecret, forPreviews: hashSecret };
    const readers = new Map<OpenRegistry, Reader>();
    for (const registry of new Set([first, ...brokers].map((name) => registries.of(name)))) {
      const { fetched, options, client } = registry;
      const listed = (await fetched?.complete([], [filter], patience)) ?? [];
      const compiler = new ScanCompiler(regex, clock, false, undefined, inFolder, payloadBytesMax, options, secrets);
      readers.set(registry, { compiler, decoder: new RecordDecoder(compiler, filter, listed), client });
    }
    return new this(engine, filter.dialect, readers);
  }

  protected constructor({ clock, registries }: CompilingEngine, dialect: string, readers: Payloads['readers']) {
    this.readers = readers;
    this.first = [...readers.values()][0]!;
    this.filter = this.first.decoder.filter;
    forEachLeaf(this.filter.root, (leaf) => this.sources.push(...sourcesOf(leaf)));
    this.dialect = dialect;
    this.regex = this.first.compiler.regex;
    this.limits = this.first.compiler.limits;
    this.registries = registries;
    this.clock = clock;
    this.turnAtMs = clock.nowMs() + TURN_AFTER_MS;
  }

  /** Returns the record with its payload unpacked and decoded. */
  async readingOf(found: Found): Promise<RecordValues> {
    let reading!: RecordValues;
    await this.read(found, 'payloads', ({ decoder }) => (reading = decoder.readingOf(found).shown).datum);
    return reading;
  }

  isPlain(found: Found): boolean {
    return this.readerOf(found).decoder.isPlain(found);
  }

  readable(found: Found, padsTimes?: boolean): Promise<Readable> {
    return this.read(found, 'payloads', ({ decoder }) => decoder.readable(found, padsTimes));
  }

  /**
   * A binary key can look as if it began with a schema id. Lookups for keys are counted separately, so that such false
   * ids don't use up the registry requests that payloads need.
   */
  decodedKey(found: Found, padsTimes?: boolean): Promise<ReadableKey | undefined> {
    return this.read(found, 'keys', ({ decoder }) => decoder.readableKey(found, padsTimes));
  }

  async readableKey(found: Found, padsTimes?: boolean): Promise<string | undefined> {
    return (await this.decodedKey(found, padsTimes))?.json;
  }

  async decode(found: Found, { payload, key, padsTimes }: PartsToDecode): Promise<DecodedRecord> {
    return {
      readable: payload ? await this.readable(found, padsTimes) : UNREAD,
      key: key ? await this.decodedKey(found, padsTimes) : undefined,
    };
  }

  /** Finds out what is wrong with a bad record. */
  faultOf(found: Found, reason: string): Promise<NamedFault> {
    return this.read(found, 'payloads', ({ decoder, isDown = false }) => decoder.faultOf(found, reason, isDown));
  }

  /**
   * Returns why a matching record can't be decoded, or undefined if it can. A filter such as `true` also matches
   * records that can't be decoded.
   */
  async decodingFault(found: Found): Promise<NamedFault | undefined> {
    const { decoded, name } = (await this.readingOf(found)).datum ?? {};
    if (decoded?.ok !== false) return undefined;
    return {
      reason: REASON_NAMES[decoded.reason]!,
      detail: decoded.detail,
      cause: decoded.cause,
      ...schemaMembers(name),
    };
  }

  protected readerOf({ broker }: Found): Reader {
    return this.readers.size === 1 ? this.first : this.readers.get(this.registries.of(broker))!;
  }

  /**
   * Calls `take`. If `take` needed schemas that aren't cached, fetches them and calls `take` again. The registry client
   * limits failed lookups separately for each `asker`.
   */
  private async read<T>(found: Found, asker: string, take: (reader: Reader) => T): Promise<T> {
    if (this.clock.nowMs() >= this.turnAtMs) {
      await setImmediate();
      this.turnAtMs = this.clock.nowMs() + TURN_AFTER_MS;
    }
    const reader = this.readerOf(found);
    const { schemaCache } = reader.compiler;
    const first = take(reader);
    const wanted = schemaCache.takeWanted();
    if (wanted.length === 0 || reader.isDown) return first;
    let told: SchemaAnswers;
    try {
      told = await reader.client!.answer(wanted, asker);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      reader.isDown = true;
      this.trouble ??= `${thrown.problem.detail} Records that need it are printed undecoded.`;
      return first;
    }
    schemaCache.learn(told);
    const second = take(reader);
    // `isFlooded` means that lookups were paused after too many unknown ids, so uncached schemas count as unknown.
    // Clear the flag, so that the next record's schema is still requested.
    if (told.isFlooded) schemaCache.learn({ answers: told.answers, isFlooded: false });
    return second;
  }
}
