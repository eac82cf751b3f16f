/** Reads what Apicurio's serializers wrote, with the replies of its registry (test/fixtures/apicurio). */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { SchemaRegistry } from '../../../src/connectors/registry/schema-registry.js';
import { ask, scanBody, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';

function linesOf<Line>(name: string): Line[] {
  const text = readFileSync(new URL(`../../fixtures/apicurio/${name}.jsonl`, import.meta.url), 'utf8');
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
}

const RECORDS = linesOf<{ topic: string; status: string; headers: [string, string][]; value: string }>('records');
const REPLIES = new Map(
  linesOf<{ path: string; status: number; text: string }>('replies').map((one) => [one.path, one]),
);
const TOPICS = [...new Set(RECORDS.map(({ topic }) => topic))];
const PAID = { dialect: 'cel', filter_text: 'status == "PAID"' };

/** While this is true, a proxy seems to pass only the compatible API on. */
let hidesOwnApi = false;
const server = createServer(({ url = '' }, reply) => {
  const recorded = hidesOwnApi && url.includes('/registry/') ? undefined : REPLIES.get(url);
  const { status, text } = recorded ?? REPLIES.get('/apis/registry/v2/nothing')!;
  reply.writeHead(status).end(text);
});
let url: string;
const services: Record<string, TestService> = {};

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/apis/ccompat/v7`;
  for (const engine of ['kernel', 'walker'])
    services[engine] = await serviceWith({ WINNOW_SCHEMAS_REGISTRY_URL: url, WINNOW_POOL_ENGINE: engine });
});
afterAll(async () => {
  await stopServices();
  server.closeAllConnections();
  await once(server.close(), 'close');
});

async function scan(service: TestService, records: typeof RECORDS, entry: object, more: object = {}) {
  const bytes = kafkaBatch({
    records: records.map(({ value, headers }) => ({
      value: Buffer.from(value, 'base64'),
      headers: headers.map(([key, own]) => [key, Buffer.from(own, 'base64')] as const),
    })),
  });
  const segments = [{ bytes: Buffer.from(bytes).toString('base64') }];
  const body = scanBody({ segments, filters: [{ id: 'f', ...entry }], reply: 'offsets', count: 10_000, ...more });
  return JSON.parse((await ask(service, { body })).text) as { offsets: number[]; stop: string; fault?: object };
}

const recordsOf = (name: string): typeof RECORDS => RECORDS.filter(({ topic }) => topic === name);

describe("the records of Apicurio's serializers", () => {
  it.each(['kernel', 'walker'])('are read in one topic, also by the prefilter: %s', async (engine) => {
    const records = TOPICS.flatMap((topic) => Array.from({ length: 99 }, () => recordsOf(topic)).flat());
    const offsets = [...records.keys()].filter((offset) => records[offset]!.status === 'PAID');
    for (const validate of ['all', 'candidates'])
      expect(await scan(services[engine]!, records, { ...PAID, validate })).toMatchObject({
        offsets,
        stop: 'end_of_visible',
      });
  });

  it.each(TOPICS)('get the same verdicts from the oracle: %s', async (topic) => {
    for (const { value, headers, status } of recordsOf(topic)) {
      const record = {
        payload: value,
        headers: headers.map(([key, own]) => ({ key, value: { kind: 'raw', value: own } })),
      };
      const { text } = await ask(services['kernel']!, {
        path: '/v1/filters/test',
        body: JSON.stringify({ ...PAID, record }),
      });
      expect(JSON.parse(text)).toMatchObject({ explanation: { verdict: status === 'PAID' ? 'selected' : 'rejected' } });
    }
  });

  it('keep their global id in schema_refs and record.schema_id, though the compatible API has another schema there', async () => {
    const entry = { dialect: 'cel', filter_text: 'status == "PAID" && record.schema_id == 3', schema_refs: [3] };
    expect(await scan(services['kernel']!, recordsOf('v2-avro'), entry)).toMatchObject({ offsets: [0] });
  });

  it("are read with the request's schema, if it has their id", async () => {
    const schema = REPLIES.get('/apis/registry/v2/ids/globalIds/3')!.text.replace('"before"', '"other"');
    const schemas = [{ id: 3, source: { kind: 'avro', schema } }];
    const entry = { dialect: 'cel', filter_text: 'other == "PAID"' };
    expect(await scan(services['kernel']!, recordsOf('v2-avro'), entry, { schemas })).toMatchObject({ offsets: [1] });
  });

  it('are a fault if the registry lacks their global id', async () => {
    const headers: [string, string][] = [['apicurio.value.globalId', 'AAAAAAAAAGM=']];
    const { fault } = await scan(services['kernel']!, [{ ...recordsOf('v2-avro')[0]!, headers }], PAID);
    expect(fault).toMatchObject({ reason: 'unknown_schema', schema_id: 99 });
  });
});

describe("without Apicurio's own API", () => {
  it('references in the default group still work, and a global id is no unknown schema but an outage', async () => {
    const registry = new SchemaRegistry({ url }, PROCESS_CLOCK);
    hidesOwnApi = true;
    try {
      expect(await registry.lookUp(16)).toMatchObject({ source: { references: { length: 2 } } });
      await expect(registry.lookUp('globalId:3')).rejects.toMatchObject({ code: 'unavailable' });
    } finally {
      hidesOwnApi = false;
    }
  });
});
