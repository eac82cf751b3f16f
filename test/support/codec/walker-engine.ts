/**
 * Describes an engine to the tests: how to make its walkers and the parts of a program, and where in memory records
 * must be for that engine to read them.
 */
import type { DecoderLimits, PayloadWalker } from '../../../src/engine/codec/walker.js';
import { walkerMakers, type WriterSchema } from '../../../src/engine/codec/codecs.js';
import { ORDINARY_PAYLOAD_BYTES } from '../../../src/core/limits/limits.js';
import type { Path } from '../../../src/core/record/path.js';
import type { EvaluationLimits } from '../../../src/engine/filter/ir.js';
import { ValueTape } from '../../../src/core/record/value-tape.js';
import type { ProgramDeps } from '../../../src/engine/filter/compiled/deps.js';
import { programInputs } from '../../../src/engine/scan/compile/program-inputs.js';
import { cachedRegexEngine } from '../filter/regex-engine.js';

export interface WalkerEngine {
  /** As test names and failures spell it. */
  readonly name: string;
  /** What records are copied into; one that does not fit is read where it is. */
  readonly stage: Uint8Array;
  /** What its programs write values on, and the engine itself can fill where it does. */
  readonly tape: ValueTape;
  makeWalker(paths: readonly Path[], limits: DecoderLimits): PayloadWalker;
  programInputs(limits: EvaluationLimits): ProgramDeps<WriterSchema>;
  /** Told that a batch of records stands in the stage, so that the engine may look ahead: 256 at most. */
  announce?(records: readonly StagedRecord[]): void;
  /** Told which record of the batch the next walks are about; −1 for one that is not of it. */
  moveTo?(index: number): void;
}

/** Records in one batch at most. */
export const BATCH_RECORDS_MAX = 256;

/** Where a record stands in `bytes`: its payload from `start`, and its header block behind that, up to `end`. */
export interface StagedRecord {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly payloadEnd: number;
  readonly end: number;
  readonly marks: number;
}

/** The engine without a kernel. */
export const ADAPTER_ENGINE: WalkerEngine = {
  name: 'adapter',
  stage: new Uint8Array(ORDINARY_PAYLOAD_BYTES),
  tape: new ValueTape(),
  makeWalker: (paths, limits) => walkerMakers().makeWalker('json', paths, limits),
  programInputs: (limits) => programInputs(cachedRegexEngine, limits),
};
