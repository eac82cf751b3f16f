/**
 * Decodes single records for the output and the messages of `winnow grep` and `winnow scan`, and fetches the schemas
 * that they name from the registry.
 *
 * Invariants:
 * - A registry that is down never holds back a record that was selected. The record stays undecoded, and `trouble` says
 *   so.
 * - The event loop turns between records that are slow to decode, so Ctrl-C works while a page of them is printed.
 */
import { setImmediate } from 'node:timers/promises';
import type { SchemaAnswers, SchemaName } from '../../codec/schema-source.js';
import { Refusal } from '../../core/error-codes.js';
import { DEADLINE_MS_MAX } from '../../core/limits/limits.js';
import { type NamedFault, schemaMembers } from '../../core/record/fault-advice.js';
import { REASON_NAMES } from '../../core/record/verdict.js';
import { type EvaluationLimits, forEachLeaf, type LoweredFilter, sourcesOf } from '../../filter/ir.js';
import type { RecordValues } from '../../filter/oracle/record-values.js';
import type { RegexEngine } from '../../filter/text/regex.js';
import { rustRegexEngine } from '../../filter/text/rust-regex.js';
import { ScanCompiler } from '../../scan/compile/compile.js';
import type { SchemaCache } from '../../scan/compile/schema-cache.js';
import { type Readable, type ReadableKey, RecordDecoder, type Undecoded } from '../../scan/describe/record-decoder.js';
import { objectText } from '../../core/json/object-text.js';
import { describe } from '../../scan/describe/record-text.js';
import { planFilterText } from '../../scan/plan/plan-filter.js';
import type { FilterTextSpec, SchemaSpec } from '../../scan/plan/spec.js';
import { base64Of } from '../../segment/header-reply.js';
import type { GivenFilter } from '../filter-options.js';
import type { CompilingEngine, LocalDeps } from '../local-engine.js';

/** After decoding for this long, the event loop gets a turn. It is as long as a slice on this thread. */
const TURN_AFTER_MS = 50;

/** True if decoding or printing a record was refused, because the result wouldn't fit in memory. */
export function isTooLarge(thrown: unknown): boolean {
  return thrown instanceof Refusal && thrown.code === 'too_large';
}

export class Payloads {
  readonly filter: LoweredFilter;
  /** All that the filter reads. */
  readonly sources: ReturnType<typeof sourcesOf>[number][] = [];
  readonly dialect: string;
  readonly regex: RegexEngine;
  readonly limits: EvaluationLimits;
  /** Set once the registry has failed. It isn't asked again, because every record would wait for all the retries. */
  trouble: string | undefined;
  protected readonly decoder: RecordDecoder;
  private readonly schemaCache: SchemaCache;
  private readonly registry: CompilingEngine['registry'];
  private readonly clock: CompilingEngine['clock'];
  private turnAtMs: number;

  /** Refuses a filter that doesn't compile. */
  static async of(engine: CompilingEngine, given: GivenFilter, schemas: LocalDeps['schemas']): Promise<Payloads> {
    const filter = planFilterText(given, '');
    const patience = { deadlineAtMs: engine.clock.nowMs() + DEADLINE_MS_MAX, signals: [] };
    return new this(engine, filter, schemas, (await engine.fetched?.complete([], [filter], patience)) ?? []);
  }

  protected constructor(
    { regex, clock, payloadBytesMax, schemaOptions, registry, hashSecret }: CompilingEngine,
    filter: FilterTextSpec,
    inFolder: LocalDeps['schemas'],
    listed: readonly SchemaSpec[],
  ) {
    const engine = rustRegexEngine(regex);
    const secrets = hashSecret && { ofViews: hashSecret, ofTrials: hashSecret };
    const compiler = new ScanCompiler(
      engine,
      clock,
      false,
      undefined,
      inFolder,
      payloadBytesMax,
      schemaOptions,
      secrets,
    );
    this.decoder = new RecordDecoder(compiler, filter, listed);
    this.filter = this.decoder.filter;
    forEachLeaf(this.filter.root, (leaf) => this.sources.push(...sourcesOf(leaf)));
    this.dialect = filter.dialect;
    this.regex = compiler.regex;
    this.limits = compiler.limits;
    this.schemaCache = compiler.schemaCache;
    this.registry = registry;
    this.clock = clock;
    this.turnAtMs = clock.nowMs() + TURN_AFTER_MS;
  }

  /** Returns the record with its payload unpacked and decoded. */
  async readingOf(found: Undecoded): Promise<RecordValues> {
    let reading!: RecordValues;
    await this.read('payloads', () => (reading = this.decoder.readingOf(found).shown).datum);
    return reading;
  }

  isPlain(found: Undecoded): boolean {
    return this.decoder.isPlain(found);
  }

  readable(found: Undecoded, padsTimes?: boolean): Promise<Readable> {
    return this.read('payloads', () => this.decoder.readable(found, padsTimes));
  }

  /** Like `readable`, but returns undefined if it has to wait: for a schema, or for the event loop's turn. */
  readableNow(found: Undecoded): Readable | undefined {
    if (this.clock.nowMs() >= this.turnAtMs) return undefined;
    const readable = this.decoder.readable(found);
    return this.schemaCache.takeWanted().length === 0 ? readable : undefined;
  }

  /** Binary keys can look like prefixes. Their misses must not use up the requests that payloads need. */
  decodedKey(found: Undecoded, padsTimes?: boolean): Promise<ReadableKey | undefined> {
    return this.read('keys', () => this.decoder.readableKey(found, padsTimes));
  }

  async readableKey(found: Undecoded, padsTimes?: boolean): Promise<string | undefined> {
    return (await this.decodedKey(found, padsTimes))?.json;
  }

  /** Returns the line of `winnow grep --json`. It begins with the members of `first`. `addsBytes` is `--raw`. */
  async objectText(found: Undecoded, first: object, addsBytes: boolean = false): Promise<string> {
    const { members, written } = describe(found, await this.readable(found), await this.decodedKey(found));
    if (!addsBytes) return objectText(Object.assign({}, first, members), written);
    const key = 'record' in found && found.record.key ? base64Of(found.record.key) : null;
    const payload = JSON.stringify(found.payload && base64Of(found.payload));
    return objectText({ ...first, ...members, key }, { ...written, payload_base64: payload });
  }

  /** Returns the schema that a key names, if the expression decodes keys and has no registry to get it from. */
  missingKeySchema(found: Undecoded): SchemaName | undefined {
    const decodesKey = this.sources.some(({ from }) => from === 'key' || from === 'search');
    const datum = decodesKey && this.registry === undefined ? this.decoder.readingOf(found).keyDatum : null;
    // Every small integer of 8 bytes seems to name schema 0.
    return datum?.decoded.ok === false && datum.name !== 0 ? datum.name : undefined;
  }

  /** Finds out what is wrong with a bad record. */
  faultOf(found: Undecoded, reason: string): Promise<NamedFault> {
    return this.read('payloads', () => this.decoder.faultOf(found, reason, this.trouble !== undefined));
  }

  /** Returns why a match doesn't decode, if it doesn't. An expression such as `true` selects such records too. */
  async decodingFault(found: Undecoded): Promise<NamedFault | undefined> {
    const { decoded, name } = (await this.readingOf(found)).datum ?? {};
    if (decoded?.ok !== false) return undefined;
    return { reason: REASON_NAMES[decoded.reason]!, detail: decoded.detail, ...schemaMembers(name) };
  }

  /** Calls `take`, and once more if it met a schema that the registry had to be asked for. */
  private async read<T>(asker: string, take: () => T): Promise<T> {
    if (this.clock.nowMs() >= this.turnAtMs) {
      await setImmediate();
      this.turnAtMs = this.clock.nowMs() + TURN_AFTER_MS;
    }
    const first = take();
    const wanted = this.schemaCache.takeWanted();
    if (wanted.length === 0 || this.trouble !== undefined) return first;
    let told: SchemaAnswers;
    try {
      told = await this.registry!.answer(wanted, asker);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      this.trouble = `${thrown.problem.detail} Records that need it are printed undecoded.`;
      return first;
    }
    this.schemaCache.learn(told);
    const second = take();
    // A flood must not make the next record's schema unknown too.
    if (told.isFlooded) this.schemaCache.learn({ answers: told.answers, isFlooded: false });
    return second;
  }
}
