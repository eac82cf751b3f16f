/**
 * The error codes that the listener puts in replies to fetches.
 *
 * None of them means "try again later", because clients have no such code in common. kafkajs discards a whole reply for
 * an error in one partition, and `@platformatic/kafka` ends its stream after a few retries. So a partition that has to
 * wait gets no error and no records.
 */
export const KAFKA_ERRORS = {
  none: 0,
  /** No client expects this from a fetch, so each hands it to the application. */
  invalidGroupId: 24,
  /** The client sends a full request. */
  fetchSessionIdNotFound: 70,
  /** The client asks for metadata, which tells the listener the topic's name. */
  unknownTopicId: 100,
  /** The client opens a new session. */
  shareSessionNotFound: 122,
} as const;
