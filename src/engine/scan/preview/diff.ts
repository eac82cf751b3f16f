/**
 * Runs one slice of a diff (docs/contract/scan-protocol.md §2): a pass in which the reference evaluator evaluates two
 * filters on every record.
 *
 * Both filters see the same range. If the fault policy of either one stops at a record, the comparison ends there, so
 * no record is counted for only one of them. The pass itself runs as entry `a` with `fault_policy: stop` and sees only
 * the combined outcome.
 *
 * Invariant: `only_a`, `only_b`, `both` and `neither` add up to the examined records and bytes.
 */
import {
  FAULT,
  NO_REASON,
  type Outcome,
  outcome,
  REASON_NAMES,
  reasonOf,
  REJECTED,
  SCHEMA_PENDING,
  SELECTED,
} from '../../../core/record/verdict.js';
import { findFaultCause } from '../../filter/reference/fault-cause.js';
import type { EvaluationLimits } from '../../filter/ir.js';
import { Evaluator } from '../../filter/reference/evaluate.js';
import { addExample } from '../../filter/advice/funnel.js';
import type { Program } from '../../filter/compiled/program.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import type { PageFault } from '../../../api/page.js';
import type { DiffReply, Origin } from '../../../api/preview.js';
import type { CompiledFilterEntry, CompiledScan } from '../compile/compile.js';
import { sharedDecoders } from '../compile/payload-decoders.js';
import { addTo } from '../counters.js';
import { faultMembers } from '../fault-detail.js';
import { type Explainer, explainSlice, isDelivered, progressMembers, stopsAt } from './preview.js';
import type { SliceRunner } from '../slice.js';
import type { DiffFound, DiffSliceReply, DiffTask, ScanState, WorkerReply } from '../task.js';
import { ExplainingProgram } from './explaining-program.js';

/** Runs one slice of a diff. Never throws. */
export function diffSlice(runner: SliceRunner, task: DiffTask): WorkerReply<DiffSliceReply> {
  return explainSlice(runner, task.slice, new DiffExplainer(runner, task));
}

class DiffExplainer implements Explainer<DiffFound, DiffReply> {
  readonly found: DiffFound;
  private readonly runner: SliceRunner;
  private readonly task: DiffTask;
  private scan!: CompiledScan;
  private digestOfB = '';

  constructor(runner: SliceRunner, task: DiffTask) {
    this.runner = runner;
    this.task = task;
    this.found = task.found ?? {
      parts: { only_a: noPart(), only_b: noPart(), both: noPart(), neither: noPart() },
      leftOut: {},
    };
  }

  entry(entry: CompiledFilterEntry): CompiledFilterEntry {
    return { ...entry, lowered: { ...entry.lowered, faultPolicy: 'stop' } };
  }

  program(scan: CompiledScan, cursor: FrameCursor): Program {
    const { compiler } = this.runner;
    const { other } = this.task;
    const { lowered, digest } = compiler.compileText(other, scan.schemas);
    this.scan = scan;
    this.digestOfB = digest;
    const decodersOf = sharedDecoders(scan.schemas);
    const [ofA, ofB] = [scan.entries[0]!.lowered, lowered];
    const a = new Evaluator(ofA, decodersOf(ofA), compiler.regex);
    const b = new Evaluator(ofB, decodersOf(ofB), compiler.regex);
    return new DiffProgram(a, b, cursor, this.found, this.task.origin, compiler.limits);
  }

  answer(state: ScanState): DiffReply {
    const { spec, entries } = this.scan;
    const { parts, stoppedBy, faultOfB, leftOut } = this.found;
    return {
      policies: { a: entries[0]!.policy.policy, b: { dialect: this.task.other.dialect, digest: this.digestOfB } },
      ...progressMembers(spec, state),
      ...(faultOfB && { fault: faultOfB }),
      ...(stoppedBy === undefined ? {} : { stopped_by: stoppedBy }),
      ...((leftOut.a ?? leftOut.b) && { left_out: leftOut }),
      ...parts,
    };
  }
}

class DiffProgram extends ExplainingProgram {
  private readonly a: Evaluator;
  private readonly b: Evaluator;
  private readonly cursor: FrameCursor;
  private readonly found: DiffFound;
  private readonly origin: Origin | undefined;

  constructor(
    a: Evaluator,
    b: Evaluator,
    cursor: FrameCursor,
    found: DiffFound,
    origin: Origin | undefined,
    limits: EvaluationLimits,
  ) {
    super(limits);
    this.a = a;
    this.b = b;
    this.cursor = cursor;
    this.found = found;
    this.origin = origin;
  }

  evaluate(): Outcome {
    const { found } = this;
    const ofA = this.a.evaluate(this.record, this.limits);
    const ofB = this.b.evaluate(this.record, this.limits);
    if (reasonOf(ofA) === SCHEMA_PENDING || reasonOf(ofB) === SCHEMA_PENDING) return outcome(FAULT, SCHEMA_PENDING);
    const stopsA = stopsAt(ofA, this.a.filter);
    const stopsB = stopsAt(ofB, this.b.filter);
    if (stopsA || stopsB) {
      found.stoppedBy = stopsA && stopsB ? 'both' : stopsA ? 'a' : 'b';
      if (!stopsA) found.faultOfB = this.faultOfB(ofB);
      return outcome(FAULT, reasonOf(stopsA ? ofA : ofB));
    }
    const inA = isDelivered(ofA, this.a.filter);
    const inB = isDelivered(ofB, this.b.filter);
    if (!inA) this.leaveOut('a', ofA);
    if (!inB) this.leaveOut('b', ofB);
    const part = found.parts[inA ? (inB ? 'both' : 'only_a') : inB ? 'only_b' : 'neither'];
    const { offset, frameStart, frameEnd } = this.cursor.frame;
    part.count += 1;
    part.bytes += frameEnd - frameStart;
    addExample(part, offset, this.origin);
    return outcome(inA || inB ? SELECTED : REJECTED, NO_REASON);
  }

  private faultOfB(result: Outcome): PageFault {
    const facts = findFaultCause(this.b.read(this.record, this.limits));
    const fault = { offset: this.cursor.frame.offset, reason: REASON_NAMES[reasonOf(result)] };
    return { ...fault, ...faultMembers(facts) };
  }

  /** Counts an undelivered record by its reason, such as a fault. A record that simply doesn't match isn't counted. */
  private leaveOut(side: 'a' | 'b', result: Outcome): void {
    const reason = reasonOf(this[side].counted(result, this.record, this.limits));
    if (reason !== NO_REASON) addTo((this.found.leftOut[side] ??= {}), REASON_NAMES[reason], 1);
  }
}

function noPart(): DiffFound['parts']['both'] {
  return { count: 0, bytes: 0, examples: [] };
}
