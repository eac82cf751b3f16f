/** A long list costs as much as a short one, whatever stands in it: counted in literals that a value is compared with. */
import { expect, it } from 'vitest';
import { SLOT_DOUBLE, Slots } from '../../../../src/core/record/slots.js';
import { NumberTable, TextTable } from '../../../../src/engine/filter/compiled/literal-table.js';

const ITEMS = 256;

/** Texts that FNV-1a, the hash that comes to mind first, puts into one of 512 chains. */
function collidingTexts(): string[] {
  const chainOf = (text: string): number => {
    let hash = 0x811c9dc5;
    for (const byte of Buffer.from(text)) hash = Math.imul(hash ^ byte, 0x01000193);
    return (hash ^ (hash >>> 15)) & 511;
  };
  const texts: string[] = [];
  for (let number = 0; texts.length < ITEMS; number++) {
    const text = number.toString(36).padStart(4, '0');
    if (chainOf(text) === 0) texts.push(text);
  }
  return texts;
}

it.each<[string, string[]]>([
  ['texts that were made to collide', collidingTexts()],
  ['numbered texts', Array.from({ length: ITEMS }, (_, i) => `tenant-${i}`)],
])('a text is compared with few of %s', (_, items) => {
  let compared = 0;
  const texts = items.map((item) => {
    const text = new TextEncoder().encode(item);
    const { length } = text;
    return Object.defineProperty(text, 'length', { get: () => ((compared += 1), length) });
  });
  const table = new TextTable(texts);
  compared = 0;
  for (const [place, item] of items.entries()) {
    const bytes = new TextEncoder().encode(item);
    expect(table.findIndex(bytes, 0, bytes.length)).toBe(place);
  }
  expect(compared / ITEMS).toBeLessThan(8);
});

it.each<[string, (i: number) => number]>([
  ['fractions', (i) => i / 100],
  ['small integers', (i) => i],
  ['large integers', (i) => 2 ** 52 + i],
  ['multiples of a large power of two', (i) => i * 2 ** 44],
  ['negative numbers', (i) => -i * 1000],
  ['numbered things', (i) => 1_000_000 + i],
  ['tiny numbers', (i) => i * 2 ** -1000],
])('a number is compared with few of %s', (_, numberOf) => {
  const numbers = Array.from({ length: ITEMS }, (__, i) => numberOf(i));
  const places = new NumberTable(numbers);
  let compared = 0;
  const counted = new Proxy(numbers, { get: (target, at) => ((compared += 1), Reflect.get(target, at)) });
  Object.assign(places, { numbers: counted });
  const slots = new Slots(1);
  slots.kinds[0] = SLOT_DOUBLE;
  for (const [place, number] of numbers.entries()) {
    slots.numbers[0] = number;
    expect(places.findIndex(slots, 0)).toBe(place);
  }
  expect(compared / ITEMS).toBeLessThan(8);
});
