/** A real broker with one topic and its producer, on which the sides start their services and readers in turn. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { figure } from '../../../src/cli/terminal-text.js';
import type { WinnowError } from '../../../src/client/errors.js';
import type { CreateViewOptions } from '../../../src/client/view.js';
import { startDistantPostgres } from '../../../test/support/catalog/distant-postgres.js';
import { startDelayingRelay } from '../../../test/support/delaying-relay.js';
import { makeIdentity } from '../../../test/support/certificates.js';
import { KafkaClient } from '../../../test/support/kafka/kafka-broker-client.js';
import { freePorts } from '../../../test/support/free-ports.js';
import { startKafkaBroker } from '../../../test/support/kafka/kafka-broker.js';
import { MockRegistry } from '../../../test/support/mock-registry.js';
import { profileFileMarkdown } from '../../support/cpu-profile.js';
import { ORBIT_AVRO, ORBIT_PROTO, ORBIT_SCHEMA_IDS } from '../../../test/support/datasets/orbit-schemas.js';
import { JavaConsumer } from '../../support/java-consumer.js';
import { chooseTlsCurve } from '../../../test/support/tls-curve.js';
import { type RunningProxy, startProxy } from '../stage.js';
import { changeFeedOf, rowsWish } from './change-feed.js';
import { brokerUrl, grantRights, guardedBroker, USERS, TOPIC } from '../../../test/support/kafka/guarded-broker.js';
import { type Metered, socketsAt } from './meter.js';
import { type Options, readsDirectly, type Side } from './options.js';
import { Producer, topicOf } from './producer.js';
import { type ReadPlan, type Readers, startJavaReaders, startKcats, startNodeReaders } from './readers.js';
import type { ReceiptForm, Receipts } from './receipts.js';
import { Streams } from './streams.js';
import { cycleOf, FLEET_WISHES, HIDDEN_FIELDS, slotWish, tenantWish, type Wish } from './workload.js';

/** A record with headers in a batch, with room to spare. */
const DISK_BYTES_PER_RECORD = 900;

/** A broker that waits for the processor must not count as dead. */
const PATIENT_BROKER = { settings: ['broker.session.timeout.ms=600000'] };

export interface Scene {
  readonly options: Options;
  readonly producer: Producer;
  /** `openAddress` needs no login. */
  readonly broker: Metered['broker'] & { readonly address: string; readonly openAddress: string };
  readonly receiptsPath: string;
  /** Those of the process in which Java's consumers will run. */
  readonly waitingPids: readonly number[];
  /** A side with tenants has its own count. */
  wishes(side: Side, count: number): readonly Wish[];
  /** Writes a backlog of at least that many records. */
  fill(records: number, batchRows: number): Promise<void>;
  /** Starts the side's services, if it has any, with a view for each wish. */
  open(side: Side, wishes: readonly Wish[]): Promise<OpenSide>;
  startReaders(plan: ReadPlan): Promise<Readers>;
}

export interface OpenSide extends Metered {
  readonly wishes: readonly Wish[];
  readonly isDirect: boolean;
  /** Those of Winnow's replicas, or of Kafka Streams. */
  readonly servicePids: readonly number[];
  readonly receiptForm: ReceiptForm;
  /** For one reader of each wish. The base must have a record at that offset, because Kafka Streams waits for it. */
  plan(fromOffset: number, receipts: Receipts): Promise<ReadPlan>;
  /** All that the services have logged since they were ready. */
  log(): string;
  /** A profile leaves out what came before the first call. */
  endWarmUp(): void;
  close(): Promise<void>;
}

export async function onScene(options: Options, work: (scene: Scene) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-proxy-'));
  const started = new Set<{ stop(): Promise<void> | void }>();
  try {
    const { hasLogins, hasTls, hasStreams, brokerDelayMs } = options;
    // The tests' broker has only Java's quick compiler. That would overstate the cost of TLS and of derived topics.
    if (hasTls || hasStreams)
      process.env['_JAVA_OPTIONS'] = `-XX:TieredStopAtLevel=4 ${process.env['_JAVA_OPTIONS'] ?? ''}`;
    if (hasTls) chooseTlsCurve(folder);
    const tls = hasTls ? makeIdentity(folder, 'server', 2, ['localhost', '127.0.0.1']) : undefined;
    const [guardedPort] = hasLogins || hasTls || brokerDelayMs > 0 ? await freePorts(1) : [];
    const relay = brokerDelayMs > 0 ? await startDelayingRelay({ port: guardedPort! }) : undefined;
    if (relay !== undefined) started.add(relay);
    const server = await startKafkaBroker({
      ...(guardedPort === undefined ? PATIENT_BROKER : guardedBroker(guardedPort, hasLogins, tls)),
      ...(relay && { relays: { [guardedPort!]: relay.port } }),
    });
    started.add(server);
    const { dataFolder } = server;
    const address = guardedPort === undefined ? server.address : `localhost:${relay?.port ?? guardedPort}`;
    const views = options.sides.flatMap((side) => wishesOf(options, side, Math.max(...options.viewCounts)));
    if (hasLogins) await grantRights(server.address, [...new Set(views.map(({ name }) => name))]);
    const java = options.readers === 'java' ? new JavaConsumer(address, 'views/fan-out/Readers.java') : undefined;
    if (java !== undefined) started.add(java);
    const streams = hasStreams ? new Streams(address, dataFolder, options.compression) : undefined;
    if (streams !== undefined) started.add(streams);
    const admin = KafkaClient.start(server.address);
    started.add(admin);
    for (let base = 0; base < options.bases; base++) await admin.createTopic(topicOf(base), {}, options.partitions);
    started.delete(admin);
    await admin.stop();
    const registry = options.codec === 'json' ? undefined : await new MockRegistry().start();
    if (registry !== undefined) started.add(registry);
    const subject = `${TOPIC}-value`;
    if (options.codec === 'avro') registry?.add(ORBIT_SCHEMA_IDS.avro, ORBIT_AVRO, [], undefined, { subject });
    else registry?.add(ORBIT_SCHEMA_IDS.protobuf, ORBIT_PROTO, [], 'PROTOBUF', { subject });
    const cycle = options.isChangeFeed ? changeFeedOf(options.tenantCounts) : cycleOf(options);
    const producer = await Producer.open(server.address, cycle, options);
    started.add({ stop: () => producer.close() });
    const port = guardedPort ?? Number(address.split(':')[1]);
    const producerSockets = new Set((await socketsAt([port])).map(({ name }) => name));
    const broker = { address, openAddress: server.address, port, pid: server.pid(), producerSockets };

    const hasPostgres = options.sides.some(({ catalogDelayMs }) => catalogDelayMs !== undefined);
    const postgres = hasPostgres ? await startDistantPostgres() : undefined;
    if (postgres !== undefined) started.add(postgres);
    const catalogSettings = options.sides.map(() => postgres?.newCatalog());
    const setDelays = (brokerMs: number, catalogMs = 0): void => {
      if (relay !== undefined) relay.roundTripMs = brokerMs;
      if (postgres !== undefined) postgres.relay.roundTripMs = catalogMs;
    };

    const viewsMade = new Map<string, number>();
    const open = async (side: Side, wishes: readonly Wish[]): Promise<OpenSide> => {
      const isProfiled = side === options.sides[0] && options.profileFolder;
      if (isProfiled) mkdirSync(isProfiled, { recursive: true });
      const profiles = isProfiled && mkdtempSync(join(isProfiled, 'profile-'));
      const place = options.sides.findIndex(({ name, tenants }) => name === side.name && tenants === side.tenants);
      const catalog = join(folder, `catalog-${place}.db`);
      const proxies: RunningProxy[] = [];
      // Creating the views takes many round trips, and isn't measured.
      setDelays(0);
      while (side.proxy !== undefined && proxies.length < options.replicas) {
        const proxy = await startProxy(brokerUrl(address, hasLogins, tls), catalog, {
          ...side.proxy,
          settings: {
            ...(registry && { WINNOW_SCHEMAS_REGISTRY_URL: registry.url }),
            ...(hasLogins && { WINNOW_KAFKA_FETCH_ONCE: 'true' }),
            ...(tls && { WINNOW_KAFKA_TLS_CERT: tls.cert, WINNOW_KAFKA_TLS_KEY: tls.key }),
            ...catalogSettings[place],
            ...side.proxy.settings,
          },
          nodeArguments: profiles ? ['--cpu-prof', `--cpu-prof-dir=${profiles}`] : (side.proxy.nodeArguments ?? []),
        });
        started.add(proxy.service);
        if (viewsMade.get(catalog) !== wishes.length) await createViews(proxy, side, wishes, options.bases);
        viewsMade.set(catalog, wishes.length);
        proxies.push(proxy);
      }
      setDelays(brokerDelayMs, side.catalogDelayMs);
      const isDirect = readsDirectly(side);
      const ownStreams = side.lingerMs === undefined ? undefined : streams;
      const isRewritten = side.hides === true;
      const hasChecksums = options.readers !== 'kcat' && options.stalled === 0 && !isRewritten;
      const startLogs = proxies.map(({ service }) => service.log());
      let warmAtUs: number | undefined;
      return {
        broker,
        producer,
        proxies,
        streams: ownStreams,
        wishes,
        isDirect,
        servicePids: ownStreams ? [ownStreams.pid] : proxies.map(({ service }) => service.pid),
        receiptForm: { isRewritten, hasChecksums, isQuiet: options.isQuiet },
        async plan(fromOffset, receipts) {
          const plan: ReadPlan = {
            addressOf: (reader) => proxies[replicaOf(reader, options)]?.address ?? address,
            isDirect,
            user: hasLogins ? USERS[side.isPrivate ? 'ofViews' : 'ofBase'] : undefined,
            ca: tls?.cert,
            wishes,
            firstReader: 0,
            partitions: options.partitions,
            arrivalMs: options.arrivalMs,
            fromOffset,
            receipts,
          };
          return ownStreams?.prepare(plan, side.lingerMs!) ?? plan;
        },
        log: () => proxies.map(({ service }, replica) => service.log().slice(startLogs[replica]!.length)).join(''),
        endWarmUp: () => void (warmAtUs ??= Number(process.hrtime.bigint() / 1000n)),
        async close() {
          for (const proxy of proxies) {
            if (hasLogins) await checkNoFallback(proxy, wishes[0]!.name);
            started.delete(proxy.service);
            await proxy.service.stop();
          }
          if (!profiles) return;
          for (const name of readdirSync(profiles))
            console.log(`${profileFileMarkdown(join(profiles, name), warmAtUs)}\n`);
        },
      };
    };

    await work({
      options,
      producer,
      broker,
      receiptsPath: join(folder, 'receipts'),
      waitingPids: java === undefined ? [] : [java.pid],
      wishes: (side, count) => wishesOf(options, side, count),
      fill: (records, batchRows) => fill(producer, dataFolder, records, batchRows),
      open,
      async startReaders(plan) {
        if (plan.topicPrefix !== undefined) return startDerivedReaders(streams!, java!, plan);
        if (java !== undefined) return startJavaReaders(java, plan);
        return options.readers === 'kcat' ? startKcats(plan) : startNodeReaders(plan);
      },
    });
  } finally {
    // The broker goes last, so that its clients end in peace.
    for (const one of [...started].reverse()) await Promise.resolve(one.stop()).catch(console.error);
    rmSync(folder, { recursive: true });
  }
}

async function startDerivedReaders(streams: Streams, java: JavaConsumer, plan: ReadPlan): Promise<Readers> {
  const [{ pids, stop }] = await Promise.all([startJavaReaders(java, plan), streams.go()]);
  return { pids, stop: () => streams.endRun().then(stop) };
}

async function fill(producer: Producer, dataFolder: string, records: number, batchRows: number): Promise<void> {
  const { bavail, bsize } = statfsSync(dataFolder);
  const neededBytes = records * DISK_BYTES_PER_RECORD;
  if (bavail * bsize < neededBytes) throw new Error(`The topic needs ${figure(neededBytes)} bytes in ${dataFolder}.`);
  await producer.fill(Math.ceil(records / producer.partitions), batchRows);
  // Otherwise the first rounds share the machine with writing to the disk.
  execFileSync('sync', ['--file-system', dataFolder]);
}

/**
 * The views' empty topics stay on the broker, and the catalogs of the other sides adopt them. The check calls that a
 * mistake, as it does a private view that shows old rows, so its findings are overruled.
 */
async function createViews(
  { winnow }: RunningProxy,
  side: Side,
  wishes: readonly Wish[],
  bases: number,
): Promise<void> {
  let options: CreateViewOptions = { private: side.isPrivate };
  for (const [view, { name, cel }] of wishes.entries()) {
    const filter = {
      dialect: 'cel',
      filter: cel,
      ...(side.hides && { hide: HIDDEN_FIELDS }),
      ...(side.hides && side.isPrivate && { keep: ['*', 'headers'] }),
      as_table: side.isTable ? 'debezium' : 'none',
    } as const;
    const create = () => winnow.view(name).create(topicOf(view % bases), filter, options);
    // The client of an older build has no option `overrule`, so only a refusal tells whether to give it.
    await create().catch((error: WinnowError) => {
      if (error.overrule === undefined) throw error;
      options = { ...options, overrule: error.overrule };
      return create();
    });
  }
}

/**
 * Deals the readers out in turn, as a balancer that knows nothing of Kafka does. Each base's readers begin one replica
 * further, because otherwise three bases on three replicas would each stay on one by luck.
 */
function replicaOf(reader: number, { bases, replicas }: Options): number {
  return ((reader % bases) + Math.floor(reader / bases)) % replicas;
}

function wishesOf({ isFleet, isChangeFeed, percent }: Options, side: Side, count: number): readonly Wish[] {
  const { tenants, isTable = false } = side;
  if (isChangeFeed) return Array.from({ length: tenants! }, (_, tenant) => rowsWish(tenant, tenants!, isTable));
  if (tenants !== undefined) return Array.from({ length: tenants }, (_, tenant) => tenantWish(tenant, tenants));
  return isFleet ? FLEET_WISHES : Array.from({ length: count }, (_, view) => slotWish(view, percent));
}

/** Ordinary views that fall back deliver the same records at a higher cost, which would flatter the private ones. */
async function checkNoFallback({ winnow }: RunningProxy, view: string): Promise<void> {
  const { fetching } = await winnow.view(view).status();
  if (fetching?.mode === 'fallback') throw new Error(`The base of ${view} wasn't fetched once. ${fetching.detail}`);
}

/** Says what the topic is like. */
export function topicText({ options, producer }: Scene): string {
  const { codec, compression, hasTransactions, hasLogins, bases, partitions, isInTurns, batchRows, replicas } = options;
  const valueBytes = producer.cycle.reduce((sum, { value }) => sum + value.length, 0) / producer.cycle.length;
  return [
    `${Math.round(valueBytes)} bytes of ${codec} each`,
    `${bases > 1 ? `${bases} bases of ` : ''}${partitions} partitions`,
    ...(isInTurns ? [`batches of ${batchRows} in turn`] : []),
    ...(replicas > 1 ? [`${replicas} replicas`] : []),
    ...(compression === 'none' ? [] : [compression]),
    ...(hasTransactions ? ['transactions'] : []),
    ...(options.brokerDelayMs > 0 ? [`the broker at ${options.brokerDelayMs} ms`] : []),
    ...(options.hasTls ? ['TLS'] : []),
    ...(hasLogins ? ['SASL and ACLs'] : []),
  ].join(', ');
}
