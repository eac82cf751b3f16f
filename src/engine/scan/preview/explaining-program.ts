/**
 * The base class of the programs for preview and diff. They have one filter, and evaluate it on every record without an
 * index or any skipping.
 */
import type { Outcome } from '../../../core/record/verdict.js';
import type { EvaluatedRecord } from '../../filter/reference/record-values.js';
import type { Program } from '../../filter/compiled/program.js';
import type { EvaluationLimits } from '../../filter/ir.js';
import { explainedRecord } from './explained-record.js';

export abstract class ExplainingProgram implements Program {
  readonly count = 1;
  /** Always `[0]`, the index of the only filter. */
  readonly candidates = new Int32Array(1);
  readonly evaluatedInSkipping = 0;
  readonly ruledOut = 0;
  readonly unvalidated = 0;
  /** Not counted, because the clock is read before every explained record. */
  readonly work = 0;
  topic = '';
  partition = -1;
  /** The current record. */
  protected record!: EvaluatedRecord;
  protected readonly limits: EvaluationLimits;
  private isActive = false;

  constructor(limits: EvaluationLimits) {
    this.limits = limits;
  }

  abstract evaluate(): Outcome;

  begin(...range: Parameters<Program['begin']>): void {
    this.record = {
      ...explainedRecord(this.limits.maxPayloadBytes, ...range),
      topic: this.topic,
      partition: this.partition,
    };
  }

  setActive(_filter: number, isActive: boolean): void {
    this.isActive = isActive;
  }

  prefilterFor(): null {
    return null;
  }

  skipRejected(): number {
    return 0;
  }

  select(): number {
    return this.isActive ? 1 : 0;
  }
}
