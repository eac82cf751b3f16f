/**
 * Reads where a log ends from one partition of a Fetch reply.
 *
 * Invariant: −1 is never an end. It means that the broker doesn't say.
 */
import { KAFKA_ERRORS } from '../protocol/error-codes.js';

interface Ends<Offset> {
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
}

/**
 * True for a "blank" reply, with neither an error nor offsets. AutoMQ sends one for every partition of a Fetch that
 * timed out before it could read object storage. Winnow's Kafka proxy sends one for a partition that it holds back.
 */
export function isBlank({ error, highWatermark }: Ends<number | bigint> & { readonly error: number }): boolean {
  return error === KAFKA_ERRORS.none && highWatermark < 0;
}

/** Returns the first offset that can't be read yet. Rule out errors and blank answers first. */
export function readableEnd<Offset extends number | bigint>(ends: Ends<Offset>, isCommitted: boolean): Offset {
  return isCommitted && ends.lastStableOffset >= 0 ? ends.lastStableOffset : ends.highWatermark;
}
