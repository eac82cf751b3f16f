/**
 * A consumer group of Winnow that follows a partition of a Kafka broker: it reads a page, acknowledges it and goes on, through
 * the broker's files or over its protocol.
 */
import { type ConsumerGroup, type TopicOptions, Winnow } from '../../../src/client/client.js';
import { ask, type TestService } from '../http-service.js';

/** What a request says of where its records are, and the stream in which the topic is found there. */
export const WAYS = {
  files: { place: { store: 'data' }, stream: 'data' },
  protocol: { place: { broker: 'main' }, stream: 'main' },
} as const;

export type Way = keyof typeof WAYS;

export interface DeliveredRecord {
  readonly offset: number;
  readonly value: string | null;
}

interface GroupPage {
  readonly records: readonly { readonly offset: number; readonly payload: string | null }[];
  readonly safe_ack_offset?: number;
  readonly skipped_offsets?: number;
  readonly continuation: string;
  readonly policy: Record<string, unknown>;
  readonly [member: string]: unknown;
}

export class KafkaGroup {
  /** Everything that was delivered, in order. */
  readonly records: DeliveredRecord[] = [];
  /** How many offsets the pages said were deleted before the group came to them. */
  skippedOffsets = 0;
  /** The last page that was acknowledged. */
  lastPage: GroupPage | undefined;
  readonly way: Way;
  /** The offset behind the last one that was acknowledged. */
  private nextOffset = 0;
  private readonly service: TestService;
  private readonly topic: string;

  private constructor(service: TestService, way: Way, topic: string) {
    this.service = service;
    this.way = way;
    this.topic = topic;
  }

  static async create(service: TestService, way: Way, topic: string): Promise<KafkaGroup> {
    const group = new KafkaGroup(service, way, topic);
    await group.call('PUT', '', {});
    return group;
  }

  /** Asks for one page, and acknowledges nothing. */
  read(start: 'next' | { readonly continue: string }, count = 100): ReturnType<typeof ask> {
    const { place, stream } = WAYS[this.way];
    const source = { stream, topic: this.topic };
    const filters = [{ id: 'f', group: 'g', start }];
    return ask(this.service, {
      headers: { accept: 'application/json' },
      body: JSON.stringify({ v: 1, source, partition_id: 0, ...place, filters, count }),
    });
  }

  /** Reads and acknowledges the next page. Throws the text of a refusal, unless it asks for another try. */
  async poll(count = 100): Promise<GroupPage | undefined> {
    const { status, text } = await this.read('next', count);
    if (status === 503 || (status === 409 && JSON.parse(text).retryable === true)) return undefined;
    if (status !== 200) throw new Error(text);
    const page = JSON.parse(text) as GroupPage;
    for (const { offset, payload } of page.records) {
      this.records.push({ offset, value: payload === null ? null : Buffer.from(payload, 'base64').toString() });
    }
    if (page.safe_ack_offset === undefined) return page;
    this.lastPage = page;
    this.skippedOffsets += page.skipped_offsets ?? 0;
    await this.acknowledge(page.safe_ack_offset);
    return page;
  }

  /** Stores an offset as one of the last page. */
  async acknowledge(offset: number): Promise<void> {
    const { generation, log_identity } = this.lastPage!;
    const { mode, digest, group_id, policy_generation } = this.lastPage!.policy;
    const policy = { mode, digest, group_id, policy_generation };
    await this.call('POST', '/acks', { partition_id: 0, offset, generation, log_identity, ...policy });
    this.nextOffset = offset + 1;
  }

  /** Polls until that offset is behind it. */
  async follow(end: number): Promise<void> {
    const endsAt = performance.now() + 30_000;
    for (;;) {
      const page = await this.poll();
      if (this.nextOffset >= end) return;
      if (performance.now() > endsAt) throw new Error(`offset ${end} was not reached: ${JSON.stringify(page)}`);
    }
  }

  /** Sets the stored offset, and forgets what was delivered. */
  async reset(to: 'earliest' | 'latest'): Promise<void> {
    await this.inClient().reset(0, to);
    this.nextOffset = 0;
    this.records.length = 0;
  }

  /** The same group in Winnow's own client. */
  inClient(options: TopicOptions = {}): ConsumerGroup {
    const { place, stream } = WAYS[this.way];
    const winnow = new Winnow({ address: `http://127.0.0.1:${this.service.port}` });
    return winnow
      .stream(stream)
      .topic(this.topic, { ...place, ...options })
      .consumerGroup('g');
  }

  private async call(method: string, path: string, body: object): Promise<void> {
    const { stream } = WAYS[this.way];
    const reply = await ask(this.service, {
      method,
      path: `/v1/groups/${stream}/${this.topic}/g${path}`,
      headers: { accept: 'application/json' },
      body: JSON.stringify(body),
    });
    if (reply.status >= 300) throw new Error(reply.text);
  }
}
