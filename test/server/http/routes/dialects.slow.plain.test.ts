/**
 * Filters of every language over HTTP: what the capabilities say of them, both encodings, and refusals that say where.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DIALECTS } from '../../../../src/engine/filter/dialect/dialects.js';
import { decodeMsgpack, encodeMsgpack } from '../../../../src/api/msgpack.js';
import { problemDocument } from '../../../../src/api/problem.js';
import {
  ask,
  framesOfText,
  scanBody,
  serviceWith,
  stat,
  stopServices,
  type TestService,
} from '../../../support/http-service.js';

let service: TestService;

beforeAll(async () => {
  service = await serviceWith();
});
afterAll(stopServices);

const NET = { dialect: 'net', filter: { path: 'a', value: 1 } };
const III = { dialect: 'iii', document: 'input', filter: { 'input.a': { $gt: 1 } } };

async function post(path: string, body: object): Promise<{ status: number; value: Record<string, unknown> }> {
  const { status, text } = await ask(service, { path, body: JSON.stringify(body) });
  return { status, value: JSON.parse(text) as Record<string, unknown> };
}

describe('the capabilities', () => {
  it('list the languages with their versions, codecs, members beside a filter, and limits', async () => {
    const { text } = await ask(service, { method: 'GET', path: '/v1/capabilities' });
    const { dialects, dialect_details: details } = JSON.parse(text) as {
      dialects: string[];
      dialect_details: { name: string; limits: Record<string, number | string> }[];
    };
    expect(dialects).toEqual(['laser', 'net', 'iii', 'cel']);
    expect(details).toMatchObject([
      { name: 'laser', versions: [1], beside: ['validate'], limits: { canonical_bytes_max: 8192 } },
      { name: 'net', versions: [1], codecs: ['json'], limits: { canonical_bytes_max: 8192 } },
      { name: 'iii', versions: [1], codecs: ['json', 'cbor', 'avro', 'protobuf'] },
      { name: 'cel', versions: [1, 2] },
    ]);
    expect(details[1]).toMatchObject({ beside: expect.arrayContaining(['fault_policy', 'net_compat']) });
    // A number that JSON readers may round is text.
    expect(details[2]!.limits['number_max']).toBe('9007199254740992');
  });
});

describe('a filter of any language', () => {
  it('scans in one request with others, in JSON and in MessagePack', async () => {
    const laser = { filter: { v: 1, evaluator_version: 1, expr: { present: 'a' }, codec: 'json' } };
    const filters = [laser, NET, III, { dialect: 'cel', filter_text: 'a > 1' }].map((entry, index) => ({
      id: `f${index}`,
      ...entry,
    }));
    const body = scanBody({ filters, reply: 'offsets' });
    const accept = 'application/x-ndjson';
    const fromJson = await ask(service, { body, headers: { accept } });
    const fromMsgpack = await ask(service, {
      body: encodeMsgpack(JSON.parse(body)),
      headers: { accept, 'content-type': 'application/msgpack' },
    });
    for (const { text } of [fromJson, fromMsgpack]) {
      const pages = framesOfText(text).filter(({ frame }) => frame === 'page');
      expect(Object.fromEntries(pages.map(({ id, offsets }) => [id, offsets]))).toEqual({
        f0: [0, 2],
        f1: [0],
        f2: [2],
        f3: [2],
      });
    }
    for (const dialect of DIALECTS.keys()) {
      expect(await stat(service, 'winnow_filter_compile_seconds', { dialect })).toBeGreaterThan(0);
    }
  });

  it('is validated against the schemas of its documents, in JSON and in MessagePack', async () => {
    const closed = { type: 'object', properties: { amount: { type: 'number' } }, additionalProperties: false };
    const request = { dialect: 'iii', filter: { 'input.amont': { $gt: 1 } }, input_schema: closed };
    const problem = {
      code: 'invalid_request',
      filter_code: 'INVALID_FILTER_PATH',
      field: '/filter/input.amont',
      detail: expect.stringContaining('did you mean `amount`?'),
    };
    expect(await post('/v1/filters/validate', request)).toMatchObject({ status: 400, value: problem });
    const reply = await ask(service, {
      path: '/v1/filters/validate',
      body: encodeMsgpack(request),
      headers: { 'content-type': 'application/msgpack' },
    });
    expect(JSON.parse(reply.text)).toMatchObject(problem);
    const right = { ...request, filter: { 'input.amount': { $gt: 1 } } };
    const accepted = await ask(service, {
      path: '/v1/filters/validate',
      body: encodeMsgpack(right),
      headers: { 'content-type': 'application/msgpack', accept: 'application/msgpack' },
    });
    expect(accepted.status).toBe(200);
    expect(decodeMsgpack(accepted.bytes)).toMatchObject({ paths: ['input.amount'], warnings: [] });
  });

  it.each([
    ['a schema that is none', { ...III, output_schema: 5 }, '/output_schema'],
    ['a schema where the language knows none', { ...NET, input_schema: {} }, '/input_schema'],
    ['an unknown language', { ...NET, dialect: 'sql' }, '/dialect'],
    ['a codec that the language does not read', { ...NET, codec: 'avro' }, '/codec'],
    ['a document that there is not', { ...III, document: 'output' }, '/document'],
    ['a fault inside the filter', { ...III, filter: { 'input.a': { $gt: null } } }, '/filter/input.a/$gt'],
    ['a filter that is none', { ...III, filter: 7 }, '/filter'],
    ['a filter of another language', { ...NET, filter: III.filter }, '/filter/input.a'],
  ])('%s is refused at its place', async (_, request, field) => {
    const { status, value } = await post('/v1/filters/validate', request);
    expect({ status, code: value['code'], field: value['field'] }).toEqual({
      status: 400,
      code: 'invalid_request',
      field,
    });
  });

  it.each([
    '',
    '{',
    '{"path":"a","value":1e400}',
    '{"input.a":{"$eq":"\\ud800"}}',
    '[]',
    'null',
    '\u0000',
    '['.repeat(200),
  ])('the text %.20s is a problem with a place in every language', async (text) => {
    for (const dialect of DIALECTS.keys()) {
      const { status, value } = await post('/v1/filters/validate', { dialect, filter_text: text });
      expect(status).toBe(400);
      expect(value).toMatchObject({ code: 'invalid_request', field: '/filter_text', position: expect.any(Number) });
    }
  });
});

it('the code that a language gives its refusals stands in each of several faults too', () => {
  const fault = { code: 'invalid_request', detail: 'x', filter_code: 'INVALID_FILTER' } as const;
  const document = problemDocument(
    { ...fault, errors: [fault, { ...fault, filter_code: 'INVALID_FILTER_PATH' }] },
    'r',
  );
  expect([document, ...document.errors!].map(({ filter_code: code }) => code)).toEqual([
    'INVALID_FILTER',
    'INVALID_FILTER',
    'INVALID_FILTER_PATH',
  ]);
});
