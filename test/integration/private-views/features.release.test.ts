/** The features that `winnow kafka check` finds on a real broker with ACLs, for logins with many rights and with few. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { topicList } from '../../../src/connectors/kafka/client/requests.js';
import { probeFeatures } from '../../../src/views/topics/cluster-features.js';
import { BASE, loginOf, Stage } from './stage.js';

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.start({ users: ['admin'], settings: ['super.users=User:ANONYMOUS;User:admin'] });
  await stage.write('us', 'eu');
}, 240_000);
afterAll(() => stage.scene.stop());

/** Returns `WORKS DETAIL` for each feature, and checks that the topics are as before. */
async function check(user = 'winnow'): Promise<string[]> {
  const url = `kafka://${user}:${loginOf(user).secret}@${stage.brokerAddress}?sasl=plain`;
  const broker = readBrokerUrl(url) as BrokerSettings;
  const cluster = new Cluster('kafka.broker', broker);
  try {
    const before = await cluster.send(undefined, topicList());
    const { features, warning } = await probeFeatures(cluster, broker, [BASE]);
    expect([warning, await cluster.send(undefined, topicList())]).toEqual([undefined, before]);
    return features.map(({ works, detail = '' }) => `${works} ${detail}`.trim());
  } finally {
    await cluster.close();
  }
}

it('a super user finds every feature, but proves nothing about refusals', async () => {
  expect(await check('admin')).toEqual(['yes', 'yes', 'yes', 'yes', expect.stringMatching(/^yes .*each permission/)]);
});

it("the broker's reports agree with what it lets an ordinary login do, with Read and without", async () => {
  const expected = [expect.stringMatching(/^yes .*wasn't tried/), 'yes', 'yes'];
  await stage.grant('winnow', ['Describe', 'topic', BASE], ['Read', 'topic', BASE]);
  expect((await check()).slice(2)).toEqual(expected);
  await stage.revoke('winnow', ['Read', 'topic', BASE]);
  expect((await check()).slice(2)).toEqual(expected);
});
