/**
 * Finds the topics that the names and patterns of a search stand for.
 *
 * Invariant: no result and no message depends on whether a topic exists that the caller may not read.
 */
import { matchesParts } from '../core/access/grant-pattern.js';
import { asRefusal, isAllowed, Refusal, refuse } from '../core/error-codes.js';
import { nearestWord } from '../engine/filter/dialect/nearest-word.js';
import type { Log, LogCall } from '../server/run/logs/log.js';
import { isInternal, type Logs } from '../server/run/logs/logs.js';
import { CONTINUATION_FIELD } from './continuation.js';
import type { TopicChoice } from './query.js';
import type { SearchedLog } from '../server/samples/ranges.js';
import { SearchedTopic } from './searched-topic.js';
import { nameHint, regexHint } from '../server/samples/topic-hint.js';

const ANY_TEXT = '*';

export class TopicFinder {
  readonly #logs: Logs;
  readonly #log: Log;
  readonly #place: SearchedLog;
  readonly #choice: TopicChoice;
  readonly #call: LogCall;
  /** Each pattern's text, mapped to its parts between the wildcards. */
  #patterns = new Map<string, readonly string[]>();

  constructor(logs: Logs, place: SearchedLog, choice: TopicChoice, call: LogCall) {
    this.#logs = logs;
    this.#log = logs.of(place);
    this.#place = place;
    this.#choice = choice;
    this.#call = call;
  }

  get hasPatterns(): boolean {
    return this.#patterns.size > 0;
  }

  isNamed(topic: string): boolean {
    return this.#choice.names.includes(topic);
  }

  /** Returns the topics of a new search. Throws if one that is named is forbidden or missing. */
  async first(): Promise<SearchedTopic[]> {
    const { names } = this.#choice;
    for (const name of names) if (!name.includes(ANY_TEXT)) this.#choice.access?.(name);
    const listed = await this.list();
    this.#readPatterns(listed);
    const named: SearchedTopic[] = [];
    for (const name of new Set(names)) {
      if (this.#patterns.has(name)) continue;
      if (!listed.includes(name)) await this.#refuseMissing(name, listed);
      named.push(await this.#open(name));
    }
    return [...named, ...(await this.fitting(listed))];
  }

  /** Returns the topics of a continuation token. The token may be another caller's, so `forbidden` names no topic. */
  async again(names: readonly string[]): Promise<SearchedTopic[]> {
    this.#readPatterns(names);
    const topics: SearchedTopic[] = [];
    for (const name of names) {
      const topic = await this.#open(name).catch(asRefusal);
      if (!(topic instanceof Refusal)) topics.push(topic);
      else if (topic.code !== 'forbidden') throw topic;
      else {
        const detail =
          'Your API key or token does not allow reading all topics of this continuation. Start a new search.';
        refuse('forbidden', detail, { field: CONTINUATION_FIELD });
      }
    }
    return topics;
  }

  /** Returns the names of the stream's topics that the caller may read. */
  async list(): Promise<string[]> {
    const wanted = { stream: this.#place.source.stream, withInternal: true };
    const found = await this.#logs.topics(this.#place, wanted, this.#call);
    // A folder without partitions is no topic yet.
    const topics = found.filter(({ ids }) => ids.length > 0 || this.#log.listsFaultyTopics === true);
    return topics.map(({ topic }) => topic).filter((name) => isAllowed(() => this.#choice.access?.(name)));
  }

  /** Returns the `listed` topics that match a pattern, except views and topics that are also given by name. */
  async fitting(listed: readonly string[]): Promise<SearchedTopic[]> {
    const patterns = [...this.#patterns.values()];
    const names: string[] = [];
    for (const name of listed) {
      if (!patterns.some((parts) => this.#fits(parts, name)) || this.isNamed(name)) continue;
      if ((await this.#choice.isView?.(name)) !== true) names.push(name);
    }
    const views = new Set(await this.#log.servedViews?.(names, this.#call.signal));
    return Promise.all(names.filter((name) => !views.has(name)).map((name) => this.#open(name)));
  }

  /** Throws `not_found` for a pattern that fits none of the topics. */
  checkPatterns(topics: readonly SearchedTopic[]): void {
    for (const [text, parts] of this.#patterns) {
      if (topics.some(({ name }) => this.#fits(parts, name))) continue;
      const hint = this.#log.hasOneStream === true ? "A pattern leaves out views and Kafka's own topics." : undefined;
      this.#refuse(text, `that fits ${text}`, regexHint(text) ?? hint);
    }
  }

  #fits(parts: readonly string[], name: string): boolean {
    return matchesParts(parts, name) && !isInternal(this.#log, name);
  }

  #readPatterns(topics: readonly string[]): void {
    const texts = this.#choice.names.filter((text) => text.includes(ANY_TEXT) && !topics.includes(text));
    this.#patterns = new Map(texts.map((text) => [text, text.split(ANY_TEXT)]));
  }

  async #open(topic: string): Promise<SearchedTopic> {
    const mayScan = this.#choice.access?.(topic);
    const view = this.isNamed(topic) ? await this.#choice.openView?.(topic) : undefined;
    const place = { ...this.#place, source: { ...this.#place.source, topic }, view: view?.log };
    const mayRead = (): boolean => mayScan?.() !== false && view?.mayRead() !== false;
    return new SearchedTopic(place, this.#logs.of(place), { mayRead });
  }

  /** The error never suggests a view, because reading a view may need more grants than those for its name. */
  async #refuseMissing(name: string, listed: readonly string[]): Promise<never> {
    const others: string[] = [];
    for (const other of listed) if ((await this.#choice.isView?.(other)) !== true) others.push(other);
    return this.#refuse(name, name, nameHint(name, nearestWord(name, others)));
  }

  #refuse(text: string, which: string, hint = ''): never {
    const { title, hasOneStream } = this.#log;
    const where = hasOneStream === true ? '' : ` in stream ${this.#place.source.stream}`;
    const field = `/topics/${this.#choice.names.indexOf(text)}`;
    return refuse('not_found', `${title} has no topic ${which}${where}. ${hint}`.trimEnd(), { field });
  }
}
