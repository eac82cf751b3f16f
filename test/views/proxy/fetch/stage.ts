/** The handler of fetches with a real catalog and fetch filter, a clock that tests set, and a broker that is a function. */
import { onTestFinished, vi } from 'vitest';
import { Refusal } from '../../../../src/core/error-codes.js';
import type { Definition as Saved, FaultEvent } from '../../../../src/server/catalog/catalog.js';
import { PAUSE_MS } from '../../../../src/core/limits/fetch-limits.js';
import type { FaultPolicy } from '../../../../src/engine/filter/ir.js';
import type { Message as Declared } from '../../../../src/connectors/kafka/protocol/fields.js';
import { FETCH, SHARE_FETCH } from '../../../../src/connectors/kafka/protocol/messages.js';
import type { FetchCall, FetchHandler, Reader } from '../../../../src/views/proxy/exchange.js';
import { createFetchHandler } from '../../../../src/views/proxy/fetch/handler.js';
import { Metrics } from '../../../../src/server/metrics/metrics.js';
import { CatalogGrace } from '../../../../src/server/run/groups/catalog-grace.js';
import { GroupMonitor } from '../../../../src/server/status/group-monitor.js';
import { ProxyState } from '../../../../src/views/status/proxy-state.js';
import { Policies } from '../../../../src/server/run/groups/policies.js';
import type { OffsetLookup } from '../../../../src/connectors/remote/remote-log.js';
import type { GroupStatus } from '../../../../src/api/group-status.js';
import { type CatalogScene, GROUP, openScene } from '../../../support/catalog/catalog-scene.js';
import { kafkaBatch, type KafkaBatchInput } from '../../../support/kafka/kafka-writer.js';
import { offsetsIn } from '../../../support/kafka/kafkajs-batches.js';
import { FilterStage } from '../../../support/kafka/fetch-filter-stage.js';

// oxlint-disable-next-line no-explicit-any
export type Message = Record<string, any>;

const MESSAGES: Record<FetchCall['kind'], readonly [Declared<Message>, Declared<Message>]> = {
  Fetch: [FETCH.request, FETCH.reply],
  ShareFetch: [SHARE_FETCH.request, SHARE_FETCH.reply],
};

export const TOPIC = { name: GROUP.topic, id: 'ab'.repeat(16) };
const VALUES: Record<string, string> = { x: '{"n":1}', '.': '{"n":0}', '!': '{"n":', '?': '{"n":"1"}' };

/**
 * One record for each character: `x` matches, `.` doesn't, `!` is a fault, and `?` has a text for its number. A digit is
 * an Avro record that matches, behind a prefix with that schema id.
 */
export function batchOf(pattern: string, more: Partial<KafkaBatchInput> = {}): Uint8Array {
  return kafkaBatch({
    ...more,
    records: pattern.split('').map((mark) => ({ value: VALUES[mark] ?? Uint8Array.of(0, 0, 0, 0, Number(mark), 2) })),
  });
}

export function partitionsOf({ topics }: Message): Message[] {
  return topics.flatMap(({ partitions }: Message) => partitions);
}

/** By partition: its error, or else the offsets that a consumer gets. */
export async function seenIn(reply: Message): Promise<(number | number[])[]> {
  const seen: (number | number[])[] = [];
  for (const { index, error, records } of partitionsOf(reply)) {
    seen[index] = error === 0 ? await offsetsIn({ records: records }) : error;
  }
  return seen;
}

/** Only for definitions. A fetch filter keeps passes for its readers, so each test needs its own. */
const defining = new FilterStage();

export function savedOf(expression: string, fault_policy: FaultPolicy = 'stop'): Saved {
  return defining.group({ dialect: 'cel', filter_text: expression, fault_policy }).definition!;
}

export class FetchStage {
  readonly scene: CatalogScene;
  readonly filtering: FilterStage;
  readonly metrics = new Metrics('0', 1, [], () => ({ queueDepth: 0, workersBusy: 0, workersIdle: 0 }));
  readonly monitor: GroupMonitor;
  readonly proxyState: ProxyState;
  readonly warnings: object[] = [];
  readonly events: FaultEvent[] = [];
  readonly forwarded: Message[] = [];
  /** What the audit was told. */
  readonly audited: object[] = [];
  /** By partition. */
  logs = [batchOf('.x.x.')];
  reader: Reader = { is: 'group', group: GROUP.group };
  topicName: string | undefined = GROUP.topic;
  software: string | undefined = 'apache-kafka-java';
  /** What `kafka.buffer_max` leaves for one reply. */
  roomBytes = Infinity;
  spareBytes = Infinity;
  isBaseReplaced = false;
  /** The topics that are views of another catalog, and all for which that was asked. */
  readonly lostViews = new Set<string>();
  readonly doubted: string[] = [];
  whileBrokerWaits: () => unknown = () => undefined;
  /** Added to each partition of the broker's reply. */
  more: Message = {};
  /** Applies from the next `restart` on. */
  require_filter = false;
  compression: 'auto' | 'keep' | 'none' = 'none';
  graceMs = 0;
  policies!: Policies;
  grace: CatalogGrace | undefined;
  /** The messages of the grace's log. */
  readonly graceLines: string[] = [];
  /** The broker's answer to Winnow's own question where a log ends. */
  rangesOf: OffsetLookup['ranges'] = () => Promise.reject(new Refusal({ code: 'unavailable', detail: 'No answer.' }));
  readonly #disconnected = new AbortController().signal;
  readonly #clock = { ms: 0, nowMs: () => this.#clock.ms as number };
  #handle!: FetchHandler;

  private constructor(scene: CatalogScene, filtering: FilterStage) {
    this.scene = scene;
    this.filtering = filtering;
    const warn = (fields: object) => this.warnings.push(fields);
    const onEvent = (event: FaultEvent) => this.events.push(event);
    this.monitor = new GroupMonitor({
      progress: scene.catalog.progress,
      clock: this.#clock,
      onEvent,
      warn,
      onFault() {},
    });
    this.proxyState = new ProxyState(this.monitor, { clock: this.#clock, onFault() {} });
    this.monitor.start();
    this.restart();
    onTestFinished(() => this.monitor.stop());
  }

  /** The group is bound to filter 1, which is called `ones`. */
  static async open(saved = savedOf('n == 1'), generation = '', filtering = new FilterStage()): Promise<FetchStage> {
    const scene = await openScene();
    await scene.createGroup(GROUP, generation);
    await scene.register('ones', saved);
    await scene.done({ kind: 'bind', group: GROUP, filter_id: 1, revision: 1 });
    return new FetchStage(scene, filtering);
  }

  restart(timeouts: { confirmMsMax?: number; answerMsMax?: number } = {}): void {
    const shared = { metrics: this.metrics, clock: this.#clock };
    const cache = { cached: 8, age_max: 60_000, unbound_age_max: 60_000 };
    this.policies = new Policies({ ...shared, catalog: this.scene.catalog, cache, onFault() {}, ...timeouts });
    this.grace = this.graceMs === 0 ? undefined : this.#startGrace();
    this.#handle = createFetchHandler({
      ...shared,
      grace: this.grace,
      rangesOf: (topic) => this.rangesOf(topic),
      settings: {
        stream: GROUP.stream,
        compression: this.compression,
        require_filter: this.require_filter,
        private_bases: [],
      },
      policies: this.policies,
      groupMonitor: this.monitor,
      proxyState: this.proxyState,
      fetchFilter: this.filtering.fetchFilter,
      log: { warn: (fields) => this.warnings.push(fields) },
    });
  }

  #startGrace(): CatalogGrace {
    const write = (_: object, message: string) => this.graceLines.push(message);
    const grace = new CatalogGrace({
      graceMs: this.graceMs,
      stream: GROUP.stream,
      catalog: this.scene.catalog,
      policies: this.policies,
      clock: this.#clock,
      log: { info: write, warn: write },
      onFault(fault) {
        throw fault;
      },
    });
    grace.start();
    onTestFinished(() => grace.stop());
    return grace;
  }

  /** Makes the catalog fail, until the returned function is called. */
  breakCatalog(answer: () => Promise<never> = () => Promise.reject(new Error('down'))): () => void {
    const { catalog } = this.scene;
    const spies = (['position', 'policy'] as const).map((name) => vi.spyOn(catalog, name).mockImplementation(answer));
    return () => spies.forEach((spy) => spy.mockRestore());
  }

  passTime(ms: number): void {
    this.#clock.ms += ms;
  }

  endPauses(): void {
    this.passTime(PAUSE_MS);
    this.filtering.clock.ms += PAUSE_MS;
  }

  async status(): Promise<GroupStatus> {
    const { group, faults } = (await this.scene.catalog.progress.of(GROUP))!;
    const partitions = [...faults].map(([partition_id, { fault, isStuck }]) => ({
      partition_id,
      stuck: isStuck,
      last_fault: fault,
    }));
    return this.monitor.tallies.withLocalFigures({
      ...group,
      stuck: partitions.some(({ stuck }) => stuck),
      partitions,
    });
  }

  /** Returns the series of a counter that are above 0, by reason. */
  async counted(metric: string): Promise<Record<string, unknown>> {
    const series = (await this.metrics.snapshot())[`winnow_${metric}`]!.filter(({ value }) => value! > 0);
    return Object.fromEntries(series.map(({ labels, value }) => [labels['reason'], value]));
  }

  skip(offset: number): Promise<boolean | undefined> {
    return this.scene.catalog.progress.skipInProxy(GROUP, { partition_id: 0, offset }, () => undefined);
  }

  pause(isPaused = true): Promise<unknown> {
    return this.scene.done({ kind: 'set_revision_enabled', filter_id: 1, revision: 1, enabled: !isPaused });
  }

  async read(...offsets: number[]): Promise<(number | number[])[]> {
    return seenIn(await this.fetch(offsets));
  }

  /** `offsets` are by partition. Each partition is its own entry, as `@platformatic/kafka` sends them. */
  fetch(offsets: readonly number[], request: Message = {}, version = 17): Promise<Message> {
    const topics = offsets.map((offset, index) => ({
      ...TOPIC,
      partitions: [{ index, offset: BigInt(offset), bytesMax: 2 ** 20 }],
    }));
    return this.exchange('Fetch', version, { topics, ...request }, (asked) =>
      partitionsOf(asked).map(({ index }) => ({ index, records: this.logs[index] })),
    );
  }

  exchange(
    kind: FetchCall['kind'],
    version: number,
    request: Message,
    broker: (asked: Message) => Message[],
  ): Promise<Message> {
    return this.send({ kind, version }, request, (asked) => [
      {
        ...TOPIC,
        id: asked['topics'][0]?.id ?? TOPIC.id,
        partitions: broker(asked).map((one) => ({ ...one, ...this.more })),
      },
    ]);
  }

  /** `broker` returns the topics of its reply. */
  async send(
    call: Pick<FetchCall, 'kind' | 'version'> & Partial<FetchCall>,
    request: Message,
    broker: (asked: Message) => Message[],
  ): Promise<Message> {
    const { kind, version } = call;
    const [requests, replies] = MESSAGES[kind];
    const parts = await this.#handle({
      clientId: 'till',
      software: this.software,
      body: Buffer.from(requests.write(request, version)),
      disconnected: this.#disconnected,
      audit: {
        noteRead: (read, records) => void this.audited.push({ ...read, records }),
        noteForbidden: (read) => void this.audited.push({ ...read, isForbidden: true }),
      },
      reader: () => this.reader,
      topicNamed: () => this.topicName,
      learnTopics: async () => undefined,
      hasLoginEnded: () => false,
      rateLimitSeeks: async () => undefined,
      isBaseReplaced: async () => this.isBaseReplaced,
      lostViews: async (names) => {
        this.doubted.push(...names);
        return new Set(names.filter((name) => this.lostViews.has(name)));
      },
      reserveMemory: async (bytes) => Math.min(bytes, this.roomBytes),
      isWaitingForMemory: () => false,
      release: () => undefined,
      spare: (bytes) => Math.min(bytes, this.spareBytes),
      advertised: async (nodeId) => ({ host: 'proxy', port: 9193 + nodeId }),
      forward: async (body) => {
        this.forwarded.push(requests.read(Buffer.from(body), version));
        await this.whileBrokerWaits();
        const endpoints = [{ nodeId: 2, host: 'broker', port: 9092, rack: 'r' }];
        return Buffer.from(replies.write({ topics: broker(this.forwarded.at(-1)!), endpoints }, version));
      },
      ...call,
    });
    await this.monitor.saved();
    return replies.read(Buffer.concat(parts), version);
  }
}

/** Opens a session on one partition. While the broker's session has it, every fetch acquires all its records. */
export async function share(pattern: string, opening = FetchStage.open()) {
  const stage = await opening;
  const broker = { hasPartition: false, deliveries: 0 };
  const acquire = (asked: Message): Message[] => {
    broker.hasPartition &&= asked['epoch'] > 0;
    broker.hasPartition ||= partitionsOf(asked).length > 0;
    broker.hasPartition &&= asked['forgotten'].length === 0;
    if (!broker.hasPartition) return [];
    const range = { first: 0, last: pattern.length - 1, deliveries: ++broker.deliveries };
    return [{ records: batchOf(pattern), acquired: [range] }];
  };
  const fetch = async (epoch: number, more: Message = {}) => {
    const topics = epoch === 0 ? [{ ...TOPIC, partitions: [{}] }] : [];
    const reply = await stage.exchange('ShareFetch', 2, { group: GROUP.group, epoch, topics, ...more }, acquire);
    const ranges: Message[] = partitionsOf(reply).flatMap(({ acquired }) => acquired);
    return {
      reply,
      seen: await seenIn(reply),
      acquired: ranges.map(({ first, last }) => `${first}-${last}`),
    };
  };
  return { stage, broker, fetch };
}
