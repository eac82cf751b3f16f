/** The section on managed Kafka has URLs that Winnow accepts and recognises, and the policies that it prints. */
import { expect, it } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../src/config/broker-url.js';
import { rightsKindOf } from '../../src/connectors/kafka/rights-kind.js';
import { loginPolicy, readingPolicy } from '../../src/views/topics/iam-policy.js';
import { blocksOf } from './pages.js';

const blocks = blocksOf('docs/reference/supported-systems.md');
const textsIn = (wanted: string) => blocks.filter(({ language }) => language === wanted).map(({ text }) => text);
const brokers = textsIn('text').flatMap((text) => text.trim().split('\n').map(readBrokerUrl));

it('has URLs that are valid, and that lead to the advice for their cloud', () => {
  expect(brokers.map((one) => ('fault' in one ? one.fault : `${rightsKindOf(one)} ${one.login?.mechanism}`))).toEqual([
    'iam aws-iam',
    'msk scram-sha-512',
    'confluent plain',
    'confluent oauthbearer',
    'acls plain',
    'acls oauthbearer',
    'azure plain',
    'azure oauthbearer',
    'azure oauthbearer',
  ]);
});

it('has the policies that Winnow prints for its first URL', () => {
  const broker = brokers[0] as BrokerSettings;
  const printed = [loginPolicy(broker, 'eu-orders', 'orders'), readingPolicy(broker, 'eu-orders')];
  expect(textsIn('json').map((text) => JSON.stringify(JSON.parse(text)))).toEqual(printed);
});
