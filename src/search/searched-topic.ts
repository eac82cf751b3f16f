/** One topic of a search: what all its partitions have in common. */
import type { Problem } from '../core/error-codes.js';
import type { Log } from '../server/run/logs/log.js';
import type { KeyEncoding } from '../core/record/key-encoding.js';
import type { KeySpread } from './latest/seen-keys.js';
import type { OfTopic, SearchTotals } from './query.js';
import type { SearchedLog } from '../server/samples/ranges.js';
import { noTotals } from './totals.js';

/** Counts the partitions in which records that the search wanted were deleted, as by retention. */
export interface Loss {
  readonly partitions: number;
  /** The time from which all these partitions still have their records, or 0 if that is unknown. */
  readonly wholeFromUs: number;
}

/** What a search with `key` reads of the topic (`by-key/key-choice.ts`). It is kept in the continuation. */
export type KeyChoice =
  | { readonly partitions: readonly number[]; readonly of: number; readonly hasMatch?: true }
  /**
   * Why all partitions are read. `unusual`: sampled keys aren't where common clients put them. `missed`: the key's
   * usual partitions had no match. Any other value is the encoding of the topic's keys, which the given key lacks.
   */
  | { readonly why: 'unusual' | 'missed' | 'plain text' | KeyEncoding };

export class SearchedTopic {
  readonly name: string;
  readonly place: SearchedLog;
  /** A view has a log of its own. */
  readonly log: Log;
  /** Spread into the topic's records, problems and reports. It has the name only in a search of several topics. */
  readonly label: OfTopic;
  /** False once the caller has lost a grant that only this topic needs. */
  readonly mayRead: () => boolean;
  readonly totals: SearchTotals = noTotals();
  /** True if a live search has added it. It is then read from its start. */
  isNew = false;
  /** Set if the topic's partitions couldn't be looked up. */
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

  /** True if the topic has had a match. With `keyPartitions`, that includes earlier replies of a continued search. */
  get hasMatch(): boolean {
    return this.totals.matched > 0 || (this.keyChoice !== undefined && 'hasMatch' in this.keyChoice);
  }
}

export function compareTopics(a: SearchedTopic, b: SearchedTopic): number {
  if (a === b) return 0;
  return a.name < b.name ? -1 : 1;
}
