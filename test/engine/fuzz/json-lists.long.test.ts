/** The two readers of JSON get the same bodies with lists of records, as common encoders write them and with damage. */
import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import { Refusal } from '../../../src/core/error-codes.js';
import { JSON_DEPTH_MAX, JSON_VALUES_MAX } from '../../../src/core/limits/limits.js';
import { readJsonBody } from '../../../src/engine/body/body.js';
import { readJsonFast } from '../../../src/engine/body/json-body.js';
import { SegmentArena } from '../../../src/engine/body/segment-room.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';

const random = new Seeded(fuzzSeed(1));
const several = <Item>(most: number, make: (index: number) => Item): Item[] =>
  Array.from({ length: random.below(most + 1) }, (_, index) => make(index));

const CHARACTERS = [...'abc !#[]"\\/\n\t\b\0\x1f\x7f<>&+=é\u07ff\u0800€\u2028\uffff😀\u{10ffff}'];
const BASE64 = ['', '70410003', 'QUJD', 'QQ==', 'QUI=', '////', 'a+/b', 'deadbeef', '0400', btoa('?>'.repeat(41))];
const DAMAGE = [
  ...'-_= \n\0"\\,:{}[]Aé019.eE+',
  '',
  ...String.raw`null true -0 1e999 9007199254740992 \" \u00 \ud800 \udc00 \u0041 \x`.split(' '),
  ...'"offset":1, "key":null, "key_text":"a", "payload":"", "headers":[], "kind":"int", "value":1,'.split(' '),
  ...'"key_kind":1, "__proto__":1, "7":1, "filter":1, "records":[], "bytes":"QUJD",'.split(' '),
];

const text = (): string => several(12, () => random.pick(CHARACTERS)).join('');
const shuffled = (members: object): object =>
  random.chance(0.7) ? members : Object.fromEntries(random.shuffled(Object.entries(members)));

function randomHeader(): object {
  const [kind, value] = random.pick<[string, unknown]>([
    ['string', text()],
    ['raw', random.pick(BASE64)],
    ['raw', [0, 255]],
    ['int', random.pick([-1, 7, '-9223372036854775808'])],
    ['uint', random.pick([0, 2 ** 53 - 1, 2 ** 60, '18446744073709551615'])],
    ['float', random.pick([0.5, -1e-7, 3, 1e20, 1e300, 'NaN', '-0.0'])],
    ['bool', random.chance(0.5)],
  ]);
  const key = random.chance(0.1)
    ? { key: 'QUJD', key_kind: 1 }
    : { key: random.pick(['id', text()]), key_kind: random.pick([undefined, null, 2, '2']) };
  return shuffled({ ...key, value: random.chance(0.1) ? null : shuffled({ kind, value }) });
}

function randomContent(name: string): object {
  const unset = random.pick([undefined, null]);
  if (random.chance(0.5)) return { [name]: unset, [`${name}_text`]: text() };
  return { [name]: random.pick([null, ...BASE64]), [`${name}_text`]: unset };
}

function randomRecord(offset: number): object {
  return shuffled({
    offset: random.pick([offset, String(offset)]),
    ...randomContent('payload'),
    ...(random.chance(0.5) && randomContent('key')),
    timestamp: random.pick([undefined, null, 0, 1_800_000_000_000_000, '18446744073709551615']),
    headers: random.pick([undefined, null, several(3, randomHeader)]),
  });
}

const unicodeEscape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** As JavaScript, Go, Python, PHP and .NET write their strings. The last one also escapes a letter in names. */
const ENCODERS: ((json: string) => string)[] = [
  (json) => json,
  (json) => json.replace(/[<>&\u2028]/g, unicodeEscape),
  (json) => json.replace(/[^\0-\x7f]/g, unicodeEscape),
  (json) => json.replaceAll('/', '\\/'),
  (json) => json.replace(/[=é]/g, (character) => `\\u${unicodeEscape(character).slice(2).toUpperCase()}`),
  (json) => json.replaceAll('k', unicodeEscape),
];

function randomBody(): string {
  const filter = { [text()]: [1.5, text(), null] };
  const body = shuffled({
    v: 1,
    segments: several(2, (at) => ({ records: several(3, (index) => randomRecord(10 * at + index)) })),
    filters: several(2, () => random.pick([{ id: text(), filter }, { filter_text: text() }])),
    ...random.pick([{}, { filter }, { a: { filter }, b: [{ filter }] }, { record: filter }, { c: { filter: [] } }]),
  });
  return random.pick(ENCODERS)(JSON.stringify(body, null, random.pick([0, 0, 2, '\t'])));
}

function damaged(json: string): Buffer {
  const body = Buffer.from(json);
  let at = random.below(body.length);
  if (random.chance(0.03)) return body.subarray(0, at);
  if (random.chance(0.4)) at = body.indexOf(random.pick([...'{:,']), at) + 1;
  const put = random.chance(0.2) ? Buffer.of(random.below(256)) : Buffer.from(random.pick(DAMAGE));
  return Buffer.concat([body.subarray(0, at), put, body.subarray(at + random.pick([0, 0, 1, put.length]))]);
}

/** Returns undefined for a refusal. */
function readOrdinarily(body: Buffer): unknown {
  try {
    return new SegmentArena().takeSegments(readJsonBody(body));
  } catch (thrown) {
    if (thrown instanceof Refusal) return undefined;
    throw thrown;
  }
}

/** The room has old bytes, and may be too small. The memory behind the body could end it well. */
function readFast(body: Buffer): unknown {
  const bytes = Buffer.concat([body, Buffer.from('"}]}]}')]).subarray(0, body.length);
  return readJsonFast(bytes, new SegmentArena(Buffer.alloc(random.pick([0, 100, 2 * body.length]), 'old')));
}

function expectFastAndSame(json: string): void {
  const fast = readFast(Buffer.from(json));
  expect(fast, json.slice(0, 2000)).toBeDefined();
  expect(isDeepStrictEqual(fast, readOrdinarily(Buffer.from(json))), json.slice(0, 2000)).toBe(true);
}

it('the fast reader takes every valid body itself, with the same frames and doubted members', FUZZ_SUITE, () => {
  for (let round = 0; round < fuzzScale(60_000, 300_000); round += 1) expectFastAndSame(randomBody());
});

it('the fast reader gives up on a damaged body, or reads what the ordinary reader does', FUZZ_SUITE, () => {
  const rounds = fuzzScale(400_000, 2_000_000);
  let taken = 0;
  for (let round = 0; round < rounds; round += 1) {
    const body = damaged(randomBody());
    const fast = readFast(body);
    if (fast === undefined) continue;
    taken += 1;
    expect(isDeepStrictEqual(fast, readOrdinarily(body)), body.toString()).toBe(true);
  }
  expect(taken / rounds).toBeGreaterThan(0.1);
  expect(taken / rounds).toBeLessThan(0.9);
});

it('records around and beyond the size of the scratch memory are read fast', () => {
  for (const length of [...Array.from({ length: 24 }, (_, more) => 256 * 1024 - 20 + more), 3_000_000]) {
    const records = [
      { offset: 0, key_text: 'k', payload_text: `${'a'.repeat(length)}😀\n`, headers: [randomHeader()] },
      { offset: 1, key_text: 'é', payload: Buffer.alloc(length, 'xyz?').toString('base64') },
    ];
    const segments = records.map((record) => ({ records: [record] }));
    expectFastAndSame(JSON.stringify({ segments }).replace('😀', '\\ud83d\\ude00'));
  }
});

it.each([
  ['{"x":?}', 1],
  ['{"filter":?}', 1],
  ['{"a":{"filter":?}}', 2],
  ['{"filters":[?]}', 2],
  ['{"filters":[{"filter":?}]}', 3],
  ['{"segments":[{"x":?}]}', 3],
])('both readers have the same limit on depth in %s', (outline, depthAround) => {
  const nested = (depth: number): string => outline.replace('?', '['.repeat(depth) + ']'.repeat(depth));
  expectFastAndSame(nested(JSON_DEPTH_MAX - depthAround));
  expect(readFast(Buffer.from(nested(JSON_DEPTH_MAX - depthAround + 1)))).toBeUndefined();
});

it('both readers have the same limit on values', FUZZ_SUITE, () => {
  const countValues = (value: unknown): number =>
    Object.values(typeof value === 'object' ? (value ?? {}) : {}).reduce<number>(
      (sum, one) => sum + countValues(one),
      1,
    );
  const records = Array.from({ length: 200 }, (_, offset) => randomRecord(offset));
  const start = JSON.stringify({ segments: [{ records }, { bytes: 'QUJD' }], filter: [0] }).slice(0, -2);
  const zeros = JSON_VALUES_MAX - countValues(JSON.parse(`${start}]}`));
  expectFastAndSame(`${start}${',0'.repeat(zeros)}]}`);
  expect(readFast(Buffer.from(`${start}${',0'.repeat(zeros + 1)}]}`))).toBeUndefined();
});
