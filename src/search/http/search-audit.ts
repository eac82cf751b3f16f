/** Tells the audit log what a search sends, per topic. Call each method right before its frame is written. */
import type { FoundRecord, SearchBegin, SearchEnd, SearchStatus } from '../../search/query.js';
import type { SearchRequest } from '../../api/browse/search.js';
import { digestOf, type RequestAudit, type Subject } from '../../server/http/audit/request-audit.js';

export class SearchAudit {
  readonly #audit: RequestAudit;
  readonly #disconnected: AbortSignal;
  readonly #isCounting: boolean;
  #subject: Subject;
  /** For each topic that is being read, the matches that the counts sent so far include. */
  readonly #counted = new Map<string | undefined, number>();
  readonly #refused = new Set<string>();

  /** Construct it before the grants are checked, so that a denied request is audited with its topics. */
  constructor(audit: RequestAudit, request: SearchRequest, isCounting: boolean, disconnected: AbortSignal) {
    const { source, topics = [source.topic], broker, store, group, invert } = request;
    this.#audit = audit;
    this.#disconnected = disconnected;
    this.#isCounting = isCounting;
    this.#subject = {
      stream: source.stream,
      topic: source.topic,
      broker,
      store,
      group,
      ...(invert && { inverted: true }),
    };
    audit.setSubjects(topics.map((topic) => this.#of(topic)));
  }

  begin({ policy, topics }: SearchBegin): void {
    this.#subject = { ...this.#subject, filter_digest: digestOf(policy) };
    this.status({ ...(topics && { topics }) });
  }

  records(records: readonly FoundRecord[]): void {
    if (this.#disconnected.aborted) return;
    const counts = new Map<string | undefined, number>();
    for (const { topic } of records) counts.set(topic, (counts.get(topic) ?? 0) + 1);
    for (const [topic, count] of counts) this.#audit.note(this.#of(topic), count);
  }

  /** A status frame reveals how many records were examined, so a topic without a match is audited as read too. */
  status({ topics, totals }: Partial<Pick<SearchStatus, 'topics' | 'totals'>>): void {
    if (this.#disconnected.aborted) return;
    const known = this.#counted.size;
    if (topics === undefined) this.#read(undefined, totals?.matched ?? 0);
    for (const { topic, totals: own, problem } of topics ?? []) {
      if (problem === undefined || own.examined + own.matched > 0) this.#read(topic, own.matched);
      if (problem === undefined || this.#refused.has(topic)) continue;
      if (problem.code === 'forbidden') this.#refused.add(topic);
      this.#audit.logRefusal(problem.code, [this.#of(topic)]);
    }
    // If a grant is revoked, the audit should name the topics that the patterns found. `follow` can find more.
    if (this.#counted.size > known)
      this.#audit.setSubjects(Array.from(this.#counted.keys(), (topic) => this.#of(topic)));
  }

  end(end: SearchEnd): void {
    this.status(end);
    if (end.sampledForHints !== undefined && !this.#disconnected.aborted)
      this.#audit.note(this.#subject, 0, end.sampledForHints);
    // If the broker has refused one topic, the reply ends with that problem, although the others were read.
    if (end.problem === undefined) this.#audit.setSubjects(Array.from(this.#refused, (topic) => this.#of(topic)));
  }

  #read(topic: string | undefined, matched: number): void {
    const counted = this.#isCounting ? matched : 0;
    this.#audit.note(this.#of(topic), 0, counted - (this.#counted.get(topic) ?? 0));
    this.#counted.set(topic, counted);
  }

  #of(topic: string | undefined): Subject {
    return topic === undefined ? this.#subject : { ...this.#subject, topic };
  }
}
