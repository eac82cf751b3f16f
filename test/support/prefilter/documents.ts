/**
 * The documents of the prefilter's trials. A dull one has nothing that filters ask for. A hostile one is dull but for a
 * few places, which hold a wanted value or something close to it.
 */
import type { Seeded } from '../random/seeded.js';

/** A number, and one of its spellings in JSON. */
export class Spelled {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** An object whose keys may repeat. */
export class Members {
  readonly entries: [string, Item][];

  constructor(members: Record<string, Item>) {
    this.entries = Object.entries(members);
  }

  get(key: string): Item | undefined {
    return this.entries.findLast(([name]) => name === key)?.[1];
  }
}

export type Item = null | boolean | string | Spelled | Uint8Array | Item[] | Members;
export type Place = readonly (string | number)[];

export const TIME_TEXT = '2031-03-09T14:15:16Z';
export const UUID_TEXT = '0f8fad5b-d9cb-469f-a165-70867728950e';
export const UUID_ITEM = Buffer.from(UUID_TEXT.replaceAll('-', ''), 'hex');

/** Short and long, with every kind of escape, and like what schemas and codecs add: symbols, names, defaults, digits. */
const WORDS = [
  ['safe', 'safe', 'lock', 'Lock.raised', 'kiss', 'K', 'on', 'ΟΔΟΣ', '🚢', 'été', ' ', ''],
  ['"quoted\\"', 'line\nbreak', 'application/json', '/', 'a/b', '\u0000\u001f', '\\u0073', 'a\uFFFDb', '\u007f`'],
  ['PAID', 'AID', 'OTHER', 'north', 'sku', 'type', 'data', 'true', '17', '-3', '2.5', TIME_TEXT, '09T14'],
  [UUID_TEXT, UUID_TEXT, 'd9cb-469f'],
  [23, 24, 31, 32, 33, 64, 130, 256].map((length) => 'a text of some length, '.repeat(12).slice(0, length)),
].flat();

const NUMBERS = ['0', '0', '5', '5', '-5', '100', '2.5', '-0.5', '999999999999999', '9007199254740992'];

/** Every schema has these. Only the reader schema has `c`. */
const TEXT_PLACES: readonly Place[] = [
  ['a'],
  ['a'],
  ['a'],
  ['b'],
  ['status'],
  ['c'],
  ['id'],
  ['inner', 'a'],
  ['tags', 0],
  ['attrs', 'k'],
  ['attrs', '0'],
  ['attrs', 'k"/y'],
  ['attrs', 'é🚢'],
  ['attrs', 'a key that is longer than one vector of the kernel'],
  ['items', 0, 'sku'],
];
const NUMBER_PLACES: readonly Place[] = [['n'], ['n'], ['x'], ['inner', 'n'], ['items', 0, 'qty'], ['sizes', 0]];

/** What the filters and the records of one trial are about. It is little, so that they meet. */
export interface Theme {
  readonly words: readonly string[];
  readonly numbers: readonly string[];
  readonly textPlaces: readonly Place[];
  readonly numberPlaces: readonly Place[];
  /** Dull numbers are a little over this. */
  readonly dullNumber: number;
}

export function some<Made>(random: Seeded, most: number, make: () => Made): Made[] {
  return Array.from({ length: 1 + random.below(most) }, make);
}

export function randomTheme(random: Seeded): Theme {
  return {
    words: some(random, random.chance(0.1) ? 24 : 3, () => random.pick(WORDS)),
    numbers: some(random, 2, () => random.pick(NUMBERS)),
    textPlaces: some(random, 2, () => random.pick(TEXT_PLACES)),
    numberPlaces: [random.pick(NUMBER_PLACES)],
    dullNumber: random.pick([3000, -3000]),
  };
}

/** Of any length, so that what follows falls across the edges of the kernel's blocks. */
export function dullText(random: Seeded, most = 6): string {
  return 'zq'.repeat(most).slice(0, 1 + random.below(most));
}

export function dullDocument(random: Seeded, { dullNumber }: Theme): Members {
  const text = (): string => dullText(random);
  const number = (): Spelled => new Spelled(String(dullNumber + random.below(9)));
  return new Members({
    pad: dullText(random, 70),
    a: text(),
    b: text(),
    n: number(),
    x: number(),
    status: 'zq',
    tags: [text()],
    sizes: [number()],
    attrs: new Members({ k: text() }),
    inner: new Members({ a: text(), n: number() }),
    items: [new Members({ sku: text(), qty: number() })],
  });
}

/** Letters that are the same as these if case is ignored. */
const LOOKALIKES: Readonly<Record<string, string>> = { k: '\u212A', K: '\u212A', s: 'ſ', i: 'ı', I: 'İ', Σ: 'ς' };

export function nearText(random: Seeded, { words }: Theme): string {
  const word = random.pick(words);
  if (random.chance(0.5)) return word;
  const letters = Array.from(word);
  return random.pick([
    () => `${dullText(random, 80)}${word}`,
    () => `${word}${random.pick(['z', '"', '\\', dullText(random, 200)])}`,
    () => `${random.pick([...words, '\\', '"'])}${word}${random.pick(words)}`,
    () => letters.slice(0, -1).join(''),
    () => word.toUpperCase(),
    () => word.toLowerCase(),
    () => letters.map((letter) => LOOKALIKES[letter] ?? letter).join(''),
  ])();
}

function nearNumber(random: Seeded, { numbers }: Theme): Spelled {
  const value = Number(random.pick(numbers)) + random.pick([0, 0, 0, 1, -1, 0.5, -0.5]);
  const [whole, fraction = ''] = String(value).split('.');
  const spellings = [
    `${whole}.${fraction}0`,
    `${whole}.${fraction}${'0'.repeat(20)}1`,
    `${value}e0`,
    `${value}E+00`,
    `${value * 10}E-1`,
    `${value / 100}e2`,
    `${value * 1000}e-3`,
    // These round to the value, or to 0.
    `${Math.trunc(value) - Math.sign(value)}.${'9'.repeat(20)}`,
    '-0',
    '-0.0',
    '1e-400',
    `0.${'0'.repeat(400)}1`,
    // These are too large for the kernel's search.
    '18446744073709551621',
    '9007199254740993',
    '-1e300',
  ];
  return new Spelled(random.chance(0.4) ? String(value) : random.pick(spellings));
}

export function hostileDocument(random: Seeded, theme: Theme): Item {
  const text = (): string => nearText(random, theme);
  const number = (): Spelled => nearNumber(random, theme);
  if (random.chance(0.04)) return random.pick([text(), [text()], number()]);
  const document = dullDocument(random, theme);
  const odd = (): Item =>
    random.pick([null, true, text(), number(), [text()], [number()], new Members({ [text()]: text() })]);
  const put = (place: Place, item: Item): void => putAt(random, document, place, random.chance(0.1) ? odd() : item);
  for (const place of theme.textPlaces) if (random.chance(0.5)) put(place, text());
  for (const place of theme.numberPlaces) if (random.chance(0.5)) put(place, number());
  if (random.chance(0.15)) put(['attrs', text()], dullText(random));
  if (random.chance(0.15)) put(['tags', 1], text());
  if (random.chance(0.15)) put(['items', 1], new Members({ sku: text(), qty: number() }));
  if (random.chance(0.1)) put(['stock'], new Members({ [random.pick(['17', '-3', '117'])]: 'z' }));
  if (random.chance(0.1)) put(['blob'], Buffer.from(text()));
  if (theme.words.some((word) => UUID_TEXT.includes(word)) && random.chance(0.3))
    put([random.pick(['id', 'blob'])], UUID_ITEM);
  if (random.chance(0.05)) put(['at'], TIME_TEXT);
  if (random.chance(0.3)) document.entries.reverse();
  return document;
}

/** Now and then the old member stays, so that the key is repeated. */
function putAt(random: Seeded, document: Members, place: Place, item: Item): void {
  let holder: Item | undefined = document;
  for (const step of place.slice(0, -1))
    holder = holder instanceof Members ? holder.get(String(step)) : (holder as Item[] | null)?.[step as number];
  const last = place.at(-1)!;
  if (Array.isArray(holder) && typeof last === 'number') holder[Math.min(last, holder.length)] = item;
  if (!(holder instanceof Members)) return;
  const at = holder.entries.findIndex(([name]) => name === last);
  if (at < 0 || random.chance(0.05)) holder.entries.push([String(last), item]);
  else holder.entries[at]![1] = item;
}
