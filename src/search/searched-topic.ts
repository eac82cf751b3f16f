/** One topic of a search: what all its partitions have in common. */
import type { Problem } from '../core/error-codes.js';
import type { Log } from '../server/run/logs/log.js';
import type { KeyEncoding } from '../core/record/key-encoding.js';
import type { Path } from '../core/record/path.js';
import { shortList } from '../core/short-list.js';
import type { OfTopic, SearchTotals } from './query.js';
import type { SearchedLog } from '../server/samples/ranges.js';
import { noTotals } from './totals.js';

/** Counts the partitions in which records that the search wanted were deleted, as by retention. */
export interface Loss {
  readonly partitions: number;
  /** The time from which all these partitions still have their records, or 0 if that is unknown. */
  readonly wholeFromUs: number;
}

/** What a search with `key` knows of the topic (`by-key/key-choice.ts`). It is kept in the continuation. */
export interface KeyChoice {
  /** The partitions that are read first, while the others wait, and the number of all. */
  readonly partitions?: readonly number[];
  readonly of?: number;
  /** The encoding of the topic's keys, if the given key has another. The last two occur only in tokens up to 0.9.0. */
  readonly why?: 'plain text' | KeyEncoding | 'unusual' | 'missed';
  readonly hasMatch?: true;
}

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
  /**
   * Set if the records are lines with their times in this field. Lines needn't be sorted, so all are read whatever the
   * time range, and they are delivered in the order of their offsets.
   */
  timePath: Path | undefined;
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
    return this.keyChoice?.partitions;
  }

  /** True if the topic has had a match. With a `keyChoice`, that includes earlier replies of a continued search. */
  get hasMatch(): boolean {
    return this.totals.matched > 0 || this.keyChoice?.hasMatch === true;
  }
}

/** Every `progress` event repeats the warnings, so they must stay short. */
const NAMED_TOPICS_MAX = 5;

export function namesOf(topics: readonly SearchedTopic[]): string {
  return shortList(topics, NAMED_TOPICS_MAX, ({ name }) => name);
}

export function compareTopics(a: SearchedTopic, b: SearchedTopic): number {
  if (a === b) return 0;
  return a.name < b.name ? -1 : 1;
}
