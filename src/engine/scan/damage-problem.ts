/** Tells the user where a scan met stored bytes that it can't read, and what is wrong with them. */
import type { ErrorCode, Problem } from '../../core/error-codes.js';
import { recogniseFormat } from '../segment/formats.js';
import { describeFrameFault } from '../segment/frame-fault.js';
import type { FrameFault } from '../segment/frame.js';
import { isKafka } from '../segment/kafka/recognise.js';
import { describeUnknown } from '../segment/unknown-file.js';
import { readSegmentHead } from '../source/segment-head.js';
import type { SegmentSource } from '../source/segment-source.js';
import type { SegmentSpec } from './plan/spec.js';

/** Faults that aren't damage. The bytes may be valid, but this service can't read them. */
const CODES: Partial<Record<FrameFault, ErrorCode>> = {
  unpacked_size: 'too_large',
  version: 'unsupported',
  codec: 'unsupported',
};

/** A newer Iggy may keep a batch's records in object storage, and then sends them as an ordinary batch. */
const NEWER_FILE = ' Read the topic from the broker instead of its files, or upgrade Winnow.';

const CUT_FETCH =
  ' A Fetch reply may end like that. Send it as the last segment, with "sealed": false and its "last_offset".';

/** Advice for a segment in a request that omits `verify_checksums`. The caller may not know that this is on. */
const OWN_CHECKSUMS =
  ' If you build or edit batches without setting their checksums, send the segment with "verify_checksums": false, or give a command --no-verify.';

/** The location of the damage, as problems and pages report it. */
export interface DamageLocation {
  readonly segment: number;
  readonly position: number;
  /** The last record before it, if there is one. */
  readonly offset_before?: number;
}

/** Builds the problem for a segment that has `fault` at `place`. `source` is the open segment. */
export function damageProblem(
  { place: stored, mayLackChecksums, isListed }: SegmentSpec,
  fault: FrameFault,
  source: SegmentSource,
  place: DamageLocation,
): Problem {
  const code = CODES[fault] ?? 'source_corrupt';
  const why = describeFrameFault(fault);
  if ('broker' in stored) {
    // A byte position within a fetched chunk would mean nothing to the user.
    const where = place.offset_before === undefined ? 'at its start' : `after offset ${place.offset_before}`;
    const detail = `The log from broker ${stored.broker} cannot be read ${where}: ${why}`;
    return { code, detail, field: '/broker', ...place };
  }
  const name = 'path' in stored ? `File ${stored.path}` : `Segment ${place.segment}`;
  const after = place.offset_before === undefined ? '' : `, after offset ${place.offset_before}`;
  const hint = fault === 'version' ? NEWER_FILE : place.position === 0 ? hintIfNoLog(source) : '';
  const mayBeFetch = fault === 'torn' && 'inline' in stored && isKafka(readSegmentHead(source));
  const mayBeEdited = fault === 'checksum' && mayLackChecksums === true && isListed !== true;
  const advice = mayBeFetch ? CUT_FETCH : hint + (mayBeEdited ? OWN_CHECKSUMS : '');
  const detail = `${name} cannot be read at byte ${place.position}${after}: ${why}${advice}`;
  return { code, detail, field: `/segments/${place.segment}`, ...place };
}

/** If the very first bytes are wrong, the file may not be a log at all. Says what it looks like instead. */
function hintIfNoLog(source: SegmentSource): string {
  const head = readSegmentHead(source);
  return recogniseFormat(head) === undefined ? ` It may not be a log: ${describeUnknown(head)}` : '';
}
