/** The parts around the records of a page, at every size where MessagePack changes its form. */
import { expect, it } from 'vitest';
import { pageHead, pageTail } from '../../src/api/msgpack-page.js';
import { encodeMsgpack } from '../../src/api/msgpack.js';

const EDGES = [0, 127, 128, 255, 256, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1, 2n ** 63n - 1n, 2n ** 63n];

it.each([0, 13, 14, 15, 16, 255, 256, 65_535, 65_536])(
  "a page in parts has the library's bytes, at size %i",
  (size) => {
    const members = Object.fromEntries(Array.from({ length: size % 20 }, (_, i) => [`m${i}`, EDGES[i]]));
    const list = Array.from({ length: size % 1000 }, (_, i) => EDGES[i % EDGES.length]!);
    const lists = { positions: list, offsets: list.toReversed(), timestamps: list.slice(1) };
    const bytes = new Uint8Array(size).fill(7);
    const parts = Buffer.concat([pageHead(members, 'iggy', size), bytes, pageTail(lists, 'token')]);
    const whole = encodeMsgpack({ ...members, records: { format: 'iggy', bytes, ...lists }, continuation: 'token' });
    expect(parts.equals(whole)).toBe(true);
  },
);
