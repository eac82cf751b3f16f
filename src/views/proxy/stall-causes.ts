/** What a reader can be waiting for, in words for an operator. */

const SEE_POOL = 'It is used up, as the gauge kafka_memory_held_bytes shows for the pool';

export const STALL_CAUSES = {
  'checking rights': "The broker hasn't answered whether the reader may read this topic.",
  'checking topic': "The broker hasn't answered whether this is still the same topic.",
  'checking offset':
    "The broker hasn't answered Winnow's check of the reader's offset, on its connection to kafka.broker.",
  fetching: "The broker hasn't answered Winnow's fetch of these records, on its connection to kafka.broker.",
  forwarding: "The broker hasn't answered the reader's fetch.",
  'login throttled': 'The broker throttles the principal in kafka.broker. Raise its quota (consumer_byte_rate).',
  'reader throttled':
    'The broker throttles the reader. Its quota (consumer_byte_rate) counts the bytes before filtering.',
  storage: 'The broker has records here, but its answers bring none. Check its tiered storage or object storage.',
  'login failed': 'The principal in kafka.broker has just failed to fetch the base, and will try again.',
  catalog: "The broker has answered, but the catalog hasn't confirmed the reader's filter yet.",
  filtering: 'The records are fetched, and wait for a worker to filter them. Check the gauge workers for overload.',
  'batch memory': `The fetch of these records waits for kafka.cache_max. ${SEE_POOL} batches.`,
  'result memory': `The filtering of these records waits for kafka.cache_max. ${SEE_POOL} results.`,
  'reply memory': `The broker's reply waits for kafka.buffer_max. ${SEE_POOL} replies.`,
  'filtered memory': `The filtering of these records waits for kafka.buffer_max. ${SEE_POOL} filtered.`,
  unlisted: "kafka.private_bases lacks this private view's base.",
  unknown:
    "The broker has answered, but Winnow hasn't passed the records on. It may be overloaded: winnow kafka top shows by whom.",
} as const;

export type StallCause = keyof typeof STALL_CAUSES;
