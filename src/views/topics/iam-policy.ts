/**
 * Writes the IAM policies that replace `kafka-acls` commands on Amazon MSK (docs/reference/supported-systems.md).
 *
 * Invariants:
 * - Each action comes with those that AWS lists as required for it. For ReadData that is AlterGroup, even for a login
 *   that joins no group.
 * - What Winnow can't know is a placeholder, such as ACCOUNT, never a wildcard. A broker's host name has neither the
 *   account nor the cluster's UUID, and needn't spell the cluster's name as its ARN does.
 */
import { regionOfMskHost } from '../../config/aws-region.js';
import type { BrokerSettings } from '../../config/broker-url.js';
import { GROUP_ACTIONS, TOPIC_ACTIONS, type TopicOperation } from '../../connectors/kafka/rights-kind.js';

type TopicGrant = readonly [topic: string, operations: readonly TopicOperation[]];

/** Lets a role read one topic in the group GROUP. The policy is JSON on one line. */
export function readingPolicy(broker: BrokerSettings, topic: string): string {
  return policyOf(broker, [[topic, ['Describe', 'Read']]]);
}

/** Lets Winnow's role read a base, keep a view's empty topic, and see the lag of the group GROUP. */
export function loginPolicy(broker: BrokerSettings, view: string, base: string): string {
  return policyOf(broker, [
    [base, ['Describe', 'Read', 'DescribeConfigs']],
    [view, ['Describe', 'DescribeConfigs', 'Create', 'Alter']],
  ]);
}

function policyOf(broker: BrokerSettings, topics: readonly TopicGrant[]): string {
  const region = regionOf(broker);
  const allow = (actions: readonly string[], type: string, ...name: string[]): object => ({
    Effect: 'Allow',
    Action: actions,
    Resource: [`arn:${partitionOf(region)}:kafka:${region}:ACCOUNT:${type}/CLUSTER_NAME/CLUSTER_UUID`, ...name].join(
      '/',
    ),
  });
  const onTopic = ([topic, operations]: TopicGrant): object =>
    allow(
      operations.map((operation) => TOPIC_ACTIONS[operation]),
      'topic',
      topic,
    );
  return JSON.stringify({
    Version: '2012-10-17',
    Statement: [
      allow(['kafka-cluster:Connect'], 'cluster'),
      ...topics.map(onTopic),
      allow([GROUP_ACTIONS.Describe, GROUP_ACTIONS.Read], 'group', 'GROUP'),
    ],
  });
}

function regionOf({ login, addresses }: BrokerSettings): string {
  if (login?.mechanism === 'aws-iam') return login.region;
  return addresses.flatMap(({ host }) => regionOfMskHost(host) ?? [])[0] ?? 'REGION';
}

function partitionOf(region: string): string {
  if (region.startsWith('cn-')) return 'aws-cn';
  return region.startsWith('us-gov-') ? 'aws-us-gov' : 'aws';
}
