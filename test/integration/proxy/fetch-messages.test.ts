/** The layouts of Fetch and ShareFetch against Kafka's definitions, and what damaged messages do. */
import { describe, expect, it } from 'vitest';
import { BrokenMessage } from '../../../src/connectors/kafka/protocol/message-reader.js';
import { REQUEST_ITEMS_MAX } from '../../../src/core/limits/broker-limits.js';
import { readFetchRequest } from '../../../src/views/proxy/fetch-messages.js';
import { REWRITES } from '../../views/proxy/fetch/rewrites.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';
import { Definition, type Message } from './definitions.js';

const FETCH_VERSIONS = Array.from({ length: 15 }, (_, index) => 4 + index);
const CONSUMER = { ReplicaId: -1, ReplicaState: undefined };
const NO_SESSION = { SessionId: 0, SessionEpoch: -1, ForgottenTopicsData: [] };

describe.each(Object.entries(REWRITES))('%s', FUZZ_SUITE, (name, rewrite) => {
  const isShared = name.startsWith('Share');
  const versions = (isShared ? [1, 2] : FETCH_VERSIONS).map((one) => [one, new Definition(name, one)] as const);
  const random = new Seeded(fuzzSeed(19));

  it('keeps every field but the fetch session, in every version', () => {
    for (const [version, definition] of versions) {
      for (let round = 0; round < fuzzScale(40, 2000); round++) {
        const message = { ...definition.random(random), ...CONSUMER };
        const expected = definition.encode(isShared ? message : { ...message, ...NO_SESSION });
        expect(Buffer.concat(rewrite(definition.encode(message), version)).toString('hex')).toBe(
          expected.toString('hex'),
        );
      }
    }
  });

  it('is refused if it is cut, and read or refused if bytes are changed', () => {
    const outcomes = new Set<string>();
    for (let round = 0; round < fuzzScale(2000, 200_000); round++) {
      const [version, definition] = random.pick(versions);
      const body = definition.encode({ ...definition.random(random), ...CONSUMER });
      expect(() => rewrite(body.subarray(0, random.below(body.length)), version)).toThrow(BrokenMessage);
      for (let changes = 0; changes < 4; changes++) {
        const at = random.below(Math.min(body.length, random.pick([150, Infinity])));
        body.fill(
          random.pick([0, 0x7f, 0x80, 0xff, random.below(256)]),
          at,
          Math.min(at + 1 + random.below(5), body.length),
        );
        try {
          rewrite(body, version);
          outcomes.add('read');
        } catch (thrown) {
          outcomes.add(thrown instanceof BrokenMessage ? 'refused' : `${String(thrown)}: ${body.toString('hex')}`);
        }
      }
    }
    expect(outcomes).toEqual(new Set(['read', 'refused']));
  });
});

const partitions = (count: number) => Array.from({ length: count }, (_, Partition) => ({ Partition }));

it.each<[string, number, Message]>([
  ['replica 2', 14, { ReplicaId: 2 }],
  ['replica -2', 4, { ReplicaId: -2 }],
  ['replica 0', 15, { ReplicaState: { ReplicaId: 0 } }],
  ['listed twice', 11, { Topics: [1, 2].map((count) => ({ Topic: 't', Partitions: partitions(count) })) }],
  ['250 characters', 12, { Topics: [{ Topic: 't'.repeat(250) }] }],
  ['too many', 11, { ForgottenTopicsData: [{ Partitions: Array.from({ length: REQUEST_ITEMS_MAX }) }] }],
])('a request is refused with "%s"', (words, version, message) => {
  expect(() => readFetchRequest(new Definition('FetchRequest', version).encode(message), version)).toThrow(words);
});
