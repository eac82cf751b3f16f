/** The clients that read views in the tests, and what each one does with its default settings. */
import { testSize } from '../../support/fuzz-mode.js';
import { go, type Install, INSTALLS, node } from './installs.js';

export const MECHANISMS = ['PLAIN', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const;
export type Mechanism = (typeof MECHANISMS)[number];

export interface Client extends Install {
  readonly name: string;
  /** More arguments, each as NAME=VALUE. */
  readonly settings?: readonly string[];
  /** What it commits if the log ends with rejected records: that end, the offset after the last match, or nothing. */
  readonly commits: 'end' | 'match' | 'match or end' | 'nothing';
  /** What it puts before the group's name. */
  readonly groupPrefix?: string;
  /** True if it ends when it can't reach any broker. The others read on after a restart of Winnow. */
  readonly endsInOutage?: boolean;
  /** True if the proxy sends it gzip in place of the other codecs. */
  readonly getsGzip?: boolean;
  /** True if it gets LZ4 in place of gzip and zstd, unless that is too large. */
  readonly getsLz4?: boolean;
  /** How it can log in through Winnow. All `MECHANISMS` by default. */
  readonly mechanisms?: readonly Mechanism[];
}

/** The broker's default. With KIP-848, librdkafka gives up on a heartbeat after this time, so it must not be short. */
export const USUAL_HEARTBEAT = 'group.consumer.heartbeat.interval.ms=5000';

const KIP_848 = ['group.protocol=consumer'];

export const JAVA: Client = { name: 'Java', ...INSTALLS.consumer, commits: 'end' };
export const JAVA_848: Client = { ...JAVA, name: 'Java with KIP-848', settings: KIP_848 };
export const LIBRDKAFKA: Client = { name: 'librdkafka', ...INSTALLS.confluent, getsLz4: true, commits: 'match' };
export const LIBRDKAFKA_848: Client = { ...LIBRDKAFKA, name: 'librdkafka with KIP-848', settings: KIP_848 };
export const FRANZ: Client = { name: 'franz-go', ...go('franz-go'), commits: 'match' };
export const FRANZ_848: Client = { name: 'franz-go with KIP-848', ...go('franz-go-848'), commits: 'match' };
export const KCAT: Client = {
  name: 'kcat -C',
  getsLz4: true,
  ...INSTALLS.kcat,
  commits: 'nothing',
  endsInOutage: true,
  // Debian 12's kcat has librdkafka 2.0, whose SCRAM Kafka 4 refuses, also without Winnow.
  mechanisms: ['PLAIN', 'OAUTHBEARER'],
};
export const STREAMS: Client = { name: 'Streams', ...INSTALLS.streams, commits: 'end' };
const FLINK: Client = { name: 'Flink', ...INSTALLS.flink, commits: 'nothing' };

const LIGHT: readonly Client[] = [
  JAVA,
  JAVA_848,
  LIBRDKAFKA,
  LIBRDKAFKA_848,
  FRANZ,
  // It moves past rejected records, but commits that only when it delivers another record, of any partition.
  { name: 'kafkajs', ...node('kafkajs'), getsGzip: true, commits: 'match or end' },
  { name: '@platformatic/kafka', ...node('platformatic'), getsGzip: true, commits: 'end', endsInOutage: true },
  { name: 'sarama', ...go('sarama'), commits: 'match' },
  { name: 'kafka-go', ...go('kafka-go'), getsGzip: true, commits: 'match', mechanisms: ['PLAIN', 'SCRAM-SHA-512'] },
  { name: 'kafka-python 3.0', ...INSTALLS.kafkaPython, getsGzip: true, commits: 'end' },
  { name: 'kafka-python 2.0', ...INSTALLS.oldKafkaPython, getsGzip: true, commits: 'match', mechanisms: [] },
  { name: 'aiokafka', ...INSTALLS.aiokafka, getsGzip: true, commits: 'end' },
  KCAT,
  STREAMS,
];

const HEAVY: readonly Client[] = [
  FRANZ_848,
  {
    name: '@platformatic/kafka with KIP-848',
    ...node('platformatic-848'),
    getsGzip: true,
    commits: 'end',
    endsInOutage: true,
  },
  { ...STREAMS, name: 'Streams with KIP-1071', settings: ['group.protocol=streams'] },
  { name: 'Spring', ...INSTALLS.spring, commits: 'match' },
  { name: 'Connect', ...INSTALLS.connect, commits: 'match', groupPrefix: 'connect-' },
  FLINK,
];

const isFull = testSize === 'full';

/** Only the release and nightly suites have the heavy ones, and KIP-848 in further libraries. */
export const CLIENTS = isFull ? [...LIGHT, ...HEAVY] : LIGHT;

/** For tests of how batches are decoded, which neither the group protocol nor a framework changes. */
export const DECODERS = CLIENTS.filter((client) => isFull || ![JAVA_848, LIBRDKAFKA_848, STREAMS].includes(client));

/** Readers that fetch without ever naming a group. */
export const GROUPLESS = isFull ? [KCAT, FLINK] : [KCAT];

/** Programs that copy a topic to another cluster. They are heavy too. */
export const MIRRORS: readonly Client[] = isFull
  ? [{ name: 'MirrorMaker 2', ...INSTALLS.mirror, commits: 'nothing' }]
  : [];
