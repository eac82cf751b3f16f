/**
 * A program that includes views with `as_table`, which treat change events as table rows.
 * `../table/table-judge.ts` splits such a view's filter into parts. Some parts trigger the view: they make it a
 * candidate for a record. All parts and other filters run in one inner program, so a payload is parsed once.
 *
 *   inner filters:   other filters and triggers, which are indexed │ parts that are evaluated only when asked
 *
 * So among a thousand tenants, an update has at most two candidates: the row's old owner and its new one.
 */
import type { FrameTable, Prefilter } from '../../../core/kernel.js';
import { FILTER_WORK_MAX } from '../../../core/limits/expression-limits.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { mapInSteps, type Steps } from '../../../core/steps.js';
import { FAULT, NOT_CHANGE_EVENT, type Outcome, outcome, REJECTED } from '../../../core/record/verdict.js';
import type { LoweredFilter } from '../ir.js';
import { type Part, type PartMaker, type SchemaOutline, sharedIn } from '../table/row-judge.js';
import { type TableJudge, tableJudge } from '../table/table-judge.js';
import type { FamilySchema } from './deps.js';
import { payloadLacksTenant } from './other-tenants.js';
import { payloadKey } from './payload-key.js';
import type { InspectableProgram, Program } from './program.js';
import type { LogEntry } from './record.js';
import type { ProgramValueSources } from './value-reader.js';

/** Views that share `isOrdinary`. If that is true for a record, their triggers suffice; otherwise all are evaluated. */
interface Family extends Pick<TableJudge, 'isOrdinary'> {
  readonly members: number[];
  active: number;
}

/** One filter of this program. */
interface Member extends Pick<TableJudge, 'judge'> {
  readonly filter: LoweredFilter;
  readonly triggers: readonly number[];
  /** Undefined for a filter without `as_table`. */
  readonly family: Family | undefined;
  isActive: boolean;
  /** The last call of `select` that made it a candidate. */
  selection: number;
}

export type OutlineOf = (schema: FamilySchema) => SchemaOutline;

export class TableProgram implements Program {
  readonly count: number;
  readonly candidates: Int32Array;
  topic = '';
  partition = -1;
  work = 0;
  /** Both are set by `create`. */
  private inner!: InspectableProgram;
  private members!: readonly Member[];
  private readonly families: Family[] = [];
  private readonly triggers: LoweredFilter[] = [];
  /** The member that each trigger belongs to. */
  private readonly owners: number[] = [];
  private readonly parts: LoweredFilter[] = [];
  /** By the way in which views read payloads, and then by name. */
  private readonly shared = new Map<string, Map<string, unknown>>();
  private readonly outlineOf: OutlineOf;
  private entry: LogEntry | undefined;
  private activeTables = 0;
  private marks = 0;
  private serial = 0;
  private selection = 0;
  private selected = 0;

  static *create(
    filters: readonly LoweredFilter[],
    compile: (filters: readonly LoweredFilter[], selectable: number) => Steps<InspectableProgram>,
    outlineOf: OutlineOf,
  ): Steps<TableProgram> {
    const program = new TableProgram(filters.length, outlineOf);
    program.members = yield* mapInSteps(filters, (filter, i) => program.memberOf(filter, i));
    program.inner = yield* compile([...program.triggers, ...program.parts], program.triggers.length);
    return program;
  }

  private constructor(count: number, outlineOf: OutlineOf) {
    this.outlineOf = outlineOf;
    this.count = count;
    this.candidates = new Int32Array(count);
  }

  get places(): ProgramValueSources {
    return this.inner.places;
  }

  get evaluatedInSkipping(): number {
    return this.inner.evaluatedInSkipping;
  }

  get ruledOut(): number {
    return this.inner.ruledOut;
  }

  get unvalidated(): number {
    return this.inner.unvalidated;
  }

  begin(
    bytes: Uint8Array,
    payloadStart: number,
    payloadEnd: number,
    headersStart: number,
    headersEnd: number,
    marks = 0,
    entry?: LogEntry,
  ): void {
    this.marks = marks;
    this.entry = entry;
    this.serial += 1;
    this.syncedInner().begin(bytes, payloadStart, payloadEnd, headersStart, headersEnd, marks, entry);
  }

  evaluate(i: number): Outcome {
    this.work = 0;
    const { judge, filter } = this.members[i]!;
    const result = judge(this.marks);
    if (result !== outcome(FAULT, NOT_CHANGE_EVENT)) return result;
    return payloadLacksTenant(filter, this.places.headers.record) ? outcome(REJECTED, NOT_CHANGE_EVENT) : result;
  }

  setActive(i: number, isActive: boolean): void {
    const member = this.members[i]!;
    if (member.isActive === isActive) return;
    member.isActive = isActive;
    for (const trigger of member.triggers) this.inner.setActive(trigger, isActive);
    if (member.family === undefined) return;
    member.family.active += isActive ? 1 : -1;
    this.activeTables += isActive ? 1 : -1;
  }

  select(): number {
    const { inner, families } = this;
    this.selection += 1;
    this.selected = 0;
    const count = inner.select();
    for (let at = 0; at < count; at++) this.add(this.owners[inner.candidates[at]!]!);
    for (let at = 0; at < families.length; at++) {
      const { active, isOrdinary, members } = families[at]!;
      if (active > 0 && !isOrdinary(this.marks)) for (const member of members) this.add(member);
    }
    return this.selected;
  }

  skipRejected(frames: FrameTable, bytes: Uint8Array, from: number, end: number): number {
    return this.activeTables > 0 ? 0 : this.syncedInner().skipRejected(frames, bytes, from, end);
  }

  /** Returns no prefilter if a view has `as_table`: a record without the filter's texts may still remove a row. */
  prefilterFor(filters: readonly number[] = [...this.members.keys()]): Prefilter | null {
    const hasTable = filters.some((i) => this.members[i]!.family !== undefined);
    return this.inner.prefilterFor(hasTable ? [] : filters.flatMap((i) => this.members[i]!.triggers));
  }

  private syncedInner(): Program {
    this.inner.topic = this.topic;
    this.inner.partition = this.partition;
    return this.inner;
  }

  private add(i: number): void {
    const member = this.members[i]!;
    if (!member.isActive || member.selection === this.selection) return;
    member.selection = this.selection;
    this.candidates[this.selected++] = i;
  }

  private memberOf(filter: LoweredFilter, i: number): Member {
    const triggers: number[] = [];
    const trigger = (one: LoweredFilter): Part => {
      const at = this.triggers.push(one) - 1;
      this.owners.push(i);
      triggers.push(at);
      return () => this.run(at);
    };
    const idle = { filter, triggers, isActive: false, selection: 0 };
    if (filter.asTable === undefined) return { ...idle, judge: trigger(filter), family: undefined };
    const reading = `${payloadKey(filter)} ${filter.foreignPolicy}`;
    const made = this.shared.get(reading) ?? this.shared.set(reading, new Map()).get(reading)!;
    const maker: PartMaker = {
      trigger,
      part: (one) => this.partOf(one),
      shared: sharedIn(made),
      ofSchema: (schemaCheck) => this.schemaTest(filter, schemaCheck),
      timeMicros: () => (this.entry === undefined ? 0 : this.entry.timestampHigh * 2 ** 32 + this.entry.timestampLow),
    };
    const { judge, isOrdinary } = tableJudge(filter, maker);
    let family = this.families.find((one) => one.isOrdinary === isOrdinary);
    if (family === undefined) this.families.push((family = { isOrdinary, members: [], active: 0 }));
    family.members.push(i);
    return { ...idle, judge, family };
  }

  private schemaTest(filter: LoweredFilter, schemaCheck: (schema: SchemaOutline) => boolean): () => boolean {
    const answerFor = onceForEach((schema: FamilySchema) => ({ value: schemaCheck(this.outlineOf(schema)) }));
    return () => {
      const schema = this.places.payloadOf(filter).named?.writer;
      return schema !== undefined && answerFor(schema).value;
    };
  }

  /** Adds a part, whose result is cached for the current record, however many views share it. */
  private partOf(filter: LoweredFilter): Part {
    const at = this.parts.push(filter) - 1;
    let serial = -1;
    let result: Outcome = 0;
    return () => {
      if (serial !== this.serial) result = this.run(this.triggers.length + at);
      serial = this.serial;
      return result;
    };
  }

  private run(filter: number): Outcome {
    const result = this.inner.evaluate(filter);
    this.work = Math.min(this.work + this.inner.work, FILTER_WORK_MAX);
    return result;
  }
}
