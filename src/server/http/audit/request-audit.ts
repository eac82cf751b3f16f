/**
 * Writes to the audit log what one request has read, and what it was refused (docs/operating/audit.md). Every read over
 * HTTP passes through here.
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
import type { RecordSource } from './places.js';
import { READING_ROUTES } from './reading-routes.js';

/** What is read, as the request names it. Its `topic` may be a view. */
export type Subject = RecordSource & Pick<Read, 'view' | 'group' | 'filter_digest' | 'inverted'>;

/** The parameters of the route's path. `name` is a view's. */
export type PathNames = Readonly<Partial<Record<'stream' | 'topic' | 'group' | 'name', string>>>;

export interface KnownViews {
  lastTopics(): KafkaTopics | undefined;
}

interface RequestAuditOptions {
  /** Undefined if auditing is turned off. */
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
  #subjects: readonly Subject[];
  /** By {@link viewKey}. */
  readonly #views = new Map<string, RemoteView['origin']>();

  constructor(options: RequestAuditOptions) {
    const { headers, socket } = options.request;
    const { stream, topic, name } = options.path;
    this.#options = options;
    this.#subjects = [{ stream, topic, view: name }];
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

  /** Sets what the request wants to read, for the audit line of a refusal. Call it before permissions are checked. */
  setSubjects(subjects: readonly Subject[]): void {
    if (subjects.length > 0) this.#subjects = subjects;
  }

  /** Registers that the topic `name` is a view. Later audit lines about it name the view's source topic and filter. */
  registerView(broker: string, name: string, { origin }: RemoteView): void {
    this.#views.set(viewKey(broker, name), origin);
  }

  /** Logs a read. `counted` are records that only went into statistics. Call it even if no record matched. */
  note(subject: Subject, records: number, counted: number = 0): void {
    this.#options.audit?.note(this.#readOf(subject, 'ok'), records, counted);
  }

  /** Logs the failure if `code` is `unauthenticated` or `forbidden`. Other failures appear only in the request log. */
  logRefusal(code: string, subjects: readonly Subject[] = this.#subjects): void {
    const { audit, route } = this.#options;
    if (!REFUSALS.has(code) || !READING_ROUTES.has(route.id ?? '')) return;
    for (const subject of subjects) audit?.note(this.#readOf(clipped(subject), code), 0);
  }

  #readOf(subject: Subject, outcome: string): Read {
    const { route, path } = this.#options;
    const { topic, broker, group = path.group, filter_digest } = subject;
    const view =
      this.#views.get(viewKey(broker, topic)) ?? (outcome === 'ok' ? undefined : this.#findCachedView(subject));
    const ofView = view && {
      topic: view.base,
      view: topic,
      filter_digest: view.filterDigest,
      own_filter_digest: filter_digest,
    };
    return { ...this.#reader, via: route.label, ...subject, group, ...ofView, outcome };
  }

  /** Finds a view in the cached topic list, for a request that was refused before the view was opened. */
  #findCachedView({ broker, topic = '' }: Subject): RemoteView['origin'] | undefined {
    const view = this.#options.kafka?.lastTopics()?.viewNamed(topic);
    return view !== undefined && view.stream === broker ? { base: view.topic, filterDigest: undefined } : undefined;
  }
}

/** Returns the digest of the filter that applied. Undefined for a group without a filter. */
export function digestOf(policy: PagePolicy | undefined): string | undefined {
  return policy !== undefined && 'digest' in policy ? policy.digest : undefined;
}

/**
 * Truncates the names in a refused request. Nothing has validated them, and a name of megabytes would be hashed for
 * each of up to a thousand audit lines. No real name is longer than a path.
 */
function clipped(subject: Subject): Subject {
  const clip = (value: unknown): unknown => (typeof value === 'string' ? value.slice(0, STORE_PATH_BYTES_MAX) : value);
  return Object.fromEntries(Object.entries(subject).map(([member, value]) => [member, clip(value)]));
}

function viewKey(broker: string | undefined, name: string | undefined): string {
  return `${broker}/${name}`;
}

/** Truncates `X-Forwarded-For`, keeping its end. Proxies append, so a client can't push the true address out. */
function lastHops(header: string | undefined): string | undefined {
  return header === undefined || header.length < NAME_LENGTH_MAX ? header : `…${header.slice(1 - NAME_LENGTH_MAX)}`;
}
