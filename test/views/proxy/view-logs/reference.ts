/**
 * Says whether a reader may get an answer, by docs/contract/kafka-progress.md. It knows the logs and the filters, and
 * nothing of other readers. So whatever passes is what the reader could get alone.
 *
 * Logs and filters change while a Fetch is in flight. An answer passes if one log and one filter that the reader may
 * have met explain all of it.
 */
import type { FaultPolicy } from '../../../../src/engine/filter/ir.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import type { EpochLog, ModelLog, ModelRecord } from '../../../support/kafka/model-log.js';
import type { Answer, Terms } from './consumer.js';

/** What a topic's readers get. Times count the simulation's events, and each record has the time of its write as `n`. */
export interface Rule {
  /** Absent while the view is paused. */
  readonly wants: ((n: number, kind: string) => boolean) | undefined;
  readonly faults: FaultPolicy;
  /** When the change that replaced it was answered. */
  replacedAt: number;
}

/** A view, or a topic that is read without a filter. */
export interface Source {
  readonly isView: boolean;
  readonly logs: readonly ModelLog[];
  /** The newest comes last. */
  readonly rules: Rule[];
  /** `PARTITION OFFSET` of each record that may be skipped. */
  readonly skips: Set<string>;
}

/** How things stood when a Fetch was sent. */
export interface Sent {
  readonly at: number;
  readonly epoch: number;
  readonly start: number;
  readonly end: number;
  /** The end for the reader's isolation level. */
  readonly visibleEnd: number;
  /**
   * The same for the connection's first Fetch of this partition, or the last that went back behind the one before. Later
   * answers may be outdated, but never older than that.
   */
  readonly first: Omit<Sent, 'first' | 'firstEnd' | 'firstEpoch'>;
  /**
   * The lowest end since the reader began to ask for this offset. If the broker refuses it only after that Fetch has been
   * answered, the next one brings the error, although the log may have grown since.
   */
  readonly firstEnd: number;
  /** The epoch in which the reader began to ask for this offset. "Not the leader" can come late in the same way. */
  readonly firstEpoch: number;
}

export function valueOf(n: number, kind: string, text: string): string {
  return kind === '!' ? `{"n":${n},"kind":` : JSON.stringify({ n, kind, text });
}

function factsOf({ value }: ModelRecord): { n: number; kind: string | undefined } {
  const [, n, kind] = /^\{"n":(\d+),"kind":(?:"(.)")?/.exec(value as string)!;
  return { n: Number(n), kind };
}

export function verdictOf({ wants, faults }: Rule, record: ModelRecord): 'deliver' | 'leave' | 'stop' {
  const { n, kind } = factsOf(record);
  if (kind === undefined) return ({ stop: 'stop', drop: 'leave', pass: 'deliver' } as const)[faults];
  return wants!(n, kind) ? 'deliver' : 'leave';
}

/** Returns what is wrong with an answer, or undefined. */
export function objectionTo(answer: Answer, terms: Terms, source: Source, sent: Sent): string | undefined {
  const { asked, batches, error } = answer;
  const [log, { first }] = [source.logs[asked.index]!, sent];
  if (error !== KAFKA_ERRORS.none)
    return batches.length === 0 && isErrorDue(answer, log, sent) ? undefined : `the error ${error} has no cause`;
  if (batches.length === 0 && answer.highWatermark < 0) return undefined;
  if (source.isView && answer.aborted.length > 0) return 'it lists aborted transactions';
  if (source.isView && !terms.library.hidesMarkers && batches.some(({ isControl }) => isControl))
    return 'it has a marker';
  // A reader may be moved past deleted records. The model still has them, so a match among them is found below.
  if (batches.length > 0 && (answer.records[0]?.offset ?? answer.next) < first.start && log.now.epoch === first.epoch)
    return 'retention had deleted that offset';
  const epochs = log.epochs.filter(
    ({ epoch, leader }) => epoch >= first.epoch && leader === asked.node && [-1, epoch].includes(asked.leaderEpoch),
  );
  const rules = source.rules.filter(({ replacedAt }) => replacedAt > sent.at);
  const objections = epochs.flatMap((epoch) =>
    rules.map(
      (rule) => placeObjection(answer, terms, epoch, log) ?? recordsObjection(answer, terms, source, sent, epoch, rule),
    ),
  );
  if (objections.length === 0) return 'that broker does not lead in that epoch';
  return objections.includes(undefined) ? undefined : objections.join(', or ');
}

/** Returns what is wrong with the size of a reply, or undefined. One batch may exceed the limits, with its marker. */
export function sizeObjection(answers: readonly Answer[], { bytesMax, partitionBytesMax }: Terms): string | undefined {
  const fits = (some: readonly Answer[]): boolean =>
    some.every(({ bytes }) => bytes <= partitionBytesMax) &&
    some.reduce((sum, { bytes }) => sum + bytes, 0) <= bytesMax;
  const isOneBatch = ({ batches }: Answer): boolean => batches.filter(({ isControl }) => !isControl).length <= 1;
  const isFine =
    fits(answers) || answers.some((one) => isOneBatch(one) && fits(answers.filter((other) => other !== one)));
  return isFine ? undefined : `partitions of ${answers.map(({ bytes }) => bytes).join(', ')} bytes exceed the limits`;
}

function isErrorDue({ error, asked }: Answer, log: ModelLog, sent: Sent): boolean {
  const since = log.epochs.slice(sent.epoch);
  if (error === KAFKA_ERRORS.olderLeaderEpoch) return asked.leaderEpoch >= 0 && asked.leaderEpoch < log.now.epoch;
  if (error === KAFKA_ERRORS.notLeader)
    return log.epochs.slice(sent.firstEpoch).some(({ leader }) => leader !== asked.node);
  const cuts = since.slice(1).map((one) => one.epochEnd(one.epoch - 1).end);
  const isOutside =
    asked.offset < Math.max(sent.start, log.start) || asked.offset > Math.min(sent.firstEnd, sent.end, ...cuts);
  return error === KAFKA_ERRORS.offsetOutOfRange && isOutside;
}

function placeObjection(
  answer: Answer,
  { library, isCommitted }: Terms,
  log: EpochLog,
  { start: logStart, epochs }: ModelLog,
): string | undefined {
  const { asked, batches, next, highWatermark, lastStableOffset } = answer;
  const divergesAt = library.sendsLastEpoch && log.divergence(asked.offset, asked.lastEpoch)?.end;
  if (divergesAt !== answer.divergesAt) return `its log diverges at ${divergesAt}, not at ${answer.divergesAt}`;
  if (divergesAt !== undefined) return batches.length === 0 ? undefined : 'its log has diverged';
  // For a reader below the log's start, Winnow looks up the start and the end. A later leader may answer that.
  const end = asked.offset < logStart ? Math.max(...epochs.slice(log.epoch).map((one) => one.end)) : log.end;
  if (highWatermark < next || highWatermark > end || lastStableOffset > highWatermark)
    return `the ends ${highWatermark} and ${lastStableOffset} don't fit a log that ends at ${end}`;
  if (batches.length > 0 && next > log.endFor(isCommitted)) return 'it reaches into an open transaction';
  const epochAt = (offset: number): number | undefined => log.batches.find((batch) => batch.next > offset)?.epoch;
  const isJump = ({ leaderEpoch, lastOffset }): boolean => leaderEpoch === -1 && lastOffset < logStart;
  return batches.every((batch) => batch.leaderEpoch === epochAt(batch.lastOffset) || isJump(batch))
    ? undefined
    : 'a batch has the wrong leader epoch';
}

function recordsObjection(
  answer: Answer,
  { isCommitted, library }: Terms,
  source: Source,
  sent: Sent,
  log: EpochLog,
  rule: Rule,
): string | undefined {
  const { asked, batches, next } = answer;
  if (rule.wants === undefined) return batches.length === 0 ? undefined : 'the view is paused';
  if (answer.divergesAt !== undefined) return undefined;
  if (source.isView && batches.some(({ firstOffset }) => firstOffset < asked.offset))
    return 'a batch begins before the position';
  // A library that can't be led back after OFFSET_OUT_OF_RANGE is moved to the log's start, past deleted matches too.
  const isMoved = source.isView && !/java|rdkafka|kafka-python/.test(library.software ?? '');
  const start = isMoved ? Math.min(source.logs[asked.index]!.start, answer.records[0]?.offset ?? next) : 0;
  const ahead = log.recordsFrom(Math.max(asked.offset, start), isCommitted);
  const passed = ahead.filter(({ offset }) => offset < next);
  if (passed.some((record) => factsOf(record).n > rule.replacedAt)) return 'the old filter has judged a later record';
  const stop = passed.find(
    (one) => verdictOf(rule, one) === 'stop' && !source.skips.has(`${asked.index} ${one.offset}`),
  );
  if (stop !== undefined) return `it passes the fault at ${stop.offset}`;
  const due = passed.filter((record) => verdictOf(rule, record) === 'deliver');
  const isSame = ({ offset, value }: Answer['records'][number], at: number): boolean =>
    offset === due[at]!.offset && value === due[at]!.value;
  if (due.length !== answer.records.length || !answer.records.every(isSame))
    return `the records ${due.map(({ offset }) => offset).join()} are due`;
  // `kcat -e` stops at an end that equals its position.
  const isAtEnd = next >= (isCommitted ? answer.lastStableOffset : answer.highWatermark);
  const missed = ahead.find(
    (one) => one.offset >= next && one.offset < sent.first.visibleEnd && verdictOf(rule, one) === 'deliver',
  );
  const isMisled = log.epoch === sent.first.epoch && isAtEnd && missed !== undefined;
  return isMisled ? `it shows the end before the match at ${missed.offset}` : undefined;
}
