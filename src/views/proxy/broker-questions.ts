/**
 * Questions on a client's broker connection, several at a time. The broker handles them in the order of the calls.
 *
 * Invariant: each reply is copied as it arrives, so none holds memory of `kafka.buffer_max` while the next waits for some.
 */
import { JointRequests } from '../../core/joint-requests.js';
import type { BrokerSocket } from './broker-socket.js';
import type { PooledBuffer } from './message-memory.js';
import { type ClusterView, readTopics } from './replies.js';
import { replyBody, type Request } from './request.js';
import type { TopicMetadata } from './topic-ids.js';

export interface QuestionOptions {
  readonly cluster: ClusterView;
  /** `earlier` resolves when the replies to all earlier questions are read. */
  brokerFor(question: Request, earlier: Promise<unknown>): Promise<BrokerSocket>;
  readReply(broker: BrokerSocket, question: Request): Promise<PooledBuffer>;
}

const ignore = (): void => {};

export class BrokerRequests {
  readonly #options: QuestionOptions;
  readonly #joint = new JointRequests<Request, readonly TopicMetadata[]>(() => true);
  #sent: Promise<unknown> = Promise.resolve();
  #read = Promise.resolve();

  constructor(options: QuestionOptions) {
    this.#options = options;
  }

  /** Returns the reply's body. */
  ask(question: Request, body: Uint8Array = question.body): Promise<Buffer> {
    const earlier = this.#read;
    const sent = this.#sent.then(async () => {
      const broker = await this.#options.brokerFor(question, earlier);
      await broker.write([question.header, body]);
      return broker;
    });
    const answer = Promise.all([sent, earlier]).then(([broker]) => this.#readBody(broker, question));
    this.#sent = sent;
    this.#read = answer.then(ignore, ignore);
    return answer;
  }

  /** `question` is a Metadata request. */
  async topics(question: Request): Promise<readonly TopicMetadata[]> {
    return readTopics(await this.ask(question), question.version, this.#options.cluster);
  }

  /** The same, but equal questions share a request that isn't sent yet. So no answer is older than its question. */
  jointTopics(question: Request): Promise<readonly TopicMetadata[]> {
    return this.#joint.ask(`${question.version} ${question.body.toString('latin1')}`, question, async (all) => {
      const topics = await this.topics(question);
      return all.map(() => topics);
    });
  }

  async #readBody(broker: BrokerSocket, question: Request): Promise<Buffer> {
    const reply = await this.#options.readReply(broker, question);
    try {
      return Buffer.from(replyBody(question, reply.bytes));
    } finally {
      reply.release();
    }
  }
}
