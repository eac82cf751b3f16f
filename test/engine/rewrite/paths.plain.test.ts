/** Flattened names and `*` in `keep`, `hide` and `hash` (docs/contract/hidden-fields.md "Paths"). */
import avsc from 'avsc';
import { describe, expect, it } from 'vitest';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';
import type { FieldRule } from '../../../src/engine/rewrite/field-rule.js';
import { listedText, LISTED_WILDCARDS_MAX, pathsOf, rulesOf } from '../../../src/engine/scan/plan/field-lists.js';
import { ProtobufBytes } from '../../support/random/random-protobuf-bytes.js';
import { releaseTest } from '../../support/release-test.js';
import { binaryRewriting, dotted, type DottedLists } from '../../support/rewrite/binary-rewriting.js';
import { hashOfText, type Lists } from '../../support/rewrite/obvious-rewriter.js';
import { recordRewriting } from '../../support/rewrite/record-rewriting.js';

const HASH = hashOfText('x');

function below(part: string, lists: Lists): Lists {
  return Object.fromEntries(
    Object.entries(lists).map(([name, paths]) => [name, paths.map((path: string[]) => [part, ...path])]),
  );
}

function json(lists: Lists, value: unknown): unknown {
  const payload = Buffer.from(JSON.stringify(value));
  const result = recordRewriting(below('payload', lists))({ payload, headers: [], key: null });
  return typeof result === 'string' ? result : JSON.parse(String(result.payload));
}

describe('the text of a path', () => {
  it.each([
    ['users.*.password', 'payload', ['users', null, 'password']],
    ['*.*["e-mail"]', 'payload', [null, null, 'e-mail']],
    ['users["*"].*', 'payload', ['users', '*', null]],
    ['payload["a.*"].*', 'payload', ['a.*', null]],
    ['*.headers', 'payload', [null, 'headers']],
    ['headers.*', 'headers', [null]],
    ['record.key.*.id', 'key', [null, 'id']],
  ] as const)('%s is read, and written the same again', (text, part, steps) => {
    expect(pathsOf({ hide: [text] })).toEqual([{ list: 'hide', text, part, steps }]);
    expect(listedText(part, steps)).toBe(text);
  });

  it.each([
    ['items[*].note', 'Write items.note for every element of a list, and users.*.password for every key'],
    ['items[].note', 'Write items.note'],
    ['users.*.items[0]', 'write users.*.items.'],
    ['pass*', 'one whole name'],
    ['users.***.password', 'one whole name'],
    ['users.*.e-mail', 'users.*["e-mail"]'],
    ['record.*', 'only the key'],
    [String.raw`a[r"\"][".*"].*`, 'one whole name'],
  ])('%s is refused with advice', (text, advice) => {
    expect(() => pathsOf({ hide: [text] })).toThrow(advice);
  });

  it('counts a * once for paths that begin alike', () => {
    const numbers = Array.from({ length: LISTED_WILDCARDS_MAX + 1 }, (_, at) => at);
    expect(pathsOf({ keep: numbers.map((at) => `users.*.f${at}`) })).toHaveLength(numbers.length);
    expect(() => pathsOf({ keep: numbers.map((at) => `f${at}.*.id`) })).toThrow('takes at most 64 `*`');
  });
});

describe('a flattened name', () => {
  it.each<[DottedLists, unknown, unknown]>([
    [{ hide: 'a.b.c' }, { 'a.b.c': 1, 'a.b': { c: 2, d: 3 }, a: { 'B.C': 4 } }, { 'a.b': { d: 3 }, a: {} }],
    [{ hide: 'user' }, { 'user.email': 1, 'users.email': 2, 'x.user': 3 }, { 'users.email': 2, 'x.user': 3 }],
    [{ hide: 'items.note' }, { 'items.0.note': 1, 'items.12': { note: 2, n: 3 } }, { 'items.12': { n: 3 } }],
    [{ hide: 'items.note' }, { 'items.x.note': 1 }, { 'items.x.note': 1 }],
    [{ hide: 'set.user.email' }, { set: '{"user.email":1}' }, { set: '{}' }],
    [{ hide: 'users.*.pin' }, { 'users.ann@example.org.pin': 1, 'users.ann.id': 2 }, { 'users.ann.id': 2 }],
    [{ hash: 'user.email,tags' }, { 'user.email': 'x', 'tags.1': 'x' }, { 'user.email': HASH, 'tags.1': HASH }],
    [{ hash: 'user' }, { 'user.email': 'x' }, { 'user.email': HASH }],
    [{ hash: 'user.email', hide: '*.pin' }, { 'user.email': 'x' }, { 'user.email': HASH }],
  ])('under %j, turns %j into %j', (lists, stored, delivered) => {
    expect(json(dotted(lists), stored)).toEqual(delivered);
  });

  it('is neither kept nor hashed if keep lists only its parts', () => {
    const stored = { 'user.id': 1, 'user.email': 'x', user: { id: 2 } };
    expect(json(dotted({ keep: 'user.id', hash: 'user.email' }), stored)).toEqual({ user: { id: 2 } });
  });

  it('is hashed if keep lists it whole', () => {
    expect(json({ keep: [['a.b']], hash: [['a', 'b']] }, { 'a.b': 'x' })).toEqual({ 'a.b': HASH });
    expect(json({ keep: [['a.b', 'c']], hash: [['a', 'b']] }, { 'a.b': '{"c":1,"d":2}' })).toEqual({});
  });

  it('is hidden if it does not fit, and never a fault', () => {
    expect(json(dotted({ hash: 'a' }), { 'a.n': 1, 'a.o': {}, 'a.l': [1, 'x'] })).toEqual({ 'a.l': [HASH] });
    expect(json(dotted({ hide: 'a.b' }), { 'a.0': 1, 'a.1': 'x', 'a.2': '{"b":' })).toEqual({ 'a.0': 1, 'a.1': 'x' });
  });

  it('is the only thing that a quoted name with a dot matches', () => {
    const others = { log: { user: 1 }, 'log.user.id': 2 };
    expect(json({ hide: [['log.user']] }, { ...others, 'log.user': 3 })).toEqual(others);
  });

  it('is found in headers and keys', () => {
    const lists = {
      ...below('headers', dotted({ hide: 'trace.id' })),
      ...below('record.key', dotted({ hash: 'a.b' })),
    };
    const [payload, value] = [Buffer.from('{}'), Buffer.from('x')];
    const headers = ['Trace.Id', 'trace.span'].map((name): [string, Buffer] => [name, value]);
    expect(recordRewriting(lists)({ payload, headers, key: Buffer.from('{"a.b":"x"}') })).toEqual({
      payload,
      headers: [['trace.span', value]],
      key: Buffer.from(`{"a.b":"${HASH}"}`),
    });
  });
});

describe('a * in JSON', () => {
  const ann = { name: 'x', pin: 1 };

  it.each<[DottedLists, unknown, unknown]>([
    [{ hide: 'u.*.pin' }, { u: { a: ann, 'b.c': [ann] } }, { u: { a: { name: 'x' }, 'b.c': [{ name: 'x' }] } }],
    [{ hide: '*.*.pin,u.b.name' }, { u: { a: ann, b: ann } }, { u: { a: { name: 'x' }, b: {} } }],
    [{ hide: 'u.*' }, { u: { a: 1 }, v: 2 }, { u: {}, v: 2 }],
    [{ hash: 'u.*' }, { u: { 'a.b': 'x' } }, { u: { 'a.b': HASH } }],
    [{ keep: 'u.*.name,u.b' }, { u: { a: ann, b: ann }, v: 1 }, { u: { a: { name: 'x' }, b: ann } }],
    [
      { keep: 'v', hash: 'u.*.name' },
      { u: { a: ann }, v: 1 },
      { u: { a: { name: HASH } }, v: 1 },
    ],
    [{ keep: 'u.*.name' }, { u: { n: 1, t: 'x', b: '{"name":', l: [1, ann, 'x'] } }, { u: { l: [{ name: 'x' }] } }],
    [{ keep: 'u.*.name' }, { 'u.a.name': 'x' }, {}],
  ])('under %j, turns %j into %j', (lists, stored, delivered) => {
    expect(json(dotted(lists), stored)).toEqual(delivered);
  });

  it.each([2, true, null, 'x', '[INFO] GET /users/{id}', [1, 'x']])('leaves %j, which has no fields', (value) => {
    expect(json(dotted({ hide: '*.pin' }), { value })).toEqual({ value });
  });

  it.each(['{"pin":1', 'got {"pin":1}', 'User{pin=1}', '"{\\"pin\\":1}"'])('fails closed at the text %s', (value) => {
    expect(json(dotted({ hide: '*.pin' }), { value })).toBe('not_rewritable');
  });

  it('excuses neither a named path nor a hash', () => {
    expect(json(dotted({ hide: '*.pin,n.pin' }), { n: 1 })).toBe('not_rewritable');
    expect(json(dotted({ hash: '*.pin' }), { ann })).toBe('not_rewritable');
  });

  it('is only a name in quotes', () => {
    expect(json({ hide: [['*']] }, { '*': 1, a: 2 })).toEqual({ a: 2 });
  });
});

describe("a * in Connect's envelope", () => {
  const typed = (type: string, more?: object): object => ({ type, optional: false, ...more });
  const struct = (fields: Record<string, object>): object =>
    typed('struct', { fields: Object.entries(fields).map(([field, schema]) => ({ ...schema, field })) });
  const map = (values: object, keys = 'string'): object => typed('map', { keys: typed(keys), values });
  const [name, pin] = [typed('string'), typed('int32')];
  const ann = { name: 'x', pin: 1 };

  it("narrows the schema of a map's values", () => {
    const stored = { schema: map(struct({ name, pin })), payload: { ann, bob: ann } };
    expect(json(dotted({ hide: 'payload.*.pin,payload.bob' }), stored)).toEqual({
      schema: map(struct({ name })),
      payload: { ann: { name: 'x' } },
    });
  });

  it('hashes one key of a map of texts', () => {
    const schema = struct({ tags: map(name) });
    expect(json(dotted({ hash: 'payload.*.a' }), { schema, payload: { tags: { a: 'x', b: 'x' } } })).toEqual({
      schema,
      payload: { tags: { a: HASH, b: 'x' } },
    });
  });

  it('makes a text optional that keep may remove', () => {
    const stored = { schema: struct({ name, pin, ann: struct({ name, pin }) }), payload: { ...ann, ann } };
    expect(json(dotted({ keep: 'payload.*.name' }), stored)).toEqual({
      schema: struct({ name: { ...name, optional: true }, ann: struct({ name }) }),
      payload: { ann: { name: 'x' } },
    });
  });

  it.each([
    ['values that would need two schemas', map(struct({ name, pin })), { ann }],
    ['a map that is written as pairs', map(struct({ pin }), 'int32'), [[1, { pin: 1 }]]],
    ['bytes', struct({ blob: typed('bytes') }), { blob: 'e30=' }],
  ])('fails closed at %s', (_, schema, payload) => {
    expect(json(dotted({ hide: 'payload.*.pin,payload.ann.name' }), { schema, payload })).toBe('not_rewritable');
  });
});

describe('Avro', () => {
  const record = (name: string, fields: object): object => ({
    type: 'record',
    name,
    fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
  });
  const USER = record('User', { name: 'string', pin: 'int' });

  function rewritten(lists: DottedLists, fields: object, value: unknown): unknown {
    const schema = record('R', fields);
    const peer = avsc.Type.forSchema(schema as avsc.Schema);
    const result = binaryRewriting(compileAvro(JSON.stringify(schema)), dotted(lists))(peer.toBuffer(value));
    return typeof result === 'string' ? result : peer.fromBuffer(result);
  }

  it('has flattened names as the keys of maps', () => {
    const fields = { m: { type: 'map', values: 'int' } };
    expect(rewritten({ hide: 'm.a.b', hash: 'm.c' }, fields, { m: { 'a.b': 1, 'a.c': 2, 'c.d': 3 } })).toEqual({
      m: { 'a.c': 2 },
    });
  });

  it('has * for the fields of a record, of which those without fields stay or are hidden', () => {
    const id = '0198c0de-0000-7000-8000-000000000001';
    const fields = {
      user: USER,
      n: ['null', 'int'],
      text: 'string',
      id: { type: 'string', logicalType: 'uuid' },
      sum: { type: 'bytes', logicalType: 'decimal', precision: 3 },
    };
    const stored = { user: { name: 'x', pin: 1 }, n: 2, text: 'x', id, sum: Buffer.of(3) };
    const user = { name: 'x', pin: 0 };
    expect(rewritten({ hide: '*.pin' }, fields, stored)).toEqual({ ...stored, user });
    const empty = { n: null, text: '', id: id.replaceAll(/\w/g, '0'), sum: Buffer.of(0) };
    expect(rewritten({ keep: '*.name' }, fields, stored)).toEqual({ ...empty, user });
  });

  it('fails closed at bytes under *', () => {
    expect(rewritten({ hide: '*.pin' }, { b: 'bytes' }, { b: Buffer.from('{"pin":1}') })).toBe('not_rewritable');
  });
});

describe('Protobuf', () => {
  const wire = new ProtobufBytes();
  const all = (...parts: (Uint8Array | string)[]): Buffer => Buffer.concat(parts.map((part) => Buffer.from(part)));
  const sized = (number: number, ...parts: (Uint8Array | string)[]): Buffer =>
    all(wire.tag(number, 2), wire.sized(all(...parts)));
  const HEAD = `syntax = "proto3"; ${['struct', 'timestamp', 'wrappers'].map((name) => `import "google/protobuf/${name}.proto";`).join(' ')}`;
  const rewriting = (lists: DottedLists, fields: string) =>
    binaryRewriting(compileProtoText(`${HEAD} message M { ${fields} }`, 'M'), dotted(lists));

  it('has * for the keys of a map that a registry spells out', () => {
    const fields = `string pin = 1; repeated UsersEntry users = 2;
      message UsersEntry { option map_entry = true; string key = 1; M value = 2; }`;
    const entry = (...value: Buffer[]): Buffer => sized(2, sized(1, 'ann'), sized(2, ...value));
    expect(rewriting({ hide: 'users.*.pin' }, fields)(entry(sized(1, 'x')))).toEqual(entry());
  });

  it('leaves a time and a wrapped text under *, and fails closed at a Struct', () => {
    const fields = 'google.protobuf.Timestamp at = 1; google.protobuf.StringValue s = 2; google.protobuf.Struct o = 3;';
    const rewrite = rewriting({ hide: '*.pin' }, fields);
    const plain = all(sized(1, Buffer.of(8, 1)), sized(2, sized(1, 'x')));
    expect(rewrite(plain)).toEqual(plain);
    expect(rewrite(sized(2, sized(1, '{"pin":1}')))).toEqual(sized(2, sized(1, '{}')));
    expect(rewrite(sized(3))).toBe('not_rewritable');
  });

  releaseTest('bounds the places that * reaches in a recursive message, and goes on with the next record', () => {
    const numbers = Array.from({ length: 70 }, (_, at) => at + 1);
    const rewrite = rewriting({ hide: '*.*.*.f1' }, numbers.map((one) => `M f${one} = ${one};`).join(' '));
    const each = (inner: Buffer): Buffer => all(...numbers.map((one) => sized(one, inner)));
    expect(rewrite(each(each(all())))).toBe('too_large');
    expect(rewrite(sized(1, sized(2, sized(3, sized(1)))))).toEqual(sized(1, sized(2, sized(3))));
  });
});

describe('the memory of rules', () => {
  const ruleOf = (...hide: string[]) => rulesOf(pathsOf({ hide })).payload;

  it('does not grow with the names in records', () => {
    const root = ruleOf('*.pin');
    const names = Array.from({ length: 100 }, (_, at) => Buffer.from(at % 2 === 0 ? `u${at}` : `u${at}@example.org`));
    expect(new Set(names.map((name) => root.memberAt(name, 0, name.length))).size).toBe(1);
  });

  releaseTest('starts again when paths combine in too many ways, and the rules stay right', () => {
    // Each of the 3^8 ways through `a`, `b` and `c` leaves other paths alive.
    const levels = [0, 1, 2, 3, 4, 5, 6, 7];
    const pathAt = (name: string, level: number): string =>
      `${levels.map((at) => (at === level ? name : '*')).join('.')}.${name}${level}`;
    const root = ruleOf(...['a', 'b'].flatMap((name) => levels.map((level) => pathAt(name, level))));
    const step = (rule: FieldRule, name: string): FieldRule => rule.memberAt(Buffer.from(name), 0, name.length);
    const first = step(root, 'a');
    for (let way = 0; way < 3 ** levels.length; way++) {
      const names = levels.map((at) => 'abc'[Math.floor(way / 3 ** at) % 3]!);
      const rule = names.reduce(step, root);
      const hidden = levels.filter((at) => step(rule, `a${at}`).action === 'hide');
      expect(hidden.join()).toBe(levels.filter((at) => names[at] === 'a').join());
    }
    expect(step(root, 'a')).not.toBe(first);
  });
});
