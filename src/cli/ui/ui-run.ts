/**
 * Runs `winnow ui`: the ordinary service on loopback, with the inputs as its topics, until a signal ends it.
 *
 * Standard output has only the URL. Notes and warnings are plain lines on standard error.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { addressText, readAddress } from '../../config/broker-url.js';
import { type Config, readableBrokers } from '../../config/load.js';
import { refuse } from '../../core/error-codes.js';
import { shellWord } from '../../core/shell-word.js';
import { PortRefusal } from '../../views/proxy/port-refusal.js';
import { type Service, type ServiceOptions, startService } from '../../app/service.js';
import { LISTEN } from '../admin/config-options.js';
import { STANDARD_OUTPUT } from '../command-output.js';
import { troubleText } from '../input/trouble.js';
import { FILES } from './file-log.js';
import type { FileTopics } from './file-topics.js';
import { openBrowser } from './open-browser.js';
import { plainLog } from './plain-log.js';
import { servedFiles } from './served-files.js';
import { visitBroker, visitCluster, type VisitedCluster } from './ui-cluster.js';
import { type UiArguments, type UiConfig, uiConfigOf } from './ui-config.js';

/** How long running searches get to send their final frame at shutdown. Short, because the user has pressed Ctrl-C. */
const GRACE_MS = 500;

const PORT_TAKEN =
  'The usual ports were taken, so this one holds only for this run. To choose one, give --listener-port.';

function say(text: string): void {
  STANDARD_OUTPUT.error(`winnow ui: ${text}`);
}

/** Returns 0 once the service runs, and throws if it can't start. A signal later ends the process with exit code 0. */
export async function runUi(names: readonly string[], options: UiArguments): Promise<number> {
  const stopping = new AbortController();
  let service: Service | undefined;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => {
      const closed = stopping.signal.aborted ? undefined : service?.close();
      stopping.abort();
      void Promise.resolve(closed).finally(() => process.exit(0));
    });
  }
  try {
    const secret = randomBytes(24).toString('base64url');
    const wanted = await uiConfigOf(names, options, secret);
    const { stores, inputs } = servedFiles(wanted, options, stopping.signal, say);
    const cluster = await visitAll(wanted);
    const config = { ...wanted.config, stores, catalog: catalogOf(wanted, cluster) };
    const isPortChosen = options.listenerPort !== undefined;
    service = await started(config, cluster, isPortChosen, { log: plainLog(say), graceMs: GRACE_MS, inputs });
    const codec = options.codec === 'text' ? 'codec=text&' : '';
    const url = `${service.address}/console/#/${pageOf(wanted, inputs)}${codec}secret=${secret}`;
    STANDARD_OUTPUT.out(url);
    const catalog = config.catalog.file || config.catalog.url;
    if (service.kafkaAddress !== undefined) {
      const moved = isPortChosen || service.kafkaAddress === LISTEN ? '' : `${PORT_TAKEN} `;
      say(`While this runs, Kafka clients read views at ${service.kafkaAddress}. ${moved}Views are kept in ${catalog}`);
      say(`To serve them for good: ${wanted.serve} --catalog ${shellWord(catalog)}`);
      if (wanted.brokers.find(({ hasStreams }) => !hasStreams)?.givenAs === 'name')
        say('That serves all your named clusters. For this one alone, copy its entries into another file.');
    }
    if (process.stderr.isTTY) say('Press Ctrl-C to stop.');
    if (options.open)
      await openBrowser(url).catch((thrown: unknown) => say(`No browser was opened. ${troubleText(thrown)}`));
    return 0;
  } catch (thrown) {
    stopping.abort();
    throw thrown;
  }
}

/** Checks that every broker answers. Returns the cluster behind the Kafka proxy, if there is one. */
async function visitAll({ config, brokers, hasAllClusters }: UiConfig): Promise<VisitedCluster | undefined> {
  const cluster = config.kafka && (await visitCluster(config.kafka.stream, config.kafka.broker));
  const visits = Object.entries(readableBrokers(config)).map(([name, one]) => visitBroker(name, one, brokers));
  if (hasAllClusters) for (const visit of visits) visit.catch((thrown: unknown) => say(troubleText(thrown)));
  else await Promise.all(visits);
  return cluster;
}

/**
 * Chooses the catalog, the database of views and saved filters. A view leaves a topic on the broker, so the catalog
 * must outlive this process. By default, each cluster has its own file in the user's state folder.
 */
function catalogOf({ config, brokers: [first] }: UiConfig, cluster: VisitedCluster | undefined): Config['catalog'] {
  const { catalog, kafka } = config;
  if (catalog.file !== '' || catalog.url !== '') return catalog;
  const { XDG_STATE_HOME, LOCALAPPDATA } = process.env;
  // The catalog identifies a consumer group by stream and topic, not by server. So each server gets its own catalog
  // file, or two servers would share committed offsets.
  const other = first
    ? `${first.broker}-${encodeURIComponent(first.name.split('//')[1]?.split('/')[0] ?? 'named')}`
    : FILES;
  const name = kafka ? `kafka-${encodeURIComponent(cluster?.id || addressText(kafka.broker.addresses[0]!))}` : other;
  const file = join(XDG_STATE_HOME || LOCALAPPDATA || join(homedir(), '.local', 'state'), 'winnow', `${name}.db`);
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    return { ...catalog, file };
  } catch (thrown) {
    say(`${dirname(file)}: ${troubleText(thrown)}. To save filters and views, give --catalog FILE.`);
    return catalog;
  }
}

/**
 * Starts the service. Without `--listener-port`, the Kafka proxy uses its default ports if all of them are free, and
 * otherwise any free ports.
 */
async function started(
  config: Config,
  cluster: VisitedCluster | undefined,
  isPortChosen: boolean,
  options: ServiceOptions,
): Promise<Service> {
  const { kafka, ...browsing } = config;
  const start = (chosen: Config): Promise<Service> =>
    startService(chosen, { ...options, isTrial: true }).catch((thrown: NodeJS.ErrnoException) => {
      if (thrown.syscall !== 'listen') throw thrown;
      const why = troubleText(thrown);
      return refuse('unavailable', `Port ${config.http.port} can't be used: ${why}. Give another --port, or none.`);
    });
  if (cluster?.obstacle !== undefined) say(`There are no views, because ${cluster.obstacle}.`);
  if (kafka === undefined || cluster?.obstacle !== undefined || config.catalog.file + config.catalog.url === '')
    return start({ ...browsing, brokers: readableBrokers(config) });
  const listen = isPortChosen ? kafka.listen : readAddress(LISTEN)!;
  if (listen.port === 0) return start(config);
  const ports = new Map(Array.from(cluster?.nodes.keys() ?? [], (id) => [id, listen.port + 1 + id]));
  return start({ ...config, kafka: { ...kafka, listen, ports } }).catch((thrown: unknown) => {
    if (!(thrown instanceof PortRefusal)) throw thrown;
    if (!isPortChosen) return start(config);
    const needed = [listen.port, ...ports.values()].join(', ');
    return refuse(
      'unavailable',
      `The Kafka listener can't open all of the ports ${needed}. Give another --listener-port, or none.`,
    );
  });
}

/** Returns the console's first page and the start of its query: the search for a single topic, else the topic list. */
function pageOf({ brokers }: UiConfig, inputs: FileTopics | undefined): string {
  const topics = new Set([
    ...brokers.map(({ broker, stream = '', topic }) => topic && String(new URLSearchParams({ broker, stream, topic }))),
    ...(inputs?.all() ?? []).map(({ stream, topic }) => String(new URLSearchParams({ store: FILES, stream, topic }))),
  ]);
  const [only] = topics;
  const ids = brokers.map(({ partition }) => partition);
  const partitions = ids.length === 0 || ids.includes(undefined) ? '' : `partitions=${ids.join()}&`;
  return topics.size === 1 && only !== undefined ? `search?${only}&${partitions}` : 'topics?';
}
