/**
 * Kafka's APIs, as far as Winnow knows them. Its Kafka proxy forwards exactly these versions. It rejects anything else,
 * because an unknown reply could carry unfiltered records or a broker's real address. Requests between brokers and to
 * the controller quorum are left out on purpose.
 *
 * Before you raise a version, read its definition: a test compares this table with Kafka's own.
 */

const NEVER = Infinity;

/** Key, name, oldest version, newest version, first flexible version. */
const ROWS = [
  [0, 'Produce', 0, 13, 9],
  [1, 'Fetch', 4, 18, 12],
  [2, 'ListOffsets', 0, 11, 6],
  [3, 'Metadata', 0, 13, 9],
  [8, 'OffsetCommit', 0, 10, 8],
  [9, 'OffsetFetch', 0, 10, 6],
  [10, 'FindCoordinator', 0, 6, 3],
  [11, 'JoinGroup', 0, 9, 6],
  [12, 'Heartbeat', 0, 4, 4],
  [13, 'LeaveGroup', 0, 5, 4],
  [14, 'SyncGroup', 0, 5, 4],
  [15, 'DescribeGroups', 0, 6, 5],
  [16, 'ListGroups', 0, 5, 3],
  [17, 'SaslHandshake', 0, 1, NEVER],
  [18, 'ApiVersions', 0, 5, 3],
  [19, 'CreateTopics', 0, 7, 5],
  [20, 'DeleteTopics', 0, 6, 4],
  [21, 'DeleteRecords', 0, 2, 2],
  [22, 'InitProducerId', 0, 5, 2],
  [23, 'OffsetForLeaderEpoch', 0, 4, 4],
  [24, 'AddPartitionsToTxn', 0, 5, 3],
  [25, 'AddOffsetsToTxn', 0, 4, 3],
  [26, 'EndTxn', 0, 5, 3],
  [28, 'TxnOffsetCommit', 0, 6, 3],
  [29, 'DescribeAcls', 0, 3, 2],
  [30, 'CreateAcls', 0, 3, 2],
  [31, 'DeleteAcls', 0, 3, 2],
  [32, 'DescribeConfigs', 0, 4, 4],
  [33, 'AlterConfigs', 0, 2, 2],
  [34, 'AlterReplicaLogDirs', 0, 2, 2],
  [35, 'DescribeLogDirs', 0, 5, 2],
  [36, 'SaslAuthenticate', 0, 2, 2],
  [37, 'CreatePartitions', 0, 3, 2],
  [38, 'CreateDelegationToken', 0, 3, 2],
  [39, 'RenewDelegationToken', 0, 2, 2],
  [40, 'ExpireDelegationToken', 0, 2, 2],
  [41, 'DescribeDelegationToken', 0, 3, 2],
  [42, 'DeleteGroups', 0, 3, 2],
  [43, 'ElectLeaders', 0, 2, 2],
  [44, 'IncrementalAlterConfigs', 0, 1, 1],
  [45, 'AlterPartitionReassignments', 0, 1, 0],
  [46, 'ListPartitionReassignments', 0, 0, 0],
  [47, 'OffsetDelete', 0, 0, NEVER],
  [48, 'DescribeClientQuotas', 0, 1, 1],
  [49, 'AlterClientQuotas', 0, 1, 1],
  [50, 'DescribeUserScramCredentials', 0, 0, 0],
  [51, 'AlterUserScramCredentials', 0, 0, 0],
  [60, 'DescribeCluster', 0, 2, 0],
  [61, 'DescribeProducers', 0, 0, 0],
  [65, 'DescribeTransactions', 0, 0, 0],
  [66, 'ListTransactions', 0, 2, 0],
  [68, 'ConsumerGroupHeartbeat', 0, 1, 0],
  [69, 'ConsumerGroupDescribe', 0, 1, 0],
  [71, 'GetTelemetrySubscriptions', 0, 0, 0],
  [72, 'PushTelemetry', 0, 0, 0],
  [74, 'ListConfigResources', 0, 1, 0],
  [75, 'DescribeTopicPartitions', 0, 0, 0],
  [76, 'ShareGroupHeartbeat', 1, 1, 0],
  [77, 'ShareGroupDescribe', 1, 1, 0],
  [78, 'ShareFetch', 1, 2, 0],
  [79, 'ShareAcknowledge', 1, 2, 0],
  [88, 'StreamsGroupHeartbeat', 0, 1, 0],
  [89, 'StreamsGroupDescribe', 0, 1, 0],
  [90, 'DescribeShareGroupOffsets', 0, 1, 0],
  [91, 'AlterShareGroupOffsets', 0, 0, 0],
  [92, 'DeleteShareGroupOffsets', 0, 0, 0],
  [93, 'StreamsGroupTopologyDescriptionUpdate', 0, 0, 0],
] as const;

export type ApiName = (typeof ROWS)[number][1];

export interface Api {
  readonly key: number;
  readonly name: ApiName;
  readonly oldest: number;
  readonly newest: number;
  readonly flexibleFrom: number;
}

export const APIS_BY_KEY: ReadonlyMap<number, Api> = new Map(
  ROWS.map(([key, name, oldest, newest, flexibleFrom]) => [key, { key, name, oldest, newest, flexibleFrom }]),
);

export const APIS = Object.fromEntries([...APIS_BY_KEY.values()].map((api) => [api.name, api])) as Record<ApiName, Api>;

/** The only requests that a broker answers before a client has logged in. */
export const LOGIN_APIS: ReadonlySet<ApiName> = new Set(['ApiVersions', 'SaslHandshake', 'SaslAuthenticate']);

/** The versions of the headers. A reply to ApiVersions has the old one, so that any client can read it. */
export function headerVersions({ name, flexibleFrom }: Api, version: number): { request: number; reply: number } {
  return version < flexibleFrom ? { request: 1, reply: 0 } : { request: 2, reply: name === 'ApiVersions' ? 0 : 1 };
}
