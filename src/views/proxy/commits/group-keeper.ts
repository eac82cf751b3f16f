/**
 * Keeps consumer groups from skipping matches (docs/contract/kafka-progress.md). Most clients commit only after a
 * record, so a partition without matches would have no commit, or one that expires. Winnow therefore commits the offset
 * at which a group starts, and renews commits while the group reads. `start-rules.ts` has the steps.
 *
 * This file has what all connections share. For one connection, `group-side.ts` handles the requests that go to a
 * coordinator, and `fetch-side.ts` those that go to a leader.
 */
import type { NoteStep } from '../../../server/catalog/groups/group-starts.js';
import {
  type Beginnings,
  type NotedClient,
  noteDigest,
  type StartNote,
} from '../../../server/catalog/groups/start-note.js';
import { type CommitOutcome, renewMsOf } from '../../../server/catalog/groups/start-rules.js';
import type { MissingAcl } from '../../../api/capabilities.js';
import type { StoredView } from '../../../server/catalog/views/view.js';
import type { KafkaProxySettings } from '../../../config/kafka-proxy-settings.js';
import { clientEntry } from '../../../config/name-patterns.js';
import { BatchQueue } from '../../../core/batch-queue.js';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import {
  NOTE_STEPS_AT_ONCE,
  REPLY_HELD_MS_MAX,
  RETENTION_CACHED_MS,
  SECOND_CHECK_MS,
  START_MS,
} from '../../../core/limits/start-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { Range } from '../../../connectors/remote/remote-log.js';
import { tryRequest } from '../../../connectors/remote/retries.js';
import type { Policies } from '../../../server/run/groups/policies.js';
import type { TopicAdmin } from '../../topics/topic-admin.js';
import type { FilteringOptions } from '../fetch-options.js';
import { DueCommits } from './due-commits.js';
import type { Member } from './membership.js';

export interface KeeperOptions extends Pick<FilteringOptions, 'rangesOf' | 'grace' | 'onFault'> {
  readonly settings: Pick<KafkaProxySettings, 'stream' | 'clients'>;
  readonly policies: Pick<Policies, 'withStarts' | 'lastKafkaTopics'>;
  /** Acts as Winnow's own principal, the one in `kafka.broker`. */
  readonly admin: Pick<TopicAdmin, 'offsetsOf' | 'offsetRetentionMinutes'>;
  /** The same reason is logged only now and then. */
  warn(message: string, reason: string, fields: object): void;
}

/** A connection's client, as far as the proxy knows it. */
export interface ClientOfConnection {
  readonly clientId: string;
  readonly software: string | undefined;
  /** Undefined if the client's connections don't show one principal, as with Kerberos. */
  readonly principal: string | undefined;
}

/** The topic names that Kafka allows. Checked because names go into the catalog, which can't store every string. */
export const TOPIC_NAME = /^[\w.-]{1,249}$/;

const MISSING_ACLS_SHOWN = 64;
const SLOW_TOPICS_MAX = 4096;

export class GroupKeeper {
  readonly options: KeeperOptions;
  readonly due: DueCommits = new DueCommits(this);
  /** The members on this replica, by client and group, then by connection. franz-go joins on a connection of its own. */
  readonly members = new Map<string, Map<string, Member>>();
  /** The catalog's timeout counts for each batch. Steps that timed out in a long queue would only be sent again. */
  readonly #steps = new BatchQueue((steps: readonly NoteStep<unknown>[]) => {
    const running = this.options.policies.withStarts((starts) => Promise.all(steps.map((step) => starts.run(step))));
    return running.finally(() => (this.#batchesDone += 1));
  }, NOTE_STEPS_AT_ONCE);
  #batchesDone = 0;
  #lastStep: Promise<unknown> = Promise.resolve();
  readonly #missingAcls = new RecentlyUsed<{ missing: MissingAcl; untilMs: number }>(MISSING_ACLS_SHOWN, Infinity);
  readonly #skipsRangesUntilMs = new RecentlyUsed<number>(SLOW_TOPICS_MAX, Infinity);
  #retention: { readonly ms: number | undefined; readonly staleAtMs: number } = { ms: undefined, staleAtMs: 0 };

  constructor(options: KeeperOptions) {
    this.options = options;
  }

  /** The broker's `offsets.retention.minutes`, if Winnow knows it. It is looked up in the background. */
  get retentionMs(): number | undefined {
    const nowMs = PROCESS_CLOCK.nowMs();
    if (nowMs >= this.#retention.staleAtMs) {
      this.#retention = { ...this.#retention, staleAtMs: nowMs + SECOND_CHECK_MS };
      this.options.admin.offsetRetentionMinutes().then(
        (minutes) => (this.#retention = { ms: minutes && minutes * 60_000, staleAtMs: nowMs + RETENTION_CACHED_MS }),
        () => {},
      );
    }
    return this.#retention.ms;
  }

  /** True while the catalog is down, and `catalog.grace` keeps views working. */
  get isInGrace(): boolean {
    return this.options.grace?.isServing === true;
  }

  notedOf({ clientId, software, principal = '' }: ClientOfConnection): NotedClient {
    return { client: this.digest(principal, clientId), software: software === undefined ? '' : this.digest(software) };
  }

  digest(...texts: readonly string[]): string {
    return noteDigest(this.options.settings.stream, ...texts);
  }

  /** Uses the cached list of views, without asking the catalog. */
  viewNamed(topic: string): StoredView | undefined {
    return this.options.policies.lastKafkaTopics(this.options.settings.stream)?.viewNamed(topic);
  }

  /**
   * Returns a test of whether the client reads a topic through a filter, by the catalog's cached answer. Without a
   * group, the test is true if any group has a filter there.
   */
  createFilterTest(clientId: string): (topic: string, group?: string) => boolean {
    const { policies, settings } = this.options;
    const hasNamedFilter = typeof clientEntry(settings.clients, clientId)?.[1] === 'string';
    return (topic, group) => {
      const topics = policies.lastKafkaTopics(settings.stream);
      if (topics?.viewNamed(topic) !== undefined) return true;
      const hasFilter = hasNamedFilter || topics?.hasGroupFilter(topic, group === undefined ? group : [group]) === true;
      return hasFilter && TOPIC_NAME.test(topic);
    };
  }

  /** Returns undefined if the catalog fails. */
  run<Result>(step: NoteStep<Result>): Promise<Result | undefined> {
    return this.#use(() => (this.#lastStep = this.#steps.request(step) as Promise<Result>));
  }

  /** Waits for `work` while the queue of steps moves. Returns undefined if no batch ends in REPLY_HELD_MS_MAX. */
  async unlessStalled<Result>(work: Promise<Result>): Promise<Result | undefined> {
    const before = this.#batchesDone;
    const done = await tryRequest(AbortSignal.timeout(REPLY_HELD_MS_MAX), async () => [await work]);
    return done === undefined && this.#batchesDone > before ? this.unlessStalled(work) : done?.[0];
  }

  beginnings(groups: readonly string[]): Promise<Beginnings | undefined> {
    const { policies, settings } = this.options;
    return this.#use(() => policies.withStarts((starts) => starts.beginnings(settings.stream, groups)));
  }

  /**
   * Returns the range of each partition, which is undefined unless its leader answers soon.
   *
   * After a failed lookup, as when Winnow has no credentials, the topic isn't looked up for SECOND_CHECK_MS. Otherwise
   * every OffsetFetch would wait for the failure, and the member's heartbeat behind it would time out each time.
   */
  async rangesOf(name: string): Promise<readonly (Range | undefined)[]> {
    if (PROCESS_CLOCK.nowMs() < (this.#skipsRangesUntilMs.get(name) ?? 0)) return [];
    const { rangesOf, settings } = this.options;
    const view = this.viewNamed(name);
    const log = { stream: settings.stream, topic: view?.topic ?? name, isCommitted: false };
    const found = await tryRequest(AbortSignal.timeout(REPLY_HELD_MS_MAX), () => rangesOf(log, {}).catch(asRefusal));
    if (found === undefined || (found instanceof Refusal && found.code === 'unavailable'))
      this.#skipsRangesUntilMs.set(name, PROCESS_CLOCK.nowMs() + SECOND_CHECK_MS, 0);
    if (found === undefined || found instanceof Refusal || (view && found.id !== view.base_id)) return [];
    return found.partitions.map((range) => (range instanceof Refusal ? undefined : range));
  }

  noteOutcome({ group, topic, connection }: StartNote, { is }: CommitOutcome): void {
    if (is === 'saved') this.#missingAcls.delete(`${topic} ${group}`);
    if (is !== 'refused') return;
    const who = connection === undefined ? 'the principal in kafka.broker' : "the consumer's principal";
    const reason = `only the catalog keeps its offset until ${who} has Read on the group and on ${topic}`;
    this.noteMissingAcl({ group, topic, reason, waits: false });
    this.options.warn("a group's offset can't be committed", reason, { group, topic });
  }

  /** A group that waits asks again within seconds, and a refused commit is tried again at the next renewal. */
  noteMissingAcl(missing: MissingAcl): void {
    const shownMs = missing.waits ? START_MS : 2 * renewMsOf(this.retentionMs);
    const key = `${missing.topic} ${missing.group}`;
    this.#missingAcls.set(key, { missing, untilMs: PROCESS_CLOCK.nowMs() + shownMs }, 0);
  }

  listMissingAcls(): MissingAcl[] {
    const all = this.#missingAcls.keys().map((key) => this.#missingAcls.get(key)!);
    return all.flatMap(({ missing, untilMs }) => (PROCESS_CLOCK.nowMs() < untilMs ? missing : []));
  }

  /** Resolves once the catalog knows which connections have closed. */
  async close(): Promise<void> {
    this.due.close();
    await tryRequest(AbortSignal.timeout(REPLY_HELD_MS_MAX), () => Promise.allSettled([this.#lastStep]));
  }

  /** Doesn't wait for the timeout of a catalog that is known to be down. */
  async #use<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    const result = this.isInGrace ? undefined : await work().catch(asRefusal);
    return result instanceof Refusal ? undefined : result;
  }
}
