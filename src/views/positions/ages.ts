/**
 * Warns before Kafka expires the offsets of a group that reads through a filter, and logs offsets that vanish
 * (docs/contract/views.md "Offsets that expire"). A group's *place* in a partition is its commit, or else its floor
 * (the offset at which it began). Kafka doesn't report commit times, so the catalog stores since when each place has
 * been unchanged: its *age*.
 *
 * Invariant: an age is reset only on evidence of a commit. A member's leaving is no evidence, as it may have crashed.
 */
import type { Catalog } from '../../server/catalog/catalog.js';
import type { AgeChange, OffsetAge } from '../../server/catalog/views/view.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import { NOTES_PER_WRITE } from '../../core/limits/status-limits.js';
import { listedPartitions } from '../../api/partition-list.js';
import { shellWord } from '../../core/shell-word.js';
import type { KafkaGroup } from '../../connectors/kafka/client/group-members.js';
import type { KafkaOffsetLookup, TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import type { TopicRanges } from '../../connectors/remote/remote-log.js';
import type { OffsetRisk, OffsetRisks } from '../../api/group-status.js';
import { type FilteredGroup, filteredGroupsIn, type Filters, filtersOf, groupTopicKey } from './filtered-groups.js';
import type { TopicAdmin } from '../topics/topic-admin.js';

const MINUTE_MS = 60_000;

/** Kafka's default for `offsets.retention.minutes`. */
const DEFAULT_MINUTES = 7 * 24 * 60;

/** Warn after this share of the offset retention. With the default of 7 days, that leaves more than a weekend. */
const WARNING_SHARE = 0.6;

/** Checking 20 times per retention period underestimates an age by at most 5% of that period. */
const ROUNDS_PER_RETENTION = 20;

export interface AgeOptions {
  readonly admin: Pick<TopicAdmin, 'offsetRetentionMinutes'>;
  readonly catalog: Pick<Catalog, 'topicNotes' | 'progress' | 'views' | 'position'>;
  readonly settings: { readonly stream: string; readonly keep_place: boolean };
  unixMs(): number;
  warn(fields: object, message: string): void;
}

/** The ages in the catalog, by {@link groupTopicKey}, and the filters that decide which groups have them. */
interface KnownAges {
  readonly filters: Filters;
  readonly ages: ReadonlyMap<string, readonly OffsetAge[]>;
}

export class OffsetAges {
  /** How long the next check can wait. 0 while a warning is active, so that the warning clears soon after a fix. */
  restMs = 0;
  readonly #options: AgeOptions;
  #filters: (Filters & { readonly position: number }) | undefined;
  #risks: ReadonlyMap<string, OffsetRisk> = new Map();

  constructor(options: AgeOptions) {
    this.#options = options;
  }

  /** Adds the expiry warning from the last check, if there is one, to the group's `may_miss` list. */
  addTo<Status extends OffsetRisks>(status: Status, topic: string, group: string): Status {
    const risk = this.#risks.get(groupTopicKey({ topic, group }));
    return risk === undefined ? status : { ...status, may_miss: [...(status.may_miss ?? []), risk] };
  }

  /** Returns undefined if no group can have a filter. */
  async known(): Promise<KnownAges | undefined> {
    const { catalog, settings } = this.#options;
    const position = await catalog.position();
    if (this.#filters?.position !== position)
      this.#filters = { ...(await filtersOf(catalog, settings.stream)), position };
    const filters = this.#filters;
    if (filters.views.length + filters.bound.size === 0) return undefined;
    return { filters, ages: await catalog.topicNotes.agesOf(settings.stream) };
  }

  /** Updates all ages and warnings. A group for which the broker doesn't answer keeps its ages and its warning. */
  async follow({ filters, ages: known }: KnownAges, lookup: KafkaOffsetLookup): Promise<void> {
    const { admin, catalog, settings, unixMs } = this.#options;
    const [readers, minutes] = await Promise.all([lookup.readers(), admin.offsetRetentionMinutes()]);
    const retentionMs = (minutes ?? DEFAULT_MINUTES) * MINUTE_MS;
    const targets = filteredGroupsIn(readers, filters);
    const names = [...new Set(targets.map(({ group }) => group))];
    const groups = new Map((await lookup.describe(names)).map((one, at) => [names[at]!, one]));
    const logs = new Map<string, TopicRanges | Refusal>();
    const ages = new Map(readers.refusal === undefined ? [] : known);
    const risks = new Map(this.#risks);
    for (const target of targets) {
      const [key, group, topic] = [
        groupTopicKey(target),
        groups.get(target.group)!,
        target.view?.topic ?? target.topic,
      ];
      const before = known.get(key) ?? [];
      ages.set(key, before);
      if (!logs.has(topic)) logs.set(topic, await lookup.ranges({ topic, isCommitted: false }).catch(asRefusal));
      const log = logs.get(topic)!;
      if (group instanceof Refusal || log instanceof Refusal) continue;
      const ends = log.partitions.map((range) => (range instanceof Refusal ? undefined : range.end));
      const now = this.#aged(before, target, group, ends);
      ages.set(key, now);
      // Warn only if the log has grown. On an idle partition, the offset would expire without a filter too.
      const old = now.filter(
        ({ partition, end, sinceMs }) =>
          unixMs() - sinceMs > WARNING_SHARE * retentionMs && (ends[partition] ?? Infinity) > end,
      );
      if (old.length > 0 && expiresByCommit(group)) risks.set(key, this.#riskOf(old, target, group, minutes));
      else risks.delete(key);
    }
    this.#risks = new Map([...risks].filter(([key]) => ages.has(key)));
    this.restMs = this.#risks.size > 0 ? 0 : Math.min(retentionMs / ROUNDS_PER_RETENTION, MINUTE_MS);
    const changes = [...new Set([...known.keys(), ...ages.keys()])]
      .map((key) => ({ key, before: known.get(key) ?? [], ages: ages.get(key) ?? [] }))
      .filter((change) => JSON.stringify(change.before) !== JSON.stringify(change.ages));
    for (let at = 0; at < changes.length; at += NOTES_PER_WRITE)
      for (const saved of await catalog.topicNotes.noteAges(settings.stream, changes.slice(at, at + NOTES_PER_WRITE)))
        this.#logVanished(saved, readers);
  }

  #aged(
    before: readonly OffsetAge[],
    { topic, commits, floors }: FilteredGroup,
    group: KafkaGroup,
    ends: readonly (number | undefined)[],
  ): OffsetAge[] {
    const last = new Map(before.map((age) => [age.partition, age]));
    const owners = new Map<number, string>();
    for (const { memberId, assigned = [] } of this.#isRenewed(group) ? group.members : [])
      for (const id of assigned.find(({ name }) => name === topic)?.partitions ?? []) owners.set(id, memberId);
    const places = [...commits, ...floors].toSorted(([a], [b]) => a - b);
    const emptyEpoch = this.#isRenewed(group) && group.members.length === 0 ? group.epoch : undefined;
    return places.map(([partition, offset]) => {
      const [age, member] = [last.get(partition), owners.get(partition)];
      // A short job can join and leave between two checks. Only the higher group epoch then shows that it ran.
      const hasRun = (emptyEpoch ?? -1) > (age?.emptyEpoch ?? Infinity);
      const isNewMember = member !== undefined && member !== age?.member;
      if (age?.offset === offset && !isNewMember && !hasRun) return { ...age, emptyEpoch };
      return { partition, offset, sinceMs: this.#options.unixMs(), end: ends[partition] ?? offset, member, emptyEpoch };
    });
  }

  /**
   * True if Winnow's Kafka proxy commits a partition's place again whenever it is assigned to a member of the group.
   */
  #isRenewed({ protocol }: KafkaGroup): boolean {
    return protocol === 'consumer' && this.#options.settings.keep_place;
  }

  #riskOf(old: readonly OffsetAge[], { topic }: FilteredGroup, group: KafkaGroup, minutes?: number): OffsetRisk {
    const partitions = old.map(({ partition }) => partition);
    const since = new Date(old.reduce((least, { sinceMs }) => Math.min(least, sinceMs), Infinity)).toISOString();
    const retention = minutes ?? `${DEFAULT_MINUTES} by default; the broker doesn't tell Winnow`;
    const when = group.protocol === 'consumer' ? 'once the group is empty, as after a crash' : 'even while it runs';
    const cure =
      this.#isRenewed(group) && group.members.length > 0
        ? 'restart its consumers with a clean shutdown.'
        : `stop its consumers and run: winnow kafka renew-offsets --group=${shellWord(group.group)} --topic=${shellWord(topic)}`;
    const detail =
      `Its place on ${listedPartitions(partitions)} hasn't changed since ${since.slice(0, 19)}Z. After ` +
      `offsets.retention.minutes (${retention}) without a commit, Kafka deletes it ${when}. Its next start then skips ` +
      `matches, or with auto.offset.reset=earliest repeats them. To renew it, ${cure}`;
    return { reason: 'may_expire', partitions, detail };
  }

  #logVanished({ key, before, ages }: AgeChange, readers: TopicReaders): void {
    const [topic, group] = JSON.parse(key) as [string, string];
    // A group that no longer has a filter loses its ages but keeps its commits, so those offsets haven't vanished.
    const commits = readers.commits.get(topic)?.get(group)?.().keys() ?? [];
    const left = new Set([...commits, ...ages.map(({ partition }) => partition)]);
    const partitions = before.flatMap(({ partition: id, offset }) =>
      left.has(id) ? [] : { partition_id: id, offset },
    );
    if (partitions.length === 0) return;
    const advice =
      'They have expired, unless someone deleted them. To restore them before the group starts, give ' +
      "kafka-consumer-groups the address of Winnow's listener, and --reset-offsets --to-offset for each partition.";
    const { settings, warn } = this.#options;
    warn({ stream: settings.stream, topic, group, partitions, advice }, "a group's offsets are gone");
  }
}

/** True if retention counts from the last commit. For a classic group, it counts from when the last member leaves. */
function expiresByCommit({ protocol }: KafkaGroup): boolean {
  return protocol !== 'classic';
}
