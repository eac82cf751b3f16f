/** Tells the audit what one connection has read, and what it was refused (docs/operating/audit.md). */
import type { Audit } from '../../server/audit/audit.js';
import type { Read } from '../../server/audit/read.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { METADATA } from '../../connectors/kafka/protocol/messages.js';
import type { ClientIdentity } from './client-identity.js';

/** For a view, `topic` is the view's source topic. */
export type TopicRead = Pick<Read, 'topic' | 'view' | 'group' | 'filter_digest'>;

export class ConnectionAudit {
  /** The client id of the request in flight. */
  clientId: string | undefined;
  readonly #audit: Pick<Audit, 'note'>;
  readonly #stream: string;
  readonly #identity: ClientIdentity;
  /** The last audit entry of each view or topic that was read, for reuse. The cluster's topics limit its size. */
  readonly #lastReads = new Map<string | undefined, Read>();

  constructor(audit: Pick<Audit, 'note'>, stream: string, identity: ClientIdentity) {
    this.#audit = audit;
    this.#stream = stream;
    this.#identity = identity;
  }

  noteRead(read: TopicRead, records: number): void {
    const name = read.view ?? read.topic;
    let last = this.#lastReads.get(name);
    if (last === undefined || !this.#isSame(last, read)) this.#lastReads.set(name, (last = this.#whole(read, 'ok')));
    this.#audit.note(last, records);
  }

  noteForbidden(read: TopicRead): void {
    this.#audit.note(this.#whole(read, 'forbidden'), 0);
  }

  /** Audits the topics that a Metadata reply refuses. The client then sends no Fetch whose refusal we could audit. */
  noteMetadata(reply: Buffer, version: number, baseOf: (view: string) => string | undefined): void {
    for (const { name, error } of METADATA.reply.read(reply, version).topics) {
      if (error !== KAFKA_ERRORS.topicForbidden || !name) continue;
      const base = baseOf(name);
      this.noteForbidden(base === undefined ? { topic: name } : { topic: base, view: name });
    }
  }

  noteRefusedLogin(): void {
    this.#audit.note(this.#whole({}, 'unauthenticated'), 0);
  }

  #whole({ topic, view, group, filter_digest }: TopicRead, outcome: string): Read {
    const [stream, client_id] = [this.#stream, this.clientId];
    return { ...this.#identity.reader, via: 'kafka', stream, topic, view, group, client_id, filter_digest, outcome };
  }

  /** The client id isn't compared, because a connection that has fetched can't change it. */
  #isSame(last: Read, { topic, view, group, filter_digest }: TopicRead): boolean {
    const { caller, login } = this.#identity.reader;
    const isSameReader = last.caller === caller && last.login === login && last.group === group;
    return isSameReader && last.topic === topic && last.view === view && last.filter_digest === filter_digest;
  }
}
