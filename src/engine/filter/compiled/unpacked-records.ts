/**
 * Evaluates filters on the decompressed payload of a record (docs/contract/typed-values.md "Compressed payloads").
 *
 * This uses a second program in a second kernel, which is compiled for the first such record. So filter languages that
 * don't decompress still see the stored bytes, and records that aren't compressed pay nothing.
 */
import { releaseIfLarge } from '../../../core/large-record.js';
import {
  FAULT,
  isDataFault,
  type Outcome,
  reasonOf,
  SCHEMA_PENDING,
  TOO_LARGE,
  verdictOf,
} from '../../../core/record/verdict.js';
import type { FamilySchema, ProgramDeps } from './deps.js';
import type { ProgramRecord } from './record.js';

/** The part of a `Program` that judges one record. */
export interface RecordJudge {
  topic?: string;
  partition?: number;
  readonly work: number;
  begin: ProgramRecord['begin'];
  evaluate(filter: number): Outcome;
}

export class UnpackedRecords<Schema extends FamilySchema = FamilySchema> {
  private readonly record: ProgramRecord;
  private readonly deps: ProgramDeps<Schema>;
  private readonly compile: (nested: ProgramDeps<Schema>) => RecordJudge;
  private nested: ProgramDeps<Schema> | undefined;
  private program: RecordJudge | undefined;
  /** The serial number of the record that was tried last. */
  private serial = 0;
  private isUnpacked = false;

  constructor(record: ProgramRecord, deps: ProgramDeps<Schema>, compile: (nested: ProgramDeps<Schema>) => RecordJudge) {
    this.record = record;
    this.deps = deps;
    this.compile = compile;
  }

  /** Returns undefined if the current payload can't be decompressed, or if the filter can't decode the result. */
  evaluate(filter: number): Outcome | undefined {
    const { record } = this;
    if (this.serial !== record.serial) this.begin();
    if (!this.isUnpacked) return undefined;
    const result = this.program!.evaluate(filter);
    record.countWork(this.program!.work);
    const reason = reasonOf(result);
    const isUndecoded = isDataFault(reason) && reason !== SCHEMA_PENDING && reason !== TOO_LARGE;
    return verdictOf(result) === FAULT && isUndecoded ? undefined : result;
  }

  private begin(): void {
    const { serial, bytes, payloadStart, payloadEnd, headersStart, headersEnd, marks, entry, partition } = this.record;
    const payload = this.deps.unpackPayload(bytes.subarray(payloadStart, payloadEnd), this.deps.limits.maxPayloadBytes);
    this.serial = serial;
    this.isUnpacked = payload instanceof Uint8Array;
    if ('detail' in payload) return;
    const nested = (this.nested ??= this.deps.nested());
    const end = payload.length + headersEnd - headersStart;
    const whole =
      nested.readBuffer !== undefined && end <= nested.readBuffer.length ? nested.readBuffer : Buffer.alloc(end);
    whole.set(payload);
    whole.set(bytes.subarray(headersStart, headersEnd), payload.length);
    releaseIfLarge(end, () => {
      this.program = undefined;
      nested.tape.release();
    });
    this.program ??= this.compile(nested);
    this.program.topic = this.record.topic;
    this.program.partition = partition;
    this.program.begin(whole, 0, payload.length, payload.length, end, marks, entry);
  }
}
