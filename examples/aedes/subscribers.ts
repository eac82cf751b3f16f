/**
 * Finds the subscribers whose filters select each message of a batch, with one sparse scan for all of them.
 *
 * Subscribers that don't fit into one scan move to a further list, and stay there. A list keeps its order, so it is
 * sent as the same bytes until somebody joins or leaves, and Winnow doesn't parse it again.
 */
import type { ListedRecord, SparseScanResult, Warning, Winnow } from 'winnow/client';
import { CallLimit, retry } from './calls.js';

const LIST_FILTERS_MAX = 4096;
/** With a batch of 4 MiB in base64, a request then stays below Winnow's limit of 8 MiB. */
const LIST_BYTES_MAX = 2 * 2 ** 20;

export interface Subscriber {
  readonly id: string;
  readonly filter: string;
  /** False if the filter tests only the topic. */
  readonly needsPayload: boolean;
  /** Disconnects the subscriber, so that it never misses a message without noticing. */
  readonly fail: (error: Error) => void;
  /** Reports the likely mistakes of the filter. */
  readonly warn: (warnings: readonly Warning[]) => void;
}

/** What the filters made of one message. */
export interface Verdict {
  readonly selectedBy: Set<Subscriber>;
  /** By reason, how many filters couldn't judge the message. */
  readonly leftOut: Map<string, number>;
}

export class Subscribers {
  readonly #winnow: Winnow;
  /** Scans need no limit, because they run one after the other. */
  readonly #validations = new CallLimit();
  readonly #lists = [new Set<Subscriber>()];
  #nextId = 0;

  constructor(winnow: Winnow) {
    this.#winnow = winnow;
  }

  /** Throws if the filter is wrong. `onWarning` gets each warning of `validate`, and later each hint of a scan. */
  async add(filter: string, fail: Subscriber['fail'], onWarning?: (warning: Warning) => void): Promise<Subscriber> {
    const checked = await this.#validations.run(() => this.#winnow.filters.validate({ dialect: 'cel', filter }));
    // `record.size` doesn't read the payload, but would be wrong without it.
    const needsPayload = checked.reads_payload || filter.includes('size');
    // Later scans repeat the warnings, with other counts in their text. Each is reported only once.
    const reported = new Set<string>();
    const warn = (warnings: readonly Warning[]): void => {
      for (const warning of warnings.filter((one) => !reported.has(subjectOf(one)))) {
        reported.add(subjectOf(warning));
        onWarning?.(warning);
      }
    };
    warn(checked.warnings);
    const subscriber = { id: String(this.#nextId++), filter, needsPayload, fail, warn };
    this.#lists[0]!.add(subscriber);
    return subscriber;
  }

  remove(subscriber: Subscriber): void {
    for (const list of this.#lists) list.delete(subscriber);
  }

  /** Returns a verdict for each record. A record's offset must be its index. Only the `isAsked` subscribers take part. */
  async judge(records: readonly ListedRecord[], isAsked: (one: Subscriber) => boolean): Promise<Verdict[]> {
    const verdicts = records.map((): Verdict => ({ selectedBy: new Set(), leftOut: new Map() }));
    // The loop also reaches the lists that it adds.
    for (const [index, list] of this.#lists.entries()) {
      let bytes = 0;
      for (const [place, one] of [...list].entries()) {
        bytes += Buffer.byteLength(JSON.stringify(one.filter)) + 100;
        if (place < LIST_FILTERS_MAX && bytes <= LIST_BYTES_MAX) continue;
        list.delete(one);
        (this.#lists[index + 1] ??= new Set()).add(one);
      }
      await this.#judgeList([...list].filter(isAsked), records, verdicts);
    }
    return verdicts;
  }

  async #judgeList(
    list: readonly Subscriber[],
    records: readonly ListedRecord[],
    verdicts: readonly Verdict[],
  ): Promise<void> {
    if (list.length === 0 || records.length === 0) return;
    let result: SparseScanResult;
    try {
      result = await retry(() => this.#scan(list, records));
    } catch (error) {
      for (const one of list) one.fail(error as Error);
      return;
    }
    for (const { offset, reason, filter_count } of result.leftOut) {
      const { leftOut } = verdicts[offset]!;
      leftOut.set(reason, (leftOut.get(reason) ?? 0) + filter_count);
    }
    for (const one of list) {
      for (const offset of result.matches.get(one.id)?.offsets ?? []) verdicts[offset]!.selectedBy.add(one);
      const warnings = result.warnings.get(one.id);
      if (warnings !== undefined) one.warn(warnings);
      const hints = result.hints.get(one.id);
      if (hints !== undefined) one.warn(hints);
      const problem = result.refused.get(one.id);
      if (problem !== undefined) one.fail(new Error(problem.detail));
      const stopped = result.stopped.get(one.id);
      if (stopped === undefined) continue;
      // A filter that used up a budget goes on alone, as long as it gets further. Others may have used up its time.
      const rest = records.filter(({ offset }) => Number(offset) >= (stopped.next_scan_offset ?? 0));
      if (list.length > 1 || rest.length < records.length) await this.#judgeList([one], rest, verdicts);
      else one.fail(new Error(`The filter stopped at a message: ${stopped.stop}.`));
    }
  }

  #scan(list: readonly Subscriber[], records: readonly ListedRecord[]): Promise<SparseScanResult> {
    return this.#winnow.scanSparse({
      v: 1,
      source: { stream: 'mqtt', topic: 'messages' },
      partition_id: 0,
      segments: [{ records }],
      filters: list.map(({ id, filter }) => ({
        id,
        dialect: 'cel',
        filter_text: filter,
        codec: 'json',
        fault_policy: 'drop',
      })),
      count: 1000,
    });
  }
}

/** What a warning says, without the counts, example values and advice, which vary with the sampled messages. */
function subjectOf({ reason, hint }: Warning): string {
  const [fact] = hint.replaceAll(/\d[\d,]* (?=of |sampled |records)/g, '').split(/; |, (?:as for|such as) /);
  return `${reason} ${fact}`;
}
