/**
 * The routes for trying out filters (validate, test, preview, diff) and for listing writer schemas
 * (docs/contract/scan-protocol.md §2).
 */
import {
  TestReplySchema,
  TestRequestSchema,
  ValidateReplySchema,
  ValidateRequestSchema,
} from '../../../api/filter-request.js';
import { explainRange, type SampleRequest } from '../../samples/newest-records.js';
import type { SampleContext } from '../../samples/sample.js';
import type { DiffReply, PreviewReply, RangeRead, RangeRequest } from '../../../api/preview.js';
import { DiffReplySchema, DiffRequestSchema, PreviewReplySchema, PreviewRequestSchema } from '../../../api/preview.js';
import { SchemaListSchema } from '../../../api/schema-list.js';
import { granted, topicAccess } from '../../../core/access/scan-access.js';
import { findRecordSources } from '../audit/places.js';
import { sampleAudit } from '../audit/sample-audit.js';
import { type RouteCall, route, type RouteGroup } from '../route.js';
import { type NamedView, namedView, type ViewCall } from './named-view.js';
import * as example from './openapi-examples.js';
import { runValidation, withoutSegments, withWarnings, withWarningsOfBoth } from './warnings.js';

/** Any of these allows validate and test, which only use data from the request. */
const WRITES_FILTERS = ['scan', 'filter:read', 'filter:write'] as const;

const { OTHER_LANGUAGES, RECORD, SATELLITES, SEGMENTS } = example;

const AVRO = { kind: 'avro', schema: '{"type":"record","name":"Change","fields":[{"name":"table","type":"string"}]}' };

/** `message Change { string table = 1; }`, proto3. */
const PROTOBUF = {
  kind: 'protobuf',
  descriptor_set: 'Ci8KDGNoYW5nZS5wcm90byIXCgZDaGFuZ2USDQoFdGFibGUYASABKAliBnByb3RvMw==',
  message_type: 'Change',
};

/** An example that tests a binary payload, with the schema that wrote it. */
function binaryTest(id: number, source: { readonly kind: string }, payload: string): object {
  const headers = [{ key: 'agdx.sid', value: { kind: 'uint', value: id } }];
  const record = { payload: Buffer.from(payload).toString('base64'), headers };
  return { ...SATELLITES, codec: source.kind, schema_refs: [id], schemas: [{ id, source }], record };
}

export const TEST_REPLY = {
  description: 'The verdict and its explanation.',
  schema: TestReplySchema,
  example: example.TEST_REPLY,
};
export const PREVIEW_REPLY = {
  description: 'Counts, sample records and the funnel.',
  schema: PreviewReplySchema,
  example: example.PREVIEW_REPLY,
};

export const FILTERS: RouteGroup = {
  name: 'Filters',
  description: 'Try out a filter before you use it. These routes store nothing.',
  routes: [
    route({
      id: 'listSchemas',
      method: 'GET',
      url: '/v1/schemas',
      label: 'schemas',
      access: 'scan',
      summary: 'List the registered writer schemas',
      description: 'Filters use these to decode Avro and Protobuf. A request can also include its own.',
      query: 'ignored',
      reply: {
        description: 'The schemas, without their text.',
        schema: SchemaListSchema,
        example: {
          schemas: [
            {
              id: 7,
              kind: 'avro',
              name: 'changes',
              hash: '8e5846914852912217475592ca566051c2a441cec68afacefbf90576a7600c28',
              bytes: 77,
            },
          ],
        },
      },
      handle: async ({ schemas, trace, runner }) => {
        const own = await trace.rights?.ownSchemas(runner().registries.of(undefined));
        const ids = own && new Set(own.folderIds);
        return ids === undefined ? schemas : { schemas: schemas.schemas.filter(({ id }) => ids.has(id)) };
      },
    }),
    route({
      id: 'validateFilter',
      method: 'POST',
      url: '/v1/filters/validate',
      label: 'validate',
      access: WRITES_FILTERS,
      summary: 'Validate a filter',
      description: 'Compiles the filter without running it.',
      query: 'ignored',
      body: ValidateRequestSchema,
      examples: [
        SATELLITES,
        ...OTHER_LANGUAGES,
        {
          ...example.III_ENTRY,
          input_schema: { type: 'object', properties: { table: { type: 'string' } }, additionalProperties: false },
        },
      ],
      reply: {
        description: 'Its digest, the fields that it reads, its cost and any warnings.',
        schema: ValidateReplySchema,
        example: {
          digest: example.SATELLITES_POLICY.digest,
          canonical: SATELLITES.filter_text,
          reads_payload: true,
          reads_headers: false,
          paths: ['table'],
          header_keys: [],
          cost: { class: 'indexed', score: 1075, indexable: true },
          warnings: [],
        },
      },
      handle: ({ body, ...call }) => runValidation(call, body, body),
    }),
    route({
      id: 'testFilter',
      method: 'POST',
      url: '/v1/filters/test',
      label: 'test',
      access: WRITES_FILTERS,
      summary: 'Test a filter on one record',
      description: 'Shows the result of every part of the expression.',
      query: 'ignored',
      body: TestRequestSchema,
      examples: [
        { ...SATELLITES, record: RECORD },
        { ...example.SEVERE, record: { headers: [{ key: 'severity', value: { kind: 'uint', value: 3 } }] } },
        binaryTest(7, AVRO, '\u0014satellites'),
        binaryTest(8, PROTOBUF, '\n\nsatellites'),
        ...OTHER_LANGUAGES.map((entry) => ({ ...entry, record: RECORD })),
      ],
      reply: TEST_REPLY,
      handle: ({ body, trace, runner }) =>
        withWarnings({ trace, runner }, runner().test(body, trace, trace.disconnected), body, body),
    }),
    route({
      id: 'previewFilter',
      method: 'POST',
      url: '/v1/filters/preview',
      label: 'preview',
      access: 'scan',
      summary: 'Preview a filter on segments, or on the newest records of a topic',
      description: 'Shows which records match, and which part of the expression rejects the others.',
      query: 'ignored',
      body: PreviewRequestSchema,
      examples: [SATELLITES, ...OTHER_LANGUAGES].map((entry) => ({ ...entry, segments: SEGMENTS, explain: true })),
      reply: PREVIEW_REPLY,
      handle: ({ body, trace, runner, kafka }) => {
        const { source, ...filter } = withoutSegments(body);
        const replying = runSampleOnTopicOrView<PreviewReply>({ trace, runner, kafka }, ['preview', body]);
        return withWarnings({ trace, runner, kafka }, replying, filter, source);
      },
    }),
    route({
      id: 'diffFilters',
      method: 'POST',
      url: '/v1/filters/diff',
      label: 'diff',
      access: 'scan',
      summary: 'Compare two filters on segments, or on the newest records of a topic',
      description: 'Counts the records delivered by only `a`, only `b`, both and neither.',
      query: 'ignored',
      body: DiffRequestSchema,
      examples: [example.DELETIONS, ...OTHER_LANGUAGES].map((b) => ({ a: SATELLITES, b, segments: SEGMENTS })),
      reply: {
        description: 'Counts, bytes and example offsets for the four cases.',
        schema: DiffReplySchema,
        example: {
          policies: { a: example.SATELLITES_POLICY, b: example.DELETIONS_POLICY },
          ...example.RANGE_READ,
          only_a: { count: 1, bytes: 31, examples: [0] },
          only_b: { count: 1, bytes: 29, examples: [1] },
          both: { count: 0, bytes: 0, examples: [] },
          neither: { count: 0, bytes: 0, examples: [] },
        },
      },
      handle: ({ body, trace, runner, kafka }) => {
        const filters = withoutSegments(body);
        const replying = runSampleOnTopicOrView<DiffReply>({ trace, runner, kafka }, ['diff', body]);
        return withWarningsOfBoth({ trace, runner, kafka }, replying, filters);
      },
    }),
  ],
};

/**
 * Runs a preview or diff if the caller's grants cover `request`. The reply shows rejected records too, so the caller
 * must be allowed to read the topic with any filter.
 */
export function runSample<Answer extends RangeRead>(
  { trace, runner, onPart }: Pick<RouteCall, 'trace' | 'runner'> & Pick<SampleContext, 'onPart'>,
  sampleRequest: SampleRequest,
  request: RangeRequest = sampleRequest[1],
  view?: NamedView,
): Promise<Answer> {
  const auditAnswer = sampleAudit(trace.audit, sampleRequest[1]);
  const { source, segments, partition_id } = granted(trace.caller, request);
  const partitions = partition_id === undefined ? undefined : [partition_id];
  const mayScan = source && segments === undefined && topicAccess(trace, { ...request, source, partitions });
  const mayRead = mayScan && ((): boolean => mayScan() && view?.mayRead() !== false);
  const { shard, callerId, arrivedAtMs, requestId, mayList, baseOfView, rights, disconnected } = trace;
  const requester = {
    shard,
    callerId,
    arrivedAtMs,
    requestId,
    mayList,
    baseOfView,
    rights,
    ...(mayRead && { mayRead }),
  };
  return explainRange<Answer>(runner(), sampleRequest, { ...requester, onPart }, disconnected, view?.log).then(
    auditAnswer,
  );
}

/** Like {@link runSample}, but the topic may be a view. */
export function runSampleOnTopicOrView<Answer extends RangeRead>(
  call: ViewCall,
  sampleRequest: SampleRequest,
): Promise<Answer> {
  const [, request] = sampleRequest;
  const { source, broker, schemas } = request;
  if (source === undefined || broker === undefined) return runSample(call, sampleRequest);
  call.trace.audit.setSubjects(findRecordSources(request));
  topicAccess(call.trace, { source, broker });
  return namedView(call, { source, broker, schemas }).then((view) => runSample(call, sampleRequest, request, view));
}
