/** Random schemas, messages and lists: Buf's library reads from the rewritten bytes what the obvious rewriter makes. */
import { isDeepStrictEqual } from 'node:util';
import { createFileRegistry, fromBinary } from '@bufbuild/protobuf';
import { isReflectList, isReflectMap, isReflectMessage, reflect } from '@bufbuild/protobuf/reflect';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { expect, it } from 'vitest';
import { protobufDecoder } from '../../../src/engine/codec/protobuf/decode.js';
import type { ProtobufField, ProtobufMessage } from '../../../src/engine/codec/protobuf/message.js';
import { compileProtobuf } from '../../../src/engine/codec/protobuf/schema.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { ProtobufBytes, WIRE_TYPES } from '../../support/random/random-protobuf-bytes.js';
import { randomDescriptorSet, randomPayload } from '../../support/random/random-protobuf.js';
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
import { MARKER, mutated, Planter, randomJsonPath, randomLists, randomName } from '../../support/rewrite/planting.js';

const SCHEMAS = fuzzScale(1000, 20_000);
const FRAMED_SCHEMAS = fuzzScale(300, 6000);
const MESSAGES = 6;
const UNKNOWN_NUMBER = 9;
const wire = new ProtobufBytes();

/** As Winnow's decoder gives a message: integers are bigints, bytes are lists, and implicit defaults are there. */
type Members = Map<string, unknown>;

const keyOf = (map: ProtobufField): ProtobufField => map.message!.byNumber.get(1)!;
const valueOf = (field: ProtobufField): ProtobufField =>
  field.shape === 'map' ? field.message!.byNumber.get(2)! : field;
const isFloat = ({ type }: ProtobufField): boolean => type === 'float' || type === 'double';

function fits({ type, shape }: ProtobufField, { fate }: Place): boolean {
  if (fate === 'hash') return shape !== 'map' && (type === 'string' || type === 'bytes');
  return fate !== 'enter' || type === 'string' || type === 'message';
}

/** The place of a field's values, which may not fit it. */
function fitted(field: ProtobufField, place: Place): Place {
  return fits(field, place) ? place : place.ifUnfit(field.type === 'bytes');
}

function obviousMessage(type: ProtobufMessage, members: Members, place: Place): Members {
  const result: Members = new Map();
  for (const field of type.fields) {
    const at = fitted(field, place.member(field.name));
    if (at.fate === 'hide' && field.presence !== 'explicit') result.set(field.name, emptyOf(field));
    if (at.fate !== 'hide' && members.has(field.name))
      result.set(field.name, obviousField(field, members.get(field.name), at));
  }
  return result;
}

function obviousField(field: ProtobufField, value: unknown, place: Place): unknown {
  const one = (item: unknown, at: Place): unknown => obviousValue(valueOf(field), item, at);
  if (field.shape === 'singular') return one(value, place);
  if (field.shape === 'repeated') return (value as unknown[]).map((item) => one(item, place));
  if ((value as Members).size === 0) return value;
  return new Map(obviousEntries(value as Members, place, one, (_, at) => fitted(valueOf(field), at)));
}

function obviousValue(field: ProtobufField, value: unknown, place: Place): unknown {
  const { fate } = place;
  if (fate === 'keep') return value;
  if (field.type === 'string') return obviousText(value as string, place);
  if (field.type === 'message' && fate === 'enter') return obviousMessage(field.message!, value as Members, place);
  if (field.type === 'bytes' && fate === 'hash')
    return Array.from(hashOfBytes(Uint8Array.from(value as bigint[], Number)), BigInt);
  // The record may lack it.
  if (field.presence === 'implicit' && isDeepStrictEqual(value, emptyOf(field))) return value;
  throw new NotRewritable();
}

function emptyOf(field: ProtobufField): unknown {
  const { shape, type, message } = field;
  if (shape === 'map') return new Map();
  if (shape === 'repeated' || type === 'bytes') return [];
  if (message !== null) return obviousMessage(message, new Map(), new Place({ keep: [] }));
  if (type === 'string') return '';
  if (type === 'bool') return false;
  return isFloat(field) ? 0 : BigInt(field.firstNumber);
}

/** Turns what the library has read into `Members`. */
function plainOf(value: unknown, type: ProtobufMessage | null, isInteger = false): unknown {
  const one = (item: unknown): unknown => plainOf(item, type, isInteger);
  if (isReflectList(value)) return Array.from(value, one);
  if (isReflectMap(value)) return new Map(Array.from(value, ([key, item]) => [String(key), one(item)]));
  if (value instanceof Uint8Array) return Array.from(value, BigInt);
  if (!isReflectMessage(value)) return typeof value === 'number' && isInteger ? BigInt(value) : value;
  const members: Members = new Map();
  for (const theirs of value.fields) {
    const field = type!.byNumber.get(theirs.number)!;
    if (field.presence === 'implicit' || value.isSet(theirs))
      members.set(field.name, plainOf(value.get(theirs), valueOf(field).message, !isFloat(valueOf(field))));
  }
  return members;
}

function randomKey(random: Seeded, { type }: ProtobufField): string {
  if (type === 'string') return randomName(random);
  if (type === 'bool') return random.pick(['true', 'false']);
  return random.pick(['0', '300', /^(uint|fixed)/.test(type) ? '4294967295' : '-1']);
}

function randomPath(random: Seeded, type: ProtobufMessage | null, levels = 4): Steps {
  if (type === null || type.fields.length === 0 || levels === 0) return [];
  const sized = type.fields.filter((field) => WIRE_TYPES[field.type] === 2);
  const field = random.pick(sized.length > 0 && random.chance(0.6) ? sized : type.fields);
  const held = valueOf(field);
  const key = field.shape === 'map' ? [randomKey(random, keyOf(field))] : [];
  const rest =
    held.type === 'string' && random.chance(0.4)
      ? randomJsonPath(random)
      : randomPath(random, held.message, levels - 1);
  return [field.name, ...key, ...rest];
}

const sizedField = (number: number, content: Uint8Array): Uint8Array =>
  wire.joined([wire.tag(number, 2), wire.sized(content)]);

function scalarField({ type, number }: ProtobufField, text: string): Uint8Array {
  const wireType = WIRE_TYPES[type];
  if (wireType === 2) return sizedField(number, Buffer.from(text));
  const value = BigInt(type === 'bool' ? text !== 'false' : text);
  const word = BigInt.asUintN(64, type.startsWith('sint') ? (value << 1n) ^ (value >> 63n) : value);
  const content = wireType === 0 ? wire.varint(word) : wireType === 1 ? wire.fixed64(word) : wire.fixed32(word);
  return wire.joined([wire.tag(number, wireType), content]);
}

/** Fields come in any order and any number of times, so messages merge and members of oneofs overwrite each other. */
function plantedMessage(planter: Planter, type: ProtobufMessage, place: Place, levels = 3): Uint8Array {
  const { random } = planter;
  const count = levels === 0 ? 0 : random.below(2 * type.fields.length);
  const parts = Array.from({ length: count }, () => {
    const field = random.pick(type.fields);
    const at = fitted(field, place.member(field.name));
    const key = field.shape === 'map' ? randomKey(random, keyOf(field)) : undefined;
    const held = valueOf(field);
    const valueAt = key === undefined ? at : fitted(held, at.member(key));
    if (!(fits(field, at) && fits(held, valueAt)) && !planter.wantsMisfit(fits(field, at) ? valueAt : at))
      return Buffer.alloc(0);
    const value = plantedValue(planter, held, valueAt, levels);
    return key === undefined ? value : sizedField(field.number, wire.joined([scalarField(keyOf(field), key), value]));
  });
  if (place.fate !== 'keep' && random.chance(0.3)) parts.push(sizedField(UNKNOWN_NUMBER, Buffer.from(MARKER)));
  return wire.joined(parts);
}

function plantedValue(planter: Planter, field: ProtobufField, place: Place, levels: number): Uint8Array {
  if (field.message !== null)
    return sizedField(field.number, plantedMessage(planter, field.message, place, levels - 1));
  if (WIRE_TYPES[field.type] === 2) return scalarField(field, planter.text(place));
  return scalarField(field, String(field.type === 'enum' ? field.firstNumber : planter.random.below(100_000)));
}

/** False if a message requires itself, so that none is valid. */
function hasEmptyValues(root: ProtobufMessage): boolean {
  const ends = (type: ProtobufMessage, around: ProtobufMessage[]): boolean =>
    !around.includes(type) &&
    type.fields.every(
      ({ presence, message }) => presence !== 'required' || message === null || ends(message, [...around, type]),
    );
  const types = new Set([root]);
  for (const { fields } of types) for (const { message } of fields) if (message !== null) types.add(message);
  return [...types].every((type) => ends(type, []));
}

/** The library takes no others. `aB` is as long as `é`, so the set's lengths stay right. */
function withAsciiNames(set: Uint8Array): Uint8Array {
  return Buffer.from(Buffer.from(set).toString('latin1').replaceAll('\xc3\xa9', 'aB'), 'latin1');
}

function trialOf(seed: number) {
  const random = new Seeded(seed);
  for (;;) {
    const set = withAsciiNames(randomDescriptorSet(random, 0.2));
    const schema = compileProtobuf(set, 'r.M0');
    if (!hasEmptyValues(schema.root)) continue;
    const lists = randomLists(random, () => randomPath(random, schema.root));
    const place = new Place(lists);
    return {
      random,
      set,
      schema,
      lists,
      about: `seed ${seed}, ${JSON.stringify(lists)}`,
      rewrite: binaryRewriting(schema, lists),
      write: (planter: Planter) => Buffer.from(plantedMessage(planter, schema.root, place)),
      expected: (stored: unknown) => comparable(orFault(() => obviousMessage(schema.root, stored as Members, place))),
    };
  }
}

it('a rewritten Protobuf message is what the obvious rewriter makes, and has no planted marker', FUZZ_SUITE, () => {
  let cleaned = 0;
  for (let round = 0; round < SCHEMAS; round++) {
    const { random, set, schema, about, rewrite, write, expected } = trialOf(fuzzSeed(1) + round);
    const peer = createFileRegistry(fromBinary(FileDescriptorSetSchema, set)).getMessage('r.M0')!;
    const read = (bytes: Buffer | string): unknown =>
      typeof bytes === 'string' ? bytes : plainOf(reflect(peer, fromBinary(peer, bytes)), schema.root);
    for (let count = 0; count < MESSAGES; count++) {
      const planter = new Planter(random);
      const stored = write(planter);
      const result = rewrite(stored);
      expect(comparable(read(result)), about).toEqual(planter.hasMisfit ? 'not_rewritable' : expected(read(stored)));
      expect(result.includes(MARKER), about).toBe(false);
      if (typeof result !== 'string' && stored.includes(MARKER)) cleaned++;
    }
  }
  expect(cleaned).toBeGreaterThan(SCHEMAS);
});

it(
  'a damaged or oddly written Protobuf message is a fault, or is rewritten as the decoder reads it',
  FUZZ_SUITE,
  () => {
    const seen = { malformed: 0, rewritten: 0 };
    for (let round = 0; round < SCHEMAS; round++) {
      const { random, schema, about, rewrite, write, expected } = trialOf(fuzzSeed(500_000) + round);
      const read = (bytes: Uint8Array): unknown => {
        const decoded = protobufDecoder(schema)(bytes, LIMITS);
        return decoded.ok ? decoded.value : undefined;
      };
      for (let count = 0; count < MESSAGES; count++) {
        const style = { chanceLeft: 0.3, chanceFault: 0.002, levelsMax: 2 };
        const whole = random.chance(0.3) ? write(new Planter(random)) : randomPayload(random, schema.root, style);
        const stored = random.chance(0.5) ? mutated(random, whole) : whole;
        const result = rewrite(stored);
        const value = read(stored);
        if (result === 'malformed') seen.malformed++;
        if (value === undefined || result === 'not_rewritable') continue;
        expect(typeof result === 'string' ? result : comparable(read(result)), about).toEqual(expected(value));
        seen.rewritten++;
      }
    }
    expect(Math.min(seen.malformed, seen.rewritten)).toBeGreaterThan(SCHEMAS);
  },
);

it("a Protobuf message in Glue's frame is rewritten as behind Confluent's prefix", FUZZ_SUITE, () => {
  let cleaned = 0;
  for (let round = 0; round < FRAMED_SCHEMAS; round++) {
    const { random, schema, lists, about, write } = trialOf(fuzzSeed(900_000) + round);
    const datums = Array.from({ length: MESSAGES }, () => write(new Planter(random)));
    cleaned += expectSameInGlueFrames({ random, schema: { schema }, lists, datums, about });
  }
  expect(cleaned).toBeGreaterThan(FRAMED_SCHEMAS / 2);
});
