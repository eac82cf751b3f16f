/**
 * The Kafka half of a lag measurement: it reads the commits and members of Kafka groups from the cluster behind the
 * proxy (docs/contract/catalog.md §8). One instance serves one list or scrape, and caches the broker's answers.
 */
import type { Membership, ViewFigures, ViewReader } from '../../api/group-status.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { Cluster } from '../../connectors/kafka/client/cluster.js';
import { KafkaOffsetLookup, type TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import type { Commits } from '../../connectors/kafka/client/requests.js';
import type { Range } from '../../connectors/remote/remote-log.js';
import { asRefusal, Refusal, refuse } from '../../core/error-codes.js';
import type { Progress } from '../../server/catalog/catalog.js';
import type { StoredView } from '../../server/catalog/views/view.js';
import { type KafkaLag, type Measurable, refuseWithoutProxy } from '../../server/status/group-lag.js';
import { knownRanges, type KnownRanges } from '../../server/status/known-ranges.js';
import { problemFor, totalsOf } from '../../server/status/lag-figures.js';
import { readCommits, type Starts } from '../positions/read.js';
import { committedFigures, findOvertaken, furtherSide, membershipOf, unreadRange } from './kafka-lag.js';

export interface KafkaLagOptions {
  readonly kafka: { readonly cluster: Cluster; readonly settings: KafkaProxySettings };
  readonly starts: Starts;
  readonly disconnected: AbortSignal;
  /** Looks up which groups read views. By default the measurement creates its own lookup. */
  readonly kafkaGroups?: KafkaOffsetLookup | undefined;
}

/** The figures of a Kafka group, with each partition of its topic in order. */
type KafkaReader = Pick<ViewReader, 'group' | 'partitions'>;

/** What a measurement reads from the cluster behind the Kafka proxy. */
interface ProxyLookups {
  readonly lookup: KafkaOffsetLookup;
  readonly rangesOf: KnownRanges;
}

const NONE: ReadonlyMap<number, number> = new Map();

export class KafkaGroupLag implements KafkaLag {
  readonly #options: KafkaLagOptions;
  #proxy: ProxyLookups | undefined;

  constructor(options: KafkaLagOptions) {
    this.#options = options;
  }

  async measureReaders(view: StoredView): Promise<Pick<ViewFigures, 'groups' | 'groups_problem'>> {
    const proxy = this.#proxyOf(view.stream);
    const lookup = this.#groupsOf(view.stream);
    const [readers, running] = await Promise.all([lookup.readers(), lookup.assignments()]);
    const [{ starts }, { stream, name, topic }] = [this.#options, view];
    const assigned = running.assigned.get(name);
    const onView = await readCommits(starts, { stream, topic: name }, readers.commits.get(name));
    const names = [...new Set([...onView.keys(), ...(assigned?.keys() ?? [])])].toSorted();
    const ofBase = names.map((group) => [group, readers.commits.get(topic)?.get(group)] as const);
    const onBase = await readCommits(starts, { stream, topic }, ofBase);
    const groups: ViewReader[] = [];
    for (const group of names) {
      const [commits, baseCommits] = [onView.get(group) ?? NONE, onBase.get(group)!];
      if (commits.size === 0 && !assigned?.has(group)) continue;
      const figures = await baseFigures(proxy, view, commits).catch((thrown: unknown) => ({
        ...problemFor(thrown),
        partitions: [],
      }));
      groups.push({
        group,
        ...(baseCommits.size > 0 && { reads_base: true, ...furtherSide(commits, baseCommits) }),
        ...figures,
      });
    }
    const refusal = readers.refusal ?? running.refusal;
    return { groups, ...(refusal && { groups_problem: problemFor(refusal).problem }) };
  }

  /** Like Kafka's own tools, this counts up to the high watermark: the broker doesn't know a group's isolation. */
  async loadTopic({ group: { stream, topic, group }, revision }: Progress): Promise<Measurable> {
    const { lookup, rangesOf } = this.#proxyOf(stream);
    const read = await lookup.fetchCommits(group, topic);
    const commits = (await readCommits(this.#options.starts, { stream, topic }, [[group, read]])).get(group)!;
    const { partitions } = await rangesOf({ stream, topic, isCommitted: false }, commits);
    return {
      ids: partitions.keys(),
      figuresOf: (id) => committedFigures(partitions[id], commits, id),
      ...(revision !== null && findOvertaken(partitions, commits)),
    };
  }

  /**
   * Returns, for each Kafka group that has just been measured on `topic`, the offsets of each partition that it has not
   * committed. Without a commit they begin at the log's start. A group is left out if a partition is unknown, or if it
   * has no commit in any partition.
   */
  async unreadOf(stream: string, topic: string, readers: readonly KafkaReader[]): Promise<Map<string, Range[]>> {
    const unread = new Map<string, Range[]>();
    for (const { group, partitions } of readers) {
      if (partitions.every(({ lag }) => lag === undefined)) continue;
      const { rangesOf } = this.#proxyOf(stream);
      const whole = await rangesOf({ stream, topic, isCommitted: false }, new Map()).catch(asRefusal);
      if (whole instanceof Refusal) break;
      const ranges = partitions.map((one) => unreadRange(one, whole.partitions[one.partition_id]));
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
    return this.#options.kafkaGroups ?? this.#proxyOf(stream).lookup;
  }

  #proxyOf(stream: string): ProxyLookups {
    const { kafka, disconnected } = this.#options;
    if (kafka.settings.stream !== stream) refuseWithoutProxy();
    const lookup = this.#proxy?.lookup ?? new KafkaOffsetLookup(kafka.cluster, disconnected);
    return (this.#proxy ??= { lookup, rangesOf: knownRanges(lookup) });
  }
}

/** Measures a group's lag on a view. The group commits under the view's name, with offsets of the source topic. */
async function baseFigures(
  { rangesOf }: ProxyLookups,
  view: StoredView,
  commits: Commits,
): Promise<Omit<ViewReader, 'group'>> {
  const { stream, topic } = view;
  const { id, partitions: ranges } = await rangesOf({ stream, topic, isCommitted: false }, commits);
  if (id !== view.base_id)
    refuse('source_changed', `A broker says that the topic ${view.topic} was deleted and created again.`);
  const partitions = ranges.map((range, at) => ({ partition_id: at, ...committedFigures(range, commits, at) }));
  return { ...totalsOf(partitions), partitions, ...findOvertaken(ranges, commits) };
}
