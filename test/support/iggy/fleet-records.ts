/** The records that the makers' client first writes to a real server, and what it then asks that server. */
import type { Step } from './makers-client.js';

export interface WrittenRecord {
  readonly payload: string;
  /** Each is a key, a kind and a value, in the order of the keys. */
  readonly headers: readonly (readonly [string, string, string | number | boolean])[];
}

/** Every third is in the mode `safe`, and its header `priority` is the last digit of `n`. */
export function fleetRecords(from: number, count: number, note = ''): WrittenRecord[] {
  return Array.from({ length: count }, (_, index) => from + index).map((n) => ({
    payload: JSON.stringify({ n, mode: n % 3 === 0 ? 'safe' : 'nominal', note }),
    headers: [
      ['battery', 'f64', n + 0.5],
      ['is_lit', 'bool', n % 2 === 0],
      ['priority', 'u8', n % 10],
      ['station', 'string', 'Tromsø'],
      ['tilting', 'i64', -n],
    ],
  }));
}

/** For partition 0 of `fleet/changes`, which has two. */
export const FIRST_BATCHES = [fleetRecords(0, 5), fleetRecords(5, 4), fleetRecords(9, 3)];

export const QUESTIONS: readonly Step[] = [
  ['poll', 'fleet', 'changes', 0, 'First', [], 100],
  ['poll', 'fleet', 'changes', 0, 'Offset', [3], 4],
  ['poll', 'fleet', 'changes', 0, 'Offset', [12], 4],
  ['poll', 'fleet', 'changes', 0, 'Last', [], 2],
  ['poll', 'fleet', 'changes', 0, 'Timestamp', [1], 2],
  ['poll', 'fleet', 'changes', 1, 'First', [], 1],
  ['topics', 'fleet'],
  ['partitions', 'fleet', 'changes'],
  ['partitions', 'fleet', 'other'],
];
