/** How long one connection trusts the broker's word on what it may read, and what counts as a yes. */
import { expect, test } from 'vitest';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { OPERATIONS } from '../../../src/connectors/kafka/protocol/operations.js';
import { Rights } from '../../../src/views/proxy/rights.js';
import type { RequestTopics, TopicMetadata } from '../../../src/views/proxy/topic-ids.js';

/** The manual promises that a revocation holds after a second. */
const TRUSTED_MS = 1000;

const READ = { error: KAFKA_ERRORS.none, operations: 1 << OPERATIONS.indexOf('Read') };
const DESCRIBE = { error: KAFKA_ERRORS.none, operations: 1 << OPERATIONS.indexOf('Describe') };

/** A connection, with a clock and a broker that the test controls. */
class Connection {
  nowMs = 0;
  /** What the broker says about every topic, or undefined if it leaves them out of its reply. */
  answer: Pick<TopicMetadata, 'error' | 'operations'> | undefined = READ;
  delayMs = 0;
  readonly rights = new Rights({ nowMs: () => this.nowMs });

  async rightOn(name: string): Promise<string | undefined> {
    const ask: RequestTopics = async (topics) => {
      this.nowMs += this.delayMs;
      return this.answer === undefined ? [] : topics!.map((topic) => ({ ...topic, ...this.answer }) as TopicMetadata);
    };
    return (await this.rights.toRead([name], ask)).get(name);
  }
}

/** Returns a connection that was granted `orders` at time 0. The broker has revoked that since. */
async function revoked(delayMs = 0): Promise<Connection> {
  const connection = Object.assign(new Connection(), { delayMs });
  expect(await connection.rightOn('orders')).toBe('granted');
  connection.answer = DESCRIBE;
  return connection;
}

test.each([
  ['Read', READ, 'granted'],
  ['only Describe', DESCRIBE, 'denied'],
  ['no operations', { ...READ, operations: -(2 ** 31) }, 'unreported'],
  ['Read beside an error', { ...READ, error: KAFKA_ERRORS.topicForbidden }, 'denied'],
  ['an unknown topic', { ...READ, error: KAFKA_ERRORS.unknownTopic }, 'no topic'],
  ['nothing about the topic', undefined, 'denied'],
])('a reply with %s decides the right', async (_, answer, right) => {
  expect(await Object.assign(new Connection(), { answer }).rightOn('orders')).toBe(right);
});

test.each([0, 600])('a yes holds for a second from the question, if the answer takes %i ms', async (delayMs) => {
  const connection = await revoked(delayMs);
  connection.nowMs = TRUSTED_MS - 1;
  expect(await connection.rightOn('orders')).toBe('granted');
  connection.nowMs = TRUSTED_MS;
  expect(await connection.rightOn('orders')).toBe('denied');
});

test('a question about another topic neither shares a yes nor makes it last longer', async () => {
  const connection = await revoked();
  connection.nowMs = TRUSTED_MS - 1;
  expect(await connection.rightOn('payments')).toBe('denied');
  connection.nowMs = TRUSTED_MS;
  expect(await connection.rightOn('orders')).toBe('denied');
});

test('a yes ends when its login expires', async () => {
  const connection = await revoked();
  connection.rights.noteLogin(0, 300);
  connection.nowMs = 299;
  expect(await connection.rightOn('orders')).toBe('granted');
  connection.nowMs = 300;
  expect(await connection.rightOn('orders')).toBe('denied');
});

test('a yes ends with the next login', async () => {
  const connection = await revoked();
  connection.rights.forget();
  expect(await connection.rightOn('orders')).toBe('denied');
});
