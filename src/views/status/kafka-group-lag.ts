/**
 * The Kafka half of a lag measurement: it reads the commits and members of Kafka groups from the cluster behind the
 * listener (docs/contract/catalog.md §8). One instance serves one list or scrape, and caches the broker's answers.
 */
import type { Membership, ViewFigures, ViewReader } from '../../api/group-status.js';
import type { ListenerSettings } from '../../config/listener-settings.js';
import type { Cluster } from '../../connectors/kafka/client/cluster.js';
import { KafkaOffsetLookup, type TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import type { Range, TopicRanges } from '../../connectors/remote/remote-log.js';
import { asRefusal, Refusal, refuse } from '../../core/error-codes.js';
import type { Progress } from '../../server/catalog/catalog.js';
import type { GroupStarts } from '../../server/catalog/groups/start-note.js';
import type { StoredView } from '../../server/catalog/views/view.js';
import { type KafkaLag, type Measurable, refuseWithoutListener } from '../../server/status/group-lag.js';
import { knownRanges, type KnownRanges } from '../../server/status/known-ranges.js';
import { problemFor, totalsOf } from '../../server/status/lag-figures.js';
import type { OffsetAges } from '../positions/ages.js';
import { positionsOf } from '../positions/position.js';
import { lacksEvidence, lacksResumeOffset, risksOf } from '../positions/risks.js';
import {
  committedFigures,
  furtherSide,
  type KnownGroupOffsets,
  membershipOf,
  collectResumeFacts,
  unreadRange,
} from './kafka-lag.js';
import { KnownStarts } from './known-starts.js';

export interface KafkaLagOptions {
  readonly kafka: { readonly cluster: Cluster; readonly settings: ListenerSettings; readonly ages: OffsetAges };
  readonly starts: Pick<GroupStarts, 'ofGroups'>;
  readonly disconnected: AbortSignal;
  /** Looks up which groups read views. By default the measurement creates its own lookup. */
  readonly kafkaGroups?: KafkaOffsetLookup | undefined;
}

/** The figures of a Kafka group, with each partition of its topic in order. */
type KafkaReader = Pick<ViewReader, 'group' | 'partitions'>;

/** What a measurement reads from the cluster behind the Kafka proxy. `keepsPlace` is the setting `kafka.keep_place`. */
interface Listener {
  readonly lookup: KafkaOffsetLookup;
  readonly rangesOf: KnownRanges;
  readonly starts: KnownStarts;
  readonly keepsPlace: boolean;
}

const NONE: ReadonlyMap<number, number> = new Map();

export class KafkaGroupLag implements KafkaLag {
  readonly #options: KafkaLagOptions;
  #listener: Listener | undefined;

  constructor(options: KafkaLagOptions) {
    this.#options = options;
  }

  async measureReaders(view: StoredView): Promise<Pick<ViewFigures, 'groups' | 'groups_problem'>> {
    const listener = this.#listenerOf(view.stream);
    const lookup = this.#groupsOf(view.stream);
    const [readers, running] = await Promise.all([lookup.readers(), lookup.assignments()]);
    const commits = readers.commits.get(view.name);
    const floors = listener.keepsPlace ? readers.floors.get(view.name) : undefined;
    const assigned = running.assigned.get(view.name);
    const groups: ViewReader[] = [];
    const allGroups = (): string[] => [...readers.commits.values()].flatMap((byGroup) => [...byGroup.keys()]);
    for (const group of [...new Set([...(commits?.keys() ?? []), ...(assigned?.keys() ?? [])])].toSorted()) {
      const groupOffsets = { commits: commits?.get(group)?.() ?? NONE, floors: floors?.get(group)?.() ?? NONE };
      if (groupOffsets.commits.size + groupOffsets.floors.size === 0 && !assigned?.has(group)) continue;
      const notes = await listener.starts.of(group, view.name, allGroups);
      const baseCommits = readers.commits.get(view.topic)?.get(group)?.();
      const baseFloors = readers.floors.get(view.topic)?.get(group)?.() ?? NONE;
      const known = { ...groupOffsets, notes, baseCommits: new Map([...baseFloors, ...(baseCommits ?? NONE)]) };
      const figures = await baseFigures(listener, view, group, known, assigned?.get(group)).catch(
        (thrown: unknown) => ({
          ...problemFor(thrown),
          partitions: [],
        }),
      );
      const readsBase = (baseCommits?.size ?? 0) > 0;
      const onBase = { commits: baseCommits ?? NONE, floors: baseFloors };
      const reader: ViewReader = {
        group,
        ...(readsBase && { reads_base: true, ...furtherSide(groupOffsets, onBase) }),
        ...figures,
      };
      groups.push(this.#options.kafka.ages.addTo(reader, view.name, group));
    }
    const refusal = readers.refusal ?? running.refusal;
    return { groups, ...(refusal && { groups_problem: problemFor(refusal).problem }) };
  }

  /** Like Kafka's own tools, this counts up to the high watermark: the broker doesn't know a group's isolation. */
  async loadTopic({ group: { stream, topic, group }, revision }: Progress): Promise<Measurable> {
    const { lookup, rangesOf, starts, keepsPlace } = this.#listenerOf(stream);
    const { commits, floors } = await lookup.fetchStoredOffsets(group, topic);
    const groupOffsets = { commits, floors: keepsPlace && revision !== null ? floors : NONE };
    const { partitions } = await rangesPast(rangesOf, stream, topic, groupOffsets);
    const measurable: Measurable = {
      ids: partitions.keys(),
      figuresOf: (id) => committedFigures(partitions[id], groupOffsets, id),
    };
    if (revision === null) return measurable;
    const known = { ...groupOffsets, notes: await starts.of(group, topic) };
    const isInDoubt = collectResumeFacts(partitions, known, undefined).some(
      (one) => lacksResumeOffset(one) || lacksEvidence(one),
    );
    const assigned = isInDoubt ? (await lookup.assignments()).assigned.get(topic)?.get(group) : undefined;
    const risks = risksOf(collectResumeFacts(partitions, known, assigned), keepsPlace, { group, topic });
    return { ...measurable, risks: this.#options.kafka.ages.addTo(risks, topic, group) };
  }

  /**
   * Returns, for each Kafka group that has just been measured on `topic`, the offsets of each partition that it has not
   * committed. Without a commit they begin at the log's start. A group is left out if a partition is unknown, or if it
   * has neither a commit nor a floor (the offset at which it began reading) in any partition.
   */
  async unreadOf(
    stream: string,
    topic: string,
    readers: readonly KafkaReader[],
    view?: string,
  ): Promise<Map<string, Range[]>> {
    const unread = new Map<string, Range[]>();
    for (const { group, partitions } of readers) {
      if (partitions.every(({ lag }) => lag === undefined)) continue;
      const { rangesOf, starts } = this.#listenerOf(stream);
      const whole = await rangesOf({ stream, topic, isCommitted: false }, new Map()).catch(asRefusal);
      if (whole instanceof Refusal) break;
      const seen = positionsOf({
        notes: (await starts.of(group, view ?? topic))?.values(),
      });
      const ranges = partitions.map((one) =>
        unreadRange(one, whole.partitions[one.partition_id], seen(one.partition_id).policy),
      );
      if (ranges.every((range) => range !== undefined)) unread.set(group, ranges);
    }
    return unread;
  }

  /** Returns the commits of all Kafka groups, from which {@link measureReaders} takes its figures. */
  async kafkaReaders(stream: string): Promise<TopicReaders> {
    return this.#groupsOf(stream).readers();
  }

  /** Returns the Kafka groups whose members have partitions of `topic`, as far as the broker tells. */
  async runningOn(stream: string, topic: string): Promise<string[]> {
    if (this.#options.kafka.settings.stream !== stream) return [];
    const running = await this.#groupsOf(stream).assignments().catch(asRefusal);
    return running instanceof Refusal ? [] : [...(running.assigned.get(topic)?.keys() ?? [])];
  }

  async listMembers(stream: string, topic: string, groups: readonly string[]): Promise<Membership[]> {
    return (await this.#groupsOf(stream).describe(groups)).map((one) => membershipOf(one, topic));
  }

  #groupsOf(stream: string): KafkaOffsetLookup {
    return this.#options.kafkaGroups ?? this.#listenerOf(stream).lookup;
  }

  #listenerOf(stream: string): Listener {
    const { kafka, starts, disconnected } = this.#options;
    if (kafka.settings.stream !== stream) refuseWithoutListener();
    const lookup = this.#listener?.lookup ?? new KafkaOffsetLookup(kafka.cluster, disconnected);
    return (this.#listener ??= {
      lookup,
      rangesOf: knownRanges(lookup),
      starts: new KnownStarts(starts, stream),
      keepsPlace: kafka.settings.keep_place,
    });
  }
}

/** Measures a group's lag on a view. The group commits under the view's name, with offsets of the source topic. */
async function baseFigures(
  { rangesOf, keepsPlace }: Listener,
  view: StoredView,
  group: string,
  groupOffsets: KnownGroupOffsets,
  assigned: ReadonlySet<number> | undefined,
): Promise<Omit<ViewReader, 'group'>> {
  const { id, partitions: ranges } = await rangesPast(rangesOf, view.stream, view.topic, groupOffsets);
  if (id !== view.base_id)
    refuse('source_changed', `A broker says that the topic ${view.topic} was deleted and created again.`);
  const partitions = ranges.map((range, at) => ({ partition_id: at, ...committedFigures(range, groupOffsets, at) }));
  return {
    ...totalsOf(partitions),
    partitions,
    ...risksOf(collectResumeFacts(ranges, groupOffsets, assigned), keepsPlace, { group, topic: view.name }),
  };
}

/** Returns the topic's offset ranges. Cached ones are refetched if a commit or floor of the group lies beyond them. */
function rangesPast(
  rangesOf: KnownRanges,
  stream: string,
  topic: string,
  groupOffsets: KnownGroupOffsets,
): Promise<TopicRanges> {
  return rangesOf({ stream, topic, isCommitted: false }, new Map([...groupOffsets.floors, ...groupOffsets.commits]));
}
