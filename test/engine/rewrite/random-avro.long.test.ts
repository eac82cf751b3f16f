/** Random schemas, datums and lists: `avsc` reads from the rewritten bytes what the obvious rewriter makes. */
import avsc from 'avsc';
import { expect, it } from 'vitest';
import { bigintLong } from '../../support/datasets/orbit-schemas.js';
import { avroDecoder } from '../../../src/engine/codec/avro/decode.js';
import { type AvroSchema, type AvroType, compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { randomAvroDatum, randomAvroSchema } from '../../support/random/random-avro.js';
import { Seeded } from '../../support/random/seeded.js';
import { binaryRewriting, LIMITS } from '../../support/rewrite/binary-rewriting.js';
import { expectSameInGlueFrames } from '../../support/rewrite/glue-frames.js';
import {
  comparable,
  hashOfBytes,
  NotRewritable,
  obviousEntries,
  obviousText,
  orFault,
  Place,
  type Steps,
} from '../../support/rewrite/obvious-rewriter.js';
import {
  MARKER,
  MEMBER_NAMES,
  mutated,
  Planter,
  randomJsonPath,
  randomLists,
  randomName,
} from '../../support/rewrite/planting.js';

const SCHEMAS = fuzzScale(1000, 20_000);
const FRAMED_SCHEMAS = fuzzScale(300, 6000);
const DATUMS = 6;
const LONG = bigintLong();

type Members = Record<string, unknown>;

const nameOf = (branch: AvroType): string => ('name' in branch ? branch.name : branch.kind);
const inUnion = (branch: AvroType, value: unknown): unknown => (value === null ? null : { [nameOf(branch)]: value });

/** The place of the values of a type, which may not fit it. */
function fitted(type: AvroType, place: Place): Place {
  if (!place.isLenient || type.kind === 'null' || type.kind === 'string') return place;
  if (type.kind === 'array' || type.kind === 'union') {
    const parts = partsOf(type).filter((part) => type.kind === 'array' || part.kind !== 'null');
    const places = parts.map((part) => fitted(part, place));
    return places.every(({ fate }) => fate === 'hide') ? (places[0] ?? place) : place;
  }
  const isHashable = type.kind === 'bytes' || (type.kind === 'fixed' && type.size === 16);
  const fits = place.fate === 'hash' ? isHashable : type.kind === 'record' || type.kind === 'map';
  return fits ? place : place.ifUnfit(type.kind === 'bytes' || type.kind === 'fixed');
}

function obvious(type: AvroType, value: unknown, listed: Place): unknown {
  const place = fitted(type, listed);
  const { fate } = place;
  if (fate === 'hide') return emptyOf(type);
  if (fate === 'keep' || value === null) return value;
  if (type.kind === 'string') return obviousText(value as string, place);
  if (type.kind === 'array') return (value as unknown[]).map((item) => obvious(type.items, item, place));
  const members = value as Members;
  if (type.kind === 'union') {
    const branch = type.branches.find((one) => Object.hasOwn(members, nameOf(one)))!;
    return inUnion(branch, obvious(branch, members[nameOf(branch)], place));
  }
  if (type.kind === 'map')
    return new Map(
      obviousEntries(
        Object.entries(members),
        place,
        (item, at) => obvious(type.values, item, at),
        (_, at) => fitted(type.values, at),
      ),
    );
  if (type.kind === 'record' && fate === 'enter') {
    return new Map(
      type.fields.map(({ name, aliases = [], type: inner }) => [
        name,
        obvious(inner, members[name], place.member(name, [...aliases])),
      ]),
    );
  }
  if (fate === 'hash' && (type.kind === 'bytes' || (type.kind === 'fixed' && type.size === 16)))
    return hashOfBytes(value as Buffer);
  throw new NotRewritable();
}

function emptyOf(type: AvroType): unknown {
  switch (type.kind) {
    case 'union': {
      const branch =
        type.branches.find(({ kind }) => kind === 'null') ?? type.branches.find((one) => !contains(one, one))!;
      return inUnion(branch, emptyOf(branch));
    }
    case 'record':
      return Object.fromEntries(type.fields.map((field) => [field.name, emptyOf(field.type)]));
    case 'enum':
      return type.defaultSymbol ?? type.symbols[0];
    case 'fixed':
      return Buffer.alloc(type.size);
    default: {
      const numbers = { int: 0, long: 0n, float: 0, double: 0 };
      const all: Members = {
        ...numbers,
        null: null,
        boolean: false,
        string: '',
        bytes: Buffer.of(0),
        array: [],
        map: {},
      };
      return all[type.kind];
    }
  }
}

function contains(outer: AvroType, sought: AvroType, seen: AvroType[] = []): boolean {
  const isOpen =
    outer.kind === 'record' || (outer.kind === 'union' && outer.branches.every(({ kind }) => kind !== 'null'));
  if (!isOpen || seen.includes(outer)) return false;
  return partsOf(outer).some((part) => part === sought || contains(part, sought, [...seen, outer]));
}

function partsOf(type: AvroType): readonly AvroType[] {
  if (type.kind === 'record') return type.fields.map((field) => field.type);
  if (type.kind === 'union') return type.branches;
  return type.kind === 'array' ? [type.items] : type.kind === 'map' ? [type.values] : [];
}

/** True if the contract names an empty value for each type. Named tests have the other schemas. */
function hasEmptyValues({ root }: AvroSchema): boolean {
  const ends = (type: AvroType, around: AvroType[]): boolean => {
    if (type.kind === 'union') return type.branches.some((branch) => !contains(branch, branch));
    return (
      type.kind !== 'record' || (!around.includes(type) && partsOf(type).every((part) => ends(part, [...around, type])))
    );
  };
  const types = new Set([root]);
  for (const type of types) for (const part of partsOf(type)) types.add(part);
  return [...types].every((type) => ends(type, []));
}

/** Has more texts than other tests need, and aliases, defaults of enums, and `fixed` of 16. */
function randomSchemaText(random: Seeded): string {
  for (;;) {
    const text = JSON.stringify(randomAvroSchema(random), (key, node) => {
      if (key === 'size') return random.pick([node, 16]);
      if (node.type === 'enum' && random.chance(0.5)) return { ...node, default: random.pick(node.symbols) };
      if (key !== 'fields') return node;
      return node.map(({ name, type }: Members) => ({
        name,
        type: typeof type === 'string' && random.chance(0.6) ? 'string' : type,
        aliases: random.chance(0.2) ? [random.pick(['old', 'A', 'Mode'])] : [],
      }));
    });
    const schema = compileAvro(text);
    if (text.includes('"fields"') && hasEmptyValues(schema)) return text;
  }
}

function randomPath(random: Seeded, type: AvroType, levels = 8): Steps {
  if (type.kind === 'string' && random.chance(0.3)) return randomJsonPath(random);
  if (levels === 0 || partsOf(type).length === 0) return [];
  if (type.kind === 'record') {
    const { name, aliases = [], type: inner } = random.pick(type.fields);
    return [random.pick([name, ...aliases]), ...randomPath(random, inner, levels - 1)];
  }
  const rest = randomPath(random, random.pick(partsOf(type)), levels - 1);
  return type.kind === 'map' ? [random.pick(MEMBER_NAMES), ...rest] : rest;
}

function planted(planter: Planter, type: AvroType, listed: Place, levels = 6): unknown {
  const { random } = planter;
  const place = fitted(type, listed);
  if (levels === 0) return emptyOf(type);
  const below = (inner: AvroType, at: Place): unknown => planted(planter, inner, at, levels - 1);
  const word = place.fate === 'keep' ? 'plain' : MARKER;
  switch (type.kind) {
    case 'record':
      return Object.fromEntries(
        type.fields.map(({ name, aliases = [], type: inner }) => [
          name,
          below(inner, place.member(name, [...aliases])),
        ]),
      );
    case 'union': {
      const branch = random.pick(type.branches);
      return inUnion(branch, below(branch, place));
    }
    case 'array':
      return Array.from({ length: random.below(3) }, () => below(type.items, place));
    case 'map':
      return Object.fromEntries(
        [...new Set(Array.from({ length: random.below(6) }, () => randomName(random)))].map((key) => [
          key,
          below(type.values, place.member(key)),
        ]),
      );
    case 'string':
      return planter.text(place);
    case 'bytes':
      return Buffer.from(word.repeat(random.below(3)));
    case 'fixed':
      return Buffer.alloc(type.size, word);
    case 'enum':
      return random.pick(type.symbols);
    case 'long':
      return random.pick([1n, -(2n ** 63n), 2n ** 53n + 1n]);
    case 'boolean':
      return random.chance(0.7);
    case 'null':
      return null;
    default:
      return random.below(2 ** 20) - 1000;
  }
}

function trialOf(seed: number) {
  const random = new Seeded(seed);
  const text = randomSchemaText(random);
  const schema = compileAvro(text);
  const peer = avsc.Type.forSchema(JSON.parse(text), { wrapUnions: true, registry: { long: LONG } });
  const lists = randomLists(random, () => randomPath(random, schema.root));
  const place = new Place(lists);
  return {
    random,
    schema,
    lists,
    about: `seed ${seed}, ${JSON.stringify(lists)}, ${text}`,
    rewrite: binaryRewriting(schema, lists, undefined, true),
    write: (planter: Planter) => peer.toBuffer(planted(planter, schema.root, place)),
    read: (result: Buffer | string) => (typeof result === 'string' ? result : comparable(peer.fromBuffer(result))),
    expected: (stored: Buffer) => comparable(orFault(() => obvious(schema.root, peer.decode(stored).value, place))),
  };
}

it('a rewritten Avro datum is what the obvious rewriter makes, and has no planted marker', FUZZ_SUITE, () => {
  let cleaned = 0;
  for (let round = 0; round < SCHEMAS; round++) {
    const { random, about, rewrite, write, read, expected } = trialOf(fuzzSeed(1) + round);
    for (let count = 0; count < DATUMS; count++) {
      const planter = new Planter(random);
      const stored = write(planter);
      const result = rewrite(stored);
      expect(read(result), about).toEqual(planter.hasMisfit ? 'not_rewritable' : expected(stored));
      expect(result.includes(MARKER), about).toBe(false);
      if (typeof result !== 'string' && stored.includes(MARKER)) cleaned++;
    }
  }
  expect(cleaned).toBeGreaterThan(SCHEMAS);
});

it('a damaged or oddly written Avro datum is rewritten only if the decoder reads it', FUZZ_SUITE, () => {
  const seen = { broken: 0, rewritten: 0 };
  for (let round = 0; round < SCHEMAS; round++) {
    const { random, schema, lists, about, rewrite, write, read, expected } = trialOf(fuzzSeed(500_000) + round);
    const isValid = (bytes: Buffer, repairs = true): boolean => {
      const decoded = avroDecoder(schema)(bytes, { ...LIMITS, isTyped: true });
      return decoded.ok && (repairs || decoded.isRepaired !== true);
    };
    for (let count = 0; count < DATUMS; count++) {
      const whole = random.chance(0.5) ? write(new Planter(random)) : Buffer.from(randomAvroDatum(random, schema.root));
      const stored = random.chance(0.7) ? mutated(random, whole) : whole;
      const result = rewrite(stored);
      if (!isValid(stored)) {
        expect(['malformed', 'too_large', 'too_deep'], about).toContain(result);
        seen.broken++;
      } else if (result !== 'not_rewritable') {
        // The obvious rewriter sees only decoded texts, but invalid UTF-8 is hashed as it is stored.
        const mayHashInvalidText = (lists.hash ?? []).length > 0 && !isValid(stored, false);
        if (!mayHashInvalidText) expect(read(result), about).toEqual(expected(stored));
        expect(isValid(result as Buffer), about).toBe(true);
        seen.rewritten++;
      }
    }
  }
  expect(Math.min(seen.broken, seen.rewritten)).toBeGreaterThan(SCHEMAS);
});

it("an Avro datum in Glue's frame is rewritten as behind Confluent's prefix", FUZZ_SUITE, () => {
  let cleaned = 0;
  for (let round = 0; round < FRAMED_SCHEMAS; round++) {
    const { random, schema, lists, about, write } = trialOf(fuzzSeed(900_000) + round);
    const datums = Array.from({ length: DATUMS }, () => write(new Planter(random)));
    cleaned += expectSameInGlueFrames({ random, schema: { schema }, lists, datums, about });
  }
  expect(cleaned).toBeGreaterThan(FRAMED_SCHEMAS / 2);
});
