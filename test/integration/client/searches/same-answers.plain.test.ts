/**
 * All clients give the same answer to the same search or count.
 *
 * A client in another language has a program, which takes `{ address, questions }` as JSON in its only argument. It
 * asks each `Question` of the stream and broker `main`, and prints each `Answer` as a line of JSON.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Winnow, type WinnowError } from '../../../../src/client/client.js';
import { pythonEnvironment } from '../../../setup/python-tools.js';
import { buildExample, CARGO_MS_MAX } from '../../../setup/rust-tools.js';
import { serviceWith, stopServices } from '../../../support/http-service.js';
import { KafkaClient } from '../../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../../support/kafka/shared-broker.js';

/** `filter` is in CEL. The other members are those of a request. */
interface Question {
  readonly topics: string[];
  readonly filter: string;
  readonly latest?: boolean;
  readonly limit?: number;
  readonly count_by?: string[];
  readonly every_ms?: number;
}

/** A line is a match's topic, partition and offset, or a row's timestamp (or null), values and count. */
type Answer = { lines: unknown[][]; matched: number; warnings: string[] } | { error: string };

const [EU, US, BROKEN] = ['answers-shop-eu', 'answers-shop-us', 'answers-broken'] as const;
const HIDING = 'answers-hiding';
const SHOPS = ['answers-shop-*'];

/** The start of this hour, so that retention spares the records. */
const START_MS = Math.floor(Date.now() / 3_600_000) * 3_600_000;
const minute = (n: number) => (START_MS + n * 60_000) * 1000;

const RECORDS = [
  { topic: EU, partition: 0, second: 0, key: 'a', value: '{"state":"open"}' },
  { topic: US, partition: 0, second: 10, key: 'c', value: '{"state":"open"}' },
  { topic: EU, partition: 1, second: 20, key: 'b', value: '{"state":"open"}' },
  { topic: EU, partition: 0, second: 70, key: 'a', value: '{"state":"paid"}' },
  { topic: US, partition: 1, second: 80, key: 'c', value: null },
  { topic: BROKEN, partition: 0, second: 90, key: 'd', value: '{"state":"open",' },
];

const OPEN = 'state == "open"';
const CASES: Record<string, [Question, Answer]> = {
  'several topics, merged by time': [
    { topics: SHOPS, filter: OPEN },
    {
      lines: [
        [EU, 0, 0],
        [US, 0, 0],
        [EU, 1, 0],
      ],
      matched: 3,
      warnings: [],
    },
  ],
  'a limit': [
    { topics: SHOPS, filter: OPEN, limit: 1 },
    { lines: [[EU, 0, 0]], matched: 1, warnings: [] },
  ],
  'the latest record of each key': [
    { topics: [EU], filter: OPEN, latest: true },
    { lines: [[EU, 1, 0]], matched: 1, warnings: [] },
  ],
  'a key whose tombstone is in another partition': [
    { topics: [US], filter: OPEN, latest: true },
    { lines: [], matched: 0, warnings: [] },
  ],
  'counts by a field': [
    { topics: SHOPS, filter: 'has(state)', count_by: ['state'] },
    {
      lines: [
        [null, 'open', 3],
        [null, 'paid', 1],
      ],
      matched: 4,
      warnings: [],
    },
  ],
  'counts by time': [
    { topics: SHOPS, filter: 'true', every_ms: 60_000 },
    {
      lines: [
        [minute(0), 3],
        [minute(1), 2],
      ],
      matched: 5,
      warnings: [],
    },
  ],
  'counts of the latest records': [
    { topics: [EU], filter: 'true', latest: true, count_by: ['state'], every_ms: 60_000 },
    {
      lines: [
        [minute(0), 'open', 1],
        [minute(1), 'paid', 1],
      ],
      matched: 2,
      warnings: [],
    },
  ],
  'a search with a broken record': [{ topics: [EU, BROKEN], filter: OPEN }, { error: 'conflict' }],
  'a count with a broken record': [{ topics: [EU, BROKEN], filter: OPEN, count_by: ['state'] }, { error: 'conflict' }],
  'an open transaction': [{ topics: [HIDING], filter: OPEN }, { error: 'unavailable' }],
  'a pattern that fits no topic': [{ topics: ['answers-none*'], filter: OPEN }, { error: 'not_found' }],
};
const questions = Object.values(CASES).map(([question]) => question);

let address: string;

beforeAll(async () => {
  const kafka = KafkaClient.start(sharedBroker().address);
  try {
    for (const topic of [EU, US, BROKEN, HIDING]) await kafka.createTopic(topic, {}, 2);
    // Another file's producer with the same id would abort the transaction, and so would its timeout.
    const open = { transaction: HIDING, config: { 'transaction.timeout.ms': 900_000 } };
    await kafka.produce({ topic: HIDING, partition: 1, ...open, records: [{ value: '{}' }] });
    for (const { topic, partition, second, key, value } of RECORDS)
      await kafka.produce({ topic, partition, records: [{ key, value, timestamp: START_MS + second * 1000 }] });
  } finally {
    await kafka.stop();
  }
  ({ address } = await serviceWith({ WINNOW_BROKERS_MAIN: `kafka://${sharedBroker().address}` }));
}, 120_000);

afterAll(stopServices);

async function answerInTypeScript({ filter, ...options }: Question): Promise<Answer> {
  const search = new Winnow({ address }).search({
    source: { stream: 'main' },
    broker: 'main',
    filter: { dialect: 'cel', filter },
    ...options,
  });
  const lines: unknown[][] = [];
  try {
    for await (const { topic, partition, offset } of search) lines.push([topic, partition, offset]);
  } catch (error) {
    return { error: (error as WinnowError).code };
  }
  const { counts = [], totals } = search.summary!;
  for (const { timestamp = null, values_json: texts = {}, count } of counts)
    lines.push([timestamp, ...Object.values(texts).map((text) => JSON.parse(text)), count]);
  return { lines, matched: totals.matched, warnings: search.warnings.map(({ reason }) => reason) };
}

async function answersOf(program: string, ...words: string[]): Promise<Answer[]> {
  const task = JSON.stringify({ address, questions });
  const { stdout } = await promisify(execFile)(program, [...words, task], { env: pythonEnvironment() });
  return stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
}

const CLIENTS = {
  TypeScript: () => Promise.all(questions.map(answerInTypeScript)),
  Python: () => answersOf('python3', 'test/integration/client/searches/python_answers.py'),
  Rust: async () => answersOf(await buildExample('common_answers')),
};

it.for(Object.entries(CLIENTS))(
  'the client for %s gives the common answers',
  { timeout: CARGO_MS_MAX },
  async ([, ask]) => {
    const answers = await ask();
    for (const [at, [name, [, answer]]] of Object.entries(CASES).entries())
      expect.soft(answers[at], name).toEqual(answer);
  },
);
