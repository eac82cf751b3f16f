/** A warning about a test that can be right reaches every route, and no strict mode refuses the filter for it. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow } from '../../support/command.js';
import { ask, scanBody, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { runHere } from '../run-here.js';

const LINES = Array.from({ length: 20 }, (_, n) =>
  JSON.stringify({
    ...(n % 2 === 0 && { error: null }),
    at: `2026-03-02T21:00:00${n % 2 === 0 ? 'Z' : '+02:00'}`,
    message: 'an error\b',
  }),
);

let broker: LogBroker;
let removeCatalog: () => Promise<void>;
let service: TestService;

beforeAll(async () => {
  broker = await LogBroker.start();
  for (const topic of ['calls', 'empty']) broker.add(topic, { partitions: 1 });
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

// `validate` has no records. Where there are some, what they show takes the place of its first two warnings.
describe.each([
  ['null_not_missing', 'no_record_fits', 'error == null'],
  ['time_as_text', 'no_record_fits', 'at >= "2026-03-02T20:00:00Z"'],
  ['control_character', 'control_character', String.raw`message.endsWith("error\b")`],
])('%s', (ofText, reason, text) => {
  const topic = 'calls';
  const said = reason === ofText ? /is a backspace/ : / in 10 of 20 \w+ records/;
  const filter = { dialect: 'cel', filter_text: text };
  const segments = [{ records: LINES.map((payload_text, offset) => ({ offset, payload_text })) }];
  const { source } = JSON.parse(scanBody());

  it.each([
    ['/v1/scan', () => JSON.parse(scanBody({ segments, filters: [{ id: 'f', ...filter }] }))],
    ['/v1/filters/preview', () => ({ ...filter, source, partition_id: 0, segments })],
    ['/v1/search', () => ({ ...filter, source: { stream: 'kafka', topic }, broker: 'kafka' })],
  ])('is in the reply of %s', async (path, request) => {
    const reply = await post(path, request());
    expect(reply).toMatch(said);
    expect(reply).not.toMatch(/null_not_missing|time_as_text/);
  });

  it('is a note in the check of a view whose topic has no records', async () => {
    const { findings } = JSON.parse(await post('/v1/filters/check', { ...filter, view: 'new', topic: 'empty' }));
    expect(findings).toContainEqual(expect.objectContaining({ level: 'note', reason: ofText }));
  });

  it('is a note in the check of a view', async () => {
    const { findings } = JSON.parse(await post('/v1/filters/check', { ...filter, view: 'new', topic }));
    expect(findings).toContainEqual(expect.objectContaining({ level: 'note', reason }));
  });

  it('is printed once by a strict `view create`, which creates the view under views.strict', async () => {
    const line = ['view', 'create', ofText, '--topic', topic, '--where', text, '--strict'];
    const { code, error } = await runHere([...line, '--address', service.address]);
    expect([code, error.split(`${reason}. `).length - 1], error).toEqual([0, 1]);
  });

  it('is printed by a strict `validate` and a strict `grep`, which both succeed', async () => {
    const validated = await winnow(['validate', '--where', text, '--strict']);
    expect(validated).toMatchObject({ code: 0, out: expect.stringContaining(ofText) });
    const found = await winnow(['grep', text, `kafka://${broker.address}/${topic}`, '--strict']);
    expect(found).toMatchObject({ code: 0, error: expect.stringMatching(said) });
  });
});
