/**
 * Samples the newest records of every partition (docs/contract/scan-protocol.md §2 "Samples").
 *
 * The budget of records is shared evenly, and what a short partition can't use goes to the others. Because of
 * compaction and transactions, a range of offsets may have fewer records than offsets. So each partition is read
 * backwards from its end, in windows of offsets. They widen while records are rare, and halve once one has too many.
 */
import { PROCESS_CLOCK } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import { checkLogName } from '../run/logs/logs.js';
import type { Runner } from '../run/runner.js';
import { expressionEntry } from '../../engine/scan/plan/expression-entry.js';
import { planFields } from '../../engine/scan/plan/plan-fields.js';
import { parseRequestOffset } from '../../engine/scan/plan/plan-offset.js';
import { type ExplainPlan, planDiff, planPreview, type RangeInput } from '../../engine/scan/plan/plan-preview.js';
import type { RemoteView } from '../../connectors/remote/remote-log.js';
import type { FieldsReply } from '../../api/browse/fields.js';
import type { Origin, RangeRead, RangeRequest } from '../../api/preview.js';
import { type LogRanges, rangesOf, type SearchedLog } from './ranges.js';
import { type SamplePart, type PartRead, Sample, type SampleContext } from './sample.js';

/** A filter that matches every record. */
export const EVERY_RECORD = expressionEntry('true');

/** A window without a record is followed by one this many times as wide. A million offsets take ten steps. */
const WINDOW_GROWTH = 4;

const PLANS = { preview: planPreview, diff: planDiff, fields: planFields };

/** With `from_offset`: reading ends here, or after `max_examined` offsets. Only the service itself sets it. */
interface RangeEnd {
  readonly endOffset?: number;
}

/** A sample's kind and its request. Kinds that are defined elsewhere pass their planning function instead of a name. */
export type SampleRequest =
  | {
      [Kind in keyof typeof PLANS]: [kind: Kind, request: Parameters<(typeof PLANS)[Kind]>[0] & RangeEnd];
    }[keyof typeof PLANS]
  | [plan: (input: RangeInput) => ExplainPlan, request: RangeRequest & RangeEnd];

/**
 * Runs a preview, diff or field list on the request's `segments`, or on a topic in its `store` or on its `broker`. Pass
 * `view` if the topic is a view. Throws a `Refusal` if it fails.
 */
export function explainRange<Answer extends RangeRead>(
  runner: Runner,
  [kind, request]: SampleRequest,
  context: SampleContext,
  disconnected: AbortSignal,
  view?: RemoteView,
): Promise<Answer> {
  const plan =
    typeof kind === 'function'
      ? kind
      : (PLANS[kind] as (request: RangeRequest, input: RangeInput) => ExplainPlan).bind(null, request);
  checkLogName(request);
  // A view's check takes several samples in one request, so each sample's deadline starts now.
  if (request.segments === undefined)
    return explainTopic(
      runner,
      { ...request, view },
      plan,
      { ...context, arrivedAtMs: PROCESS_CLOCK.nowMs() },
      disconnected,
    );
  // Use no `await` here: an async function would keep the request, whose body can be large, in memory.
  return runner
    .prepareExplain(plan, request, context, disconnected)
    .then(({ prepared, job }) => runner.explain<Answer>(prepared, job, disconnected))
    .then(({ answer }) => answer);
}

async function explainTopic<Answer extends RangeRead>(
  runner: Runner,
  request: RangeRequest & Pick<SearchedLog, 'view'> & RangeEnd,
  plan: (input: RangeInput) => ExplainPlan,
  context: SampleContext,
  disconnected: AbortSignal,
): Promise<Answer> {
  const { source, store, broker, view, isolation, partition_id, from_offset, endOffset } = request;
  if (source === undefined)
    refuse('invalid_request', 'Name the topic in `source`, as in a scan.', { field: '/source' });
  if (from_offset !== undefined && partition_id === undefined) {
    refuse('invalid_request', '`from_offset` needs a `partition_id`. Leave both out for the newest records of all.', {
      field: '/from_offset',
    });
  }
  const log = { source, view, ...(store && { store }), ...(broker && { broker }), ...(isolation && { isolation }) };
  const sample = await Sample.begin<Answer>(runner, plan, request, context, disconnected);
  const partitions = partition_id === undefined ? undefined : [partition_id];
  const ranges = await rangesOf(runner, { ...log, partitions }, { wantsVisibleEnd: true }, context, disconnected);
  if (from_offset === undefined) await readNewest(sample, tailsOf(sample, log, ranges));
  else {
    const [origin, from] = [
      sample.cover({ partition: partition_id! }),
      parseRequestOffset(from_offset, '/from_offset'),
    ];
    sample.noteHeldBack(origin, ranges.partitions[0]!);
    const end = endOffset !== undefined && { end: Math.min(endOffset, from + sample.recordsLeft) };
    await sample.read([
      { place: { ...log, partition_id: partition_id! }, origin, from, ...end, recordsMax: sample.recordsLeft },
    ]);
  }
  await view?.confirm();
  const answer: Answer & Pick<FieldsReply, 'declared_fields'> = sample.answer();
  // A schema also declares the fields that a view has removed.
  if (view?.hidesFields === true) delete answer.declared_fields;
  return answer;
}

/** Adds the partitions to those that the sample covers, and returns the ones that can be read. */
export function tailsOf(
  sample: Sample<RangeRead>,
  log: Omit<SearchedLog, 'partitions'>,
  { partitions }: LogRanges,
  input?: Origin,
): Tail[] {
  return partitions.flatMap((range) => {
    const origin = sample.cover({ ...input, partition: range.partition });
    sample.noteHeldBack(origin, range);
    if ('start' in range) return new Tail({ ...log, partition_id: range.partition }, origin, range.start, range.end);
    sample.fail(origin, range.problem);
    return [];
  });
}

/** Spends the rest of the sample's budget on these partitions. */
export async function readNewest(sample: Sample<RangeRead>, tails: readonly Tail[]): Promise<void> {
  while (!sample.isOver && sample.recordsLeft > 0 && tails.some(({ unread }) => unread > 0)) {
    // Redistribute only when all shares are used, or a partition that ends in many aborted records would lose its own.
    if (!tails.some(({ isWanting }) => isWanting)) distributeBudget(sample.recordsLeft, tails);
    const wanting = tails.filter(({ isWanting }) => isWanting);
    const reads = await sample.read(wanting.map((tail) => tail.window()));
    for (const [index, read] of reads.entries()) wanting[index]!.advance(read);
  }
  if (tails.some(({ unread }) => unread > 0)) sample.cut();
}

function distributeBudget(records: number, tails: readonly Tail[]): void {
  let left = records;
  for (const [index, tail] of tails.toSorted((a, b) => a.unread - b.unread).entries()) {
    const wanted = Math.min(tail.unread, Math.ceil(left / (tails.length - index)));
    tail.want(wanted);
    left -= wanted;
  }
}

/** The progress of reading one partition backwards. The offsets from `end` on have been read. */
export class Tail {
  private readonly place: SamplePart['place'];
  private readonly origin: Origin;
  private readonly start: number;
  private end: number;
  private wanted = 0;
  private width = 0;
  private isNarrowing = false;

  constructor(place: SamplePart['place'], origin: Origin, start: number, end: number) {
    this.place = place;
    this.origin = origin;
    this.start = start;
    this.end = end;
  }

  /** The number of offsets that haven't been read. */
  get unread(): number {
    return this.end - this.start;
  }

  get isWanting(): boolean {
    return this.wanted > 0 && this.unread > 0;
  }

  want(records: number): void {
    this.wanted = this.width = records;
    this.isNarrowing = false;
  }

  window(): SamplePart {
    const { place, origin, end, wanted } = this;
    this.width = Math.min(Math.max(Math.ceil(this.width), wanted), this.unread);
    return { place, origin, from: end - this.width, end, recordsMax: wanted };
  }

  advance(read: PartRead): void {
    if (read === 'too_many') this.isNarrowing = true;
    else if (read === 'failed' || read.stop !== 'end_of_visible') this.end = this.start;
    else {
      this.end -= this.width;
      this.wanted -= read.examined;
      if (!this.isNarrowing) this.width *= read.examined === 0 ? WINDOW_GROWTH : this.wanted / read.examined;
    }
    if (this.isNarrowing) this.width /= 2;
  }
}
