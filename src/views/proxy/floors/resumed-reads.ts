/**
 * Tracks one connection's fetches of filtered partitions (docs/contract/kafka-progress.md), and tells the catalog where
 * they start. A *resume offset* is what ListOffsets returns in place of the log's end, so that a `latest` client skips
 * no matches. The offset of a Fetch that gets OFFSET_OUT_OF_RANGE becomes such a resume offset.
 *
 * After that error, a ListOffsets request may be the client's offset reset, or a batch job's `endOffsets`. So the first
 * answer is the true end. If the client then fetches at the end, its policy is `latest`: it is *sent back*, which means
 * that it gets OFFSET_OUT_OF_RANGE again, and its next ListOffsets gets the resume offset.
 *
 * Invariant: once a connection has fetched a partition, the resume offsets it has met there no longer apply to it.
 */
import { randomUUID } from 'node:crypto';
import type { GroupStarts, NotedClient, Start, StartNote } from '../../../server/catalog/groups/start-note.js';
import { type Clock, WALL_CLOCK } from '../../../core/clock.js';
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { REPLY_HELD_MS_MAX, RESUME_MS_MAX, RESUME_REPEATED_MS } from '../../../core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import type { FetchCall, FollowsFetches } from '../exchange.js';
import type { FetchRequest, ReplyTopic } from '../fetch-messages.js';
import { libraryOf } from '../libraries.js';
import type { Floors } from './floors.js';
import { NOT_STORED } from './start-notes.js';

/** What a connection has done in one partition. */
interface Reading {
  hasFetched: boolean;
  /** The ids of the resume offsets that were in force when the connection fetched. They no longer apply to it. */
  passed: readonly string[];
  /** Set when ListOffsets is answered with a resume offset, and cleared by the next Fetch. */
  told?: ReturnedOffset | undefined;
  /** Set when a Fetch gets OFFSET_OUT_OF_RANGE, and cleared by a Fetch at another offset. */
  overtaken?: Overtaken | undefined;
  /** The log's true end offset when the connection last asked for it. */
  end?: number;
  askedAtMs?: number;
  /** Set once the client is made to reset to its group's commit on the source topic. Only offset `from` does that. */
  sentBack?: { readonly from: number; readonly untilMs: number };
}

interface ReturnedOffset {
  readonly notes: readonly StartNote[];
  readonly offset: number;
  /** Until this time ListOffsets gets the same answer, even if the resume offsets have expired. */
  readonly untilMs: number;
  /** False after a second ListOffsets. sarama sends one if another group's resume offset was below its commit. */
  readonly isOnlyAnswer: boolean;
}

interface Overtaken {
  /** For the client's other connections: kafkajs and franz-go fetch on one, and ask for the end on another. */
  readonly note: StartNote;
  /** The answer to the client's latest ListOffsets since the error, which is where its reset would lead. */
  end?: number;
  stage: 'refused' | 'sent back' | 'refused again';
}

export interface ReadsOptions {
  readonly floors: Floors;
  readonly clock: Clock;
  readonly client: NotedClient;
  readonly clientId: string;
  /** Resolves once the broker has answered the client's connection, so that its login counts. */
  confirmLogin(): Promise<void>;
}

export class ResumedReads implements FollowsFetches {
  readonly #options: ReadsOptions;
  readonly #hasNamedFilter: boolean;
  readonly #owner = randomUUID();
  /** By topic and partition. */
  readonly #readings = new Map<string, Map<number, Reading>>();
  #count = 0;
  /** The partitions that are out of range in the next reply, so that the client resets again. */
  readonly #sentBack = new Set<Reading>();

  constructor(options: ReadsOptions) {
    this.#options = options;
    this.#hasNamedFilter = options.floors.hasNamedFilter(options.clientId);
  }

  mayBeFiltered(topic: string): boolean {
    return this.#options.floors.mayBeFiltered(topic, this.#hasNamedFilter);
  }

  /** PERF: a Fetch that just continues reading costs one map lookup per partition. */
  noteFetch(call: FetchCall, request: FetchRequest): Promise<void> | undefined {
    const starts: Start[] = [];
    const ended: StartNote[] = [];
    for (const named of request.topics) {
      const topic = nameOf(call, named);
      if (!this.mayBeFiltered(topic)) continue;
      for (const asked of named.partitions) {
        const reading = this.#readingOf(topic, asked.index);
        const { hasFetched, told, overtaken, askedAtMs } = reading;
        if (hasFetched && told === undefined && overtaken === undefined) continue;
        const offset = Number(asked.offset);
        if (overtaken !== undefined && staysOutOfRange(asked, overtaken)) continue;
        // kafkajs acts on only the first error of a reply, and fetches the other partitions again.
        if (
          !hasFetched &&
          told === undefined &&
          reading.sentBack?.from === offset &&
          WALL_CLOCK.unixMs() < reading.sentBack.untilMs
        ) {
          this.#sentBack.add(reading);
          continue;
        }
        const isTold = told?.offset === offset;
        const isLed = isTold && told.isOnlyAnswer;
        if (!hasFetched || isTold)
          starts.push({ topic, partition: asked.index, offset, isLed, askedAtMs, jump: jumpOf(call, reading, offset) });
        if (overtaken !== undefined) ended.push(overtaken.note);
        if (told !== undefined) reading.passed = told.notes.map(({ id }) => id);
        reading.hasFetched = true;
        reading.told = reading.overtaken = undefined;
      }
    }
    return starts.length + ended.length === 0 ? undefined : this.#write(starts, ended);
  }

  /** Records OFFSET_OUT_OF_RANGE errors before the client sees them, since a `latest` client asks for the end next. */
  noteReply(call: FetchCall, request: FetchRequest, reply: readonly ReplyTopic[]): Promise<void> | undefined {
    const isOut = ({ error }: ReplyTopic['partitions'][number]): boolean => error === KAFKA_ERRORS.offsetOutOfRange;
    if (this.#sentBack.size === 0 && !reply.some(({ partitions }) => partitions.some(isOut))) return undefined;
    const refused = request.topics.map((named, at) => ({
      topic: nameOf(call, named),
      partitions: named.partitions.filter((_, index) => isOut(reply[at]!.partitions[index]!)),
    }));
    this.#replace(call, reply, (reading) => {
      if (!this.#sentBack.has(reading)) return undefined;
      reading.hasFetched = false;
      reading.passed = [];
      return KAFKA_ERRORS.offsetOutOfRange;
    });
    this.#sentBack.clear();
    return this.#noteOvertaken(call, refused, reply);
  }

  /** Call it on ListOffsets for the end. Returns the client's resume offsets that apply to this connection. */
  applying(topic: string, partition: number, end: number, notes: readonly StartNote[]): readonly StartNote[] {
    const reading = this.#readingOf(topic, partition);
    const { passed, told } = reading;
    reading.end = end;
    reading.askedAtMs = WALL_CLOCK.unixMs();
    const applying = notes.filter(({ id, owner }) => owner !== this.#owner && !passed.includes(id));
    for (const note of this.applyingToTime(topic, partition, end)) applying.push(note);
    const isRepeated = told !== undefined && this.#options.clock.nowMs() < told.untilMs;
    return applying.length === 0 && isRepeated ? told.notes : applying;
  }

  /** For ListOffsets by timestamp. Only a connection that was sent back is surely resetting, so no other is changed. */
  applyingToTime(topic: string, partition: number, answer: number): readonly StartNote[] {
    const overtaken = this.#readings.get(topic)?.get(partition)?.overtaken;
    if (overtaken !== undefined) overtaken.end = answer;
    return overtaken?.stage === 'refused again' ? [overtaken.note] : [];
  }

  /**
   * Records ListOffsets by timestamp before the first Fetch. On a young log, such a start looks like `earliest`. But
   * its offset advances with time, and the group's saved start offset (its floor) doesn't hold it back.
   */
  async noteLookupByTime(asked: readonly { readonly name: string; readonly index: number }[]): Promise<void> {
    const { floors, client } = this.#options;
    const unfetched = new Map<string, number[]>();
    for (const { name, index } of asked) {
      if (this.#readings.get(name)?.get(index)?.hasFetched === true) continue;
      if (!unfetched.has(name)) unfetched.set(name, []);
      unfetched.get(name)!.push(index);
    }
    const writes = Array.from(unfetched, ([topic, partitions]) =>
      floors.notes.write({
        client,
        size: partitions.length,
        run: (notes) => notes.askByTime(client, topic, partitions),
      }),
    );
    await Promise.all(writes);
  }

  /** `notes` are from {@link applying}. */
  noteReturnedOffset(topic: string, partition: number, notes: readonly StartNote[], offset: number): void {
    const reading = this.#readingOf(topic, partition);
    const untilMs =
      notes === reading.told?.notes ? reading.told.untilMs : this.#options.clock.nowMs() + RESUME_REPEATED_MS;
    reading.told = { notes, offset, untilMs, isOnlyAnswer: reading.told === undefined };
  }

  async #write(starts: readonly Start[], ended: readonly StartNote[]): Promise<void> {
    const { floors, client, clientId, confirmLogin } = this.#options;
    await confirmLogin();
    if (ended.length > 0) await floors.notes.write({ client, size: ended.length, run: (notes) => notes.remove(ended) });
    if (starts.length === 0) return;
    await floors.notes.write({
      client,
      size: starts.length,
      run: async (notes) => {
        const { met, skipped, sentBack } = await notes.start(client, starts);
        for (const { topic, partition, offset } of sentBack) {
          const reading = this.#readingOf(topic, partition);
          reading.sentBack = { from: offset, untilMs: WALL_CLOCK.unixMs() + RESUME_MS_MAX };
          this.#sentBack.add(reading);
        }
        for (const { topic, partition, id } of met) {
          const reading = this.#readingOf(topic, partition);
          if (!reading.passed.includes(id)) reading.passed = [...reading.passed, id];
        }
        for (const { topic, partition, floor } of skipped) {
          const why =
            'it has started at the end of a partition, and not at its floor. Matches between the two were skipped';
          floors.reportLost('started_at_end', why, { topic, partition, floor, client_id: clientId });
        }
      },
    });
  }

  async #noteOvertaken(
    call: FetchCall,
    refused: readonly { topic: string; partitions: FetchRequest['topics'][number]['partitions'] }[],
    reply: readonly ReplyTopic[],
  ): Promise<void> {
    const { floors, client } = this.#options;
    const reader = call.reader();
    const group = reader.is === 'group' ? reader.group : undefined;
    const common = {
      ...client,
      owner: this.#owner,
      id: randomUUID(),
      state: 'overtaken',
      resumes: true,
      isAsked: true,
      evidence: 'none',
    } as const;
    const notes: StartNote[] = [];
    for (const { topic, partitions } of refused) {
      if (partitions.length === 0 || !(await floors.isFiltered(topic, group, this.#hasNamedFilter))) continue;
      for (const { index: partition, offset } of partitions) {
        const [floor, reading, nowMs] = [Number(offset), this.#readingOf(topic, partition), WALL_CLOCK.unixMs()];
        const { overtaken } = reading;
        if (overtaken?.stage === 'sent back') overtaken.stage = 'refused again';
        // A client that repeats its Fetch must not cost a write each time.
        if (floor < 0 || !Number.isSafeInteger(floor) || nowMs < (overtaken?.note.untilMs ?? 0)) continue;
        const note = { ...common, topic, partition, floor, end: floor, untilMs: nowMs + RESUME_MS_MAX };
        reading.overtaken = { note, stage: 'refused' };
        notes.push(note);
      }
    }
    if (notes.length === 0) return;
    const run = (starts: GroupStarts): Promise<true> => starts.add(notes).then(() => true);
    const asksElsewhere = async (): Promise<boolean> => libraryOf(call.software).resets !== 'here';
    const late = AbortSignal.timeout(REPLY_HELD_MS_MAX);
    const written = await floors.notes.insist({ client, size: notes.length, run }, late, asksElsewhere);
    const fields = { topic: notes[0]!.topic, client_id: this.#options.clientId };
    if (written === undefined && (await asksElsewhere())) floors.reportCatalogAway(fields);
    if (written !== NOT_STORED) return;
    floors.reportWaiting(fields);
    // The resume offset isn't stored, so hide the error. The client then repeats the same Fetch.
    this.#replace(call, reply, (reading) => {
      if (reading.overtaken?.note.id !== common.id) return undefined;
      reading.overtaken = undefined;
      return KAFKA_ERRORS.none;
    });
  }

  /** Replaces a partition's reply with just an error code, wherever `errorOf` returns one. */
  #replace(call: FetchCall, reply: readonly ReplyTopic[], errorOf: (reading: Reading) => number | undefined): void {
    for (const topic of reply) {
      const readings = this.#readings.get(nameOf(call, topic));
      const partitions = topic.partitions.map((one) => {
        const reading = readings?.get(one.index!);
        const error = reading && errorOf(reading);
        return error === undefined ? one : { index: one.index, error };
      });
      Object.assign(topic, { partitions });
    }
  }

  #readingOf(topic: string, partition: number): Reading {
    const known = this.#readings.get(topic)?.get(partition);
    if (known !== undefined) return known;
    // Every partition of one request fits, so only a client that invents partitions gets here.
    if (++this.#count > REQUEST_ITEMS_MAX) {
      this.#readings.clear();
      this.#count = 1;
    }
    const reading: Reading = { hasFetched: false, passed: [] };
    this.#readings.set(topic, (this.#readings.get(topic) ?? new Map<number, Reading>()).set(partition, reading));
    return reading;
  }
}

/**
 * If the client has just reset to the end, rewrites its Fetch to the old offset, so that the broker returns
 * OFFSET_OUT_OF_RANGE again. Returns true if the Fetch is now at the old offset.
 */
function staysOutOfRange(asked: { offset: bigint }, overtaken: Overtaken): boolean {
  const { note, end, stage } = overtaken;
  const hasJumped = Number(asked.offset) === end && note.floor < end;
  if (hasJumped && stage !== 'refused again' && WALL_CLOCK.unixMs() < note.untilMs) {
    overtaken.stage = 'sent back';
    asked.offset = BigInt(note.floor);
  }
  return Number(asked.offset) === note.floor;
}

/** How likely a reset to the end led here. Another group with this client id may simply have its commit there. */
function jumpOf(call: FetchCall, { end, sentBack }: Reading, offset: number): Start['jump'] {
  if (offset === end) return sentBack ? 'possible' : 'seen';
  if (libraryOf(call.software).resets === 'here') return undefined;
  return sentBack || call.reader().is === 'unclear' ? 'possible' : 'likely';
}

function nameOf(call: FetchCall, { name, id }: { readonly name: string; readonly id: string }): string {
  return call.version >= FETCH_TOPIC_IDS_FROM ? (call.topicNamed(id) ?? '') : name;
}
