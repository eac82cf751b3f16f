/** The shortcuts for a Fetch's partitions do what their declarations say. */
import { expect, it } from 'vitest';
import * as partitions from '../../../src/connectors/kafka/protocol/fetch-partitions.js';
import { list, Message, type MessageField } from '../../../src/connectors/kafka/protocol/fields.js';
import { BrokenMessage } from '../../../src/connectors/kafka/protocol/message-reader.js';
import { fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';

const FLEXIBLE_FROM = 12;
const random = new Seeded(fuzzSeed(1));
const int = () => random.pick([-1, 0, 7, 2 ** 31 - 1, -(2 ** 31)]);
const long = () => random.pick([-1n, 0n, 2n ** 32n + 5n, 2n ** 63n - 1n]);
const tags = () => random.pick([[], [], [{ tag: 3, bytes: Buffer.of(1, 2) }]]);

const KINDS = {
  ASKED_PARTITION: {
    index: int,
    leaderEpoch: int,
    offset: long,
    lastFetchedEpoch: int,
    logStart: long,
    bytesMax: int,
    tags,
  },
  FETCHED_PARTITION: {
    index: int,
    error: () => random.pick([0, -1, 74]),
    highWatermark: long,
    lastStableOffset: long,
    logStart: long,
    aborted: () => random.pick([[], [], [{ producerId: long(), firstOffset: 9 }]]),
    preferredReplica: int,
    records: () => Buffer.alloc(random.pick([0, 0, 9, 1100]), 7),
    tags,
  },
};

function outcomeOf(message: Message<unknown>, bytes: Buffer, version: number): unknown {
  try {
    return message.read(bytes, version);
  } catch (thrown) {
    if (thrown instanceof BrokenMessage) return 'broken';
    throw thrown;
  }
}

it.each(['ASKED_PARTITION', 'FETCHED_PARTITION'] as const)(
  '%s is written and read as declared, also if damaged',
  (kind) => {
    const [fast, declared] = [partitions[kind], partitions[`DECLARED_${kind}`]].map(
      (field: MessageField<unknown>) => new Message<unknown>(list(field), FLEXIBLE_FROM, 100),
    );
    const entry = () =>
      Object.fromEntries(
        Object.entries(KINDS[kind]).map(([name, make]) => [name, random.pick([make(), make(), undefined])]),
      );
    for (let count = 0; count < 140; count++) {
      const version = 4 + (count % 14);
      const entries = Array.from({ length: 1 + (count % 9) }, entry);
      const bytes = Buffer.from(declared!.write(entries, version));
      expect(Buffer.from(fast!.write(entries, version)).toString('hex')).toBe(bytes.toString('hex'));
      const changed = Buffer.from(bytes).fill(
        random.pick([0, 1, 0xff]),
        count % bytes.length,
        (count % bytes.length) + 1,
      );
      for (const one of [bytes, changed, bytes.subarray(0, count % bytes.length)])
        expect(JSON.stringify(outcomeOf(fast!, one, version), asText)).toBe(
          JSON.stringify(outcomeOf(declared!, one, version), asText),
        );
    }
  },
);

function asText(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? `${value}n` : value;
}
