/**
 * Seeded random *families* of filters, for tests of the index. Like the filters of a broker's subscribers, those of a
 * family test the same values in the same way, and differ in their literals. Only then does the index share its lookups.
 */
import type { Seeded } from './seeded.js';

/** Writes one more member of a family. A language may refuse some, for their types or literals. */
export type Family = () => string;

/** What filters and records are made of. Numbers and values are JSON text. */
export interface FamilyWords {
  readonly fields: readonly string[];
  readonly texts: readonly string[];
  readonly numbers: readonly string[];
}

const words = (text: string): string[] => text.split(/\s+/);

const NETWORKS = words(
  '10.0.0.0/8 10.0.0.7/8 10.1.0.0/16 10.1.2.3/32 10.1.2.2/31 0.0.0.0/0 ::/0 a01::/16 a01:203::1/128',
);
const ADDRESSES = words('10.1.2.3 10.1.2.2 10.2.0.1 11.0.0.1 a01:203::1 A01::2 ::1 010.1.2.3');

export const JSON_WORDS: FamilyWords = {
  fields: words('a b c a b c a.a b.c'),
  texts: ['', ...words('a b ab ba abc bab AB Ab é É aé k \u212a 1')],
  numbers: words('0 1 2 3 5 -1 2.0 2.5 -0.5 0.1 9007199254740992 9007199254740993 1e22'),
};

/** Returns an object of `JSON_WORDS`. Most values have the type in `usual`, so that the index can skip filters. */
export function randomFamilyDocument(random: Seeded, usual: number): string {
  const spell = (text: string): string => {
    const json = JSON.stringify(text);
    return random.chance(0.2) ? json.replace('a', '\\u0061') : json;
  };
  const text = (): string => spell(random.pick(JSON_WORDS.texts) + random.pick(['', '', ...JSON_WORDS.texts]));
  const number = (): string => random.pick(JSON_WORDS.numbers);
  const object = (inner: () => string): string =>
    `{${words('a b c 0 a')
      .filter(() => random.chance(0.75))
      .map((name) => `"${name}":${inner()}`)
      .join()}}`;
  const list = (inner: () => string): string => `[${Array.from({ length: random.below(4) }, inner).join()}]`;
  const scalar = (): string =>
    random.pick([text, text, text, number, number, number, () => random.pick(words('null true false'))])();
  const kinds = [
    text,
    number,
    scalar,
    () => spell(random.pick(ADDRESSES)),
    () => list(scalar),
    () => list(() => (random.chance(0.9) ? object(scalar) : scalar())),
    () => object(scalar),
    () => list(() => object(() => list(scalar))),
  ];
  return object(() => (random.chance(0.6) ? kinds[usual % kinds.length]! : random.pick(kinds))());
}

interface Junctions {
  all(children: string[]): string;
  any(children: string[]): string;
  not(child: string): string;
}

function randomTree(random: Seeded, leaf: () => Family, junctions: Junctions, depth: number): Family {
  if (depth === 0 || random.chance(0.3)) return leaf();
  const children = Array.from({ length: 2 + random.below(2) }, () => randomTree(random, leaf, junctions, depth - 1));
  const kind = random.pick(['all', 'all', 'all', 'any', 'any', 'not'] as const);
  return () => (kind === 'not' ? junctions.not(children[0]!()) : junctions[kind](children.map((child) => child())));
}

const CEL: Junctions = {
  all: (children) => `(${children.join(' && ')})`,
  any: (children) => `(${children.join(' || ')})`,
  not: (child) => `!(${child})`,
};

export function randomCelFamily(random: Seeded, { fields, texts, numbers }: FamilyWords): Family {
  const text = (): string => JSON.stringify(random.pick(texts));
  const number = (): string => random.pick(numbers);
  const pattern = (): string =>
    JSON.stringify(random.pick(['^@', '@$', '@+.?', '(@|b)a', '@?b']).replace('@', random.pick(texts)));
  const leafOf = (names: readonly string[], level: number) => (): Family => {
    const name = random.pick(names);
    const optional = (fallback: string): string => `${name}.?${random.pick(words('a b'))}.orValue(${fallback})`;
    const ofText = random.pick([name, name, name, `${name}.lowerAscii()`, optional('""'), `string(${name})`]);
    const ofNumber = random.pick([name, name, name, name, `size(${name})`, optional('0'), `(${name} + 1)`]);
    const [low, high] = [random.pick(['>', '>=']), random.pick(['<', '<='])];
    const test = random.pick(words('startsWith endsWith contains'));
    const loop = (): Family => {
      const variable = `v${level}`;
      const inner = [variable, variable, `${variable}.a`, `${variable}.b`, `${variable}.amount`, random.pick(fields)];
      const where = randomTree(random, leafOf(inner, level + 1), CEL, random.below(2));
      const quantifier = random.pick(words('exists exists exists exists_one all'));
      return () => `${name}.${quantifier}(${variable}, ${where()})`;
    };
    if (level < 2 && random.chance(0.2)) return loop();
    return random.pick<Family>([
      () => `${ofText} == ${text()}`,
      () => `${ofText} in [${text()}, ${text()}]`,
      () => `${ofText}.${test}(${text()})`,
      () => `${ofText}.${test}(${text()})`,
      () => `${name}.matches(${pattern()})`,
      () => `${ofNumber} == ${number()}`,
      () => `${ofNumber} in [${number()}, ${number()}]`,
      () => `${ofNumber} ${low} ${number()}`,
      () => `${number()} ${low} ${ofNumber}`,
      () => `(${ofNumber} ${low} ${number()} && ${ofNumber} ${high} ${number()})`,
      () => `(${name}.exists(e, e ${low} ${number()}) && ${name}.exists(e, e ${high} ${number()}))`,
      () => `${text()} in ${name}`,
      () => `${number()} in ${name}`,
      () => `cidr("${random.pick(NETWORKS)}").containsIP(${name})`,
      () => `${ofText} != ${text()}`,
      () => `${ofText} ${low} ${text()}`,
      () => `has(${name}.a)`,
      () => name,
    ]);
  };
  return randomTree(random, leafOf(fields, 0), CEL, random.below(3));
}

const LASER: Junctions = {
  all: (children) => `{"all":[${children.join()}]}`,
  any: (children) => `{"any":[${children.join()}]}`,
  not: (child) => `{"not":${child}}`,
};

/** The members are expressions, without the document around them. */
export function randomLaserFamily(random: Seeded, { fields, texts, numbers }: FamilyWords): Family {
  const text = (): string => JSON.stringify({ kind: 'string', value: random.pick(texts) });
  const number = (): string => {
    const value = random.pick(numbers);
    return `{"kind":"${/[.e]/.test(value) ? 'double' : 'long'}","value":${value}}`;
  };
  const leaf = (): Family => {
    const isHeader = random.chance(0.2);
    const place = isHeader ? `"key":"${random.pick(['h', 'n'])}"` : `"field":"${random.pick([...fields, 'a[0]'])}"`;
    const compare = (op: string, value: string): string =>
      `{"${isHeader ? 'header' : 'pred'}":{${place},"op":"${op}","value":${value}}}`;
    const op = random.pick(words('lt lte gt gte eq'));
    const kind = random.pick(words('equals prefix suffix contains glob regex'));
    const ignoresCase = random.chance(0.3);
    const match = (): string => {
      const parts = kind === 'glob' ? ['*', '?', '\\*', ''] : kind === 'regex' ? ['.*', '|', ''] : undefined;
      const pattern = random.pick(texts) + (parts === undefined ? '' : random.pick(parts) + random.pick(texts));
      const rest = `"kind":"${kind}","pattern":${JSON.stringify(pattern)},"case_insensitive":${ignoresCase}`;
      return `{"${isHeader ? 'header_text' : 'text'}":{${place},${rest}}}`;
    };
    return random.pick<Family>([
      match,
      match,
      match,
      () => compare('eq', text()),
      () => compare('ne', text()),
      () => compare('prefix', text()),
      () => compare('contains', text()),
      () => compare('contains', number()),
      () => compare('in', `{"kind":"list","value":[${number()},${number()}]}`),
      () => compare(op, number()),
      () => LASER.all([compare('gte', number()), compare('lt', number())]),
    ]);
  };
  return randomTree(random, leaf, LASER, random.below(3));
}

export function randomNetFamily(random: Seeded, { fields, texts, numbers }: FamilyWords): Family {
  const leaf = (): Family => {
    const path = random.pick([...fields, 'a.0', 'b.1.a']);
    const values = random.pick([texts.map((text) => JSON.stringify(text)), numbers, words('true false null')]);
    return () => `{"path":"${path}","value":${random.pick(values)}}`;
  };
  const junctions: Junctions = {
    all: (children) => `{"$and":[${children.join()}]}`,
    any: (children) => `{"$or":[${children.join()}]}`,
    not: (child) => `{"$not":${child}}`,
  };
  return randomTree(random, leaf, junctions, random.below(3));
}

/** The members read the payload as `input`. */
export function randomIiiFamily(random: Seeded, { fields, texts, numbers }: FamilyWords): Family {
  const text = (): string => JSON.stringify(random.pick(texts));
  const number = (): string => random.pick(numbers);
  const operators = (level: number): Family => {
    if (level < 2 && random.chance(0.35)) {
      const [first, second] = [operators(level + 1), operators(level + 1)];
      return random.pick<Family>([
        () => `{"$any":${first()}}`,
        () => `{"$any":{"@.a":${first()},"@.b":${second()}}}`,
        () => `{"$any":{"$or":[{"@.a":${first()}},{"@":${second()}}]}}`,
      ]);
    }
    return random.pick<Family>([
      () => `{"$eq":${text()}}`,
      () => `{"$eq":${number()}}`,
      () => `{"$in":[${text()},${text()}]}`,
      () => `{"$ne":${text()}}`,
      () => `{"$prefix":${text()}}`,
      () => `{"$gt":${number()}}`,
      () => `{"$gte":${number()},"$lte":${number()}}`,
    ]);
  };
  const paths = [...[...fields, 'a.0'].map((field) => `input.${field}`), 'metadata.headers.h', 'metadata.headers.n'];
  const clauses = (): Family => {
    const parts = [...new Set([random.pick(paths), random.pick(paths)].slice(random.below(2)))];
    const tests = parts.map(() => operators(0));
    return () => `{${parts.map((path, at) => `"${path}":${tests[at]!()}`).join()}}`;
  };
  const [first, second] = [clauses(), clauses()];
  return random.chance(0.7) ? first : () => `{"$or":[${first()},${second()}]}`;
}
