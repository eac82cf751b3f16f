/** kcat sends dead letters again with the script of docs/guides/recipes.md. kafkajs writes and reads them. */
import { randomBytes } from 'node:crypto';
import { Kafka, type KafkaMessage, logLevel, type Message, Partitioners } from 'kafkajs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { blocksUnder } from '../../docs/pages.js';
import { findOnPath } from '../../support/installed.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { Recipe } from './recipe.js';

const BLOCKS = blocksUnder('docs/guides/recipes.md', 'Replay a dead-letter queue (DLQ)');
const PARTITIONS = 5;
const WAIT = { timeout: 90_000, interval: 200 };

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const EMPTY = bytes('');
const EVERY_BYTE = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
/** All that a header's value may hold, with a cut UTF-8 character and line ends last. */
const NO_ZERO = Buffer.concat([EVERY_BYTE.subarray(1), bytes('\xc3\n\n')]);

type Letter = Pick<KafkaMessage, 'key' | 'value'> & { headers: Record<string, unknown> };

function letter(key: Buffer | null, value: Buffer | null, headers: Letter['headers'] = {}): Letter {
  return { key, value, headers: { error: bytes('timeout'), ...headers } };
}

const plain = (name: string): Letter => letter(bytes('key'), bytes(name));

let topics = 0;

/** Writes the letters to a new dead-letter topic, and runs the page's first command. */
async function follow(letters: readonly Letter[]) {
  const [{ address }, topic] = [sharedBroker(), `orders-${process.pid}-${++topics}`];
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING, retry: { retries: 10 } });
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 200 });
  for (const client of [admin, producer, consumer]) {
    await client.connect();
    onTestFinished(() => client.disconnect());
  }
  const both = [topic, `${topic}.dlq`];
  const created = both.map((name) => ({ topic: name, numPartitions: PARTITIONS }));
  await admin.createTopics({ topics: created, waitForLeaders: false });
  await vi.waitFor(async () => expect(await admin.listTopics()).toEqual(expect.arrayContaining(both)), WAIT);
  const messages = letters.map((one) => ({ ...one, partition: 1 }) as Message);
  await producer.send({ topic: both[1]!, messages });

  const copies: (Letter & { partition: number })[] = [];
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ partition, message: { key, value, headers = {} } }) =>
      void copies.push({ partition, key, value, headers }),
  });
  const recipe = new Recipe(BLOCKS, { 'localhost:9092': address, orders: topic });
  const [choose, send, dropHeaders] = recipe.commands as [string, string, string];
  expect(await recipe.run(choose)).toMatchObject({ code: 0 });
  return {
    recipe,
    choose,
    send,
    dropHeaders,
    kcatOptions: `-b ${address} -t ${topic}.dlq -p 1`,
    idOf: (offset: number): string => `${topic}.dlq-1-${offset}`,
    /** Returns all that the target topic holds. */
    async arrived() {
      const count = (await admin.fetchTopicOffsets(topic)).reduce((sum, { high }) => sum + Number(high), 0);
      await vi.waitUntil(() => copies.length >= count, WAIT);
      return copies;
    },
  };
}

/** kafkajs hashes a key as Java does. */
function partitionOf({ key }: Letter): unknown {
  const partitionMetadata = Array.from({ length: PARTITIONS }, (_, partitionId) => ({ partitionId, leader: 1 }));
  const choice = { topic: '', partitionMetadata, message: { key } };
  return key === null ? expect.any(Number) : Partitioners.DefaultPartitioner()(choice as never);
}

it('the chosen letters arrive once, with their bytes, in the partitions that Java would choose', async () => {
  const chosen = [
    letter(EVERY_BYTE, bytes('\0\0\0\0\x01\n\x04\r\n\n'), { twice: [NO_ZERO, EMPTY], '-t': bytes('a=$(b) "c"') }),
    letter(null, bytes('{ "n" : 1.50,\n"id": 9007199254740993 }\n')),
    letter(bytes('cut'), bytes('{"n":')),
    letter(bytes('deleted\n'), null),
    letter(null, null),
    letter(EMPTY, EVERY_BYTE),
    letter(bytes('empty'), EMPTY),
    letter(bytes('text'), bytes('null')),
    letter(bytes('large'), randomBytes(300_000)),
  ];
  const other = letter(bytes('other'), bytes('{}'), { error: bytes('invalid') });
  const { recipe, choose, send, idOf, arrived } = await follow([...chosen, other]);
  const report = (word: string): string => chosen.map((_, offset) => `${idOf(offset)}: ${word}\n`).join('');
  expect(await recipe.run(send)).toMatchObject({ code: 0, out: report('sent') });
  expect(await recipe.run(choose, send)).toMatchObject({ code: 0, out: report('skipped') });
  const copies = await arrived();
  expect(copies).toHaveLength(chosen.length);
  for (const one of chosen) expect(copies).toContainEqual({ ...one, partition: partitionOf(one) });
});

it('a header without a value stays so', async () => {
  const { recipe, choose, send, kcatOptions, arrived } = await follow([plain('first')]);
  // kafkajs can read such a header, but not write one.
  await recipe.run(`echo second | kcat -P ${kcatOptions} -k key -H error=timeout -H unset`, choose, send);
  expect(await arrived()).toMatchObject([plain('first'), letter(bytes('key'), bytes('second'), { unset: null })]);
});

it('a letter that kcat would change is refused, and the page gets those of Spring through', async () => {
  const refused = [
    [letter(null, bytes('spring'), { 'kafka_dlt-original-partition': bytes('\0\0\0\x01') }), 'has a zero byte'],
    [letter(null, EMPTY), 'a null beside an empty'],
    [letter(EMPTY, null), 'a null beside an empty'],
    ...['a=b', 'a b', 'a\n', 'é'].map((name) => [letter(null, null, { [name]: EMPTY }), 'unusual name'] as const),
  ] as const;
  const { recipe, send, dropHeaders, idOf, arrived } = await follow(refused.map(([one]) => one));
  for (const [offset, [, reason]] of refused.entries()) {
    const ended = await recipe.run(`sed -n ${offset + 1}p letters.ndjson > one`, send.replace('letters.ndjson', 'one'));
    expect(ended).toEqual({ code: 1, out: '', error: expect.stringMatching(`^${idOf(offset)}: .*${reason}`) });
  }
  expect(await arrived()).toEqual([]);
  await recipe.run(dropHeaders, send.replace('letters.ndjson', 'plain.ndjson'));
  expect(await arrived()).toEqual([{ ...letter(null, bytes('spring')), partition: expect.any(Number) }]);
});

it('a file without the bytes, or with half a line, sends no wrong record', async () => {
  const { recipe, choose, send, arrived } = await follow([letter(bytes('key'), bytes('{"n":1}'))]);
  const slips = [
    choose.replace(' --raw', ''),
    choose.replace(' --json --raw', ''),
    choose.replace('.dlq', '.dlq/1'),
    choose.replace('>', '| head -c 200 >'),
  ];
  for (const slip of slips) expect((await recipe.run(slip, send)).code, slip).not.toBe(0);
  expect(await arrived()).toEqual([]);
});

it('after kcat has failed, the user decides whether that letter is sent again', async () => {
  const letters = ['arrived', 'lost', 'last'].map(plain);
  const { recipe, send, idOf, arrived } = await follow(letters);
  const expectDoubt = async (offset: number): Promise<void> => {
    const { code, error } = await recipe.run('rm -f kcat', send);
    expect([code, error]).toEqual([1, expect.stringContaining(`${idOf(offset)}: may have been sent`)]);
  };
  recipe.writeProgram('kcat', `"${findOnPath('kcat')}" "$@"; exit 1`);
  expect(await recipe.run(send)).toMatchObject({ code: 1, out: '' });
  await expectDoubt(0);

  const withoutTopic = send.replace(/ -t .*/, '');
  expect(await recipe.run(`touch sent/${idOf(0)}/done`, withoutTopic)).toMatchObject({ code: 1 });
  await expectDoubt(1);
  expect(await recipe.run(`rm -r sent/${idOf(1)}`, send)).toMatchObject({ code: 0 });
  expect(await arrived()).toMatchObject(letters);
});
