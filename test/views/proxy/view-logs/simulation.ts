/**
 * Readers of a base's views join, lag, seek and leave at random, while the logs, their leaders and the filters change.
 * `reference.ts` judges every answer, and from time to time each reader must reach the end. The seed decides what is
 * done, but the order of replies is the machine's, so a failure may take some runs to repeat.
 */
import { type FilterDefinition, ServiceError } from '../../../../src/client/client.js';
import { PAUSE_MS } from '../../../../src/core/limits/fetch-limits.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { COMPRESSORS } from '../../../support/compressors.js';
import type { ModelLog, ModelRecord } from '../../../support/kafka/model-log.js';
import { Seeded } from '../../../support/random/seeded.js';
import { MIB } from '../relay/stage.js';
import { type Answer, CLOSED, type Consumer, LIBRARIES, type Place, type Terms } from './consumer.js';
import { objectionTo, type Rule, type Sent, sizeObjection, type Source, valueOf, verdictOf } from './reference.js';
import { SLEEPING, type Stage } from './stage.js';
import { ANY_MISTAKE } from '../../../support/overrule.js';

const [PARTITIONS, VIEWS, READERS_MAX, NODES] = [3, 5, 10, 2];
const KINDS = 'aabbccddeeeeeeee'.split('');
/** Every filter wants this kind. */
const FOR_ALL = 'z';
const CODECS = [COMPRESSORS.gzip, COMPRESSORS.snappy, COMPRESSORS.lz4, COMPRESSORS.zstd];
/** A reader counts as stalled if it doesn't reach the end in this time. Alone it needs about a hundredth. */
const STALL_MS = 40_000;
/** With tiny limits, a reader would take a Fetch for each record of a backlog. So it soon raises them to catch up. */
const OWN_TERMS_POLLS = 5;
const QUICK_TERMS = { waitMs: 3, bytesMax: 50 * MIB, partitionBytesMax: MIB };
const EVENTS_SHOWN = 60;

interface View extends Source {
  /** What it selects when it isn't paused. */
  chosen: Pick<Rule, 'wants' | 'faults'>;
  changing?: Promise<unknown> | undefined;
}

interface Reader {
  readonly name: string;
  readonly consumer: Consumer;
  /** The chance that it fetches in a step. */
  pace: number;
  /** With the offset of its last Fetch. */
  readonly firsts: Map<Place, Pick<Sent, 'first' | 'firstEnd' | 'firstEpoch'> & { offset: number }>;
  polling?: Promise<void> | undefined;
  hasLeft?: boolean;
}

export class Simulation {
  /** How often each case came up. */
  readonly #counts: Record<string, number>;
  readonly #stage: Stage;
  readonly #seed: number;
  readonly #random: Seeded;
  readonly #paddingMax: number;
  /** What this run has. With all at once in each run, kept data would never last. */
  readonly #has: Record<'faults' | 'transactions' | 'elections' | 'changes' | 'outages' | 'gaps', boolean>;
  readonly #views = new Map<string, View>();
  readonly #topics = new Map<string, Source>();
  readonly #readers = new Set<Reader>();
  /** The values of the faults that the service has agreed to skip. */
  readonly #skipped = new Map<Rule, Set<ModelRecord['value']>>();
  readonly #events: string[] = [];
  readonly #logs: ModelLog[] = [];
  #time = 0;
  #failure: unknown;

  constructor(stage: Stage, seed: number, paddingMax: number, counts: Record<string, number>) {
    this.#counts = counts;
    this.#stage = stage;
    this.#seed = seed;
    this.#random = new Seeded(seed);
    this.#paddingMax = paddingMax;
    const has = (): boolean => this.#random.chance(0.6);
    this.#has = { faults: has(), transactions: has(), elections: has(), changes: has(), outages: has(), gaps: has() };
  }

  async run(phases: number, steps: number): Promise<void> {
    try {
      await this.#prepare();
      for (let phase = 0; phase < phases; phase++) {
        for (let step = 0; step < steps && this.#failure === undefined; step++) await this.#step();
        await this.#settle();
      }
    } catch (cause) {
      const story = this.#events.slice(-EVENTS_SHOWN).join('\n');
      throw new Error(`Seed ${this.#seed}: ${(cause as Error).message}\nThe last events:\n${story}`, { cause });
    } finally {
      for (const reader of this.#readers) await this.#leave(reader);
    }
  }

  get #hasPrivateViews(): boolean {
    return 'WINNOW_KAFKA_PRIVATE_BASES' in this.#stage.env;
  }

  async #prepare(): Promise<void> {
    const [base, other] = [this.#stage.base(PARTITIONS), this.#stage.base(PARTITIONS)];
    for (const topic of [base, other]) {
      const logs = Array.from({ length: PARTITIONS }, (_, partition) => topic.log(partition));
      for (const log of logs) if (this.#random.chance(0.3)) log.elect(0);
      const rules = [{ wants: () => true, faults: 'pass', replacedAt: Infinity } as const];
      this.#topics.set(topic.name, { isView: false, logs, rules, skips: new Set() });
      this.#logs.push(...logs);
    }
    for (let count = this.#random.pick([0, 40]); count > 0; count--) this.#write();
    const { logs } = this.#topics.get(base.name)!;
    for (let number = 0; number < VIEWS; number++) {
      const [filter, chosen] = this.#filter();
      const rules = [{ ...chosen, replacedAt: Infinity }];
      const name = await base.view(`${number}`, filter, this.#hasPrivateViews && number % 2 === 0);
      this.#views.set(name, { isView: true, logs, rules, skips: new Set(), chosen });
    }
    for (let count = 0; count < READERS_MAX / 2; count++) await this.#join();
  }

  async #step(): Promise<void> {
    const [random, has] = [this.#random, this.#has];
    const [log, reader] = [this.#someLog(), random.pick([...this.#readers])];
    const [name, view] = random.pick([...this.#views]);
    if (random.chance(0.7)) this.#write();
    if (random.chance(0.15)) await this.#endTransaction(log);
    if (random.chance(0.1) && this.#readers.size < READERS_MAX) await this.#join();
    if (random.chance(0.04) && this.#readers.size > 1) await this.#leave(reader);
    if (random.chance(0.08)) this.#seek(reader);
    if (random.chance(0.03)) reader.pace = random.pick([0, 0.1, 1, 1]);
    if (random.chance(0.02) && reader.polling === undefined) await this.#reconnect(reader);
    if (random.chance(0.06) && has.changes) this.#change(name, view);
    if (random.chance(0.04) && has.elections) this.#elect(log);
    if (random.chance(0.01)) this.#expire(log);
    if (random.chance(0.01) && has.outages) this.#dropConnections();
    if (random.chance(0.01)) this.#skipTime(random.pick([1000, 6000, 61_000]));
    if (random.chance(0.2)) await this.#skipFaults(reader);
    for (const one of this.#readers) {
      if (!random.chance(one.pace) || one.polling !== undefined) continue;
      one.polling = this.#watch(this.#poll(one)).finally(() => (one.polling = undefined));
    }
    const polls = [...this.#readers].flatMap(({ polling }) => polling ?? []);
    const pause = random.pick(['none', 'first', 'first', 'first', 'all'] as const);
    if (pause === 'none' || polls.length === 0) await new Promise(setImmediate);
    else await this.#within(pause === 'all' ? Promise.all(polls) : Promise.race(polls));
  }

  /** Lets all readers reach the end. They then wait without a limit, and a write must wake each. */
  async #settle(): Promise<void> {
    const readers = [...this.#readers];
    const views = [...this.#views];
    await this.#within(Promise.all([...readers.map((one) => one.polling), ...views.map(([, one]) => one.changing)]));
    for (const [name, view] of views) if (view.rules.at(-1)!.wants === undefined) this.#change(name, view);
    await Promise.all(views.map(([, { changing }]) => changing));
    this.#note('settle');
    const catchUp = async (reader: Reader): Promise<void> => {
      const isDone = (): boolean => reader.consumer.places.every((place) => this.#isAtEnd(reader, place));
      for (let polls = 0; !reader.hasLeft && !isDone(); polls++) {
        await this.#skipFaults(reader);
        await this.#poll(reader, polls < OWN_TERMS_POLLS ? {} : QUICK_TERMS);
      }
    };
    await this.#within(Promise.all(readers.map(catchUp)));
    for (const log of this.#logs) while (log.now.open.length > 0) await this.#endTransaction(log);
    await this.#within(Promise.all(readers.map(catchUp)));

    const ends = new Map(this.#logs.map((log) => [log, log.end]));
    const awaitNews = async (reader: Reader, node: number): Promise<void> => {
      const places = reader.consumer.places.filter((place) => place.node === node);
      while (!reader.hasLeft && places.some((place) => place.offset <= ends.get(this.#logOf(place))!))
        await this.#fetch(reader, node, { ...SLEEPING, bytesMin: 1 });
    };
    const woken = readers.flatMap((reader) => this.#nodesOf(reader).map((node) => awaitNews(reader, node)));
    const all = this.#watch(Promise.all(woken));
    // A round trip, in which most of those fetches begin to wait.
    await this.#stage.metric('fetches_total');
    for (const log of this.#logs) log.append([valueOf(++this.#time, FOR_ALL, '')]);
    this.#note('news');
    await this.#within(all);
  }

  #isAtEnd({ consumer: { terms } }: Reader, place: Place): boolean {
    const { now } = this.#logOf(place);
    const isPlaced = place.node === now.leader && [-1, now.epoch].includes(place.leaderEpoch);
    const hasDiverged = terms.library.sendsLastEpoch && now.divergence(place.offset, place.lastEpoch);
    if (!isPlaced || hasDiverged || place.offset > now.end) return false;
    if (terms.library.hidesMarkers) return place.offset >= now.endFor(terms.isCommitted);
    return this.#nextDue(place, terms.isCommitted) === undefined;
  }

  /** Returns the next match, or the next fault that no skip under this filter has let pass. */
  #nextDue(place: Place, isCommitted: boolean): (ModelRecord & { isFault: boolean }) | undefined {
    const rule = this.#sourceOf(place).rules.at(-1)!;
    if (rule.wants === undefined) return undefined;
    for (const record of this.#logOf(place).now.recordsFrom(place.offset, isCommitted)) {
      const verdict = verdictOf(rule, record);
      if (verdict === 'leave' || (verdict === 'stop' && this.#skipped.get(rule)?.has(record.value))) continue;
      return { ...record, isFault: verdict === 'stop' };
    }
    return undefined;
  }

  // Readers

  async #join(): Promise<void> {
    const random = this.#random;
    const views = Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, () => random.pick([...this.#views.keys()]));
    const topics = [...views, ...(random.chance(0.25) ? [random.pick([...this.#topics.keys()])] : [])];
    const positions: Record<string, number> = {};
    for (const topic of topics) {
      const indexes = random.pick([[0, 1, 2], [0, 1, 2], [random.below(PARTITIONS)]]);
      for (const index of indexes) positions[`${topic}/${index}`] = this.#someOffset(this.#logOf({ topic, index }));
    }
    const consumer = await this.#stage.open(positions, {
      library: random.pick(Object.values(LIBRARIES)),
      isCommitted: random.chance(0.5),
      waitMs: random.pick([0, 3, 10, 25]),
      bytesMin: random.pick([0, 1, 1, 1, 1, 2000]),
      bytesMax: random.pick([3000, 50 * MIB, 50 * MIB]),
      partitionBytesMax: random.pick([1, 1500, MIB, MIB, MIB]),
    });
    const name = `reader ${++this.#time}`;
    this.#readers.add({ name, consumer, pace: random.pick([0.1, 1, 1, 1]), firsts: new Map() });
    this.#note('join', `${name} ${JSON.stringify({ ...consumer.terms, positions })}`);
  }

  async #leave(reader: Reader): Promise<void> {
    reader.hasLeft = true;
    this.#readers.delete(reader);
    this.#note('leave', reader.name);
    await reader.consumer.disconnect();
  }

  async #reconnect(reader: Reader): Promise<void> {
    this.#note('reconnect', reader.name);
    reader.firsts.clear();
    await reader.consumer.disconnect();
  }

  #seek(reader: Reader): void {
    const place = this.#random.pick(reader.consumer.places);
    const log = this.#logOf(place);
    const offset = this.#random.chance(0.1) ? log.end + 1000 : this.#someOffset(log);
    if (reader.polling === undefined) this.#move(reader, place, offset, 'seek');
  }

  #move(reader: Reader, place: Place, offset: number, why: string): void {
    Object.assign(place, { offset, lastEpoch: -1 });
    this.#note(why, `${reader.name} ${place.topic}/${place.index} to ${offset}`);
  }

  /** Fetches from each leader, and looks for new leaders as a client library does. */
  async #poll(reader: Reader, more: Partial<Terms> = {}): Promise<void> {
    const answers = (await Promise.all(this.#nodesOf(reader).map((node) => this.#fetch(reader, node, more)))).flat();
    if (reader.hasLeft || answers.every(({ error }) => error <= KAFKA_ERRORS.offsetOutOfRange)) return;
    const { consumer } = reader;
    await consumer.findLeaders().catch((thrown: Error) => this.#excuse(reader, thrown));
    for (const place of consumer.terms.library.sendsLastEpoch ? [] : consumer.places) {
      const cut = this.#logOf(place).epochs[place.leaderEpoch]?.divergence(place.offset, place.lastEpoch);
      if (cut !== undefined) this.#move(reader, place, Math.min(place.offset, cut.end), 'diverged');
    }
  }

  /** Fetches from one leader, judges the answers, and resets a position that the broker refuses. */
  async #fetch(reader: Reader, node: number, more: Partial<Terms>): Promise<Answer[]> {
    const { consumer, firsts } = reader;
    const terms = { ...consumer.terms, ...more };
    const sent = new Map<Place, Sent>();
    for (const place of consumer.places.filter((one) => one.node === node)) {
      const { start, now } = this.#logOf(place);
      const state = {
        at: this.#time,
        epoch: now.epoch,
        start,
        end: now.end,
        visibleEnd: now.endFor(terms.isCommitted),
      };
      const before = firsts.get(place);
      const first = before !== undefined && before.offset <= place.offset ? before.first : state;
      const firstEnd = before?.offset === place.offset ? Math.min(before.firstEnd, now.end) : now.end;
      const firstEpoch = before?.offset === place.offset ? before.firstEpoch : now.epoch;
      firsts.set(place, { first, offset: place.offset, firstEnd, firstEpoch });
      sent.set(place, { ...state, first, firstEnd, firstEpoch });
    }
    const answers = await consumer.fetchFrom(node, more).catch((thrown: Error) => this.#excuse(reader, thrown));
    for (const answer of answers) {
      const { place, asked, error, next, highWatermark, records } = answer;
      const shown = `${reader.name} asks ${place.topic}/${place.index} at ${asked.offset} in epoch ${asked.leaderEpoch}`;
      const got = `error ${error}, next ${next} of ${highWatermark}, records [${records.map(({ offset }) => offset)}]`;
      const objection = objectionTo(answer, terms, this.#sourceOf(place), sent.get(place)!);
      if (objection !== undefined)
        throw new Error(`${shown} with ${JSON.stringify(terms)}, and gets ${got}. But ${objection}.`);
      if (error !== 0 || next > asked.offset) this.#note(error === 0 ? 'answer' : 'error', `${shown}: ${got}`);
      this.#count('record', records.length);
    }
    const objection = sizeObjection(answers, terms);
    if (objection !== undefined) throw new Error(`${reader.name} has ${JSON.stringify(terms)}, but ${objection}.`);
    for (const { place, error, divergesAt } of answers) {
      const { start, end } = this.#logOf(place);
      if (divergesAt !== undefined) this.#move(reader, place, Math.min(place.offset, divergesAt), 'diverged');
      if (error === KAFKA_ERRORS.offsetOutOfRange)
        this.#move(reader, place, place.offset < start ? start : end, 'reset');
    }
    return answers;
  }

  /** Only the reader itself may close its connection. */
  #excuse({ hasLeft }: Reader, thrown: Error): never[] {
    if (hasLeft && thrown.message === CLOSED) return [];
    throw thrown;
  }

  #nodesOf({ consumer }: Reader): number[] {
    return [...new Set(consumer.places.map(({ node }) => node))];
  }

  // Views

  #filter(): [FilterDefinition, View['chosen']] {
    const random = this.#random;
    const [one, other, period] = [random.pick(KINDS), random.pick(KINDS), random.pick([2, 7, 100])];
    const [text, wants] = random.pick<[string, NonNullable<Rule['wants']>]>([
      [`kind == "${one}"`, (_, kind) => kind === one],
      [`kind in ["${one}", "${other}"]`, (_, kind) => kind === one || kind === other],
      [`kind != "${one}"`, (_, kind) => kind !== one],
      [`int(n) % ${period} == 1`, (n) => n % period === 1],
    ]);
    const faults = random.pick(['stop', 'stop', 'drop', this.#hasPrivateViews ? 'drop' : 'pass'] as const);
    const filter = { dialect: 'cel', filter: `${text} || kind == "${FOR_ALL}"`, fault_policy: faults } as const;
    return [
      this.#has.faults ? { ...filter, validate: 'all' } : filter,
      { wants: (n, kind) => kind === FOR_ALL || wants(n, kind), faults },
    ];
  }

  /** Begins to resume a paused view. Any other gets a pause or a new filter. */
  #change(name: string, view: View): void {
    const [filter, chosen] = this.#filter();
    const old = view.rules.at(-1)!;
    const what = old.wants === undefined ? 'resume' : this.#random.pick(['pause', 'change', 'change'] as const);
    if (view.changing !== undefined) return;
    if (what === 'change') view.chosen = chosen;
    view.rules.push({ ...view.chosen, ...(what === 'pause' && { wants: undefined }), replacedAt: Infinity });
    this.#note(what, `${name} ${what === 'change' ? JSON.stringify(filter) : ''}`);
    const calls = this.#stage.winnow.view(name);
    view.changing = this.#watch(
      what === 'change' ? calls.change(filter, { ...ANY_MISTAKE, widen: true }) : calls[what](),
    ).then(() => {
      old.replacedAt = ++this.#time;
      view.changing = undefined;
      this.#note('answered', name);
    });
  }

  /** Asks to skip the faults at which a reader should be stuck. The service refuses until it is. */
  async #skipFaults({ consumer }: Reader): Promise<void> {
    for (const place of consumer.places) {
      const due = this.#nextDue(place, consumer.terms.isCommitted);
      const view = this.#views.get(place.topic);
      if (due?.isFault !== true || view === undefined || view.changing !== undefined) continue;
      const [rule, key] = [view.rules.at(-1)!, `${place.index} ${due.offset}`];
      const isNew = !view.skips.has(key);
      view.skips.add(key);
      const skipping = this.#stage.winnow.view(place.topic).skip(place.index, due.offset);
      view.changing = skipping.catch(() => undefined);
      try {
        await skipping;
        this.#skipped.set(rule, (this.#skipped.get(rule) ?? new Set()).add(due.value));
        this.#note('skip', `${place.topic}/${key}`);
      } catch (thrown) {
        if (!(thrown instanceof ServiceError) || thrown.code !== 'conflict') throw thrown;
        if (isNew) view.skips.delete(key);
      }
      view.changing = undefined;
      this.#stage.skipTime(PAUSE_MS);
    }
  }

  // Logs

  #write(): void {
    const random = this.#random;
    const log = this.#someLog();
    const padding = random.pick([0, 0, 60, this.#paddingMax]);
    const values = Array.from({ length: 1 + random.below(random.pick([1, 6, 20])) }, () => {
      const kind = this.#has.faults && random.chance(0.01) ? '!' : random.pick(KINDS);
      return random.chance(0.03) ? null : valueOf(++this.#time, kind, '-'.repeat(random.below(padding)));
    });
    const [drawn, producer] = [random.below(2 * CODECS.length), random.below(6)];
    // Every other run has one codec, so that batches are joined.
    const codec = this.#seed % 2 === 0 ? (this.#seed / 2) % CODECS.length : drawn;
    const isTransactional = producer < 3 && this.#has.transactions;
    const first = log.end;
    log.append(values, {
      ...(codec < CODECS.length && { codec: [codec + 1, CODECS[codec]!] }),
      // Compaction keeps the last batch before an open transaction.
      ...(isTransactional ? { producer } : { gap: this.#has.gaps ? random.pick([0, 0, 1, 20]) : 0 }),
    });
    this.#note('write', `${this.#nameOf(log)} ${first} to ${log.end}, producer ${log.now.batches.at(-1)!.producer}`);
  }

  async #endTransaction(log: ModelLog): Promise<void> {
    const [outcome, open] = [this.#random.pick(['commit', 'abort'] as const), this.#random.pick(log.now.open)];
    if (open === undefined) return;
    if (outcome === 'commit' && log.wasAborted(open)) await this.#forgetAborted(log);
    log.endTransaction(open.producer, outcome);
    this.#note(outcome, `${this.#nameOf(log)} at ${log.end - 1}, producer ${open.producer}`);
  }

  /**
   * A reader without markers or epochs needn't go back for records that were aborted when its connection passed them
   * (lost-abort.long.test.ts). The reference can't see how far that was. So this reconnects it, and it must get them.
   */
  async #forgetAborted(log: ModelLog): Promise<void> {
    const missesElections = (place: Place): boolean =>
      this.#views.has(place.topic) && this.#logOf(place) === log && place.leaderEpoch < 0;
    for (const reader of this.#readers) {
      const { terms, places } = reader.consumer;
      if (!terms.isCommitted || terms.library.hidesMarkers || !places.some(missesElections)) continue;
      await this.#within(Promise.resolve(reader.polling));
      await this.#reconnect(reader);
    }
  }

  #elect(log: ModelLog): void {
    const lost = this.#random.pick([0, 0, 5, 40]);
    log.elect(this.#random.below(NODES), log.end - lost);
    this.#note(
      lost > 0 ? 'cut' : 'election',
      `${this.#nameOf(log)} epoch ${log.now.epoch} at ${log.end} on ${log.now.leader}`,
    );
  }

  #expire(log: ModelLog): void {
    log.start = Math.max(log.start, this.#random.below(log.now.endFor(true) / 2));
    this.#note('retention', `${this.#nameOf(log)} starts at ${log.start}`);
  }

  #dropConnections(): void {
    this.#stage.broker.dropOwnConnections();
    this.#note('outage');
  }

  #skipTime(ms: number): void {
    this.#stage.skipTime(ms);
    this.#note('time', `${ms} ms`);
  }

  /** Mostly one of the base's. */
  #someLog(): ModelLog {
    return this.#logs[this.#random.below(this.#random.chance(0.8) ? PARTITIONS : this.#logs.length)]!;
  }

  #someOffset({ end }: ModelLog): number {
    return this.#random.pick([0, end, end, Math.max(end - this.#random.below(30), 0), this.#random.below(end)]);
  }

  #sourceOf({ topic }: Pick<Place, 'topic'>): Source {
    return this.#views.get(topic) ?? this.#topics.get(topic)!;
  }

  #logOf(place: Pick<Place, 'topic' | 'index'>): ModelLog {
    return this.#sourceOf(place).logs[place.index]!;
  }

  #nameOf(log: ModelLog): string {
    const at = this.#logs.indexOf(log);
    return `${at < PARTITIONS ? 'base' : 'other'}/${at % PARTITIONS}`;
  }

  // The story

  #note(kind: string, detail = ''): void {
    this.#count(kind, 1);
    if (this.#failure === undefined) this.#events.push(`${kind} ${detail}`);
  }

  #count(kind: string, count: number): void {
    this.#counts[kind] = (this.#counts[kind] ?? 0) + count;
  }

  /** For work that nobody awaits yet. `#within` throws its failure. */
  async #watch(work: Promise<unknown>): Promise<void> {
    await work.catch((thrown: unknown) => (this.#failure ??= thrown));
  }

  async #within(work: Promise<unknown>): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const isStalled = await Promise.race([
      this.#watch(work).then(() => false),
      new Promise((resolve) => (timer = setTimeout(resolve, STALL_MS, true))),
    ]);
    clearTimeout(timer);
    if (this.#failure !== undefined) throw this.#failure;
    if (!isStalled) return;
    const stalls = [...this.#readers].flatMap((reader) =>
      reader.consumer.places
        .filter((place) => !this.#isAtEnd(reader, place))
        .map(
          (place) =>
            `${reader.name} ${JSON.stringify({ ...place, got: undefined, end: this.#logOf(place).end, ...reader.consumer.terms })}`,
        ),
    );
    throw (this.#failure = new Error(`Readers have stalled. These are not at the end:\n${stalls.join('\n')}`));
  }
}
