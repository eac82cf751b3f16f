/**
 * Encodes the reply to a batch (`BatchReply`). PERF: an object and a list for each matching filter would cost more than
 * finding its matches, so the entries of `matches` are written straight from the pairs of a filter and an offset.
 */
import { packed } from '../../../api/msgpack.js';
import { MsgpackWriter } from '../../../api/msgpack-writer.js';
import type { LeftOutRecord, MatchPairs } from '../sparse-slice.js';
import type { CompiledList } from './compiled-lists.js';

/** The entries of `matches` for one list of filters. In JSON, each entry begins with a comma. */
export interface EncodedMatches {
  readonly count: number;
  readonly bytes: Uint8Array;
}

/** Ends a chain of pairs. */
const END = -1;

/** By the index of a filter: its id, and its first pair, which is END except while the list's matches are encoded. */
interface ListTables {
  readonly ids: readonly string[];
  readonly firstPairs: Int32Array;
}

const listTables = new WeakMap<CompiledList, ListTables>();

function createTables({ scan: { spec } }: CompiledList): ListTables {
  return { ids: spec.filters.map(({ id }) => id), firstPairs: new Int32Array(spec.filters.length).fill(END) };
}

const writer = new MsgpackWriter();

const JSON_HEAD = Buffer.from('{"matches":[');
const LEFT_OUT_NAME = Buffer.from(packed('left_out'));
const EMPTY_LIST = Buffer.from(packed([]));

export function encodeMatches(
  list: CompiledList,
  { filters, offsets }: MatchPairs,
  isMsgpack: boolean,
): EncodedMatches {
  const { ids, firstPairs } = listTables.getOrInsertComputed(list, createTables);
  // Link the pairs of each filter in a chain.
  const nextPairs = new Int32Array(filters.length);
  for (let pair = filters.length - 1; pair >= 0; pair--) {
    nextPairs[pair] = firstPairs[filters[pair]!]!;
    firstPairs[filters[pair]!] = pair;
  }
  let own: number[] = [];
  let [count, json] = [0, ''];
  for (let first = 0; first < filters.length; first++) {
    const filter = filters[first]!;
    if (firstPairs[filter] === END) continue;
    firstPairs[filter] = END;
    count += 1;
    let length = 0;
    let isRising = true;
    for (let pair = first; pair !== END; pair = nextPairs[pair]!) {
      isRising &&= length === 0 || own[length - 1]! < offsets[pair]!;
      own[length++] = offsets[pair]!;
    }
    // With `fault_policy: pass`, a filter's faulty records come in pages, apart from its matches. So sort them in.
    if (!isRising) own = own.slice(0, length).sort((a, b) => a - b);
    if (isMsgpack) {
      writer.map(2);
      writer.text('id');
      writer.text(ids[filter]!);
      writer.text('offsets');
      writer.integers(own, length);
    } else json += `,{"id":${JSON.stringify(ids[filter])},"offsets":[${own.slice(0, length).join()}]}`;
  }
  return { count, bytes: isMsgpack ? Buffer.from(writer.finish()) : Buffer.from(json) };
}

/** Returns the reply in pieces, which belong back to back. */
export function encodeReply(
  matches: readonly EncodedMatches[],
  leftOut: readonly LeftOutRecord[],
  isMsgpack: boolean,
): Uint8Array[] {
  const entries = matches.filter(({ count }) => count > 0).map(({ bytes }) => bytes);
  if (!isMsgpack) {
    if (entries.length > 0) entries[0] = entries[0]!.subarray(1);
    return [JSON_HEAD, ...entries, Buffer.from(`],"left_out":${JSON.stringify(leftOut)}}`)];
  }
  writer.map(2);
  writer.text('matches');
  writer.list(matches.reduce((sum, { count }) => sum + count, 0));
  const head = Buffer.from(writer.finish());
  return [head, ...entries, LEFT_OUT_NAME, leftOut.length === 0 ? EMPTY_LIST : Buffer.from(packed(leftOut))];
}
