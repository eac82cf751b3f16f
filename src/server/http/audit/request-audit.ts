/**
 * Tells the audit what one request has read, and what it was refused (docs/operating/audit.md). Every read over HTTP
 * passes through here.
 *
 * Invariants:
 * - Records are noted when they are handed to the connection, so the counts hold however the reply ends.
 * - A refusal is a line of its own, without records. What was delivered before it stays `ok`.
 */
import type { IncomingMessage } from 'node:http';
import { type Audit, NAME_LENGTH_MAX } from '../../audit/audit.js';
import type { Read, Reader } from '../../audit/read.js';
import type { KafkaTopics } from '../../catalog/views/views.js';
import type { Caller } from '../../../core/access/caller.js';
import { clientAddress } from '../../../core/dual-stack.js';
import { STORE_PATH_BYTES_MAX } from '../../../core/limits/limits.js';
import type { RemoteView } from '../../run/logs/logs.js';
import type { PagePolicy } from '../../../api/policy.js';
import type { Place } from './places.js';
import { READING_ROUTES } from './reading-routes.js';

/** What is read, as the request names it. Its `topic` may be a view. */
export type Subject = Place & Pick<Read, 'view' | 'group' | 'filter_digest' | 'inverted'>;

/** The parameters of the route's path. `name` is a view's. */
export type PathNames = Readonly<Partial<Record<'stream' | 'topic' | 'group' | 'name', string>>>;

export interface KnownViews {
  lastTopics(): KafkaTopics | undefined;
}

interface RequestAuditOptions {
  /** Absent if it is turned off. */
  readonly audit: Pick<Audit, 'note'> | undefined;
  readonly kafka: KnownViews | undefined;
  readonly route: { readonly id?: string; readonly label: string };
  readonly request: IncomingMessage;
  readonly path: PathNames;
}

const REFUSALS: ReadonlySet<string> = new Set(['unauthenticated', 'forbidden']);

export class RequestAudit {
  readonly #options: RequestAuditOptions;
  #reader: Reader;
  #asked: readonly Subject[];
  /** By {@link viewKey}. */
  readonly #views = new Map<string, RemoteView['origin']>();

  constructor(options: RequestAuditOptions) {
    const { headers, socket } = options.request;
    const { stream, topic, name } = options.path;
    this.#options = options;
    this.#asked = [{ stream, topic, view: name }];
    this.#reader = {
      caller: null,
      login: headers.authorization === undefined ? 'none' : 'unknown',
      // A socket forgets its address when it closes.
      address: clientAddress(socket),
      forwarded_for: lastHops(headers['x-forwarded-for']?.toString()),
    };
  }

  isCalledBy({ name, identity }: Caller): void {
    this.#reader = { ...this.#reader, caller: name, login: identity.startsWith('key:') ? 'key' : 'token' };
  }

  /** Says what a refusal from now on is about. Call it before the grants are checked. */
  asks(subjects: readonly Subject[]): void {
    if (subjects.length > 0) this.#asked = subjects;
  }

  /** From now on, lines about this name have the view's base and filter. */
  opens(broker: string, name: string, { origin }: RemoteView): void {
    this.#views.set(viewKey(broker, name), origin);
  }

  /** `counted` are the records that only went into figures. Call it also if the caller learns that none matches. */
  note(subject: Subject, records: number, counted: number = 0): void {
    this.#options.audit?.note(this.#readOf(subject, 'ok'), records, counted);
  }

  /** Notes a refusal, if `code` is one. Other failures are only in the request's own line of the log. */
  fails(code: string, subjects: readonly Subject[] = this.#asked): void {
    const { audit, route } = this.#options;
    if (!REFUSALS.has(code) || !READING_ROUTES.has(route.id ?? '')) return;
    for (const subject of subjects) audit?.note(this.#readOf(clipped(subject), code), 0);
  }

  #readOf(subject: Subject, outcome: string): Read {
    const { route, path } = this.#options;
    const { topic, broker, group = path.group, filter_digest } = subject;
    const view = this.#views.get(viewKey(broker, topic)) ?? (outcome === 'ok' ? undefined : this.#unopened(subject));
    const ofView = view && {
      topic: view.base,
      view: topic,
      filter_digest: view.filterDigest,
      own_filter_digest: filter_digest,
    };
    return { ...this.#reader, via: route.label, ...subject, group, ...ofView, outcome };
  }

  /** A caller can be refused before its name is looked up. */
  #unopened({ broker, topic = '' }: Subject): RemoteView['origin'] | undefined {
    const view = this.#options.kafka?.lastTopics()?.viewNamed(topic);
    return view !== undefined && view.stream === broker ? { base: view.topic, filterDigest: undefined } : undefined;
  }
}

/** A group without a filter has none. */
export function digestOf(policy: PagePolicy | undefined): string | undefined {
  return policy !== undefined && 'digest' in policy ? policy.digest : undefined;
}

/**
 * Nothing has checked the names of a refused request, and one of megabytes would be hashed for each of a thousand lines.
 * No real name is longer than a path.
 */
function clipped(subject: Subject): Subject {
  const clip = (value: unknown): unknown => (typeof value === 'string' ? value.slice(0, STORE_PATH_BYTES_MAX) : value);
  return Object.fromEntries(Object.entries(subject).map(([member, value]) => [member, clip(value)]));
}

function viewKey(broker: string | undefined, name: string | undefined): string {
  return `${broker}/${name}`;
}

/** Each proxy adds to the end of the header. So the end stays, or a client could push the true address out. */
function lastHops(header: string | undefined): string | undefined {
  return header === undefined || header.length < NAME_LENGTH_MAX ? header : `…${header.slice(1 - NAME_LENGTH_MAX)}`;
}
