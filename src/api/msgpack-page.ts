/**
 * Writes the MessagePack that goes before and after a page's records, so that the records needn't move. Together the
 * three parts are what `encodeMsgpack` makes of
 *
 *     { ...members, records: { format, bytes, positions, offsets, timestamps }, continuation }
 */
import { packed } from './msgpack.js';
import { MsgpackWriter } from './msgpack-writer.js';

const LISTS = ['positions', 'offsets', 'timestamps'] as const;

/** Unsigned integers, one per record. Only those beyond 2^53−1 are bigints. */
export type RecordLists = Readonly<Record<(typeof LISTS)[number], readonly (number | bigint)[]>>;

const head = new MsgpackWriter();
const tail = new MsgpackWriter();

/** Returns all that comes before `recordBytes` bytes of records. It is valid until the next call. */
export function pageHead(members: object, format: string, recordBytes: number): Uint8Array {
  head.beginMap(members, 2);
  head.text('records');
  head.map(2 + LISTS.length);
  head.text('format');
  head.text(format);
  head.text('bytes');
  head.bin(recordBytes);
  return head.finish();
}

/** Returns all that comes after the records. It is valid until the next call. */
export function pageTail(lists: RecordLists, continuation: string): Uint8Array {
  for (const name of LISTS) {
    tail.text(name);
    tail.integers(lists[name]);
  }
  tail.text('continuation');
  tail.raw(packed(continuation));
  return tail.finish();
}
