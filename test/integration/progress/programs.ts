/** The programs that the differential test runs: each library as its users set it up, with only its times shortened. */
import type { Library } from '../../support/consumers/driver.js';
import type { ConsumerOptions } from '../../support/consumers/protocol.js';

export interface Program {
  readonly library: Library;
  readonly options?: Pick<ConsumerOptions, 'protocol' | 'commits'>;
  /** True if it calls `assign()`, and has its group only for commits. */
  readonly assigns?: boolean;
}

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
  'java-assign': { library: 'java', assigns: true },
  'java-assign-by-record': { library: 'java', options: { commits: 'records' }, assigns: true },
  'librdkafka-assign': { library: 'librdkafka', options: { commits: 'records' }, assigns: true },
} as const satisfies Record<string, Program>;

export type ProgramName = keyof typeof PROGRAMS;

const NAMES = Object.keys(PROGRAMS) as ProgramName[];
export const ASSIGNERS = NAMES.filter((name) => 'assigns' in PROGRAMS[name]);
export const MEMBERS = NAMES.filter((name) => !ASSIGNERS.includes(name));

/** The client id of a program that sets none. With an empty one, the library chooses. */
export const DEFAULT_IDS = {
  java: '',
  librdkafka: 'rdkafka',
  kafkajs: 'kafkajs',
  sarama: 'sarama',
  'older-sarama': 'sarama',
  'franz-go': 'kgo',
  'kafka-go': '',
} as const;

/** Hundreds of consumers run at once, so they ask seldom. A killed one keeps its partitions for `sessionMs`. */
export const TIMES = { waitMs: 5000, commitMs: 2000, heartbeatMs: 2000, sessionMs: 10_000 } as const;

/** With KIP-848, the broker sets those times. */
export const BROKER_SETTINGS = [
  `group.consumer.heartbeat.interval.ms=${TIMES.heartbeatMs}`,
  `group.consumer.min.session.timeout.ms=${TIMES.sessionMs}`,
  `group.consumer.session.timeout.ms=${TIMES.sessionMs}`,
];
