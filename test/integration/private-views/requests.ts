/**
 * One row for each request that the proxy knows, which names a topic wherever that request can. A message has the
 * fields of all its versions, and each version takes its own.
 */
import { randomUUID } from 'node:crypto';
import type { ApiName } from '../../../src/connectors/kafka/protocol/apis.js';
import type { Message } from '../proxy/definitions.js';
import { fetchOf, type NamedTopic, TOPIC_AUTHORIZATION_FAILED } from './stage.js';

/** Without `needs` or `refusal`, a request must get the errors that the broker itself gives to that user. */
export interface Row {
  /** The right on a private view that it needs. */
  readonly needs?: 'Describe' | 'Read';
  /** The error for every user, if no view takes this request. */
  readonly refusal?: number;
  readonly messages: readonly Message[];
  /** Asks for all topics, and so shows the base to a user who may describe it. */
  readonly listing?: Message;
}

const INVALID_TOPIC = 17;
const TOPIC = 2;
const ANY = 1;
/** Latest, earliest, and a time. */
const TIMESTAMPS = [-1, -2, 0];
/** A consumer, Kafka's "debugging" consumer, and a broker. */
const REPLICA_IDS = [-1, -2, 1];

function passing(...messages: Message[]): Row {
  return { messages };
}

/** A request that would change a group's members or a transaction gets a new one with each call. */
export function requestsFor(topic: NamedTopic, version: number): Record<ApiName, Row> {
  const { name, id } = topic;
  const named = { Name: name, Topic: name, TopicName: name, TopicId: id };
  /** Partition 0 as a structure, and as a number. */
  const Topics = [{ ...named, Partitions: [{}] }];
  const numbered = [{ ...named, Partitions: [0], PartitionIndexes: [0] }];
  const Resources = [{ ResourceType: TOPIC, ResourceName: name, ConfigurationKeys: null }];
  const GroupId = `readers-of-${id.slice(0, 8)}`;
  const member = { GroupId: randomUUID(), MemberId: 'bWVtYmVyLW9mLWEtZ3JvdQ', RebalanceTimeoutMs: 60_000 };
  const transaction = { TransactionalId: randomUUID(), TransactionTimeoutMs: 60_000 };
  const aclFilter = {
    ResourceTypeFilter: ANY,
    ResourceNameFilter: null,
    PatternTypeFilter: ANY,
    PrincipalFilter: null,
    HostFilter: null,
    Operation: ANY,
    PermissionType: ANY,
  };
  const readForAll = { ResourcePatternType: 3, Principal: 'User:*', Host: '*', Operation: 3, PermissionType: 3 };
  const TimeoutMs = 30_000;
  return {
    Metadata: {
      needs: 'Describe',
      messages: [{ Name: name }, ...(version >= 12 ? [{ Name: null, TopicId: id }] : [])].map((one) => ({
        Topics: [one],
        IncludeTopicAuthorizedOperations: 1,
      })),
      listing: { Topics: version === 0 ? [] : null },
    },
    DescribeTopicPartitions: {
      needs: 'Describe',
      // With a limit, the reply has a cursor with a topic's name.
      messages: [
        { Topics },
        { Topics, ResponsePartitionLimit: 1 },
        { Topics, Cursor: { ...named, PartitionIndex: 1 } },
      ],
      listing: { ResponsePartitionLimit: 1 },
    },
    ListOffsets: {
      needs: 'Describe',
      messages: REPLICA_IDS.flatMap((ReplicaId) =>
        TIMESTAMPS.map((Timestamp) => ({ ReplicaId, TimeoutMs, Topics: [{ ...named, Partitions: [{ Timestamp }] }] })),
      ),
    },
    OffsetForLeaderEpoch: { needs: 'Describe', messages: REPLICA_IDS.map((ReplicaId) => ({ ReplicaId, Topics })) },
    Fetch: {
      needs: 'Read',
      messages: [{}, { IsolationLevel: 1 }, { SessionEpoch: 0 }].map((more) => ({
        ...fetchOf([topic], 0, 10),
        ...more,
      })),
    },

    Produce: {
      refusal: INVALID_TOPIC,
      messages: [{ Acks: 1, TimeoutMs, TopicData: [{ ...named, PartitionData: [{}] }] }],
    },
    AddPartitionsToTxn: {
      // Later versions are for brokers only.
      ...(version <= 3 && { refusal: TOPIC_AUTHORIZATION_FAILED }),
      messages: [
        {
          V3AndBelowTransactionalId: transaction.TransactionalId,
          V3AndBelowTopics: numbered,
          Transactions: [{ ...transaction, Topics: numbered }],
        },
      ],
    },
    DeleteRecords: { refusal: INVALID_TOPIC, messages: [{ Topics, TimeoutMs }] },
    DescribeProducers: { refusal: INVALID_TOPIC, messages: [{ Topics: numbered }] },
    ShareFetch: { refusal: INVALID_TOPIC, messages: [{ ...member, Topics, MaxRecords: 100, BatchSize: 100 }] },

    OffsetCommit: passing({ GroupId, Topics }),
    OffsetFetch: {
      messages: [{ GroupId, Topics: numbered, Groups: [{ GroupId, Topics: numbered }] }],
      listing: { GroupId, Topics: version < 2 ? [] : null, Groups: [{ GroupId, Topics: null }] },
    },
    OffsetDelete: passing({ GroupId, Topics }),
    FindCoordinator: passing({ Key: GroupId, CoordinatorKeys: [GroupId] }),
    JoinGroup: passing({ ...member, MemberId: '', SessionTimeoutMs: 60_000, ProtocolType: 'test', Protocols: [named] }),
    Heartbeat: passing(member),
    LeaveGroup: passing({ ...member, Members: [member] }),
    SyncGroup: passing(member),
    DescribeGroups: passing({ Groups: [GroupId] }),
    ListGroups: passing({}),
    DeleteGroups: passing({ GroupsNames: [member.GroupId] }),
    ConsumerGroupHeartbeat: passing({ ...member, SubscribedTopicNames: [name], TopicPartitions: [] }),
    ConsumerGroupDescribe: passing({ GroupIds: [GroupId] }),
    ShareGroupHeartbeat: passing({ ...member, SubscribedTopicNames: [name] }),
    ShareGroupDescribe: passing({ GroupIds: [GroupId] }),
    ShareAcknowledge: passing({ ...member, ShareSessionEpoch: 1, Topics }),
    DescribeShareGroupOffsets: passing({ Groups: [{ ...member, Topics: numbered }] }),
    AlterShareGroupOffsets: passing({ ...member, Topics }),
    DeleteShareGroupOffsets: passing({ ...member, Topics }),
    StreamsGroupHeartbeat: passing({
      ...member,
      Topology: { Subtopologies: [{ SubtopologyId: '0', SourceTopics: [name] }] },
      ProcessId: 'process',
      ActiveTasks: [],
      StandbyTasks: [],
      WarmupTasks: [],
    }),
    StreamsGroupDescribe: passing({ GroupIds: [GroupId] }),
    StreamsGroupTopologyDescriptionUpdate: passing({
      ...member,
      TopologyDescription: { Subtopologies: [{ Nodes: [{ NodeType: 1, SourceTopics: [name] }] }] },
    }),

    InitProducerId: passing(transaction),
    AddOffsetsToTxn: passing({ ...transaction, GroupId }),
    TxnOffsetCommit: passing({ ...transaction, GroupId, Topics }),
    EndTxn: passing(transaction),
    DescribeTransactions: passing({ TransactionalIds: [transaction.TransactionalId] }),
    ListTransactions: passing({}),

    CreateTopics: passing({ Topics: [{ ...named, NumPartitions: 1, ReplicationFactor: 1 }] }),
    DeleteTopics: passing({ TopicNames: [name], Topics: [{ TopicId: id }], TimeoutMs }),
    CreatePartitions: passing({ Topics: [{ ...named, Count: 3, Assignments: null }], TimeoutMs }),
    DescribeConfigs: passing({ Resources, IncludeSynonyms: 1, IncludeDocumentation: 1 }),
    AlterConfigs: passing({ Resources }),
    IncrementalAlterConfigs: passing({ Resources }),
    ListConfigResources: passing({ ResourceTypes: [TOPIC] }),
    DescribeAcls: passing(aclFilter),
    CreateAcls: passing({ Creations: [{ ...Resources[0], ...readForAll }] }),
    DeleteAcls: passing({ Filters: [aclFilter] }),
    DescribeLogDirs: passing({ Topics: numbered }, { Topics: null }),
    AlterReplicaLogDirs: passing({ Dirs: [{ Path: '/elsewhere', Topics: numbered }] }),
    ElectLeaders: passing({ TopicPartitions: numbered }),
    AlterPartitionReassignments: passing({ Topics, AllowReplicationFactorChange: 1 }),
    ListPartitionReassignments: passing({ Topics: numbered }, {}),
    DescribeCluster: passing({}),
    DescribeClientQuotas: passing({}),
    AlterClientQuotas: passing({ Entries: [{ Entity: [{ EntityType: 'user', EntityName: 'winnow' }] }] }),
    GetTelemetrySubscriptions: passing({}),
    PushTelemetry: passing({}),

    ApiVersions: passing({ ClientSoftwareName: 'test', ClientSoftwareVersion: '1' }),
    SaslHandshake: passing({ Mechanism: 'PLAIN' }),
    SaslAuthenticate: passing({}),
    // Kafka 4.4 never answers if it has to refuse the question for all users.
    DescribeUserScramCredentials: passing({ Users: [{ Name: 'winnow' }] }),
    AlterUserScramCredentials: passing({ Deletions: [{ Name: 'winnow', Mechanism: 2 }] }),
    CreateDelegationToken: passing({ OwnerPrincipalType: 'User', OwnerPrincipalName: 'winnow' }),
    RenewDelegationToken: passing({}),
    ExpireDelegationToken: passing({}),
    DescribeDelegationToken: passing({ Owners: null }),
  };
}
