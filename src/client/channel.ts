/**
 * A channel: one WebSocket on which a broker adds and removes filters, and has batches judged
 * (docs/contract/channel.md). The service answers every message once and in order, so a queue pairs them up.
 *
 * Invariants: calls are settled in the order in which they were made, except for one that is too large to send. A batch
 * is judged by exactly the filters that earlier calls have left, also after a lost connection. If that can't be done,
 * the channel ends, and every call fails.
 */
import type { AddedFilter, BatchReply, ChannelReply } from '../api/channel.js';
import type { Warning } from '../api/warnings.js';
import { backOffMs, type Connection, isRetryable } from './connection.js';
import { ClosedError, ConnectionError, ReplyError, ServiceError, WinnowError } from './errors.js';
import { queryText } from './filters.js';
import { type ListedRecord, toWireEntry } from './scan.js';
import type { LeftOutRecord } from './sparse-scan.js';
import { checkRecordBytes, wireText } from './wire-text.js';

/** A `filter` is a document or its text, so `` { id: 'eu', ...cel`region == "eu"` } `` is such an entry. */
export type ChannelFilter = Omit<AddedFilter, 'filter'> & { filter?: string | object };

/** Without an `offset`, a record has its index in the batch. */
export type ChannelRecord = Omit<ListedRecord, 'offset'> & Partial<Pick<ListedRecord, 'offset'>>;

/** You choose `stream` and `topic`. Grants, the audit log and `record.topic` use them. */
export interface ChannelSource {
  readonly stream: string;
  readonly topic: string;
  /** The broker or store whose schema registry to use. */
  readonly registry?: string;
}

export interface BatchResult {
  /** By filter id, the offsets of the records to deliver, in ascending order. A filter without any has no entry. */
  readonly matches: ReadonlyMap<string, readonly number[]>;
  /** The records that some filters couldn't judge, in offset order. They may match. */
  readonly leftOut: readonly LeftOutRecord[];
}

/** A message that was sent, or will be sent on the next connection. */
interface Request {
  readonly text: string;
  /** The member that its reply must have, unless the reply is a problem. */
  readonly expected: 'added' | 'removed' | 'matches';
  /** The filter that it adds or removes. */
  readonly id?: string;
  /** Absent if the message only restores a filter on a new connection. */
  readonly caller?: { resolve(reply: ChannelReply): void; reject(error: unknown): void };
}

/** The WebSocket close code for a message that is too large. */
const MESSAGE_TOO_BIG = 1009;

/** Get one from `Winnow.channel`. Calls may overlap, and each waits for as long as the service is unreachable. */
export class Channel {
  private readonly connection: Connection;
  private readonly path: string;
  /** By id, the `add` message of each filter that the current connection has accepted. */
  private readonly filters = new Map<string, string>();
  /** The requests before `answeredCount` have their replies. */
  private requests: Request[] = [];
  private answeredCount = 0;
  private socket: WebSocket | undefined;
  private failureCount = 0;
  /** Its reason is the error of every call after the channel's end. */
  private readonly ended = new AbortController();

  /** @internal */
  constructor(connection: Connection, { stream, topic, registry }: ChannelSource) {
    this.connection = connection;
    this.path = `/v1/channel${queryText({ stream, topic, registry })}`;
    this.stayConnected().catch((error: unknown) => this.end(error));
  }

  /**
   * Adds a filter, or replaces the one with the same id, and resolves to its likely mistakes. If the service refuses
   * the filter, this throws a `ServiceError`, and nothing has changed.
   */
  async add(filter: ChannelFilter): Promise<readonly Warning[]> {
    const reply = await this.send({ text: wireText({ add: toWireEntry(filter) }), expected: 'added', id: filter.id });
    return ('warnings' in reply ? reply.warnings : undefined) ?? [];
  }

  /** Removes a filter. An unknown id is no error. */
  async remove(id: string): Promise<void> {
    await this.send({ text: wireText({ remove: id }), expected: 'removed', id });
  }

  /** Judges the records by all filters. Throws `too_large` if they don't fit into one message. */
  async match(records: readonly ChannelRecord[]): Promise<BatchResult> {
    checkRecordBytes({ segments: [{ records }] });
    // `wireText` would first let a Buffer turn itself into an array of numbers.
    const encoded = records.map((one) =>
      one.payload instanceof Uint8Array ? { ...one, payload: one.payload.toBase64() } : one,
    );
    const reply = (await this.send({ text: wireText({ records: encoded }), expected: 'matches' })) as BatchReply;
    return { matches: new Map(reply.matches.map(({ id, offsets }) => [id, offsets])), leftOut: reply.left_out };
  }

  /** Closes the connection at once. Unanswered and later calls throw `ClosedError`. */
  close(): void {
    this.end(new ClosedError('This channel is closed. Open a new one, and add its filters again.'));
  }

  [Symbol.dispose](): void {
    this.close();
  }

  private send(request: Omit<Request, 'caller'>): Promise<ChannelReply> {
    return new Promise((resolve, reject) => {
      this.ended.signal.throwIfAborted();
      this.requests.push({ ...request, caller: { resolve, reject } });
      this.socket?.send(request.text);
    });
  }

  /** Runs until the channel ends, or throws a failure that a new connection wouldn't cure. */
  private async stayConnected(): Promise<void> {
    const { connection } = this;
    const { signal } = this.ended;
    for (;;) {
      try {
        await this.exchange(await connection.openWebSocket(this.path, signal));
      } catch (error) {
        if (signal.aborted || !isRetryable(error)) throw error;
        connection.noteRetry(error, ++this.failureCount);
        await connection.timer.sleep(backOffMs(this.failureCount, error), signal);
      }
    }
  }

  /** Sends the filters and the unanswered requests, and handles replies until the connection closes. */
  private async exchange(socket: WebSocket): Promise<void> {
    if (this.ended.signal.aborted) return socket.close();
    const restoring = Array.from(this.filters, ([id, text]): Request => ({ text, expected: 'added', id }));
    this.requests = restoring.concat(this.takeUnanswered());
    this.filters.clear();
    if (this.requests.length === 0) this.failureCount = 0;
    this.socket = socket;
    socket.addEventListener('message', ({ data }) => this.receive(data));
    for (const { text } of this.requests) socket.send(text);
    const { code, reason } = await new Promise<{ code: number; reason: string }>((resolve) =>
      socket.addEventListener('close', resolve),
    );
    this.socket = undefined;
    if (code === MESSAGE_TOO_BIG && this.rejectLargest()) return;
    throw new ConnectionError(`The channel's connection was closed with the code ${code}. ${reason}`.trimEnd());
  }

  private receive(data: unknown): void {
    const request = this.requests[this.answeredCount];
    const reply = request && parseReply(data, request);
    if (request === undefined || reply === undefined)
      return this.end(new ReplyError("A reply on the channel doesn't answer its message. Check any proxy in between."));
    const { text, id, caller } = request;
    if ('problem' in reply && caller === undefined) {
      // Going on without the filter would report "no match" for records that nobody has judged.
      const detail = `After a reconnection, the service refused the filter ${JSON.stringify(id)}. ${reply.problem.detail}`;
      return this.end(new ServiceError({ ...reply.problem, detail }));
    }
    if (++this.answeredCount * 2 >= this.requests.length) this.requests = this.takeUnanswered();
    if (caller !== undefined || this.requests.length === 0) this.failureCount = 0;
    if ('problem' in reply) return caller?.reject(new ServiceError(reply.problem));
    if ('added' in reply) this.filters.set(reply.added, text);
    if ('removed' in reply) this.filters.delete(reply.removed);
    caller?.resolve(reply);
  }

  /** The close doesn't say which message was too large, but the largest one certainly is. False if none is waiting. */
  private rejectLargest(): boolean {
    this.requests = this.takeUnanswered();
    const sizes = this.requests.map(({ text }) => new TextEncoder().encode(text).length);
    const largest = sizes.reduce((found, size, at) => (size > sizes[found]! ? at : found), 0);
    const [request] = this.requests.splice(largest, 1);
    if (request === undefined) return false;
    const message = `A message of ${sizes[largest]} bytes exceeds the service's http.json_body_max. Send smaller batches.`;
    const error = new WinnowError('too_large', message);
    if (request.caller === undefined) throw error;
    request.caller.reject(error);
    return true;
  }

  /** Empties the queue, and returns the requests that have no reply yet. */
  private takeUnanswered(): Request[] {
    const unanswered = this.requests.slice(this.answeredCount);
    this.requests = [];
    this.answeredCount = 0;
    return unanswered;
  }

  private end(error: unknown): void {
    if (this.ended.signal.aborted) return;
    this.ended.abort(error);
    this.socket?.close();
    for (const { caller } of this.takeUnanswered()) caller?.reject(error);
  }
}

/** Returns undefined unless the data is a possible reply to the request. */
function parseReply(data: unknown, { expected, id }: Request): ChannelReply | undefined {
  try {
    const reply = JSON.parse(data as string);
    const isExpected =
      expected === 'matches' ? Array.isArray(reply.matches) && Array.isArray(reply.left_out) : reply[expected] === id;
    return isExpected || typeof reply.problem?.code === 'string' ? reply : undefined;
  } catch {
    return undefined;
  }
}
