/**
 * Reads what Confluent's serializers wrote, and compares it with what their deserializers read (test/fixtures/registry).
 * All records are in one topic, so it mixes three formats and four framings. No filter names a codec or an id.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { winnow } from '../../support/command.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import {
  kafkaInputOf,
  RECORDED_RECORDS,
  type RecordedRecord,
  startRecordedRegistry,
  writeTopic,
} from '../../support/kafka/recorded-topics.js';
import type { MockRegistry } from '../../support/mock-registry.js';

const RECORDS = RECORDED_RECORDS.filter(({ framing }) => framing !== undefined);
const FILTERS_PER_SCAN = 64;
const HAVE_PRESENCE = ['payload.note', 'payload.voucher'];

/** For each kind of recorded value, a condition that only this value meets. */
const CONDITIONS: Readonly<Record<string, (path: string, text: string) => string>> = {
  // A literal with a fraction is a double, which holds 15 digits.
  $decimal: (path, text) => (text.length > 15 ? `string(${path}) == "${text}"` : `${path} == ${text}`),
  $integer: (path, text) => `${path} == ${text}`,
  $enum: (path, text) => `${path} == "${text}" && string(${path}) == "${text}"`,
  $time: (path, text) => `${path} == timestamp("${text}")`,
  $date: (path, text) => `${path} == timestamp("${text}T00:00:00Z")`,
  $duration: (path, text) => `${path} == duration("${text}")`,
  $bytes: (path, text) => `hex(${path}) == "${text}"`,
  $double: (path, text) =>
    text === 'NaN' ? `${path} != ${path}` : `${path} ${text === 'Infinity' ? '> ' : '< -'}1e308`,
  $unset: (path, text) => (text === 'wrapper' ? `${path} == null` : `!has(${path})`),
};

function tagOf(value: unknown): readonly [string, string] | undefined {
  return Object.entries(value ?? {}).find(([name]) => name in CONDITIONS) as [string, string] | undefined;
}

/** Returns a condition for each path in a value. */
function conditionsOf(path: string, value: unknown): [path: string, condition: string][] {
  const tag = tagOf(value);
  // An unset field reads as its default too.
  const isSet = HAVE_PRESENCE.includes(path) ? `has(${path}) && ` : '';
  if (tag !== undefined) return [[path, (tag[0] === '$unset' ? '' : isSet) + CONDITIONS[tag[0]]!(path, tag[1])]];
  if (typeof value !== 'object' || value === null) return [[path, `${isSet}${path} == ${JSON.stringify(value)}`]];
  const isList = Array.isArray(value);
  const inner = Object.entries(value).flatMap(([name, one]) =>
    conditionsOf(isList ? `${path}[${name}]` : `${path}.${name}`, one),
  );
  return isList || inner.length === 0 ? [[path, `size(${path}) == ${Object.keys(value).length}`], ...inner] : inner;
}

let mock: MockRegistry;
const services = new Map<string, TestService>();

beforeAll(async () => {
  mock = await startRecordedRegistry();
  for (const engine of ['kernel', 'walker'])
    services.set(engine, await serviceWith({ WINNOW_SCHEMAS_REGISTRY_URL: mock.url, WINNOW_POOL_ENGINE: engine }));
});
afterAll(async () => {
  await stopServices();
  await mock.stop();
});

/** Returns the offsets that each expression selects. Every record must be judged. */
async function selected(engine: string, expressions: readonly string[]): Promise<number[][]> {
  const bytes = Buffer.from(kafkaBatch({ records: RECORDS.map(kafkaInputOf) })).toString('base64');
  const range = { source: { stream: 's', topic: 't' }, partition_id: 0, segments: [{ format: 'kafka', bytes }] };
  const offsets: number[][] = [];
  for (let at = 0; at < expressions.length; at += FILTERS_PER_SCAN) {
    const filters = expressions
      .slice(at, at + FILTERS_PER_SCAN)
      .map((text, place) => ({ id: `f${place}`, dialect: 'cel', filter_text: text }));
    const { status, text } = await ask(services.get(engine)!, {
      body: JSON.stringify({ v: 1, ...range, filters, reply: 'offsets' }),
    });
    expect(status, text).toBe(200);
    for (const { id, filter_text: expression } of filters) {
      const pages: any[] = framesOfText(text).filter((frame) => frame['id'] === id && frame['frame'] === 'page');
      expect(pages.at(-1).fault, expression).toBeUndefined();
      offsets.push(pages.flatMap((page) => page.offsets));
    }
  }
  return offsets;
}

/** Checks that each condition selects its records, and no other of that type with another value at that path. */
async function check(
  engine: string,
  conditionsFor: (record: RecordedRecord) => [path: string, condition: string][],
): Promise<void> {
  const facts = RECORDS.flatMap((record, offset) =>
    conditionsFor(record).map(([path, condition]) => ({
      offset,
      condition,
      place: `${record.topic} ${record.type} ${path}`,
    })),
  );
  const conditions = [...new Set(facts.map(({ condition }) => condition))];
  const results = await selected(engine, conditions);
  const wrong = conditions.flatMap((condition, at) => {
    const places = new Set(facts.filter((fact) => fact.condition === condition).map(({ place }) => place));
    return facts
      .filter((fact) => places.has(fact.place) && results[at]!.includes(fact.offset) !== (fact.condition === condition))
      .map(
        ({ offset }) =>
          `${condition} is wrong for ${RECORDS[offset]!.topic}, ${RECORDS[offset]!.framing}, offset ${offset}`,
      );
  });
  expect(conditions.length).toBeGreaterThan(3);
  expect(wrong).toEqual([]);
}

describe.each(['kernel', 'walker'])('with the %s, a filter', (engine) => {
  it('sees each value as the deserializer read it', () =>
    check(engine, ({ read_value: value = null }) => conditionsOf('payload', value)));

  it('sees each key as the deserializer read it', () =>
    check(engine, ({ read_key: key }) => (typeof key === 'object' ? conditionsOf('record.key', key) : [])));

  it("sees each record's type and schema id", async () => {
    const types = [...new Set(RECORDS.flatMap(({ type }) => type ?? []))];
    const ids = [...new Set(RECORDS.flatMap(({ value_schema: schema }) => schema?.id ?? []))];
    const offsetsOf = (isSo: (record: RecordedRecord) => boolean): number[] =>
      [...RECORDS.keys()].filter((at) => isSo(RECORDS[at]!));
    expect(
      await selected(
        engine,
        types.map((type) => `record.schema == "${type}"`),
      ),
    ).toEqual(types.map((one) => offsetsOf(({ type }) => type === one)));
    expect(
      await selected(
        engine,
        ids.map((id) => `record.schema_id == ${id}`),
      ),
    ).toEqual(ids.map((id) => offsetsOf((record) => record.value_schema?.id === id)));
  });
});

it('winnow grep finds a field in every format and framing, and prints its values as people read them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-serializers-'));
  const log = writeTopic(folder, 'mixed', RECORDS);
  const { code, out, error } = await winnow([
    'grep',
    'status == "PAID" && amount > 12.49',
    log,
    '--json',
    '--schema-registry',
    mock.url,
  ]);
  rmSync(folder, { recursive: true });
  expect({ code, error }).toEqual({ code: 0, error: '' });
  const printed = out
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as { offset: number; payload: Record<string, unknown> });
  const paid = [...RECORDS.keys()].filter((at) => JSON.stringify(RECORDS[at]!.read_value ?? null).includes('"PAID"'));
  expect(printed.map(({ offset }) => offset)).toEqual(paid);
  for (const { offset, payload } of printed) {
    expect(payload).toMatchObject({ qty: 7, status: 'PAID', tags: { region: 'north' } });
    expect(Number(payload['amount'])).toBe(12.5);
    if (RECORDS[offset]!.topic !== 'json-schema') expect(payload['at']).toMatch(/^2026-03-01T12:00:00\.250*Z$/);
  }
});
