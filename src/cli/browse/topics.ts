/**
 * `winnow topics` lists the topics of a broker or a store's folder.
 *
 * Exit codes: 0 success, 2 the source or one of its partitions can't be read, or the address names no topic that exists.
 */
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { Winnow } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import { recognisedLayout } from '../../engine/source/files/store-layout.js';
import { type ClusterArguments, clusterOption, inputsOf } from '../input/cluster-option.js';
import { remoteOptions, runDirectOrRemote } from '../remote/service-flags.js';

interface TopicsArguments extends ClusterArguments {
  readonly internal?: boolean;
  readonly json?: boolean;
}

const HELP = `
RECORDS counts offsets, so a compacted or transactional topic has fewer records.
NEWEST is in UTC. SIZE counts one replica. RETENTION is the age or size at which records are deleted.
On Kafka, SIZE needs Describe on the cluster. RETENTION and COMPACTED need DescribeConfigs on the topic.

Examples:
  winnow topics kafka://localhost:9092
  winnow topics kafka://localhost:9092/orders --json    each partition's offsets
  winnow topics iggy://USER:PASSWORD@localhost:8090
  winnow topics prod                                    from [brokers] in ~/.config/winnow/config.toml
  winnow topics --command-config client.properties
  winnow topics /var/lib/kafka/data
  winnow topics --address https://winnow.example.com    all that a service lets you read

Then see what the records have, and search them:
  winnow fields kafka://localhost:9092/orders
  winnow grep 'status == "PAID"' kafka://localhost:9092/orders --newest -m 20`;

export function register(program: Command): void {
  remoteOptions(clusterOption(program.command('topics')))
    .description('list the topics of a broker or a data folder, with their sizes')
    .argument(
      '[source]',
      'a named cluster, kafka://HOST:PORT, iggy://USER:PASSWORD@HOST:PORT[/STREAM], or the data folder of Kafka, Iggy or a store',
    )
    .option('--internal', "also list Kafka's own topics, whose names begin with __")
    .option('--json', 'one JSON object per topic, with its partitions')
    .addHelpText('after', HELP)
    .action(async (source: string | undefined, options: TopicsArguments, command: Command) => {
      await runDirectOrRemote(command, ['--internal', '--json'], (winnow) => runTopics(source, options, winnow));
    });
}

async function runTopics(given: string | undefined, options: TopicsArguments, winnow?: Winnow): Promise<number> {
  const { internal = false, json = false } = options;
  const table = new (await import('./topic-table.js')).TopicTable(json);
  if (winnow) return (await import('../remote/topics.js')).listRemoteTopics(winnow, given, internal, table);
  const { parseBrokerArgument, refuseNoTopic } = await import('../input/broker-argument.js');
  const clusters = (await import('../input/named-clusters.js')).namedClusters(options);
  const [source] = inputsOf(given === undefined ? [] : [given], options);
  if (source === undefined) {
    const examples = clusters.names.join(', ') || 'kafka://HOST:PORT';
    refuse('invalid_request', `Name a source, such as ${examples}, or a service with --address URL.`);
  }
  const broker = parseBrokerArgument(source, options);
  if (broker === undefined && statSync(source, { throwIfNoEntry: false })?.isDirectory() !== true) {
    if (/\.(properties|conf)$/.test(source))
      refuse('not_found', `${source} is no folder. For a client's file, give --command-config before it.`);
    const forms = 'For a broker, write kafka://HOST:PORT or iggy://USER:PASSWORD@HOST:PORT.';
    const advice = clusters.adviceOn(source) ?? `${forms} To name it, add it to [brokers] in ${clusters.file}.`;
    refuse('not_found', `${source} is no folder. ${advice}`);
  }
  const [{ createCliContext, withLocalEngine }, { measureTopics }, { refuseMissing }] = await Promise.all([
    import('../local-engine.js'),
    import('../../search/topics.js'),
    import('../../server/samples/ranges.js'),
  ]);
  const log = broker === undefined ? { store: 'folder' } : { broker: broker.broker };
  const deps = broker ? { brokers: broker.brokers } : { stores: { folder: { folder: resolve(source) } } };
  const hasStream = broker?.hasStreams ?? recognisedLayout(source) !== 'kafka';
  await withLocalEngine(deps, async ({ runner, clock }) => {
    const [asker, { signal }] = [createCliContext(clock), new AbortController()];
    const { stream, topic } = broker ?? {};
    const found = await runner.logs.topics(log, { stream, topic, withInternal: internal }, { ...asker, signal });
    if (found.length === 0 && stream !== undefined) {
      if (topic !== undefined) await refuseMissing(runner, { ...log, source: { stream, topic } }, asker, signal);
      if (hasStream) refuseNoTopic(`in stream ${stream}`);
    }
    for await (const measured of measureTopics(runner, log, found, asker, signal))
      table.add(measured, { hasStream, isPath: broker !== undefined });
  });
  return table.end(noTopicsText(broker?.name ?? source, broker === undefined), !(broker && hasStream));
}

function noTopicsText(name: string, isFolder: boolean): string {
  return isFolder
    ? `${name} has no topics. Give the folder that has TOPIC-PARTITION/, streams/ or STREAM/TOPIC/PARTITION/ in it.`
    : `${name} has no topics, or none that your user may see.`;
}
