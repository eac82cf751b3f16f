/**
 * Holds the reports of one input, and prints their totals at its end.
 *
 * A file or a single topic has one report. An address of several topics also has one for each topic, so that `-c`
 * prints a count for `orders` and another for `refunds`, and a bad record is reported under the name of its topic.
 */
import type { Input, TopicInput } from '../../input/list.js';
import { originOfTopic } from './addresses.js';
import { InputReport } from './report.js';
import type { GrepRun } from './shared.js';

export class InputReports {
  /** For messages about the input as a whole. */
  readonly whole: InputReport;
  readonly hasSeveralTopics: boolean;
  private readonly run: GrepRun;
  private readonly input: Input | TopicInput;
  private readonly byTopic = new Map<string, InputReport>();
  private hasCount = false;

  constructor(run: GrepRun, input: Input | TopicInput) {
    this.run = run;
    this.input = input;
    this.whole = new InputReport(run, { name: input.name, file: input.name, hasPartitions: input.kind === 'topic' });
    this.hasSeveralTopics = input.kind === 'topic' && input.topics !== undefined;
  }

  /** The reports that count records. */
  get all(): InputReport[] {
    return this.hasSeveralTopics ? [...this.byTopic.values()] : [this.whole];
  }

  /** Topics are listed in the order in which they were first asked for. */
  of(topic: string | undefined): InputReport {
    const { run, input, whole, byTopic } = this;
    if (input.kind !== 'topic' || !this.hasSeveralTopics || topic === undefined) return whole;
    return byTopic.getOrInsertComputed(topic, () => new InputReport(run, originOfTopic(input, topic, run.hasOneInput)));
  }

  get isOpen(): boolean {
    return this.hasCount;
  }

  /** Notes that the reading has begun. Only then does `-c` print a count: a missing file gets none. */
  open(topics: readonly string[] = []): void {
    for (const topic of topics) this.of(topic);
    this.hasCount = true;
  }

  /** Undoes `open`, because no record could be evaluated after all. A count of 0 would mislead. */
  dropCount(): void {
    this.hasCount = false;
  }

  /** Reports the records that were left out. Advice that several topics share is given once. */
  async sumUp(): Promise<void> {
    const advice = new Set<string>();
    for (const report of this.all) for (const line of await report.sumUp()) advice.add(line);
    for (const line of advice) await this.whole.say(line);
  }

  /** Prints the counts of `-c`, and the names of `-l` unless they `areNamed` already. */
  async printTotals(areNamed: boolean): Promise<void> {
    const { options, printer } = this.run;
    for (const { origin, selected, isUnread } of this.all) {
      if (options.count === true && this.hasCount && !isUnread) printer.count(origin, selected);
      if (options.filesWithMatches === true && selected > 0 && !areNamed) printer.name(origin.name);
    }
    await printer.flush();
  }
}
