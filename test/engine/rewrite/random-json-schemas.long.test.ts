/**
 * Random types, written as a JSON Schema or in Connect's envelope. The obvious rewriter knows the type itself, so it
 * doesn't depend on how a schema spells it.
 */
import { expect, it } from 'vitest';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { breakJson, spellString } from '../../support/random/random-json.js';
import { Seeded } from '../../support/random/seeded.js';
import { expectSameInGlueFrames } from '../../support/rewrite/glue-frames.js';
import {
  comparable,
  NotRewritable,
  obviousElements,
  obviousJson,
  orFault,
  Place,
  type Steps,
} from '../../support/rewrite/obvious-rewriter.js';
import { MARKER, MEMBER_NAMES, Planter, randomJsonPath, randomLists } from '../../support/rewrite/planting.js';
import { isJson, type KafkaRecord, PREFIX, recordRewriting } from '../../support/rewrite/record-rewriting.js';

const TYPES = fuzzScale(1000, 20_000);
const FRAMED_TYPES = fuzzScale(300, 6000);
const RECORDS = 4;

type Type = { readonly isNullable: boolean } & (
  | { readonly kind: 'string' | 'integer' | 'boolean' | 'enum' | 'map' }
  | { readonly kind: 'array'; readonly items: Type }
  | { readonly kind: 'object'; readonly fields: readonly Field[] }
);

interface Field {
  readonly name: string;
  readonly type: Type;
  readonly isRequired: boolean;
}

function randomType(random: Seeded, levels = 3): Type {
  const isNullable = levels < 3 && random.chance(0.3);
  if (levels === 0 || (levels < 3 && random.chance(0.5)))
    return { isNullable, kind: random.chance(0.6) ? 'string' : random.pick(['integer', 'boolean', 'enum', 'map']) };
  if (levels < 3 && random.chance(0.3)) return { isNullable, kind: 'array', items: randomType(random, levels - 1) };
  const names = MEMBER_NAMES.filter(() => random.chance(0.4));
  const fields = names.map((name) => ({ name, type: randomType(random, levels - 1), isRequired: random.chance(0.6) }));
  return { isNullable, kind: 'object', fields };
}

function randomPath(random: Seeded, type: Type): Steps {
  if (type.kind === 'array') return randomPath(random, type.items);
  if (type.kind !== 'object' || type.fields.length === 0) return random.chance(0.15) ? randomJsonPath(random) : [];
  const field = random.pick(type.fields);
  return [field.name, ...randomPath(random, field.type)];
}

/** The place of the values of a type. Texts and lists are judged one by one. */
function fitted({ kind }: Type, place: Place): Place {
  return place.fitted({ integer: 0, boolean: true, map: {}, object: {}, string: '', enum: '', array: [] }[kind]);
}

function planted(planter: Planter, type: Type, listed: Place): unknown {
  const { random } = planter;
  const place = fitted(type, listed);
  if (type.isNullable && random.chance(0.2)) return null;
  if (type.kind === 'string') return planter.text(place);
  if (type.kind === 'map') return { a: planter.text(place.member('a')) };
  if (type.kind === 'array') return Array.from({ length: random.below(3) }, () => planted(planter, type.items, place));
  if (type.kind !== 'object') return { integer: 42, boolean: true, enum: 'second' }[type.kind];
  const present = type.fields.filter(({ isRequired }) => isRequired || random.chance(0.8));
  return Object.fromEntries(
    present.map((field) => [field.name, planted(planter, field.type, place.member(field.name))]),
  );
}

/** With odd white space and escapes, and members in either order. */
function spelled(planter: Planter, value: unknown): string {
  const inner = (part: unknown): string => planter.spaced(spelled(planter, part));
  if (typeof value === 'string') return spellString(planter.random, value);
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(inner).join(',')}]`;
  const members = Object.entries(value).map(([name, member]) => `${inner(name)}:${inner(member)}`);
  return `{${(planter.random.chance(0.5) ? members : members.toReversed()).join(',')}}`;
}

function jsonSchemaOf(random: Seeded, root: Type): string {
  const $defs: Record<string, object> = {};
  const plain = (type: Type): object => {
    const orNull = (name: string): unknown => (type.isNullable ? [name, 'null'] : name);
    if (type.kind === 'enum' && !type.isNullable && random.chance(0.3))
      return { oneOf: [{ const: 'first' }, { const: 'second' }] };
    if (type.kind === 'enum') return { enum: ['first', 'second', ...(type.isNullable ? [null] : [])] };
    if (type.kind === 'array') return { type: orNull('array'), items: wrapped(type.items) };
    if (type.kind !== 'object') return { type: orNull(type.kind === 'map' ? 'object' : type.kind) };
    const properties = Object.fromEntries(type.fields.map((field) => [field.name, wrapped(field.type)]));
    const required = type.fields.filter(({ isRequired }) => isRequired).map(({ name }) => name);
    const own = { type: orNull('object'), properties };
    return random.chance(0.7) ? { ...own, required } : { allOf: [{ required }, own] };
  };
  const wrapped = (type: Type): object => {
    if (random.chance(0.6)) return plain(type);
    if (type.isNullable && random.chance(0.5)) {
      const branches = [{ type: 'null' }, wrapped({ ...type, isNullable: false })];
      return { [random.pick(['anyOf', 'oneOf'])]: random.chance(0.5) ? branches : branches.toReversed() };
    }
    const inner = wrapped(type);
    if (random.chance(0.4)) return { [random.pick(['allOf', 'anyOf', 'oneOf'])]: [inner] };
    const index = Object.keys($defs).length;
    $defs[`a/b ${index}`] = inner;
    return { $ref: `#/$defs/a~1b%20${index}` };
  };
  return JSON.stringify({ ...wrapped(root), $defs });
}

function obviousBySchema(type: Type, value: unknown, listed: Place): unknown {
  const place = listed.fitted(value);
  if (place.fate === 'hide') return emptyOf(type);
  if (place.fate !== 'enter' || value === null) return obviousJson(value, place);
  if (type.kind === 'array')
    return obviousElements(value as unknown[], place, (item, at) => obviousBySchema(type.items, item, at));
  if (type.kind !== 'object') return obviousJson(value, place);
  const members = value as Record<string, unknown>;
  return new Map(
    type.fields
      .filter(
        ({ name, isRequired }) =>
          name in members && (isRequired || place.member(name).fitted(members[name]).fate !== 'hide'),
      )
      .map(({ name, type: inner }) => [name, obviousBySchema(inner, members[name], place.member(name))]),
  );
}

function emptyOf(type: Type): unknown {
  if (type.isNullable) return null;
  if (type.kind !== 'object')
    return { string: '', integer: 0, boolean: false, enum: 'first', map: {}, array: [] }[type.kind];
  return new Map(type.fields.filter(({ isRequired }) => isRequired).map((field) => [field.name, emptyOf(field.type)]));
}

const CONNECT_TYPES = {
  string: 'string',
  enum: 'string',
  integer: 'int32',
  boolean: 'boolean',
  map: 'map',
  array: 'array',
  object: 'struct',
};

/** Returns the schema as it is stored, or as it must be delivered. */
function connectSchemaOf(type: Type, listed: Place, isDelivered: boolean, isField = false): object {
  const place = isDelivered ? fitted(type, listed) : listed;
  const { fate } = place;
  const name = CONNECT_TYPES[type.kind];
  const isChanged = isDelivered && fate !== 'keep';
  if (isChanged && fate === 'hash' && name !== 'string' && name !== 'array') throw new NotRewritable();
  // Its schema names no keys or values, so no path can go into it. Named tests have the other maps.
  if (isChanged && fate === 'enter' && name === 'map') throw new NotRewritable();
  const mayBeRemoved = isChanged && isField && name === 'string' && place.fitted('{a:').fate === 'hide';
  return {
    type: name,
    optional: type.isNullable || mayBeRemoved,
    parameters: { default: 'stays', fields: 'stay' },
    ...(!isChanged && { default: fitted(type, place).fate === 'keep' ? 'plain' : MARKER }),
    ...(type.kind === 'array' && { items: connectSchemaOf(type.items, place, isDelivered) }),
    ...(type.kind === 'object' && {
      fields: type.fields
        .filter((field) => !isDelivered || fitted(field.type, place.member(field.name)).fate !== 'hide')
        .map(({ name: field, type: inner }) => ({
          ...connectSchemaOf(inner, place.member(field), isDelivered, true),
          field,
        })),
    }),
  };
}

interface Trial {
  readonly type: Type;
  readonly place: Place;
  readonly value: unknown;
}

const FORMS = [
  {
    name: 'JSON with a JSON Schema',
    steps: [],
    prefix: PREFIX,
    stored: ({ value }: Trial) => value,
    delivered: ({ type, value, place }: Trial) => obviousBySchema(type, value, place),
  },
  {
    name: "Connect's envelope",
    steps: ['payload'],
    prefix: Buffer.alloc(0),
    stored: ({ type, value, place }: Trial) => ({ schema: connectSchemaOf(type, place, false), payload: value }),
    delivered: ({ type, value, place }: Trial) => ({
      schema: connectSchemaOf(type, place, true),
      payload: obviousJson(value, place),
    }),
  },
];

it.for(FORMS)(
  '$name becomes what the obvious rewriter makes, in a payload or key, and fails closed',
  FUZZ_SUITE,
  (form) => {
    let cleaned = 0;
    for (let round = 0; round < TYPES; round++) {
      const seed = fuzzSeed(1) + round;
      const random = new Seeded(seed);
      const type = randomType(random);
      const part = random.pick(['payload', 'key'] as const);
      const steps = [part === 'key' ? 'record.key' : part, ...form.steps];
      const lists = randomLists(
        random,
        () => randomPath(random, type),
        (path) => [...steps, ...path],
      );
      const place = new Place(
        lists,
        steps.map((step) => [step]),
      );
      const about = `seed ${seed}, ${JSON.stringify(lists)}`;
      const rewriteRecord = recordRewriting(lists, jsonSchemaOf(random, type));
      const rewrite = (json: Uint8Array): Buffer | string => {
        const bare: KafkaRecord = { payload: Buffer.from('{}'), headers: [], key: null };
        const result = rewriteRecord({ ...bare, [part]: Buffer.concat([form.prefix, json]) });
        if (typeof result === 'string') return result;
        expect(result[part]!.indexOf(form.prefix), about).toBe(0);
        return result[part]!.subarray(form.prefix.length);
      };
      for (let count = 0; count < RECORDS; count++) {
        const planter = new Planter(random);
        const trial = { type, place, value: planted(planter, type, place) };
        const stored = Buffer.from(spelled(planter, form.stored(trial)));
        const result = rewrite(stored);
        const expected = planter.hasMisfit ? 'not_rewritable' : comparable(orFault(() => form.delivered(trial)));
        expect(typeof result === 'string' ? result : comparable(JSON.parse(String(result))), about).toEqual(expected);
        expect(result.includes(MARKER), about).toBe(false);
        if (typeof result !== 'string' && stored.includes(MARKER)) cleaned++;

        const damaged = breakJson(random, stored);
        const fromDamaged = rewrite(damaged);
        if (typeof fromDamaged !== 'string' && damaged.length > 0)
          expect([damaged, fromDamaged].map(isJson), about).toEqual([true, true]);
      }
    }
    expect(cleaned).toBeGreaterThan(TYPES);
  },
);

it("JSON in Glue's frame is rewritten as behind Confluent's prefix", FUZZ_SUITE, () => {
  let cleaned = 0;
  for (let round = 0; round < FRAMED_TYPES; round++) {
    const seed = fuzzSeed(900_000) + round;
    const random = new Seeded(seed);
    const type = randomType(random);
    const lists = randomLists(random, () => randomPath(random, type));
    const schema = { schema: null, jsonSchema: { text: jsonSchemaOf(random, type) } };
    const datums = Array.from({ length: RECORDS }, () => {
      const planter = new Planter(random);
      return Buffer.from(spelled(planter, planted(planter, type, new Place(lists))));
    });
    cleaned += expectSameInGlueFrames({
      random,
      schema,
      lists,
      datums,
      about: `seed ${seed}, ${JSON.stringify(lists)}`,
    });
  }
  expect(cleaned).toBeGreaterThan(FRAMED_TYPES / 2);
});
