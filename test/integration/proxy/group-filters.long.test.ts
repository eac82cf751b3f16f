/** A group's filter reaches only that group, and the group keeps it (docs/guides/filter-a-group.md). */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { winnow } from '../../support/command.js';
import type { Consumer } from '../../support/consumers/driver.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { eventually, FILTER, isWanted, Scene, type Topic } from './scene.js';

let scene: Scene;

beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  await scene.listen({ WINNOW_KAFKA_CLIENTS: 'backup=*' });
}, 240_000);
afterEach(() => scene.closeConsumers());
afterAll(() => scene.stop());

async function filledTopic(): Promise<Topic> {
  const topic = await scene.topic();
  await scene.write(topic, '.x..x');
  return topic;
}

async function outputOf(...words: string[]): Promise<string> {
  const { out, error } = await winnow([...words, '--address', scene.httpAddress]);
  return out + error;
}

async function expectMatches(consumer: Consumer, topic: Topic): Promise<void> {
  await scene.expectReceived([consumer], (await scene.log(topic)).records.filter(isWanted));
}

describe('a default client id', { timeout: 180_000 }, () => {
  it('makes a filtered group wait and say why, and loses none of its matches', async () => {
    const topic = await filledTopic();
    const group = await scene.group(topic, 'default');
    const waiting = scene.open('kafkajs', topic, { group, clientId: 'kafkajs' });
    await eventually(async () => {
      expect(await outputOf('group', 'show', 'kafka', topic.name, group)).toContain('default client id');
    });
    expect(await outputOf('kafka', 'check')).toContain(
      `"kafkajs" waits for ${topic.name}, because its library's default`,
    );
    expect(scene.storyOf([])).toContain('client.id of its own');
    expect(waiting.records).toEqual([]);
    await scene.closeConsumers();
    await expectMatches(scene.open('kafkajs', topic, { group }), topic);
  });

  it("doesn't hold back groups without a filter, nor the readers of a view", async () => {
    const topic = await filledTopic();
    await scene.group(topic, 'absent');
    const open = (read: Topic, group: string): Consumer =>
      scene.open('librdkafka', read, { group: `${topic.name}-${group}`, clientId: 'rdkafka' });
    const [one, two, ofView] = [open(topic, 'one'), open(topic, 'two'), open(await scene.view(topic), 'view')];
    for (const consumer of [one, two]) await scene.expectReceived([consumer], (await scene.log(topic)).records);
    await expectMatches(ofView, topic);
  });
});

describe('a group keeps its filter', { timeout: 180_000 }, () => {
  it('if kafka.clients gives its client id every record', async () => {
    const topic = await filledTopic();
    const group = await scene.group(topic, 'listed');
    await expectMatches(scene.open('librdkafka', topic, { group, clientId: 'backup' }), topic);
  });

  it('if somebody creates it again with another generation', async () => {
    const topic = await filledTopic();
    const group = await scene.group(topic, 'again');
    expect(await outputOf('group', 'create', 'kafka', topic.name, group, '--generation', 'two')).toContain(
      'would get every record',
    );
    await expectMatches(scene.open('librdkafka', topic, { group }), topic);
  });

  it('if its topic is deleted and created again', async () => {
    const topic = await filledTopic();
    const group = await scene.group(topic, 'recreated');
    await expectMatches(scene.open('librdkafka', topic, { group }), topic);
    await scene.closeConsumers();
    await scene.official.deleteTopic(topic.name);
    await eventually(() => scene.official.createTopic(topic.name, {}, 1));
    await scene.log(topic);
    await scene.write(topic, 'x..x.x');
    await expectMatches(scene.open('librdkafka', topic, { group }), topic);
  });

  it('or waits for it, if the catalog goes back to a time before the filter', async () => {
    const topic = await filledTopic();
    const group = await scene.group(topic, 'lost');
    const consumer = scene.open('librdkafka', topic, { group });
    await expectMatches(consumer, topic);
    const catalog = new DatabaseSync(join(scene.folder, 'catalog.db'), { timeout: 10_000 });
    catalog.exec(`BEGIN IMMEDIATE;
      UPDATE group_identities SET filter_id = NULL, revision = NULL, digest = NULL, bound_at_micros = NULL,
        changed_at = changed_at - 1 WHERE group_name = '${group}';
      UPDATE catalog_state SET catalog_position = catalog_position - 1;
      COMMIT`);
    catalog.close();
    await scene.write(topic, '..x');
    await eventually(() => expect(scene.storyOf([])).toContain("has lost the group's filter"));
    await scene.winnow.stream('kafka').topic(topic.name).consumerGroup(group).create({ filter: FILTER });
    await expectMatches(consumer, topic);
  });
});
