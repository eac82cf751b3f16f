/** Random JSON, keys, headers and lists: `JSON.parse` reads from the rewritten record what the obvious rewriter makes. */
import { expect, it } from 'vitest';
import { compressionOf } from '../../../src/core/record/compression.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { breakJson, spellString } from '../../support/random/random-json.js';
import { Seeded } from '../../support/random/seeded.js';
import {
  comparable,
  obviousJson,
  obviousText,
  orFault,
  Place,
  type Steps,
} from '../../support/rewrite/obvious-rewriter.js';
import { MARKER, Planter, randomJsonPath, randomLists, randomName } from '../../support/rewrite/planting.js';
import { encoded, isJson, type KafkaRecord, recordRewriting } from '../../support/rewrite/record-rewriting.js';

const VIEWS = fuzzScale(1000, 20_000);
const RECORDS = 6;

/** Damage can put in a `NaN`, `Infinity` or byte order mark, which the codec `auto` reads and `JSON.parse` doesn't. */
const parsed = (bytes: Buffer): unknown =>
  JSON.parse(
    new TextDecoder().decode(bytes).replaceAll(/("(?:[^"\\]|\\.)*")|NaN|Infinity/g, (_, text) => text ?? '0.5'),
  );
const isJsonKey = (key: Buffer): boolean => /^[{["]/.test(String(key));

function read({ payload, headers, key }: KafkaRecord) {
  return {
    payload: parsed(payload),
    headers: headers.map(([name, value]) => [name, String(value)] as const),
    key: key && { isJson: isJsonKey(key), value: isJsonKey(key) ? parsed(key) : String(key) },
  };
}

function obvious(stored: KafkaRecord, root: Place): unknown {
  const { payload, headers, key } = read(stored);
  const ofKey = root.member('record.key');
  return {
    payload: obviousJson(payload, root.member('payload')),
    headers: headers.flatMap(([name, value]) => {
      const place = root.member('headers').member(name).fitted(value);
      return place.fate === 'hide' ? [] : [[name, place.fate === 'keep' ? value : obviousText(value, place)]];
    }),
    key: key === null || ofKey.fate === 'hide' ? null : { ...key, value: obviousJson(key.value, ofKey) },
  };
}

function planted(planter: Planter, root: Place): KafkaRecord {
  const { random } = planter;
  const ofPayload = root.member('payload');
  const names = Array.from({ length: random.below(4) }, () => randomName(random));
  return {
    payload: Buffer.from(planter.document(ofPayload.fate === 'hide' ? new Place({ keep: [] }) : ofPayload)),
    headers: names.map((name) => [name, Buffer.from(planter.text(root.member('headers').member(name)))]),
    key: random.chance(0.2) ? null : Buffer.from(plantedKey(planter, root.member('record.key'))),
  };
}

function plantedKey(planter: Planter, place: Place): string {
  if (planter.random.chance(0.3)) return spellString(planter.random, planter.text(place));
  return place.fate === 'enter' ? planter.document(place) : planter.text(place);
}

it('a rewritten JSON record is what the obvious rewriter makes, and has no planted marker', FUZZ_SUITE, () => {
  let cleaned = 0;
  for (let round = 0; round < VIEWS; round++) {
    const seed = fuzzSeed(1) + round;
    const random = new Seeded(seed);
    const inSomePart = (path: Steps): Steps => {
      const part = random.pick(['payload', 'payload', 'payload', 'headers', 'record.key']);
      return part === 'record.key' && random.chance(0.5) ? [part] : [part, ...path];
    };
    const lists = randomLists(random, () => randomJsonPath(random), inSomePart);
    const about = `seed ${seed}, ${JSON.stringify(lists)}`;
    const rewrite = recordRewriting(lists);
    for (let count = 0; count < RECORDS; count++) {
      const planter = new Planter(random);
      const stored = planted(planter, new Place(lists));
      const result = rewrite(stored);
      const expected = planter.hasMisfit ? 'not_rewritable' : obvious(stored, new Place(lists));
      expect(typeof result === 'string' ? result : comparable(read(result)), about).toEqual(comparable(expected));
      if (typeof result === 'string') continue;
      expect(encoded(result).includes(MARKER), about).toBe(false);
      if (encoded(stored).includes(MARKER)) cleaned++;
    }
  }
  expect(cleaned).toBeGreaterThan(VIEWS);
});

it('damaged JSON is rewritten only if the decoder reads it', FUZZ_SUITE, () => {
  const seen = { broken: 0, rewritten: 0 };
  for (let round = 0; round < VIEWS; round++) {
    const seed = fuzzSeed(500_000) + round;
    const random = new Seeded(seed);
    const lists = randomLists(
      random,
      () => randomJsonPath(random),
      (path) => ['payload', ...path],
    );
    const place = new Place(lists).member('payload');
    const rewrite = recordRewriting(lists);
    for (let count = 0; count < 2 * RECORDS; count++) {
      const payload = Buffer.from(breakJson(random, Buffer.from(new Planter(random).document(place))));
      const about = `seed ${seed}, ${JSON.stringify(lists)}, ${payload}`;
      const result = rewrite({ payload, headers: [], key: null });
      if (!isJson(payload)) {
        // Damage can look like a prefix, or like a block of Snappy.
        const reason = compressionOf(payload, 0, payload.length) === undefined ? 'malformed' : 'not_rewritable';
        expect([reason, ...(payload[0]! <= 1 ? ['unknown_schema'] : [])], about).toContain(result);
        seen.broken++;
      } else if (result !== 'not_rewritable') {
        const expected = comparable(orFault(() => obviousJson(parsed(payload), place)));
        expect(typeof result === 'string' ? result : comparable(parsed(result.payload)), about).toEqual(expected);
        seen.rewritten++;
      }
    }
  }
  expect(Math.min(seen.broken, seen.rewritten)).toBeGreaterThan(VIEWS / 2);
});

it('a kept number keeps its digits, also if no double can hold it', () => {
  const withPayload = (text: string): KafkaRecord => ({ payload: Buffer.from(text), headers: [], key: null });
  const rewrite = recordRewriting({ hide: [['payload', 'b']] });
  expect(rewrite(withPayload('{"a":1e999,"b":1e999}'))).toEqual(withPayload('{"a":1e999}'));
});
