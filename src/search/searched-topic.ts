/** One topic of a search: what all its partitions have in common. */
import type { Problem } from '../core/error-codes.js';
import type { Log } from '../server/run/logs/log.js';
import type { KeyEncoding } from '../core/record/key-encoding.js';
import type { KeySpread } from './latest/seen-keys.js';
import type { OfTopic, SearchTotals } from './query.js';
import type { SearchedLog } from '../server/samples/ranges.js';
import { noTotals } from './totals.js';

/** The partitions whose range begins where deleted records end. */
export interface Loss {
  readonly partitions: number;
  /** The latest time at which one of them begins, or 0 if that is unknown. */
  readonly wholeFromUs: number;
}

/** What a search with `key` reads of the topic (`by-key/key-choice.ts`). It is kept in the continuation. */
export type KeyChoice =
  | { readonly partitions: readonly number[]; readonly of: number; readonly hasMatch?: true }
  /** Why all partitions are read. With an encoding, the topic's keys have that one, and the given key hasn't. */
  | { readonly why: 'unusual' | 'missed' | 'plain text' | KeyEncoding };

export class SearchedTopic {
  readonly name: string;
  readonly place: SearchedLog;
  /** A view has a log of its own. */
  readonly log: Log;
  /** Goes into its records, problems and reports. */
  readonly label: OfTopic;
  /** False once the caller has lost a grant that only this topic needs. */
  readonly mayRead: () => boolean;
  readonly totals: SearchTotals = noTotals();
  /** True if a live search has added it. It is then read from its start. */
  isNew = false;
  /** Why not even its partitions are known. */
  problem: Problem | undefined;
  /** With `latest`: set once the keys of its partitions have been compared. */
  keySpread: KeySpread | undefined;
  loss: Loss | undefined;
  keyChoice: KeyChoice | undefined;
  /** With `key` and `latest`: the key's newest record, if that is a tombstone. */
  keyTombstone: { readonly partition: number; readonly offset: number } | undefined;

  constructor(place: SearchedLog, log: Log, amongSeveral?: Pick<SearchedTopic, 'mayRead'>) {
    this.name = place.source.topic;
    this.place = place;
    this.log = log;
    this.label = amongSeveral === undefined ? {} : { topic: this.name };
    this.mayRead = amongSeveral?.mayRead ?? (() => true);
  }

  /** With `key`: the only partitions that are read for now. Undefined for all. */
  get keyPartitions(): readonly number[] | undefined {
    return this.keyChoice && 'partitions' in this.keyChoice ? this.keyChoice.partitions : undefined;
  }

  /** True if those have had a match, also in an earlier reply. */
  get hasMatch(): boolean {
    return this.totals.matched > 0 || (this.keyChoice !== undefined && 'hasMatch' in this.keyChoice);
  }
}

export function compareTopics(a: SearchedTopic, b: SearchedTopic): number {
  if (a === b) return 0;
  return a.name < b.name ? -1 : 1;
}
