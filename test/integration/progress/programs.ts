/** The programs that the differential test runs: each library as its users set it up, with only its times shortened. */
import type { Library } from '../../support/consumers/driver.js';
import type { ConsumerOptions } from '../../support/consumers/protocol.js';

export interface Program {
  readonly library: Library;
  readonly options?: Pick<ConsumerOptions, 'protocol' | 'commits' | 'idleMs'>;
  /** True if it calls `assign()`, and has its group only for commits. */
  readonly assigns?: boolean;
  /** True if it writes a line for each record to another topic, and commits in the same transaction. */
  readonly transacts?: boolean;
}

/** Java closes its connection to the coordinator after this time. On a busy machine, its first Fetch must come before. */
const IDLING = { commits: 'records', idleMs: 20_000 } as const;

export const PROGRAMS = {
  java: { library: 'java' },
  'java-848': { library: 'java', options: { protocol: 'consumer' } },
  'java-by-record': { library: 'java', options: { commits: 'records' } },
  'java-848-by-record': { library: 'java', options: { protocol: 'consumer', commits: 'records' } },
  librdkafka: { library: 'librdkafka', options: { commits: 'records' } },
  'librdkafka-848': { library: 'librdkafka', options: { protocol: 'consumer', commits: 'records' } },
  kafkajs: { library: 'kafkajs', options: { commits: 'records' } },
  sarama: { library: 'sarama' },
  'older-sarama': { library: 'older-sarama' },
  'franz-go': { library: 'franz-go' },
  'kafka-go': { library: 'kafka-go' },
  streams: { library: 'streams' },
  'streams-1071': { library: 'streams', options: { protocol: 'streams' } },
  'java-assign': { library: 'java', assigns: true },
  'java-assign-by-record': { library: 'java', options: { commits: 'records' }, assigns: true },
  'java-848-assign-by-record': {
    library: 'java',
    options: { protocol: 'consumer', commits: 'records' },
    assigns: true,
  },
  'librdkafka-assign': { library: 'librdkafka', options: { commits: 'records' }, assigns: true },
  'java-assign-idle': { library: 'java', options: IDLING, assigns: true },
  'java-848-assign-idle': { library: 'java', options: { ...IDLING, protocol: 'consumer' }, assigns: true },
  'java-transactions': { library: 'java', transacts: true },
  'java-848-transactions': { library: 'java', options: { protocol: 'consumer' }, transacts: true },
  'java-assign-transactions': { library: 'java', assigns: true, transacts: true },
  'streams-transactions': { library: 'streams', transacts: true },
} as const satisfies Record<string, Program>;

export type ProgramName = keyof typeof PROGRAMS;

const NAMES = Object.keys(PROGRAMS) as ProgramName[];
export const IDLERS = NAMES.filter((name) => programOf(name).options?.idleMs !== undefined);
export const PROCESSORS = NAMES.filter((name) => programOf(name).transacts);
/** All others. */
export const CONSUMERS = NAMES.filter((name) => !IDLERS.includes(name) && !PROCESSORS.includes(name));
export const MEMBERS = CONSUMERS.filter((name) => !programOf(name).assigns);

export function programOf(name: ProgramName): Program {
  return PROGRAMS[name];
}

/** Only Java and Kafka Streams put the group's name into their default client id. */
export function hasCommonDefaultId(name: ProgramName): boolean {
  return !['java', 'streams'].includes(programOf(name).library);
}

/** The client id of a program that sets none. With an empty one, the library chooses. */
export const DEFAULT_IDS = {
  java: '',
  streams: '',
  librdkafka: 'rdkafka',
  kafkajs: 'kafkajs',
  sarama: 'sarama',
  'older-sarama': 'sarama',
  'franz-go': 'kgo',
  'kafka-go': '',
} as const;

/** Hundreds of consumers run at once, so they ask seldom. A killed one keeps its partitions for `sessionMs`. */
export const TIMES = { waitMs: 5000, commitMs: 2000, heartbeatMs: 2000, sessionMs: 10_000 } as const;

/** With KIP-848 and KIP-1071, the broker sets those times. */
export const BROKER_SETTINGS = [
  `group.consumer.heartbeat.interval.ms=${TIMES.heartbeatMs}`,
  `group.consumer.min.session.timeout.ms=${TIMES.sessionMs}`,
  `group.consumer.session.timeout.ms=${TIMES.sessionMs}`,
  `group.streams.min.heartbeat.interval.ms=${TIMES.heartbeatMs}`,
  `group.streams.heartbeat.interval.ms=${TIMES.heartbeatMs}`,
  `group.streams.min.session.timeout.ms=${TIMES.sessionMs}`,
  `group.streams.session.timeout.ms=${TIMES.sessionMs}`,
  'group.streams.initial.rebalance.delay.ms=0',
];
