/** Real consumers read through the proxy while it or the broker crashes, with logins, and from two brokers. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { type Consumer, LIBRARIES, type Library } from '../../support/consumers/driver.js';
import { testSuite } from '../../support/fuzz-mode.js';
import { KAFKA_PASSWORD, KAFKA_USER } from '../../support/kafka/kafka-broker-security.js';
import { KAFKA_VERSIONS } from '../../support/kafka/kafka-broker.js';
import { eventually, isWanted, type Reading, receivedBy, Scene, type Topic } from './scene.js';

interface Member {
  readonly group: string;
  readonly consumer: Consumer;
  readonly isSharing?: boolean;
}

const [NEWEST, ...OLDER] = KAFKA_VERSIONS;

describe.each(testSuite === 'nightly' ? OLDER : [NEWEST])('Kafka %s', { timeout: 240_000 }, (version) => {
  let scene: Scene;

  beforeAll(async () => {
    scene = await Scene.start({ version, isSecured: true });
    await scene.official.createUser(KAFKA_USER, KAFKA_PASSWORD);
  }, 240_000);
  afterEach(() => scene.closeConsumers());
  afterAll(() => scene.stop());

  /** Starts a group for each library, and for each group protocol that it and the broker have. */
  function openAll(topic: Topic, reading: Reading = {}): Promise<Member[]> {
    const open = async (library: Library, protocol: 'classic' | 'consumer'): Promise<Member> => {
      const group = await scene.group(topic, `${library}-${protocol}`);
      return { group, consumer: scene.open(library, topic, { group, protocol, ...reading }) };
    };
    const modern = version === '3.9.2' ? [] : [open('java', 'consumer'), open('librdkafka', 'consumer')];
    return Promise.all([...LIBRARIES.map((library) => open(library, 'classic')), ...modern]);
  }

  /** A crash may cost a commit, so a match may come twice. None may be missing, and nothing else may come. */
  async function expectDelivered(topic: Topic, members: readonly Member[]): Promise<void> {
    const log = await scene.log(topic);
    for (const { consumer, isSharing } of members) {
      await eventually(() => {
        const received = receivedBy([consumer]);
        // A share group keeps no order.
        if (isSharing) received.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
        const distinct = new Map(received.map((record) => [JSON.stringify(record), record]));
        expect([...distinct.values()], scene.storyOf([consumer])).toEqual(log.records.filter(isWanted));
      });
    }
  }

  async function expectCaughtUp(topic: Topic, members: readonly Member[]): Promise<void> {
    await expectDelivered(topic, members);
    const { ends } = await scene.log(topic);
    for (const { group, isSharing } of members) {
      await (isSharing ? scene.expectAcknowledged(group, topic) : scene.expectCommitted(group, ends));
    }
    expect(members.flatMap(({ consumer }) => consumer.records).filter((record) => !isWanted(record))).toEqual([]);
  }

  async function startReading(): Promise<{ topic: Topic; members: Member[] }> {
    await scene.listen();
    const topic = await scene.topic(2);
    await scene.write(topic, '.x..');
    const members = await openAll(topic, { partitionBytesMax: 5000 });
    if (version !== '3.9.2') {
      const group = await scene.shareGroup(topic);
      members.push({ group, consumer: scene.open('java', topic, { group, protocol: 'share' }), isSharing: true });
    }
    await expectCaughtUp(topic, members);
    return { topic, members };
  }

  const BACKLOG = `x${'.'.repeat(40)}`.repeat(15);

  it('loses nothing and widens nothing when the proxy is killed under running consumers', async () => {
    const { topic, members } = await startReading();
    // The first kill meets waiting fetches, and the second meets consumers at work.
    for (const pattern of ['', BACKLOG]) {
      await scene.write(topic, pattern);
      await scene.killProxy();
      await scene.write(topic, '..x..x..');
      await scene.listen();
      await expectCaughtUp(topic, members);
    }
  });

  it('loses nothing and widens nothing when the broker is killed', async () => {
    const { topic, members } = await startReading();
    await scene.write(topic, BACKLOG);
    await scene.broker.restart();
    await scene.write(topic, '..x..x..');
    await expectCaughtUp(topic, members);
  });

  describe('with TLS on both sides', () => {
    let topic: Topic;
    let listen: () => Promise<void>;
    let user: { username: string; password: string; ca: string };

    beforeAll(async () => {
      const certificate = scene.certificate();
      const { address, ca } = scene.broker.secure!;
      const settings = { WINNOW_KAFKA_BROKER: `kafkas://${address}?ca=${ca}`, ...certificate.settings };
      listen = () => scene.listen(settings);
      await listen();
      user = { username: KAFKA_USER, password: KAFKA_PASSWORD, ca: certificate.ca };
      topic = await scene.topic(2);
      await scene.write(topic, BACKLOG);
    });

    it.each(['PLAIN', 'SCRAM-SHA-512'] as const)('filters for consumers that log in by %s', async (mechanism) => {
      const log = await scene.log(topic);
      for (const { group, consumer } of await openAll(topic, { login: { ...user, mechanism } })) {
        await scene.expectRead(group, [consumer], log);
      }
    });

    it("shows the broker's refusal of a wrong password", async () => {
      const login = { ...user, mechanism: 'PLAIN', password: 'wrong' } as const;
      for (const { group, consumer } of await openAll(topic, { login, retries: 0 })) {
        await eventually(() => expect(consumer.errors.join(), group).toMatch(/Invalid username or password/));
        expect(consumer.records).toEqual([]);
      }
    });

    it('serves running consumers again after a kill, although it has no login of its own', async () => {
      const members = await openAll(topic, { login: { ...user, mechanism: 'PLAIN' } });
      await expectCaughtUp(topic, members);
      await listen();
      await scene.write(topic, '..x..');
      await expectCaughtUp(topic, members);
    });
  });

  it('keeps filtering when a second broker joins and partitions move between the two', async () => {
    const { topic, members } = await startReading();
    await scene.addBrokers(1);
    for (const leaders of [
      [1, 2],
      [2, 1],
    ]) {
      for (const [partition, node] of leaders.entries())
        await scene.official.move({ topic: topic.name, partition, nodes: [node] });
      await eventually(async () => expect(await scene.official.leaders(topic.name)).toEqual(leaders));
      await scene.log(topic);
      await scene.write(topic, '..x..x..');
      await expectCaughtUp(topic, members);
    }
    await scene.listen();
    await scene.write(topic, '.x.');
    await expectCaughtUp(topic, members);
  });
});
