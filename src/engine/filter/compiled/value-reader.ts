/** Reads one value of a program's current record exactly as a filter sees it, for column caches and for counts. */
import type { ValueRead } from '../../codec/schema-source.js';
import type { Presence } from '../../codec/walker.js';
import { pathKey } from '../../../core/record/path.js';
import { SLOT_MISSING, SLOT_PLAIN, type Slots } from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import { NO_REASON, PACKED, type Reason, UNKNOWN_SCHEMA } from '../../../core/record/verdict.js';
import { EVERYTHING, judgesHeaders, type LoweredFilter, readsTypedHeaders, type ValueSource } from '../ir.js';
import type { Payload } from './payloads.js';
import type { SlotSource, Texts } from './record.js';

/** The headers that the value depends on are malformed. */
export const BROKEN_HEADERS = -2;

/** The buffers and sources that hold the values that a program has extracted from its current record. */
export interface ProgramValueSources {
  readonly tape: ValueTape;
  readonly headers: SlotSource;
  readonly keySlots: ReadonlyMap<string, number>;
  payloadOf(filter: LoweredFilter): Payload;
}

/** A header, a path of the payload, or null for only whether the payload can be read. */
export type ReadSource = (ValueSource & { readonly from: 'header' | 'payload' }) | null;

export class ValueReader {
  readonly tape: ValueTape;
  readonly slots: Slots;
  readonly texts: Texts;
  private readonly source: SlotSource;
  private readonly payload: Payload | null;
  private readonly slot: number;
  private readonly wanted: ValueRead | null;
  private readonly needsAllHeaders: boolean;
  private readonly needsContentType: boolean;
  /** True if the filter ignores the logical type that the value may have. */
  private readonly isPlain: boolean;

  /** `filter` must be one of the program's, and read `source`. */
  constructor(sources: ProgramValueSources, filter: LoweredFilter, source: ReadSource) {
    if (source?.from === 'header') {
      this.payload = null;
      this.slot = sources.keySlots.get(source.key)!;
    } else {
      this.payload = sources.payloadOf(filter);
      this.slot = source === null ? -1 : this.payload.slots.get(pathKey(source.path))!;
    }
    this.source = this.payload?.source ?? sources.headers;
    this.wanted = source?.from === 'payload' ? { path: source.path, isDeep: true } : null;
    this.tape = sources.tape;
    this.slots = this.source.slots;
    this.texts = this.source.texts;
    this.needsAllHeaders = this.payload === null || judgesHeaders({ ...filter, root: EVERYTHING.root });
    this.needsContentType = filter.heedsHeaders;
    this.isPlain = this.isHeader && !readsTypedHeaders(filter);
  }

  /** Reads what the program hasn't read yet. The value may be used only if this returns NO_REASON. */
  read(): Reason | typeof BROKEN_HEADERS {
    const { source } = this;
    const { record } = source;
    if (this.needsAllHeaders ? !record.hasHeaders() : this.needsContentType && !record.isContentTypeJudged())
      return BROKEN_HEADERS;
    if (!source.isReady && !source.load()) return record.fault;
    if (!record.needsGuards || this.wanted === null) return NO_REASON;
    if (this.payload!.isEncrypted(this.wanted)) return UNKNOWN_SCHEMA;
    return this.payload!.packed()?.(this.wanted) === undefined ? NO_REASON : PACKED;
  }

  /** The value's index in `slots`. */
  get index(): number {
    return this.slots.base + this.slot;
  }

  get isHeader(): boolean {
    return this.payload === null;
  }

  get kind(): number {
    const kind = this.slot < 0 ? SLOT_MISSING : this.slots.kinds[this.index]!;
    return this.isPlain ? kind & SLOT_PLAIN : kind;
  }

  get presence(): Presence {
    return (this.kind & SLOT_PLAIN) === SLOT_MISSING ? 'set' : (this.texts.walker.presenceOf?.(this.slot) ?? 'set');
  }

  /** Writes an array or object of the payload to the tape, and returns its cell. */
  writeTape(): number {
    const { record } = this.source;
    this.tape.beginFor(record, record.serial);
    this.tape.clear();
    this.payload!.values.writeTape(this.slot);
    return 0;
  }
}
