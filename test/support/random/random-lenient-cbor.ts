/** Makes valid CBOR, as hex, that is full of what only lenient reading allows. */
import { WELL_FORMED_ITEMS } from '../codec/cbor-bytes.js';
import type { Seeded } from './seeded.js';

/** `a`, `b` and `1` in several spellings, so that keys repeat, and two more. */
const KEYS = ['6161', '780161', '7f606161ff', '6162', '01', '1801', '6131', '22', '3bffffffffffffffff'];
const TAGS = ['c0', 'c1', 'c5', 'd825', 'd9d9f7', 'db0000000100000002'];
const NOT_FINITE = ['f97e00', 'f9fc00', 'fa7f800000', 'fb7ff8000000000000'];

export function randomLenientCbor(random: Seeded): string {
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)]!;
  const times = (count: number, make: () => string): string => Array.from({ length: count }, make).join('');
  const byte = (value: number): string => value.toString(16).padStart(2, '0');
  const bytes = (count: number): string => times(count, () => byte(pick([0, 255, random.below(256)])));
  const string = (length: number): string => `58${byte(length)}${bytes(length)}`;
  const small = (): string => pick(['00', '21', `18${bytes(1)}`, `3901${bytes(1)}`, pick(['1b', '3b']) + bytes(8)]);
  const bignum = (): string => pick(['c2', 'c3', 'd802']) + string(pick([0, 1, 7, 8, 9, 20, 128]));
  const container = (head: number, count: number, content: string): string =>
    random.chance(0.5) ? `${byte(head + 31)}${content}ff` : byte(head + count) + content;
  const scalars = [
    small,
    bignum,
    () => pick(WELL_FORMED_ITEMS)[0],
    () => pick(NOT_FINITE),
    () => `c4${container(0x80, 2, small() + pick([small, bignum])())}`,
    () => `5f${times(random.below(4), () => string(pick([0, 1, 2, 17])))}ff`,
    () => `7f${times(random.below(4), () => pick(['60', '6161', '62c3a9', `71${'78'.repeat(17)}`]))}ff`,
  ];
  function item(depth: number): string {
    if (random.chance(0.15)) return pick(TAGS) + item(depth);
    if (random.chance(depth / 4)) return pick(scalars)();
    const count = random.below(5);
    const isMap = random.chance(0.6);
    const content = times(count, () => (isMap ? pick(KEYS) : '') + item(depth + 1));
    return container(isMap ? 0xa0 : 0x80, count, content);
  }
  return item(0);
}
