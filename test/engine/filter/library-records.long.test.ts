/**
 * Records that the usual libraries for Node write from random texts and values are read as those libraries read them
 * back, by the reference evaluator and by every engine.
 *
 * The libraries write half an emoji in two ways: as U+FFFD, or as three invalid bytes. They read those bytes back as one
 * U+FFFD, as three, or as the half again. Winnow follows `TextDecoder`, which gives three. So a text that is read back is
 * compared with a run of these counted as one, and the exact text comes from `TextDecoder`.
 */
import avsc from 'avsc';
import { Encoder } from 'cbor-x';
import { Packr } from 'msgpackr';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import type { FilterOptions } from '../../../src/engine/filter/dialect/compiled-filter.js';
import { loweredIn } from '../../support/filter/languages.js';
import { agreedIn, avroRecord, candidatesIn } from '../../support/filter/mixed-topic.js';
import { avroSource } from '../../support/filter/schema-verdicts.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';

interface Chat {
  readonly text: string;
  readonly count: number;
  readonly level: number;
  readonly seen: boolean;
  readonly tags: readonly string[];
  readonly votes: Readonly<Record<string, number>>;
}

const AVRO = avroRecord('Chat', {
  text: 'string',
  count: 'int',
  level: 'double',
  seen: 'boolean',
  tags: { type: 'array', items: 'string' },
  votes: { type: 'map', values: 'int' },
});
const PROTO = `syntax = "proto2"; message Chat {
  required string text = 1; required sint32 count = 2; required double level = 3; required bool seen = 4;
  repeated string tags = 5; map<string, int32> votes = 6; }`;
const WORLD = {
  registry: new Map<number, SchemaSource>([
    [1, avroSource(AVRO)],
    [2, { kind: 'proto_text', text: PROTO, messageType: '' }],
  ]),
};

interface Library {
  readonly name: string;
  readonly options?: Partial<FilterOptions>;
  /** What stands before and after the library's bytes, in hex. */
  readonly before?: string;
  readonly after?: string;
  write(chat: Chat): Uint8Array;
  read(bytes: Buffer): Chat;
}

const avroType = avsc.Type.forSchema(AVRO as avsc.Schema);
const AVSC = {
  write: (chat: Chat) => avroType.toBuffer(chat),
  read: (bytes: Buffer) => avroType.fromBuffer(bytes) as Chat,
};
const protoType = protobuf.parse(PROTO).root.lookupType('Chat');
const PROTOBUFJS = {
  write: (chat: Chat) => protoType.encode(chat).finish(),
  read: (bytes: Buffer) => protoType.decode(bytes) as unknown as Chat,
};
const cbor = new Encoder({ useRecords: false });
const packr = new Packr({ useRecords: false });

const LIBRARIES: readonly Library[] = [
  { name: 'avsc', before: '0000000001', ...AVSC },
  { name: 'avsc, into a larger buffer', before: '0000000001', after: '000000', ...AVSC },
  { name: 'protobufjs', before: '000000000200', ...PROTOBUFJS },
  { name: 'protobufjs, without message indexes', before: '0000000002', ...PROTOBUFJS },
  {
    name: 'cbor-x',
    options: { codec: 'cbor' },
    write: (chat) => cbor.encode(chat),
    read: (bytes) => cbor.decode(bytes) as Chat,
  },
  {
    name: 'msgpackr',
    options: { codec: 'msgpack' },
    write: (chat) => packr.pack(chat),
    read: (bytes) => packr.unpack(bytes) as Chat,
  },
];

/** A text that is cut at any UTF-16 unit. The libraries write short and long texts with different code. */
function randomText(random: Seeded): string {
  const pieces = Array.from({ length: random.pick([1, 3, 8, 50]) }, () =>
    random.pick(['a', 'Z ', 'é', '語', '🙂', '🚚', '\n']),
  );
  const whole = pieces.join('');
  return whole.slice(random.chance(0.2) ? 1 : 0, 1 + random.below(whole.length));
}

function randomChat(random: Seeded): Chat {
  return {
    text: randomText(random),
    count: random.below(2 ** 31) - 2 ** 30,
    level: random.pick([Infinity, -Infinity, 0, 1e300, random.below(1e6) / 7]),
    seen: random.chance(0.5),
    tags: Array.from({ length: random.below(3) }, () => randomText(random)),
    votes: { [randomText(random)]: random.below(100) },
  };
}

const HALF_OR_REPLACED = /[\p{Cs}\uFFFD]+/gu;
const blurred = (text: string): string => text.replaceAll(HALF_OR_REPLACED, '\uFFFD');

/** Returns what `TextDecoder` makes of the bytes that the payload has for `written`, which was read back as `readBack`. */
function textIn(payload: Buffer, written: string, readBack: string): string {
  const repaired = written.replaceAll(/\p{Cs}/gu, '\uFFFD');
  const asThreeBytes = written.replaceAll(/\p{Cs}/gu, '\uFFFD'.repeat(3));
  const halves = Array.from(written, (letter) => {
    const unit = letter.charCodeAt(0);
    const isHalf = /\p{Cs}/u.test(letter);
    return isHalf ? Buffer.of(0xed, 0x80 | ((unit >> 6) & 0x3f), 0x80 | (unit & 0x3f)) : Buffer.from(letter);
  });
  expect(blurred(readBack)).toBe(blurred(written));
  return payload.includes(Buffer.concat(halves)) ? asThreeBytes : repaired;
}

describe.each(LIBRARIES)('random records of $name', FUZZ_SUITE, ({ options, before = '', after = '', write, read }) => {
  it('have the values that the library reads back', () => {
    const random = new Seeded(fuzzSeed(11));
    let cutTexts = 0;
    for (let round = 0; round < fuzzScale(60); round++) {
      const chats = Array.from({ length: 8 }, () => randomChat(random));
      const payloads = chats.map((chat) => Buffer.from(write(chat)));
      const filters = chats.map((chat, at) => {
        const payload = payloads[at]!;
        const { text, count, level, seen, tags, votes } = read(payload);
        const literal = (written: string, readBack: string): string =>
          JSON.stringify(textIn(payload, written, readBack));
        const [key, vote] = Object.entries(votes)[0]!;
        const tests = [
          `text == ${literal(chat.text, text)} && search(${literal(chat.text, text)})`,
          `count == ${count} && seen == ${seen} && size(tags) == ${tags.length}`,
          Number.isFinite(level) ? `level == ${level.toExponential()}` : level > 0 ? 'level > 1e308' : 'level < -1e308',
          `votes[${literal(Object.keys(chat.votes)[0]!, key)}] == ${vote}`,
          ...tags.map((tag, index) => `tags[${index}] == ${literal(chat.tags[index]!, tag)}`),
        ];
        return loweredIn('cel', tests.join(' && '), options);
      });
      const records = payloads.map((payload) => ({ payload: before + payload.toString('hex') + after }));
      const { verdicts } = agreedIn(WORLD, filters, records);
      expect(verdicts).toEqual(
        chats.map((_, record) => chats.map((__, filter) => (record === filter ? 'selected' : 'rejected'))),
      );
      // This throws if the index of equalities changes a verdict.
      candidatesIn(WORLD, filters, records);
      cutTexts += chats.filter(({ text }) => /\p{Cs}/u.test(text)).length;
    }
    expect(cutTexts).toBeGreaterThan(0);
  });
});
