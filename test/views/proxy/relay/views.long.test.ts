/** What a client sees of views in all requests but fetches, with a mock broker that keeps Kafka's rules for them. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { StoredView } from '../../../../src/server/catalog/views/view.js';
import type { KafkaTopics } from '../../../../src/server/catalog/views/views.js';
import { refuse } from '../../../../src/core/error-codes.js';
import { REQUEST_ITEMS_MAX } from '../../../../src/core/limits/broker-limits.js';
import { DESCRIBE_CONFIGS, DESCRIBE_MANY_CONFIGS } from '../../../../src/connectors/kafka/protocol/admin-messages.js';
import type { Messages } from '../../../../src/connectors/kafka/protocol/declare.js';
import { type Writable, NO_UUID } from '../../../../src/connectors/kafka/protocol/fields.js';
import * as kafka from '../../../../src/connectors/kafka/protocol/messages.js';
import type { FetchCall } from '../../../../src/views/proxy/exchange.js';
import { BASE_TRUSTED_MS } from '../../../../src/views/proxy/limits.js';
import { framed, HOST, listenTo, MockBroker, RawClient, requestOf, type Stage, until } from './stage.js';

const [UNKNOWN, TRY_AGAIN, READ_ONLY, FORBIDDEN] = [3, 5, 17, 29];
const idOf = (digit: number): string => String(digit).repeat(32);

/** `mark` is the topic's leader, its epoch and the start of its offsets. */
let topics: Map<string, { id: string; partitions: number; mark: number; error?: number }>;
let views: StoredView[];
let catalog: { state: 'up' | 'down' | 'silent'; questions: number; last?: KafkaTopics };
/** The topics that are views of another catalog, and all for which that was asked. */
let lost: string[];
let doubted: string[];
let broker: MockBroker;
let stage: Stage;
let client: RawClient;
let whileFetching: (call: FetchCall) => Promise<unknown>;

function viewOf(name: string, state: StoredView['state'] = 'active'): StoredView {
  const ids = { base_id: idOf(1), topic_id: topics.get(name)!.id };
  return { stream: 'kafka', name, topic: 'orders', ...ids, state, policy_generation: 1, changed_at: 1 };
}

async function kafkaTopics(): Promise<KafkaTopics> {
  catalog.questions += 1;
  if (catalog.state === 'down') refuse('catalog_unavailable', 'The catalog is down.');
  if (catalog.state === 'silent') await new Promise(() => {});
  const now = views;
  return (catalog.last = {
    // Only its length may be read, or a request's cost would grow with the number of views.
    views: { length: now.length } as StoredView[],
    viewNamed: (name) => now.find((view) => view.name === name),
    viewWithId: (id) => now.find((view) => view.topic_id === id),
    hasGroupFilter: () => false,
  });
}

function serve<Request, Reply>(
  { api, request, reply }: Messages<Request, Reply>,
  answer: (asked: Request, version: number) => Writable<Reply> | undefined,
): void {
  broker.answers[api.name] = ({ body, version }) => {
    const answered = answer(request.read(body, version), version);
    return answered && reply.write(answered, version);
  };
}

async function ask<Request, Reply>(messages: Messages<Request, Reply>, version: number, request: Writable<Request>) {
  const body = await client.ask(messages.api.name, version, messages.request.write(request, version));
  return messages.reply.read(body!, version);
}

function described(name: string | null) {
  const topic = topics.get(name!);
  if (topic === undefined || topic.error !== undefined) return { name, error: topic?.error ?? UNKNOWN };
  const { id, mark, partitions: length } = topic;
  const partitions = Array.from({ length }, (_, index) => ({ index, leaderId: mark, leaderEpoch: mark }));
  return { name, id, partitions: { decode: () => partitions } };
}

/** Each topic as its name and then its error or its partitions' leaders. */
async function metadata(names: string[] | null, version = 12): Promise<string[]> {
  const reply = await ask(kafka.METADATA, version, { topics: names?.map((name) => ({ name })) });
  return reply.topics.map(({ name, error, partitions }) => {
    const leaders = partitions.decode().map(({ leaderId }) => leaderId);
    return `${name} ${error === 0 ? leaders.join() : `error ${error}`}`;
  });
}

/** Asks for partition 0 of each topic at a time, and returns each offset, or its error as a negative number. */
async function offsets(times: Record<string, number>, version = 9): Promise<number[]> {
  const asked = Object.entries(times).map(([name, time]) => ({ name, partitions: [{ timeMs: BigInt(time) }] }));
  const reply = await ask(kafka.LIST_OFFSETS, version, { topics: asked });
  expect(reply.topics.map(({ name }) => name)).toEqual(Object.keys(times));
  return reply.topics.flatMap(({ partitions }) =>
    partitions.map((one) => -one.error || Number(one.offsets[0] ?? one.offset)),
  );
}

function produceOf(names: string[], acks: number): Writable<ReturnType<typeof kafka.PRODUCE_TOPICS.request.read>> {
  const partitions = [{ index: 1, records: Buffer.from('records') }];
  return { acks, topics: names.map((name) => ({ name, id: topics.get(name)!.id, partitions })) };
}

/** Returns each topic's error. */
async function produce(names: string[], version = 9): Promise<number[]> {
  const body = await client.ask('Produce', version, kafka.PRODUCE_TOPICS.request.write(produceOf(names, -1), version));
  const answered = kafka.PRODUCE.reply.read(body!, version).topics.decode();
  const find = (name: string) => answered.find((one) => one.name === name || one.id === topics.get(name)!.id)!;
  return names.map((name) => find(name).partitions[0]!.error);
}

function sent(name: string): Buffer[] {
  return broker.requests.filter((request) => request.name === name).map(({ body }) => body);
}

beforeEach(async () => {
  topics = new Map([
    ['orders', { id: idOf(1), partitions: 3, mark: 100 }],
    ['eu', { id: idOf(2), partitions: 3, mark: 0 }],
    ['us', { id: idOf(3), partitions: 3, mark: 0 }],
    ['plain', { id: idOf(4), partitions: 1, mark: 400 }],
  ]);
  views = [viewOf('eu'), viewOf('us')];
  catalog = { state: 'up', questions: 0 };
  broker = await MockBroker.start();
  serve(kafka.METADATA, (asked, version) => {
    const nameOf = (id: string) => [...topics].find(([, topic]) => topic.id === id)?.[0] ?? null;
    const named = asked.topics?.map(({ id, name }) => (id === NO_UUID ? name : nameOf(id)));
    const names = named === undefined || (version === 0 && named.length === 0) ? [...topics.keys()] : named;
    for (const name of asked.createsTopics ? names : [])
      if (name !== null && !topics.has(name)) topics.set(name, { id: idOf(9), partitions: 1, mark: 900 });
    // A broker lists every leader that it names.
    const nodeIds = new Set([1, ...Array.from(topics.values(), ({ mark }) => mark)]);
    const brokers = Array.from(nodeIds, (nodeId) => ({ nodeId, host: HOST, port: broker.port }));
    return { brokers, topics: names.map(described) };
  });
  serve(kafka.LIST_OFFSETS, (asked) => ({
    topics: asked.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ index, timeMs }) => {
        const same = asked.topics.flatMap((one) => (one.name === name ? one.partitions : []));
        const isTwice = same.filter((one) => one.index === index).length > 1;
        const offset = (topics.get(name)?.mark ?? 0) + Number(timeMs);
        return { index, error: isTwice ? 42 : (described(name).error ?? 0), offset, offsets: [BigInt(offset)] };
      }),
    })),
  }));
  broker.answers.Produce = ({ body, version }) => {
    const asked = kafka.PRODUCE_TOPICS.request.read(body, version);
    const decode = () => asked.topics.map(({ name, id }) => ({ name, id, partitions: [{ index: 1 }] }));
    return asked.acks === 0 ? undefined : kafka.PRODUCE.reply.write({ topics: { decode } }, version);
  };
  const handler = async (call: FetchCall) => [Buffer.from(JSON.stringify(await whileFetching(call)))];
  lost = [];
  doubted = [];
  const known = (names: readonly string[]) => new Set(names.filter((name) => lost.includes(name)));
  const among = async (names: readonly string[]) => {
    doubted.push(...names);
    return known(names);
  };
  const source = { kafkaTopics, lastKafkaTopics: () => catalog.last };
  stage = await listenTo(broker, {}, handler, source, { known, findLost: among, withheld: among });
  client = new RawClient(stage.port);
});

describe('Metadata', () => {
  it("gives a view its base's leaders in every version, and doesn't show the base unasked", async () => {
    for (let version = 0; version <= kafka.METADATA.api.newest; version += 1) {
      expect(await metadata(['eu', 'plain'], version)).toEqual(['eu 100,100,100', 'plain 400']);
      const all = ['orders 100,100,100', 'eu 100,100,100', 'us 100,100,100', 'plain 400'];
      expect(await metadata(version === 0 ? [] : null, version)).toEqual(all);
    }
  });

  it("keeps the view's name and id when asked by id, with the base's epochs and the proxy's addresses", async () => {
    const reply = await ask(kafka.METADATA, 12, { topics: [{ id: idOf(2) }] });
    expect(reply.topics).toMatchObject([{ name: 'eu', id: idOf(2) }]);
    expect(reply.topics[0]!.partitions.decode().map(({ leaderEpoch }) => leaderEpoch)).toEqual([100, 100, 100]);
    expect(reply.brokers[0]!.port).not.toBe(broker.port);
  });

  it('lists only the partitions that both topics have', async () => {
    topics.get('eu')!.partitions = 2;
    topics.get('us')!.partitions = 5;
    expect(await metadata(['eu', 'us'])).toEqual(['eu 100,100', 'us 100,100,100']);
  });

  it('leaves a view without its base out of a list of all topics', async () => {
    topics.delete('orders');
    expect(await metadata(null)).toEqual(['plain 400']);
  });

  it('sees a new view at once', async () => {
    views = [];
    expect(await metadata(['eu'])).toEqual(['eu 0,0,0']);
    views = [viewOf('eu')];
    expect(await metadata(['eu'])).toEqual(['eu 100,100,100']);
  });

  it('is how DescribeTopicPartitions shows a view too, on each of its pages', async () => {
    const page = { name: 'eu', id: idOf(2), partitions: { decode: () => [{ index: 2 }, { index: 3 }] } };
    const rest = Buffer.from('next cursor');
    serve(kafka.DESCRIBE_TOPIC_PARTITIONS, () => ({ topics: [page], rest }));
    const reply = await ask(kafka.DESCRIBE_TOPIC_PARTITIONS, 0, { topics: [{ name: 'eu' }] });
    expect(reply).toMatchObject({ topics: [{ name: 'eu', id: idOf(2) }], rest });
    expect(reply.topics[0]!.partitions.decode()).toMatchObject([{ index: 2, leaderEpoch: 100, eligible: [] }]);
  });
});

describe('offsets', () => {
  it("are the base's in every version, also beside the base and another view at other times", async () => {
    for (let version = 0; version <= kafka.LIST_OFFSETS.api.newest; version += 1)
      expect(await offsets({ eu: 1, orders: 2, us: 3, plain: 4 }, version)).toEqual([101, 102, 103, 404]);
  });

  it('are asked for once for all views that have the same question', async () => {
    expect(await offsets({ eu: 7, us: 7 })).toEqual([107, 107]);
    expect(sent('ListOffsets')).toHaveLength(2);
  });

  it("at the end of an epoch are the base's", async () => {
    serve(kafka.OFFSET_FOR_LEADER_EPOCH, (asked) => ({
      topics: asked.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ index, epoch }) => ({
          index,
          endOffset: BigInt(topics.get(name)!.mark + epoch),
        })),
      })),
    }));
    const asked = ['eu', 'us'].map((name, epoch) => ({ name, partitions: [{ index: 2, epoch }] }));
    for (let version = 0; version <= kafka.OFFSET_FOR_LEADER_EPOCH.api.newest; version += 1) {
      expect((await ask(kafka.OFFSET_FOR_LEADER_EPOCH, version, { topics: asked })).topics).toMatchObject([
        { name: 'eu', partitions: [{ index: 2, endOffset: 100n }] },
        { name: 'us', partitions: [{ index: 2, endOffset: 101n }] },
      ]);
    }
  });
});

describe('a view', () => {
  it.each([
    ['missing', () => topics.delete('orders'), TRY_AGAIN, 1],
    ['replaced', () => (topics.get('orders')!.id = idOf(8)), TRY_AGAIN, 1],
    ['forbidden', () => (topics.get('orders')!.error = FORBIDDEN), FORBIDDEN, 0],
  ])('whose base is %s gives an error and no offset, and creates no topic', async (_, change, error, warnings) => {
    change();
    for (const version of [1, 12]) expect(await metadata(['eu'], version)).toEqual([`eu error ${error}`]);
    expect(await offsets({ eu: 1, plain: 1 })).toEqual([-error, 401]);
    expect(topics.get('orders')?.id).not.toBe(idOf(9));
    expect(stage.warnings).toEqual(Array(warnings).fill(expect.stringContaining('the base of the view eu')));
  });

  it.each(['paused', 'deleted'] as const)("that is %s keeps its base's leaders and offsets", async (state) => {
    views = [viewOf('eu', state)];
    expect([await metadata(['eu']), await offsets({ eu: 1 }), await produce(['eu'])]).toEqual([
      ['eu 100,100,100'],
      [101],
      [READ_ONLY],
    ]);
  });

  it('that is deleted leaves a new topic of its name alone', async () => {
    views = [viewOf('eu', 'deleted')];
    topics.set('eu', { id: idOf(7), partitions: 1, mark: 700 });
    expect([await metadata(['eu'], 1), await offsets({ eu: 1 }), await produce(['eu'])]).toEqual([
      ['eu 700'],
      [701],
      [0],
    ]);
  });

  it('refuses DeleteRecords and DescribeProducers, which never reach the base', async () => {
    const answered = ['eu', 'plain'].map((name) => ({ name, partitions: [{ index: 0 }] }));
    for (const messages of [kafka.DELETE_RECORDS, kafka.DESCRIBE_PRODUCERS as never]) {
      serve(messages, () => ({ topics: answered }));
      const reply = await ask(messages, 0, { rest: Buffer.from('eu and plain') });
      expect(reply.topics.map(({ partitions }) => partitions[0]!.error)).toEqual([READ_ONLY, 0]);
      expect(sent(messages.api.name).map(String)).toEqual(['eu and plain']);
    }
  });
});

describe('Produce', () => {
  it('is refused for a view in every version, and the other topics get their records', async () => {
    for (let version = 0; version <= kafka.PRODUCE.api.newest; version += 1) {
      expect(await produce(['eu', 'plain', 'us'], version)).toEqual([READ_ONLY, 0, READ_ONLY]);
      expect(await produce(['eu'], version)).toEqual([READ_ONLY]);
      const rest = Buffer.from(kafka.PRODUCE_TOPICS.request.write(produceOf(['plain'], -1), version));
      expect(sent('Produce').slice(version)).toEqual([rest]);
    }
  });

  it("is refused by id too after the view's topic was created again, which would take the records", async () => {
    topics.get('eu')!.id = idOf(8);
    await metadata(['eu']);
    expect(await produce(['eu', 'plain'], 13)).toEqual([READ_ONLY, 0]);
  });

  it('with more partitions than any request may have closes the connection', async () => {
    const partitions = Array.from({ length: REQUEST_ITEMS_MAX }, (_, index) => ({ index }));
    const body = kafka.PRODUCE_TOPICS.request.write({ acks: 1, topics: [{ name: 'eu', partitions }] }, 3);
    expect(await client.ask('Produce', 3, body)).toBeUndefined();
  });

  it('with acks=0 loses only the records for the view, and the log says so', async () => {
    const bodyOf = (...names: string[]) => Buffer.from(kafka.PRODUCE_TOPICS.request.write(produceOf(names, 0), 9));
    const bodies = [bodyOf('eu'), bodyOf('eu', 'plain'), bodyOf('orders')];
    client.socket.end(Buffer.concat(bodies.map((body) => framed(requestOf('Produce', 9, body)))));
    await until(() => expect(sent('Produce')).toEqual([bodyOf('plain'), bodyOf('orders')]));
    expect([stage.warnings, client.socket.bytesRead]).toEqual([['a producer was refused, because eu is a view'], 0]);
  });

  it('for other topics asks neither the catalog nor the broker for anything', async () => {
    expect(await produce(['orders', 'plain'])).toEqual([0, 0]);
    expect([catalog.questions, broker.requests.length]).toEqual([1, 1]);
  });

  it.each([0, 3])('adds no partition to a transaction that names a view (version %i)', async (version) => {
    const named = ['plain', 'eu'].map((name) => ({ name, partitions: [2] }));
    const reply = await ask(kafka.ADD_PARTITIONS_TO_TXN, version, { topics: named });
    expect(reply.topics.flatMap(({ partitions }) => partitions)).toEqual([
      { index: 2, error: 55 },
      { index: 2, error: FORBIDDEN },
    ]);
    expect([sent('AddPartitionsToTxn'), reply.rest.length]).toEqual([[], version === 3 ? 1 : 0]);
  });
});

describe('the catalog', () => {
  it.each(['down', 'silent'] as const)(
    'is %s: Metadata and producers go on with the last known views',
    async (state) => {
      catalog.state = state;
      expect([await metadata(['eu']), await produce(['eu', 'plain'])]).toEqual([['eu 100,100,100'], [READ_ONLY, 0]]);
    },
  );

  it("is down: no topic gets an offset, since it may be a new view's", async () => {
    catalog.state = 'down';
    expect(await offsets({ eu: 1, plain: 1 })).toEqual([-TRY_AGAIN, -TRY_AGAIN]);
  });

  it("isn't asked for a connection that hasn't logged in, which learns nothing of views", async () => {
    broker.password = 'secret';
    const body = kafka.PRODUCE_TOPICS.request.write(produceOf(['eu'], 1), 9);
    for (const name of ['Metadata', 'ListOffsets', 'Produce'] as const)
      expect(await new RawClient(stage.port).ask(name, 9, body)).toBeUndefined();
    expect(catalog.questions).toBe(1);
  });

  it('has no views: a request costs one question to it, and the broker gets no other', async () => {
    views = [];
    await metadata(['orders']);
    await offsets({ orders: 1 });
    expect([catalog.questions, broker.requests.length]).toEqual([3, 2]);
  });
});

describe('a fetch', () => {
  async function fetched(work: typeof whileFetching): Promise<unknown> {
    whileFetching = work;
    return JSON.parse(String(await client.ask('Fetch', 4)));
  }

  it('learns the names of ids that this replica has never seen, and asks only once', async () => {
    const ids = [idOf(2), idOf(4)];
    const names = (call: FetchCall) => call.learnTopics(ids).then(() => ids.map((id) => call.topicNamed(id)));
    for (let round = 0; round < 2; round += 1) expect(await fetched(names)).toEqual(['eu', 'plain']);
    expect(sent('Metadata')).toHaveLength(1);
  });

  it("finds out that the base was replaced, and keeps the broker's reply meanwhile", async () => {
    const check = async (call: FetchCall) => {
      const reply = await call.forward(Buffer.from('records'));
      return [await call.isBaseReplaced(views[0]!), String(reply)];
    };
    expect(await fetched(check)).toEqual([false, 'records']);
    topics.get('orders')!.id = idOf(8);
    stage.skipTime(BASE_TRUSTED_MS);
    expect(await fetched(check)).toEqual([true, 'records']);
  });

  it("is told the library that the connection's ApiVersions named", async () => {
    serve(kafka.API_VERSIONS, () => ({}));
    await ask(kafka.API_VERSIONS, 3, { software: 'librdkafka', softwareVersion: '2.16' });
    expect(await fetched(async ({ software }) => software)).toBe('librdkafka');
  });
});

describe('a view that the catalog has lost', () => {
  beforeEach(() => {
    views = [];
    lost = ['eu'];
  });

  it('gets no offset in any version, while an ordinary empty topic beside it does', async () => {
    for (let version = 0; version <= kafka.LIST_OFFSETS.api.newest; version += 1)
      expect(await offsets({ eu: 0, us: 0, plain: 0 }, version)).toEqual([-TRY_AGAIN, 0, 400]);
    expect(new Set(doubted)).toEqual(new Set(['eu', 'us']));
  });

  it('gets no end of an epoch, which a consumer would take for a cut log', async () => {
    serve(kafka.OFFSET_FOR_LEADER_EPOCH, (asked) => ({
      topics: asked.topics.map(({ name }) => ({ name, partitions: [{ endOffset: BigInt(topics.get(name)!.mark) }] })),
    }));
    const asked = ['eu', 'plain'].map((name) => ({ name, partitions: [{}] }));
    const reply = await ask(kafka.OFFSET_FOR_LEADER_EPOCH, 4, { topics: asked });
    expect(reply.topics.map(({ partitions }) => partitions[0])).toMatchObject([
      { error: TRY_AGAIN, endOffset: -1n },
      { error: 0, endOffset: 400n },
    ]);
    expect(doubted).toEqual(['eu']);
  });

  it('gets no offset if the catalog knows only an earlier, deleted view of its name', async () => {
    views = [{ ...viewOf('eu', 'deleted'), topic_id: idOf(8) }];
    expect(await offsets({ eu: 0 })).toEqual([-TRY_AGAIN]);
  });

  it('keeps its partitions, but shows no leader epoch', async () => {
    for (const asked of [[{ name: 'eu' }, { name: 'us' }], undefined]) {
      const reply = await ask(kafka.METADATA, 12, { topics: asked });
      const epochsOf = (name: string) =>
        reply.topics.flatMap((one) => (one.name === name ? one.partitions.decode() : [])).map((one) => one.leaderEpoch);
      expect([epochsOf('eu'), epochsOf('us')]).toEqual([
        [-1, -1, -1],
        [0, 0, 0],
      ]);
    }
  });

  it("isn't looked for behind an error that the client must see", async () => {
    topics.get('eu')!.error = FORBIDDEN;
    expect([await offsets({ eu: 0 }), doubted]).toEqual([[-FORBIDDEN], []]);
  });
});

describe('DescribeConfigs', () => {
  const TOPIC = 2;
  let denied: string | undefined;

  beforeEach(() => {
    denied = undefined;
    const own = (name: string) => [
      { name: 'max.message.bytes', value: topics.get(name)?.mark ? '1000' : '1' },
      { name: 'retention.ms', value: `of ${name}` },
    ];
    serve(DESCRIBE_CONFIGS, ({ resources }) => ({
      results: resources.map(({ type, name, keys }) =>
        name === denied
          ? { type, name, error: FORBIDDEN }
          : { type, name, settings: own(name).filter((one) => keys?.includes(one.name) ?? true) },
      ),
    }));
  });

  async function settings(names: string[], keys: string[] | null = null, version = 4): Promise<string[]> {
    const resources = names.map((name) => ({ type: TOPIC, name, keys }));
    const { results } = await ask(DESCRIBE_CONFIGS, version, { resources });
    return results.map(({ name, error, settings: all }) => `${name}: ${error || all.map(({ value }) => value).join()}`);
  }

  it("gives a view its base's settings in every version", async () => {
    for (let version = 0; version <= DESCRIBE_CONFIGS.api.newest; version += 1) {
      const expected = ['eu: 1000,of orders', 'plain: 1000,of plain', 'us: 1000,of orders'];
      expect(await settings(['eu', 'plain', 'us'], null, version)).toEqual(expected);
    }
    expect(await settings(['eu'], ['retention.ms'])).toEqual(['eu: of orders']);
  });

  it('leaves only the lock out if the client may not describe the base, and refuses one who may not the view', async () => {
    denied = 'orders';
    expect(await settings(['eu'])).toEqual(['eu: of eu']);
    denied = 'eu';
    expect(await settings(['eu'])).toEqual([`eu: ${FORBIDDEN}`]);
  });

  it('hides the lock of a lost view, but not of another topic', async () => {
    [views, lost] = [[], ['eu']];
    expect(await settings(['eu', 'us'])).toEqual(['eu: of eu', 'us: 1,of us']);
  });

  it('marks a view only for a client that may see its name', async () => {
    topics.get('us')!.error = FORBIDDEN;
    const resources = ['eu', 'us', 'orders'].map((name) => ({ type: TOPIC, name, keys: ['winnow.view'] }));
    const { results } = await ask(DESCRIBE_CONFIGS, 4, { resources });
    expect(results.map((one) => one.settings.some(({ name }) => name === 'winnow.view'))).toEqual([true, false, false]);
  });

  it('answers for more settings than one list may have', async () => {
    const names = ['eu', ...Array.from({ length: REQUEST_ITEMS_MAX / 2 }, (_, at) => `topic-${at}`)];
    const resources = names.map((name) => ({ type: TOPIC, name, keys: null }));
    const { results } = await ask(DESCRIBE_MANY_CONFIGS, 4, { resources });
    expect([results.length, results[0]!.settings.decode()[0]!.value]).toEqual([names.length, '1000']);
  });
});

describe('requests that are sent at once', () => {
  it("share the question for the base's id, which follows those for its offsets", async () => {
    const times = Array.from({ length: 12 }, (_, at) => -1 - (at % 2));
    client.socket.cork();
    const answers = Promise.all(times.map((eu) => offsets({ eu })));
    client.socket.uncork();
    expect((await answers).flat()).toEqual(times.map((time) => 100 + time));
    expect(sent('Metadata').length).toBeLessThan(4);
    expect(broker.requests.at(-1)!.name).toBe('Metadata');
    topics.get('orders')!.id = idOf(8);
    expect(await offsets({ eu: -1 })).toEqual([-TRY_AGAIN]);
  });

  it('keep their order around writes to a view', async () => {
    await metadata(['eu']);
    const writes = [['plain'], ['plain'], ['eu'], ['plain'], ['eu', 'plain'], ['plain']].map((names) => produce(names));
    expect(await Promise.all(writes)).toEqual([[0], [0], [READ_ONLY], [0], [READ_ONLY, 0], [0]]);
  });
});
