/** The example replies in `/openapi.json` are what a new service really answers to the example requests. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Catalog } from '../../../../src/server/catalog/catalog.js';
import { PAST_VIEW, VIEW } from '../../../../src/server/http/routes/catalog-examples.js';
import { SATELLITES, SCAN_EXAMPLE } from '../../../../src/server/http/routes/openapi-examples.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import {
  ask,
  framesOfText,
  LATER_WORKER,
  serviceWith,
  stopServices,
  type TestService,
} from '../../../support/http-service.js';
import { AdminBroker } from '../../../support/kafka/admin-broker.js';
import { saveView, stickView } from '../../../support/kafka/example-views.js';
import { examplePath } from '../../../support/openapi-requests.js';
import { encodeIggySegment } from '../../../support/segment/iggy-frames.js';

interface Media {
  readonly schema: { readonly $ref: string };
  readonly example?: unknown;
  readonly examples?: Record<string, { readonly value: unknown }>;
}
interface Operation {
  readonly operationId: string;
  readonly parameters?: Parameters<typeof examplePath>[1]['parameters'];
  readonly requestBody?: { readonly content: Record<string, Media> };
  readonly responses: Record<string, { readonly content: Record<string, Media> }>;
}

const folder = mkdtempSync(join(tmpdir(), 'winnow-schemas-'));
let service: TestService;
let broker: AdminBroker;
let catalog: Catalog;
let removeCatalog: () => Promise<void>;
let document: {
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { readonly schemas: Record<string, { readonly examples: object[] }> };
};

beforeAll(async () => {
  writeFileSync(
    join(folder, '7.changes.avsc'),
    '{"type":"record","name":"Change","fields":[{"name":"table","type":"string"}]}',
  );
  ({ catalog, remove: removeCatalog } = await newCatalog());
  broker = await AdminBroker.start();
  service = await serviceWith(
    { WINNOW_SCHEMAS_FOLDER: folder, WINNOW_STORES_DATA: folder, ...broker.env },
    { catalog, workerUrl: LATER_WORKER },
  );
  writeFileSync(join(folder, 'changes.ndjson'), SCAN_EXAMPLE.segments[0]!.bytes, 'base64');
  const partition = join(folder, 'fleet/changes/0');
  const records = [0, 1].map((offset) => ({ offset, timestamp: 1_790_000_000_000_000n, payload: Buffer.from('{}') }));
  mkdirSync(partition, { recursive: true });
  writeFileSync(join(partition, '00000000000000000000.log'), encodeIggySegment(records));
  document = (await send('GET', '/openapi.json')) as typeof document;
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  await removeCatalog();
  rmSync(folder, { recursive: true });
});

async function send(method: string, path: string, body?: object): Promise<unknown> {
  const reply = await ask(service, { method, path, ...(body === undefined ? {} : { body: JSON.stringify(body) }) });
  return JSON.parse(reply.text);
}

/** Replaces the values that differ from one service to the next by their type. */
function stable(reply: unknown): unknown {
  const varying = /^(request_id|continuation|engine|address|replica|window_ms)$|_micros$/;
  return JSON.parse(JSON.stringify(reply, (key, value: unknown) => (varying.test(key) ? typeof value : value)));
}

it('every route answers its first example request with its example reply', async () => {
  const unchecked = new Map(
    Object.entries(document.paths).flatMap(([template, methods]) =>
      Object.entries(methods).map(
        ([method, operation]) => [operation.operationId, { template, method, operation }] as const,
      ),
    ),
  );
  const check = async (...ids: string[]): Promise<void> => {
    for (const id of ids) {
      const { template, method, operation } = unchecked.get(id)!;
      unchecked.delete(id);
      const name = operation.requestBody?.content['application/json']!.schema.$ref.split('/').at(-1);
      const body = name === undefined ? undefined : document.components.schemas[name]!.examples[0];
      // The example reply of a drop shows the group that it has released.
      const query = id === 'dropFilter' ? '?unused=false' : '';
      const reply = await send(method.toUpperCase(), examplePath(template, operation) + query, body);
      const { example } = operation.responses['200']!.content['application/json']!;
      expect.soft(stable(example), `the example reply of ${id}`).toEqual(stable(reply));
    }
  };

  await check('getLiveness', 'getReadiness', 'getCapabilities', 'getMe', 'getSignIn', 'listSchemas');
  await check('scan', 'validateFilter', 'testFilter', 'previewFilter', 'diffFilters');
  await check('listSources', 'listTopics', 'listFields');
  await check('createFilter', 'getOperation', 'listFilters', 'getFilter', 'listRevisions', 'setRevisionState');
  await check('listGroupFilters');
  await check('listGroups', 'createGroup', 'configureGroup', 'getGroup', 'getGroupById', 'getGroupFilter');
  await check('testGroupFilter', 'previewGroupFilter', 'acknowledge', 'getOffsets');
  await check('heartbeat', 'leaveGroup', 'skipRecord', 'acceptGroupDrift');
  await check('reviseGroupFilter', 'changeFilter', 'reviseFilter', 'dropFilter');
  await send('PUT', '/v1/groups/orbit/changes/archive', {});
  await send('PUT', '/v1/groups/orbit/changes/archive/filter', { ...SATELLITES, overrule: ['stream_missing'] });
  await check('removeGroupFilter', 'resetOffset');
  await send('PUT', '/v1/groups/orbit/changes/old%20dashboard', {});
  await check('deleteGroup', 'checkFilter');
  await check('buildIndex', 'getIndex', 'dropIndex');
  broker.add(VIEW.topic, { id: VIEW.base_id });
  broker.nextId = VIEW.topic_id;
  await check('putView', 'getView', 'listViews', 'getKafkaListener', 'getKafkaLoad', 'checkView', 'changeView');
  await check('getViewHistory');
  await check('explainViewRecord');
  await stickView(catalog, VIEW.name);
  broker.nextId = PAST_VIEW.topic_id;
  await saveView(service, PAST_VIEW);
  broker.commits.set('billing', VIEW.topic);
  await check('copyViewOffsets', 'skipViewRecord', 'acceptViewDrift', 'deleteView');
  broker.commits.set('billing', VIEW.name);
  await check('rewindViewGroups');

  // These replies are too long to show, so their examples are excerpts. Two routes have only frames, and a channel has no body.
  expect([...unchecked.keys()]).toEqual([
    'streamScan',
    'openChannel',
    'search',
    'getMetrics',
    'getStats',
    'getOpenApi',
  ]);
});

it('the example scan streams the example frames', async () => {
  const { text } = await ask(service, { path: '/v1/scan/stream', body: JSON.stringify(SCAN_EXAMPLE) });
  const { examples } = document.paths['/v1/scan/stream']!['post']!.responses['200']!.content['application/x-ndjson']!;
  const frames = framesOfText(text).filter(({ frame }) => frame !== 'progress');
  expect(stable(Object.values(examples!).map(({ value }) => value))).toEqual(stable(frames));
});

it('a bad request gets the example problem', async () => {
  const { example } = document.paths['/v1/scan']!['post']!.responses['4XX']!.content['application/problem+json']!;
  expect(stable(example)).toEqual(stable(await send('POST', '/v1/scan', { ...SCAN_EXAMPLE, reply: 'all' })));
});
