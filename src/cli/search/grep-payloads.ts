/** Decodes single records for the messages and the `--json` of `winnow grep`, as its filter reads them. It judges none. */
import { WinnowRecord } from '../../client/record.js';
import { registryIdOf } from '../../codec/schema-prefix.js';
import type { Decoded, PayloadDecoders } from '../../codec/value.js';
import { DEADLINE_MS_MAX } from '../../core/limits/limits.js';
import { type EvaluationLimits, forEachLeaf, limitsFor, type LoweredFilter, sourcesOf } from '../../filter/ir.js';
import { Reading } from '../../filter/oracle/evaluate.js';
import { rustRegexEngine } from '../../filter/text/rust-regex.js';
import { ScanCompiler } from '../../scan/compile/compile.js';
import { sharedDecoders } from '../../scan/compile/payload-decoders.js';
import { planFilterText } from '../../scan/plan/plan-filter.js';
import type { FilterTextSpec, SchemaSpec } from '../../scan/plan/spec.js';
import type { GivenFilter } from '../filter-options.js';
import type { Found } from './grep-search.js';
import type { CompilingEngine, LocalDeps } from '../local-engine.js';

export class Payloads {
  readonly filter: LoweredFilter;
  readonly limits: EvaluationLimits;
  private readonly decoders: PayloadDecoders;

  /** Refuses an expression that doesn't compile. */
  static async of(engine: CompilingEngine, given: GivenFilter, schemas: LocalDeps['schemas']): Promise<Payloads> {
    const { regex, clock, payloadBytesMax, fetched } = engine;
    const compiler = new ScanCompiler(rustRegexEngine(regex), clock, false, undefined, schemas, payloadBytesMax);
    const filter = planFilterText(given, '');
    const patience = { deadlineAtMs: clock.nowMs() + DEADLINE_MS_MAX, signals: [] };
    return new Payloads(compiler, filter, (await fetched?.complete([], [filter], patience)) ?? []);
  }

  private constructor(compiler: ScanCompiler, filter: FilterTextSpec, fetched: readonly SchemaSpec[]) {
    const seen = compiler.schemaCache.seenBy(fetched);
    this.filter = compiler.compileText(filter, seen).lowered;
    this.decoders = sharedDecoders(seen)(this.filter);
    this.limits = compiler.limits;
  }

  /** True if the expression names a field of the payload's root. */
  get expectsObjects(): boolean {
    let found = false;
    forEachLeaf(this.filter.root, (leaf) => {
      found ||= sourcesOf(leaf).some((source) => source.from === 'payload' && typeof source.path[0] === 'string');
    });
    return found;
  }

  /** Returns null for a tombstone. */
  decode(found: Found): Decoded | null {
    const stored = 'record' in found ? new WinnowRecord(0, found.record, undefined).headers : [];
    const headers = new Map(
      stored.flatMap(({ key, value }) => (typeof key === 'string' ? [[key, value] as const] : [])),
    );
    const payload = 'line' in found && found.payload?.at(-1) === 0x0d ? found.payload.subarray(0, -1) : found.payload;
    return new Reading(this.filter, this.decoders, limitsFor(this.filter, this.limits), headers, {
      payload,
      headers: () => headers,
    }).decoded;
  }

  /** Says where a bad record is and what is wrong with it: `line 3, byte 21: expected , or }`. */
  describe(found: Found): string {
    const place = 'line' in found ? `line ${found.line}` : `offset ${found.record.offset}`;
    const id = 'record' in found && found.payload ? registryIdOf(found.payload) : undefined;
    if (id !== undefined && this.filter.codec === 'json') {
      return `${place}: not JSON; if it is Avro or Protobuf, give --codec, --schema-registry and --schema-ref ${id}`;
    }
    const decoded = this.decode(found);
    const detail = decoded?.ok === false ? decoded.detail : undefined;
    if (detail !== undefined) return `${place}${detail.startsWith('byte ') ? ',' : ':'} ${detail}`;
    const { maxPayloadBytes } = this.limits;
    if (found.fault === 'too_large' && (found.payload?.length ?? Infinity) > maxPayloadBytes) {
      return `${place}: the record has over ${maxPayloadBytes} bytes; WINNOW_LIMITS_MAX_PAYLOAD_BYTES raises that limit`;
    }
    if (found.fault === 'too_large' && decoded?.ok === true)
      return `${place}: the expression needs too much work for this record`;
    return `${place}: ${found.fault}${found.fault === 'foreign_codec' ? '; name its codec with --codec' : ''}`;
  }
}
