/**
 * Pipelines requests on a client's broker connection. The broker handles them in the order of the calls.
 *
 * Invariant: each reply is copied out of its pooled buffer on arrival, so no reply holds memory of `kafka.buffer_max`
 * while the next reply waits for such memory.
 */
import { JointRequests } from '../../core/joint-requests.js';
import type { BrokerSocket } from './broker-socket.js';
import type { PooledBuffer } from './message-memory.js';
import { type ClusterView, readTopics } from './replies.js';
import { replyBody, type Request } from './request.js';
import type { TopicMetadata } from './topic-ids.js';

export interface BrokerRequestsOptions {
  readonly cluster: ClusterView;
  /** `earlier` resolves when the replies to all earlier requests are read. */
  brokerFor(request: Request, earlier: Promise<unknown>): Promise<BrokerSocket>;
  readReply(broker: BrokerSocket, request: Request): Promise<PooledBuffer>;
}

const ignore = (): void => {};

export class BrokerRequests {
  readonly #options: BrokerRequestsOptions;
  readonly #joint = new JointRequests<Request, readonly TopicMetadata[]>(() => true);
  #sent: Promise<unknown> = Promise.resolve();
  #read = Promise.resolve();

  constructor(options: BrokerRequestsOptions) {
    this.#options = options;
  }

  /** Returns the reply's body. */
  send(request: Request, body: Uint8Array = request.body): Promise<Buffer> {
    const earlier = this.#read;
    const sent = this.#sent.then(async () => {
      const broker = await this.#options.brokerFor(request, earlier);
      await broker.write([request.header, body]);
      return broker;
    });
    const answer = Promise.all([sent, earlier]).then(([broker]) => this.#readBody(broker, request));
    this.#sent = sent;
    this.#read = answer.then(ignore, ignore);
    return answer;
  }

  /** `request` is a Metadata request. */
  async topics(request: Request): Promise<readonly TopicMetadata[]> {
    return readTopics(await this.send(request), request.version, this.#options.cluster);
  }

  /**
   * Like {@link topics}, but identical calls share one request as long as it hasn't been sent. So a caller never gets
   * an answer that is older than its call.
   */
  jointTopics(request: Request): Promise<readonly TopicMetadata[]> {
    return this.#joint.request(`${request.version} ${request.body.toString('latin1')}`, request, async (all) => {
      const topics = await this.topics(request);
      return all.map(() => topics);
    });
  }

  async #readBody(broker: BrokerSocket, request: Request): Promise<Buffer> {
    const reply = await this.#options.readReply(broker, request);
    try {
      return Buffer.from(replyBody(request, reply.bytes));
    } finally {
      reply.release();
    }
  }
}
