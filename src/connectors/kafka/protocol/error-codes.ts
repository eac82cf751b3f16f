/** The error codes of Kafka that Winnow reads or sends. */
export const KAFKA_ERRORS = {
  unknownServerError: -1,
  none: 0,
  offsetOutOfRange: 1,
  unknownTopic: 3,
  leaderNotAvailable: 5,
  notLeader: 6,
  timedOut: 7,
  coordinatorLoading: 14,
  invalidTopic: 17,
  illegalGeneration: 22,
  /** No client expects this from a fetch, so each hands it to the application. */
  invalidGroupId: 24,
  unknownMember: 25,
  rebalancing: 27,
  topicForbidden: 29,
  groupForbidden: 30,
  clusterForbidden: 31,
  illegalSaslState: 34,
  unsupportedVersion: 35,
  topicExists: 36,
  /** From CreatePartitions: the topic already has that many partitions. */
  invalidPartitions: 37,
  notController: 41,
  policyViolation: 44,
  /** The broker has no authorizer. */
  securityDisabled: 54,
  notAttempted: 55,
  wrongPassword: 58,
  groupNotFound: 69,
  /** The client then sends a full request. */
  fetchSessionIdNotFound: 70,
  olderLeaderEpoch: 74,
  newerLeaderEpoch: 75,
  unsupportedCompression: 76,
  /** A transaction's commit is pending. */
  unstableCommit: 88,
  /** The client then requests metadata, from which Winnow's proxy learns the topic's name. */
  unknownTopicId: 100,
  /** The client then opens a new session. */
  shareSessionNotFound: 122,
} as const;
