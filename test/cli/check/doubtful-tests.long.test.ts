/** A warning about a test that can be right reaches every route, and no strict mode refuses the filter for it. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow } from '../../support/command.js';
import { ask, scanBody, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { runHere } from '../run-here.js';

const LINES = [{ error: null, at: '2026-03-02T21:00:00Z', message: 'an error\b' }].map((one) => JSON.stringify(one));

let broker: LogBroker;
let removeCatalog: () => Promise<void>;
let service: TestService;

beforeAll(async () => {
  broker = await LogBroker.start();
  broker.add('calls', { partitions: 1 });
  broker.log('calls').append(LINES);
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  service = await serviceWith({ ...broker.env, WINNOW_VIEWS_STRICT: 'true' }, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
});

async function post(path: string, request: object): Promise<string> {
  const headers = { 'content-type': 'application/json' };
  const { status, text } = await ask(service, { path, headers, body: JSON.stringify(request) });
  expect(status, text).toBe(200);
  return text;
}

describe.each([
  ['null_not_missing', 'error == null', 'calls'],
  ['time_as_text', 'at >= "2026-03-02T20:00:00Z"', 'calls'],
  ['control_character', String.raw`message.endsWith("error\b")`, 'calls'],
])('%s', (reason, text, topic) => {
  const filter = { dialect: 'cel', filter_text: text };
  const segments = [{ records: [{ offset: 0, payload_text: LINES[0] }] }];
  const { source } = JSON.parse(scanBody());

  it.each([
    ['/v1/filters/validate', () => ({ ...filter, strict: true })],
    ['/v1/scan', () => JSON.parse(scanBody({ segments, filters: [{ id: 'f', ...filter }] }))],
    ['/v1/filters/preview', () => ({ ...filter, source, partition_id: 0, segments })],
    ['/v1/search', () => ({ ...filter, source: { stream: 'kafka', topic }, broker: 'kafka' })],
  ])('is in the reply of %s', async (path, request) => {
    expect(await post(path, request())).toContain(`"reason":"${reason}"`);
  });

  it('is a note in the check of a view', async () => {
    const { findings } = JSON.parse(await post('/v1/filters/check', { ...filter, view: 'new', topic }));
    expect(findings).toContainEqual(expect.objectContaining({ level: 'note', reason }));
  });

  it('is printed once by a strict `view create`, which creates the view under views.strict', async () => {
    const line = ['view', 'create', reason, '--topic', topic, '--where', text, '--strict'];
    const { code, error } = await runHere([...line, '--address', service.address]);
    expect([code, error.split(`${reason}. `).length - 1], error).toEqual([0, 1]);
  });

  it('is printed by a strict `validate` and a strict `grep`, which both succeed', async () => {
    const validated = await winnow(['validate', '--where', text, '--strict']);
    expect(validated).toMatchObject({ code: 0, out: expect.stringContaining(reason) });
    const found = await winnow(['grep', text, `kafka://${broker.address}/${topic}`, '--strict']);
    expect(found).toMatchObject({ code: 0, error: expect.stringContaining(reason) });
  });
});
