/**
 * Notes the partitions of a view that have records but no match, as when a filter selects one tenant and the tenant is
 * the key. An event-time job takes the lowest watermark of all partitions, so one silent partition holds back its
 * windows.
 */
import { listedPartitions } from '../../../api/partition-list.js';
import type { Finding } from '../../../api/filter-request.js';
import { note } from '../../../api/findings.js';
import type { Origin, PreviewReply, RangeRead } from '../../../api/preview.js';
import { RECORDS_MIN } from './sample-gap.js';

/** With fewer matches, all may be in one partition by chance, for example from a single batch. */
const MATCHES_MIN = 20;

/** A partition is reported if this many matches were expected. Having none by chance is then 1 in 20,000. */
const EXPECTED_MIN = 10;

interface Counts {
  readonly examined: number;
  readonly matched: number;
}

/** The counts of one preview, by partition. */
export class PartitionCounts {
  readonly #counts = new Map<number, Counts>();
  #matched = 0;

  /** Adds one part of the sample. Its `examined` is the part's own, but its `matched` is the running total. */
  readonly add = ({ partition = 0 }: Origin, answer: RangeRead): void => {
    const { examined, matched } = answer as PreviewReply;
    const own = this.#counts.get(partition) ?? { examined: 0, matched: 0 };
    this.#counts.set(partition, { examined: own.examined + examined, matched: own.matched + matched - this.#matched });
    this.#matched = matched;
  };

  /** Returns the counts of the same records for a narrower filter, given the partition of each of its matches. */
  withMatchesIn(partitions: readonly number[]): PartitionCounts {
    const narrower = new PartitionCounts();
    narrower.#matched = partitions.length;
    for (const [id, { examined }] of this.#counts)
      narrower.#counts.set(id, { examined, matched: partitions.filter((one) => one === id).length });
    return narrower;
  }

  idleFindings(): Finding[] {
    const all = [...this.#counts.values()];
    const examinedIn = (some: readonly Counts[]): number => some.reduce((sum, { examined }) => sum + examined, 0);
    if (this.#matched < MATCHES_MIN || examinedIn(all) < RECORDS_MIN) return [];
    const share = this.#matched / examinedIn(all.filter(({ matched }) => matched > 0));
    const idle = [...this.#counts].filter(([, one]) => one.matched === 0 && one.examined * share >= EXPECTED_MIN);
    if (idle.length === 0) return [];
    const hint =
      `None of the ${this.#matched} matches among the recent records is in ${listedPartitions(idle.map(([id]) => id))}. ` +
      'A partition without matches holds back the watermark of an event-time job, so that no window closes. Let such ' +
      "a job treat it as idle: in Flink, with withIdleness, or SQL's table.exec.source.idle-timeout.";
    return [note('idle_partitions', hint)];
  }
}
