/**
 * Reports in a view's status how this replica fetches the view's base (source topic): once for all readers with
 * Winnow's own login, or with each reader's (docs/guides/kafka-listener.md "Fetching once").
 *
 * The proxy notices a missing ACL or an old broker only when someone reads. So the status asks the broker itself.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Refusal } from '../../../core/error-codes.js';
import type { BaseRead } from '../../status/base-reads.js';
import type { TopicAdmin } from '../../topics/topic-admin.js';
import type { ViewFetching } from '../../../api/views.js';

/** A healthy broker answers in milliseconds. If it doesn't answer, the status has the problem `unknown`. */
export const ANSWER_MS_MAX = 5000;

/** What the brokers say about whether Winnow's own login can fetch. */
interface LoginFacts {
  /** By base. */
  readonly readable: ReadonlyMap<string, boolean | undefined>;
  readonly whyNoFetching?: string | undefined;
  /** The cluster's name for the permission to read, for use in advice. */
  readonly readRight?: string;
}

const NONE: LoginFacts = { readable: new Map() };

/** Says whether the login can read each of `bases`, as far as the brokers tell that in time. */
export function loginFactsOf(admin: TopicAdmin, bases: readonly string[]): Promise<LoginFacts> {
  if (bases.length === 0) return Promise.resolve(NONE);
  const asked = Promise.all([admin.readable(bases), admin.whyNoFetching()]).then(
    ([readable, whyNoFetching]) => ({ readable, whyNoFetching, readRight: admin.right('Read') }),
    (thrown: unknown) => {
      if (thrown instanceof Refusal) return NONE;
      throw thrown;
    },
  );
  return Promise.race([asked, pause(ANSWER_MS_MAX, NONE, { ref: false })]);
}

interface FetchingFacts {
  /** The setting `kafka.fetch_once`. */
  readonly isOn: boolean;
  readonly isPrivate: boolean;
  readonly login: LoginFacts;
  /** The byte counts reveal how much the base's other views are read, so they need a permission on the base. */
  readonly maySeeBase: boolean;
}

export function fetchingOf(read: BaseRead, { isOn, isPrivate, login, maySeeBase }: FetchingFacts): ViewFetching {
  const bytes = maySeeBase ? { bytes_fetched: read.bytesFetched, bytes_spared: read.bytesSpared } : {};
  if (isPrivate) return { mode: 'once', ...(read.fallback && { detail: read.fallback }), ...bytes };
  if (!isOn) return { mode: 'off' };
  if (login.whyNoFetching !== undefined) return { mode: 'fallback', detail: login.whyNoFetching, ...bytes };
  const detail =
    login.readable.get(read.topic) === false
      ? `The principal in kafka.broker may not read ${read.topic}. Give it ${login.readRight ?? 'Read'} on that topic, or set kafka.fetch_once = false.`
      : read.fallback && `${read.fallback} Winnow tries again within a minute, if a consumer is reading.`;
  return detail === undefined ? { mode: 'once', ...bytes } : { mode: 'fallback', detail, ...bytes };
}
