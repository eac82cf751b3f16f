/** Envelopes that Connect's `JsonConverter` accepts but may not have written (docs/contract/hidden-fields.md). */
import { describe, expect, test } from 'vitest';
import { dotted, type DottedLists } from '../../support/rewrite/binary-rewriting.js';
import { hashOfText } from '../../support/rewrite/obvious-rewriter.js';
import { recordRewriting } from '../../support/rewrite/record-rewriting.js';

const field = (name: string, type = 'string', more = {}): object => ({ field: name, type, ...more });
const struct = (...fields: object[]): object => ({ type: 'struct', fields });

const ROW = { total: 5, email: 'ann@example.com' };
const SCHEMA = struct(field('total', 'int32'), field('email'));

describe.each(['payload', 'key'] as const)('an envelope as the %s', (part) => {
  /** Returns the new JSON, or the reason of the fault. */
  function rewritten(lists: DottedLists, stored: object | string): string {
    const root = part === 'key' ? 'record.key' : part;
    const rooted = Object.entries(dotted(lists)).map(([list, paths]) => [
      list,
      paths.map((steps: string[]) => [root, ...steps]),
    ]);
    const json = Buffer.from(typeof stored === 'string' ? stored : JSON.stringify(stored));
    const record = { payload: Buffer.from('{}'), headers: [], key: null, [part]: json };
    const result = recordRewriting(Object.fromEntries(rooted))(record);
    return typeof result === 'string' ? result : String(result[part]);
  }
  const parsed = (lists: DottedLists, stored: object): unknown => JSON.parse(rewritten(lists, stored));

  test.each([
    ['{"schema":null,"payload":{"total":5,"email":"a"}}', '{"schema":null,"payload":{"total":5}}'],
    ['{ "payload": {"total":5,"email":"a"}, "schema": null }', '{ "payload": {"total":5}, "schema": null }'],
    ['{"sch\\u0065ma":null,"payload":null}', '{"sch\\u0065ma":null,"payload":null}'],
    [
      '{"payload":{"email":"a"},"schema":null,"payload":{"total":5,"email":"a"}}',
      '{"payload":{},"schema":null,"payload":{"total":5}}',
    ],
  ])('keeps its null schema: %s', (stored, wanted) => {
    expect(rewritten({ keep: 'payload.total' }, stored)).toBe(wanted);
  });

  test.each([{ keep: 'payload.total' }, { hide: 'payload.email' }])('needs no `optional` with %j', (lists) => {
    expect(parsed(lists, { payload: ROW, schema: SCHEMA })).toEqual({
      schema: struct(field('total', 'int32')),
      payload: { total: 5 },
    });
  });

  test('shows only the types of a schema that keep lacks and the converter did not write', () => {
    const more = { name: 'SECRET', doc: 'SECRET', default: 'SECRET', parameters: { scale: '7' }, items: 'SECRET' };
    const decimal = { name: 'org.apache.kafka.connect.data.Decimal', parameters: { scale: '2' } };
    const schemaWith = (extra: object, parameters: object): object => ({
      ...struct(
        field('price', 'bytes', { ...decimal, parameters, optional: true }),
        field('tags', 'map', { keys: { type: 'string', ...extra }, values: { ...struct(field('a')), ...extra } }),
        field('note', 'string', extra),
      ),
      ...extra,
    });
    const payload = { price: 'AQ==', tags: {}, note: '' };
    const schema = { ...schemaWith(more, { scale: '2', owner: 'SECRET' }), field: 'SECRET' };
    expect(parsed({ keep: 'payload' }, { schema, payload })).toEqual({
      schema: schemaWith({}, decimal.parameters),
      payload,
    });
  });

  test('shows no more of its schema if a name is repeated', () => {
    const stored =
      '{"schema":{"type":"SECRET","type":"string","optional":true,"doc":"SECRET"},"payload":"a","payload":"b"}';
    expect(rewritten({ keep: 'payload' }, stored)).toBe(
      '{"schema":{"type":"string","optional":true},"payload":"a","payload":"b"}',
    );
  });

  test.each([{ type: 'invoice' }, { type: 'array' }, { type: 'struct', fields: [{ type: 'string' }] }, 'v1'])(
    'is plain JSON if the converter refuses the schema %j',
    (schema) => {
      expect(parsed({ keep: 'payload.total' }, { schema, payload: ROW })).toEqual({ payload: { total: 5 } });
    },
  );

  test('loses what the lists name of a schema that the converter did not write', () => {
    const stored = { schema: { ...SCHEMA, owner: 'Ann', version: 2 }, payload: ROW };
    expect(parsed({ hide: 'schema' }, stored)).toEqual({ payload: ROW });
    expect(parsed({ hide: 'schema' }, { schema: null, payload: ROW })).toEqual({ payload: ROW });
    expect(parsed({ keep: 'schema.version' }, stored)).toEqual({ schema: { version: 2 } });
    expect(parsed({ hide: 'schema.owner,payload.email' }, stored)).toEqual({
      schema: { ...struct(field('total', 'int32')), version: 2 },
      payload: { total: 5 },
    });
  });

  test.each([ROW, 'text', 4111, [ROW, ROW]])('tells nothing of a hidden payload %j', (payload) => {
    expect(parsed({ keep: 'other' }, { schema: null, payload })).toEqual({ schema: null, payload: {} });
    expect(parsed({ hide: 'payload' }, { schema: SCHEMA, payload })).toEqual({
      schema: { ...struct(), optional: true },
      payload: {},
    });
  });

  test('takes a path into a map and a hash of bytes, as plain JSON does', () => {
    const tags = field('tags', 'map', { keys: { type: 'string' }, values: { type: 'string' } });
    const stored = { schema: struct(tags, field('id', 'bytes')), payload: { tags: { a: 'x', b: 'y' }, id: 'AQ==' } };
    expect(parsed({ hide: 'payload.tags.a', hash: 'payload.id' }, stored)).toEqual({
      schema: struct(tags, field('id')),
      payload: { tags: { b: 'y' }, id: hashOfText('AQ==') },
    });
  });

  test('calls a hashed field a plain text if a hash is no value of its type', () => {
    const [time, uuid] = [{ name: 'io.debezium.time.ZonedTimestamp' }, { name: 'io.debezium.data.Uuid' }];
    const schemaWith = (born: object): object => ({
      ...struct(field('born', 'string', born), field('id', 'string', uuid)),
      optional: false,
    });
    expect(
      parsed({ hash: 'payload.born,payload.id' }, { schema: schemaWith(time), payload: { born: 'a', id: 'b' } }),
    ).toEqual({
      schema: schemaWith({}),
      payload: { born: hashOfText('a'), id: hashOfText('b') },
    });
  });
});
