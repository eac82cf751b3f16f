/**
 * Plans a scan of a partition in a store (docs/contract/logs.md §1). It names the partition that a worker should list,
 * and turns the listed files into segments. It does no I/O.
 *
 * Invariant: each name is a single path component, so no stream, topic or partition can reach another one's folder.
 */
import { refuse } from '../../../core/error-codes.js';
import { SEGMENTS_PER_SCAN_MAX } from '../../../core/limits/limits.js';
import { checkSegmentFormat } from '../../segment/formats.js';
import type { ListedPartition, TopicName } from '../../source/files/listed-partition.js';
import { fileNameOf } from '../../source/files/segment-name.js';
import type { LogState } from '../../../core/same-log.js';
import type { SegmentSpec } from './spec.js';

/** Throws `invalid_request` unless the stream and the topic can be folders. */
export function topicName(source: TopicName): TopicName {
  for (const name of ['stream', 'topic'] as const) {
    const text = source[name];
    if (text !== '.' && text !== '..' && !/[/\\\0]|\p{Surrogate}/u.test(text)) continue;
    refuse(
      'invalid_request',
      `The ${name} ${JSON.stringify(text)} can't be a folder in a store. Use a name other than "." and "..", without "/", "\\" or NUL.`,
      {
        field: `/source/${name}`,
      },
    );
  }
  return { stream: source.stream, topic: source.topic };
}

/**
 * Turns listed files into segments. Throws `too_large` for more than SEGMENTS_PER_SCAN_MAX. Files in Kafka's or Iggy's
 * own layout get the integrity checks of docs/contract/logs.md §4.
 */
export function planPartition({ store, folder, layout, segments, log }: ListedPartition): SegmentSpec[] {
  if (segments.length > SEGMENTS_PER_SCAN_MAX) {
    refuse(
      'too_large',
      `This scan would cover ${segments.length} segment files, but the limit is ${SEGMENTS_PER_SCAN_MAX}. Start at a later offset, or name the files in \`segments\`.`,
      {
        field: '/store',
        limit: SEGMENTS_PER_SCAN_MAX,
        given: segments.length,
      },
    );
  }
  const format = checkSegmentFormat(layout === 'kafka' ? 'kafka' : 'iggy', '/store');
  const isBrokerLayout = layout !== 'winnow';
  return segments.map(({ baseOffset, length, identity, isSealed, endsBefore, followsOffset, startsAt, aborted }) => ({
    format,
    place: { store, path: `${folder}/${fileNameOf(baseOffset)}` },
    baseOffset: 0,
    ...(endsBefore === undefined ? {} : { endsBefore }),
    isListed: true,
    sealed: isSealed,
    verifyChecksums: true,
    ...(!isBrokerLayout && { mayLackChecksums: true }),
    ...(isBrokerLayout ? { listed: { length, identity }, firstOffset: baseOffset } : {}),
    ...(layout === 'iggy' ? { isGapless: true } : {}),
    ...(followsOffset === undefined ? {} : { followsOffset }),
    ...(startsAt === undefined ? {} : { startsAt }),
    ...(aborted === undefined ? {} : { aborted }),
    ...(log === undefined ? {} : { logStart: log.start, lastOffset: log.visibleEnd - 1 }),
  }));
}

/** Derives the state of the whole log from a listing. */
export function logStateOf({ layout, log, stamped }: ListedPartition): LogState {
  // A broker always keeps its active segment file. In Winnow's own layout, retention may have deleted every file.
  const withoutFiles = layout === 'winnow' ? {} : { end: 0 };
  if (log === undefined) return { ...(stamped ?? withoutFiles), lags: layout === 'iggy' };
  const { visibleEnd, end, ...rest } = log;
  // The visible end is past the last whole batch only if the file is damaged. The scan will report that damage.
  return { ...rest, end: Math.max(end, visibleEnd) };
}
