/**
 * Answers "why did this consumer group get, or not get, this record?" for one group of a view (a filtered topic). The
 * inputs are the group's committed offset and the verdict of each filter that may have evaluated the record.
 *
 * Invariant: no answer claims that a consumer received a record. Winnow sees only commits, and can miss an offset
 * reset.
 */
import { commandText } from '../../../core/shell-word.js';
import type { WhyGroup, WhyReply, WhyVerdict } from '../../../api/view-why.js';
import type { ViewStatus } from '../../../api/views.js';

export interface RecordFacts extends Pick<WhyReply, 'partition_id' | 'offset' | 'record'> {
  readonly status: Pick<ViewStatus, 'name' | 'state' | 'revision' | 'problems' | 'partitions'>;
  readonly now: WhyVerdict;
}

export interface GroupFacts {
  readonly commit: number | undefined;
  /** The offset at which the group was seen to start reading. Undefined if unknown, or if it was the log start. */
  readonly began: number | undefined;
  /**
   * The verdicts of all filters that may have evaluated the record, oldest first. This field and the next three come
   * from `Candidates` in `positions/candidates.ts`, which explains them.
   */
  readonly all: readonly WhyVerdict[];
  readonly latest: readonly WhyVerdict[];
  readonly wentBack: boolean;
  readonly wasUnwatched: boolean;
}

type Answer = Pick<WhyGroup, 'answer' | 'detail' | 'verdicts'>;

export function answerOf(record: RecordFacts, group: GroupFacts): Answer {
  const own = answerIfVisible(record, group);
  if (record.record !== 'aborted' || own.answer === 'rejected' || own.answer === 'left_out') return own;
  const aborted = 'Its transaction was aborted, so a read_committed consumer never gets it.';
  return { ...own, answer: 'aborted', detail: `${aborted} With read_uncommitted, Java's default: ${own.detail}` };
}

export function answerWithoutRecord(offset: number, commit: number | undefined): Answer {
  const detail = `The group has ${offset < (commit ?? 0) ? '' : 'not '}committed past this offset.`;
  return { answer: 'no_record', detail, verdicts: [] };
}

function answerIfVisible(record: RecordFacts, group: GroupFacts): Answer {
  const { offset, now } = record;
  const { commit, began = 0, wentBack } = group;
  const isPast = offset < (commit ?? 0);
  if (offset < began && isPast && !wentBack) {
    const detail = `The group was seen to start on this view at offset ${began}, and wasn't seen to go back since.`;
    return { answer: 'before_start', detail, verdicts: [] };
  }
  if (!isPast && now.verdict === 'stops') return { ...pending(record, group), verdicts: [now] };
  // Ignore `stops` verdicts: a filter that stops at the record blocks the consumer, so it can't have let the group
  // pass.
  const [all, latest] = [group.all.filter(goesOn), group.latest.filter(goesOn)];
  if (all.every(({ verdict }) => verdict === 'rejected' || verdict === 'left_out')) return withheld(all, now, group);
  const isSelected = ({ verdict, as_delete }: WhyVerdict): boolean =>
    verdict === 'selected' && as_delete === latest[0]!.as_delete;
  if (latest.length === 0 || !latest.every(isSelected)) return uncertain(record, group);
  if (!isPast) return { ...pending(record, group), verdicts: latest };
  const detail = 'It was sent, unless the group began after it, or a reset or a seek jumped over it.';
  return { answer: 'selected', detail, verdicts: latest };
}

function goesOn({ verdict }: WhyVerdict): boolean {
  return verdict !== 'stops';
}

function withheld(verdicts: WhyVerdict[], now: WhyVerdict, group: GroupFacts): Answer {
  const next = now.verdict === 'selected' ? 'The group gets it if it goes back.' : "Going back wouldn't deliver it.";
  if (verdicts.length === 0) {
    const detail = `The group is past it all the same. So it was skipped, or the group was moved. ${next}`;
    return { answer: 'left_out', detail, verdicts: [...group.all] };
  }
  return { answer: verdicts.at(-1)!.verdict === 'rejected' ? 'rejected' : 'left_out', detail: next, verdicts };
}

function uncertain({ offset }: RecordFacts, group: GroupFacts): Answer {
  const { all, commit = 0 } = group;
  const rest = offset < commit ? '' : ' The group has yet to commit it, so after a restart the present filter decides.';
  return { answer: 'uncertain', detail: doubtOf(group) + rest, verdicts: [...all] };
}

function doubtOf({ all, wentBack, wasUnwatched }: GroupFacts): string {
  if (wasUnwatched)
    return "The group has passed it out of Winnow's sight: before a copy or a deletion of its offsets, or before the catalog was restored.";
  if (all.some(({ verdict }) => verdict === 'unknown')) return "A filter that Winnow can't try may have run on it.";
  if (wentBack) return 'The group has gone back, so any of these filters may have run on it.';
  return "The filter was changed, and the commits don't tell whether the group had read this far.";
}

function pending(record: RecordFacts, { commit, wentBack }: GroupFacts): Omit<Answer, 'verdicts'> {
  const { status, partition_id, offset } = record;
  const fault = status.partitions.find((one) => one.partition_id === partition_id && one.stuck)?.last_fault;
  const before = wentBack ? ' The group has gone back, so it may have read it before.' : '';
  if (fault !== undefined && (commit ?? 0) <= fault.offset && fault.offset <= offset) {
    const where = fault.offset === offset ? 'this very record' : `offset ${fault.offset}, before this record`;
    const advice = `For the way past it, run: ${commandText('winnow view show', [status.name])}`;
    return { answer: 'stuck', detail: `The view is stuck at ${where} (${fault.reason}).${before} ${advice}` };
  }
  const sentences = [
    `A consumer may have read it without committing.${before}`,
    status.state === 'paused' && 'The view is paused.',
    status.revision?.enabled === false && "The view's filter is paused.",
    ...status.problems.map(({ detail }) => detail),
  ];
  return { answer: 'not_read', detail: sentences.filter(Boolean).join(' ') };
}
