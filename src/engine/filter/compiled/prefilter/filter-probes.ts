/**
 * Turns one filter's clauses into probes for the current record's format, and checks whether the record lacks them.
 * The prefilter skips a record that has no probe of some clause (`clauses.ts`, `probes.ts`).
 */
import type { ValueRead } from '../../../codec/schema-source.js';
import { PRINT_WORK } from '../../../../core/limits/expression-limits.js';
import { REGEX_SUBJECT_BYTES_FLOOR } from '../../../../core/limits/limits.js';
import { faultlessSubjectBytes } from '../../text/pattern-bound.js';
import { isCompressedKey } from '../../../../core/record/compression.js';
import { MARK_KEY_LAST } from '../../../../core/record/record-marks.js';
import { MALFORMED, type Reason, TOO_DEEP, UNKNOWN_SCHEMA } from '../../../../core/record/verdict.js';
import { forEachLeaf, limitsFor, type LoweredFilter, sourcesOf } from '../../ir.js';
import type { SearchInput } from '../../term.js';
import { readsBelow } from '../../term-reads.js';
import type { FamilySchema, ProgramDeps } from '../deps.js';
import type { KeyValues } from '../key-values.js';
import type { Walk } from '../payload-values.js';
import type { Payload } from '../payloads.js';
import type { ProgramRecord } from '../record.js';
import { mayFault } from '../row-image.js';
import { beginsLikeCodec, type PayloadFormat } from './payload-format.js';
import { type Clause, clausesOf, type Wanted } from './clauses.js';
import { CLAUSES_MAX, OBVIOUS_SEARCH_BYTES_MAX, PROBES_MAX } from './limits.js';
import { COMPRESSION_PROBES, type Encoding, holdsSome, type Probe, probeOf, uuidProbesOf } from './probes.js';

export class FilterProbes {
  /** Empty if the filter gains nothing from a prefilter. */
  readonly clauses: readonly Clause[];
  /** True if the filter wants every record validated. */
  readonly validates: boolean;
  readonly depthMax: number;
  /** A record with a larger payload or header block is never skipped. */
  readonly payloadBytesMax: number;
  readonly headerBytesMax: number;
  /** The filter's `search` calls, and the probes that look for their texts in a header block. */
  readonly searches: SearchInput[] = [];
  readonly inHeaders: readonly Probe[];
  private readonly payload: Payload;
  private readonly keyOf: () => KeyValues;
  private readonly mayFault: boolean;
  private readonly reads: readonly ValueRead[];
  private readonly record: ProgramRecord;
  private readonly deps: ProgramDeps;
  /** Caches of `clausesIn`. The key is the schema, or `this` for payloads without a schema. */
  private readonly known = new WeakMap<object, Probe[][]>();
  private readonly knownIfBroken = new WeakMap<object, Probe[][]>();

  constructor(
    filter: LoweredFilter,
    payload: Payload,
    keyOf: () => KeyValues,
    record: ProgramRecord,
    deps: ProgramDeps,
  ) {
    const { maxPayloadBytes, maxDepth } = limitsFor(filter, deps.limits);
    this.clauses = clausesOf(filter)
      .filter((clause) => clause.length <= PROBES_MAX)
      .sort((one, other) => rankOf(one) - rankOf(other))
      .slice(0, CLAUSES_MAX);
    this.payload = payload;
    this.keyOf = keyOf;
    this.mayFault = mayFault(filter.root);
    this.reads = readsBelow(filter.root).filter(({ part }) => part === 'payload');
    this.record = record;
    this.deps = deps;
    this.validates = filter.validate !== 'candidates';
    this.depthMax = maxDepth;
    forEachLeaf(filter.root, (leaf) => this.searches.push(...sourcesOf(leaf).filter((one) => one.from === 'search')));
    const wanted = this.clauses.flat();
    const texts = wanted.flatMap((one) => (one.kind === 'text' && one.search ? (probeOf(one, 'json') ?? []) : []));
    this.inHeaders = [...texts, ...wanted.flatMap(uuidProbesOf)];
    const searchable = this.validates ? faultlessSubjectBytes(filter.root) : OBVIOUS_SEARCH_BYTES_MAX / wanted.length;
    this.payloadBytesMax = Math.min(maxPayloadBytes, searchable);
    // No byte of a header block costs a search more than PRINT_WORK.
    const work = Math.min(...this.searches.map(({ workMax }) => workMax - REGEX_SUBJECT_BYTES_FLOOR));
    this.headerBytesMax = this.validates ? Math.max(0, Math.min(work / PRINT_WORK, searchable)) : searchable;
  }

  /** Returns the current record's payload format. Null if it has none, or if ciphertext could hide what the filter wants. */
  format(): PayloadFormat | null {
    const format = this.payload.format();
    const encrypted = format?.encrypted;
    return encrypted && this.reads.some((read) => encrypted(read) !== undefined) ? null : format;
  }

  /**
   * Returns the walk (the kernel's traversal of a payload) that finds every reportable fault under this schema, or null
   * if there is none. A payload's size doesn't bound an expression's work: one byte may stand for a long enum symbol or
   * for many defaults.
   */
  validatingWalk(schema: FamilySchema): Walk | null {
    return this.validates && this.mayFault ? null : this.payload.walkOf(schema);
  }

  /**
   * Returns the probes of each clause that can be searched for in this payload format. A malformed payload (`isBroken`)
   * may have more such clauses, because no packed value inside it is unpacked.
   */
  clausesIn({ encoding, schema, reader }: PayloadFormat, isBroken = false): Probe[][] {
    const { deps } = this;
    const known = isBroken ? this.knownIfBroken : this.known;
    let clauses = known.get(schema ?? this);
    if (clauses !== undefined) return clauses;
    const isBinary = encoding !== 'json' && encoding !== 'text';
    const mayHaveBytes = isBinary && (!schema || deps.mayHaveBytes(schema, reader));
    clauses = this.clauses.flatMap((clause) => {
      const probes = clause.map((one) => {
        const isHidden =
          schema &&
          one.kind === 'text' &&
          (deps.mayHideText(schema, reader, one.path, one.text) ||
            (!isBroken && deps.mayReadPacked(schema, one.reads)));
        // A search needs its probe for header blocks too.
        return isHidden || (one.kind === 'text' && one.search && !probeOf(one, 'json')) ? null : probeOf(one, encoding);
      });
      const uuids = isBinary ? clause.flatMap(uuidProbesOf) : [];
      const marks = mayHaveBytes && clause.some((one) => one.kind === 'text' && one.search) ? COMPRESSION_PROBES : [];
      return probes.every((probe) => probe !== null) ? [[...probes, ...uuids, ...marks]] : [];
    });
    known.set(schema ?? this, clauses);
    return clauses;
  }

  /**
   * True if a fault on the current record is to be ignored, because a prefilter could have skipped the record. This
   * keeps the result the same whether or not a prefilter ran, and whichever clauses it chose.
   */
  mayIgnoreFault(fault: Reason): boolean {
    const { bytes, payloadStart, payloadEnd, headersStart, headersEnd } = this.record;
    if (payloadEnd - payloadStart > this.payloadBytesMax) return false;
    const format = this.format();
    if (format === null) return false;
    const { source } = this.payload;
    if (!beginsLikeCodec(format, bytes, payloadStart, payloadEnd) && !source.isReady && !source.load()) return false;
    // The text may be in a key whose schema is unknown, or that is compressed.
    const mayBeBeside =
      fault === UNKNOWN_SCHEMA || this.hasCompressedKey() || headersEnd - headersStart > this.headerBytesMax;
    const holds = (probes: readonly Probe[], encoding: Encoding, start: number, end: number): boolean => {
      this.record.countWork(probes.length * (end - start));
      return holdsSome(probes, encoding, Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start));
    };
    if (this.inHeaders.length > 0 && (mayBeBeside || holds(this.inHeaders, 'json', headersStart, headersEnd)))
      return false;
    const clauses = this.clausesIn(format, fault === MALFORMED || fault === TOO_DEEP);
    return clauses.some((clause) => !holds(clause, format.encoding, payloadStart, payloadEnd));
  }

  /**
   * Returns the prefix of the current record's key, if keys with that prefix can be searched as raw bytes: their
   * encoding can't hide a wanted text, as an enum would. Only for a filter with `searches`.
   */
  plainKeyPrefix(): Uint8Array | undefined {
    const { deps } = this;
    const { prefix, schema } = this.keyOf().prefixed() ?? {};
    // The probes for a header block are those for JSON.
    if (!schema) return prefix;
    const mayHide = (one: Wanted): boolean =>
      one.kind === 'text' &&
      one.search !== undefined &&
      (deps.mayHideText(schema, undefined, null, one.text) ||
        deps.mayReadPacked(schema, one.reads) ||
        probeOf(one, schema.family) === null);
    return deps.mayHaveBytes(schema, undefined) || this.clauses.flat().some(mayHide) ? undefined : prefix;
  }

  private hasCompressedKey(): boolean {
    const { marks, bytes, headersStart, headersEnd: end } = this.record;
    return (
      (marks & MARK_KEY_LAST) !== 0 && isCompressedKey(bytes, this.deps.recordKeyStart(bytes, headersStart, end), end)
    );
  }
}

/** Values are usually rarer than keys. */
function rankOf(clause: Clause): number {
  return Number(clause.some(({ kind }) => kind === 'key'));
}
