/** What the notation of messages promises. test/integration/kafka/declarations.test.ts checks the messages themselves. */
import { describe, expect, it } from 'vitest';
import {
  bytes,
  DROPPED,
  int8,
  int16,
  lazy,
  list,
  listStart,
  Message,
  rest,
  string,
  struct,
  tagged,
} from '../../../src/connectors/kafka/protocol/fields.js';

const FLEXIBLE = 2;
const ITEMS_MAX = 4;
const hex = (written: Uint8Array): string => Buffer.from(written).toString('hex');
const bytesOf = (digits: string): Buffer => Buffer.from(digits.replaceAll(' ', ''), 'hex');

describe('a message', () => {
  it('has a field only in its versions, and its default elsewhere', () => {
    const message = new Message(struct({ old: int8('0', 7), name: string('1+', null) }), FLEXIBLE, ITEMS_MAX);
    expect([0, 1, 2].map((version) => hex(message.write({ name: 'é' }, version)))).toEqual([
      '07',
      '0002c3a9',
      '03c3a900',
    ]);
    expect(hex(message.write({}, 1))).toBe('ffff');
    expect(message.read(bytesOf('01'), 0)).toEqual({ old: 1, name: null });
    expect(message.read(bytesOf('01 00'), 2)).toEqual({ old: 7, name: '' });
  });

  it('lets text that is not UTF-8 grow only by what one long string can', () => {
    const message = new Message(list(string()), FLEXIBLE, ITEMS_MAX);
    const longest = [bytesOf('7fff'), Buffer.alloc(0x7fff, 0xff)];
    expect(message.read(Buffer.concat([bytesOf('00000001'), ...longest]), 0)).toEqual(['\ufffd'.repeat(0x7fff)]);
    const more = Buffer.concat([bytesOf('00000002'), ...longest, bytesOf('0001 ff')]);
    expect(() => message.read(more, 0)).toThrow('too much text that is not UTF-8');
    const valid = Array(4).fill('\ufffd'.repeat(10_000));
    expect(message.read(Buffer.from(message.write(valid, 0)), 0)).toEqual(valid);
  });

  it('refuses a tag of more than 32 bits, which would be written as another tag', () => {
    const message = new Message(struct({}), FLEXIBLE, ITEMS_MAX);
    expect(hex(message.write(message.read(bytesOf('01 ffffffff0f 00'), FLEXIBLE), FLEXIBLE))).toBe('01ffffffff0f00');
    expect(() => message.read(bytesOf('01 8180808010 00'), FLEXIBLE)).toThrow('more than 32 bits');
  });

  it('passes unknown tags on in order with the declared ones, unless it drops them', () => {
    const sent = bytesOf('03 0001aa 010105 0902bbcc');
    const passed = [{}, { tags: DROPPED }].map((more) => {
      const message = new Message(struct({ known: tagged(1, int8()), ...more }), FLEXIBLE, ITEMS_MAX);
      const read = message.read(sent, FLEXIBLE);
      return hex(message.write({ ...read, known: read.known! + 1 }, FLEXIBLE));
    });
    expect(passed).toEqual(['030001aa0101060902bbcc', '01010106']);
  });

  it('bounds the items of all its lists and tags together', () => {
    const message = new Message(struct({ one: list(int8()), other: list(int8()) }), FLEXIBLE, ITEMS_MAX);
    expect(message.read(bytesOf('030102 030304 00'), FLEXIBLE)).toEqual({ one: [1, 2], other: [3, 4] });
    expect(() => message.read(bytesOf('030102 030304 010000'), FLEXIBLE)).toThrow('too many');
    expect(() => message.read(bytesOf('7fffffff'), 0)).toThrow('too many');
  });

  it('never copies large bytes', () => {
    const message = new Message(struct({ records: bytes(), after: int16() }), FLEXIBLE, ITEMS_MAX);
    const joined = Buffer.concat(message.parts({ records: Buffer.alloc(5000, 1), after: 9 }, 0));
    // Buffers from Node's pool share their memory, and the pool's size differs between versions. This one has its own.
    const sent = Buffer.alloc(joined.length, joined);
    const parts = message.parts(message.read(sent, 0), 0);
    expect(parts.map(({ buffer }) => buffer === sent.buffer)).toEqual([false, true, false]);
    expect(Buffer.concat(parts).equals(sent)).toBe(true);
  });

  it('decodes neither a lazy field nor the rest, however many items they have', () => {
    const fields = { large: lazy(list(int8())), start: listStart(int8(), 1, '0+'), rest: rest() };
    const message = new Message(struct(fields), FLEXIBLE, ITEMS_MAX);
    const sent = bytesOf('060102030405 7f 08 ffff');
    const read = message.read(sent, FLEXIBLE);
    expect([read.large.decode(), read.start]).toEqual([[1, 2, 3, 4, 5], { length: 126, items: [8] }]);
    expect(hex(message.write(read, FLEXIBLE))).toBe(hex(sent));
    expect(hex(message.write({ ...read, large: { decode: () => [9] } }, FLEXIBLE))).toBe('02097f08ffff');
  });

  it("refuses a string that its length can't say", () => {
    const message = new Message(string(), FLEXIBLE, ITEMS_MAX);
    expect(() => message.write('é'.repeat(20_000), 0)).toThrow('a string of 40000 bytes');
  });
});
