/** Which kind of rights a broker's URL stands for, and the policies that follow from it. */
import { expect, it } from 'vitest';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { principalOf, rightsKindOf } from '../../../src/connectors/kafka/rights-kind.js';
import { readingPolicy } from '../../../src/views/topics/iam-policy.js';

const TOKEN = 'sasl=oauthbearer&token_file=/token';
const brokerAt = (rest: string) => readBrokerUrl(`kafkas://${rest}`) as BrokerSettings;

it.each([
  ['tunnel:1234?sasl=aws-iam&region=eu-west-1', 'iam'],
  [`boot-ab12.c1.kafka-serverless.us-east-1.amazonaws.com:443?${TOKEN}`, 'iam'],
  [`tunnel:9098?${TOKEN}`, 'acls'],
  [`tunnel:9198?${TOKEN}`, 'acls'],
  [`tunnel:9093?${TOKEN}`, 'acls'],
  ['me:secret@tunnel:9098?sasl=plain', 'acls'],
  ['b-1.shop.a1.c2.kafka.eu-west-1.amazonaws.com:9094', 'msk'],
  ['ec2-1-2-3-4.eu-west-1.compute.amazonaws.com:9092', 'acls'],
  [`tunnel?${TOKEN}&extensions=logicalCluster=lkc-1`, 'confluent'],
  ['confluent.cloud.example', 'acls'],
  ['$ConnectionString:secret@tunnel?sasl=plain', 'azure'],
])('%s has rights of the kind %s', (rest, kind) => {
  expect(rightsKindOf(brokerAt(rest))).toBe(kind);
});

it("takes a user for the principal, but not Confluent Cloud's API key", () => {
  expect(principalOf(brokerAt('me:secret@one?sasl=plain'))).toBe('User:me');
  expect(principalOf(brokerAt('KEY:secret@pkc-1.eu-west-1.aws.confluent.cloud?sasl=plain'))).toBeUndefined();
});

it.each([
  ['b-1.shop.a1.c2.kafka.cn-north-1.amazonaws.com.cn:9098?sasl=aws-iam', 'aws-cn:kafka:cn-north-1'],
  [`b-1.shop.a1.c2.kafka.us-gov-west-1.amazonaws.com:9098?${TOKEN}`, 'aws-us-gov:kafka:us-gov-west-1'],
  ['tunnel:9098?sasl=aws-iam&region=eu-west-1', 'aws:kafka:eu-west-1'],
])('a policy for %s names resources in %s', (rest, place) => {
  expect(readingPolicy(brokerAt(rest), 'eu')).toContain(`"arn:${place}:ACCOUNT:topic/CLUSTER_NAME/CLUSTER_UUID/eu"`);
});
