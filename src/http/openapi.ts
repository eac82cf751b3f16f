/**
 * Defines `/openapi.json` (docs/contract/scan-protocol.md). The document is generated from the same schemas that
 * validate requests and describe replies. The catalog's routes are in `http/routes/openapi-catalog.ts`.
 */
import type { FastifyDynamicSwaggerOptions } from '@fastify/swagger';
import { CapabilitiesSchema } from '../wire/capabilities.js';
import {
  TestReplySchema,
  TestRequestSchema,
  ValidateReplySchema,
  ValidateRequestSchema,
} from '../wire/filter-request.js';
import { BeginFrameSchema, EndFrameSchema, ErrorFrameSchema, ProgressFrameSchema } from '../wire/frames.js';
import { PageFrameSchema, PageSchema } from '../wire/page.js';
import { DiffReplySchema, DiffRequestSchema, PreviewReplySchema, PreviewRequestSchema } from '../wire/preview.js';
import { ProblemSchema } from '../wire/problem.js';
import { SchemaListSchema } from '../wire/schema-list.js';
import { ScanRequestSchema } from '../wire/scan-request.js';
import {
  CAPABILITIES_EXAMPLE,
  DIFF_EXAMPLES,
  PREVIEW_EXAMPLES,
  SCAN_EXAMPLES,
  TEST_EXAMPLES,
  VALIDATE_EXAMPLES,
} from './routes/openapi-examples.js';
import * as replies from './routes/openapi-replies.js';
import {
  DOCUMENT_REPLY,
  METRICS_REPLY,
  type OperationReply,
  SCHEMAS_EXAMPLE,
  STATS_REPLY,
  STATUS_REPLY,
} from './routes/operation-replies.js';
import { type Access, askedBy } from './auth/access.js';
import { JSON_TYPE, MSGPACK_FRAMES_TYPE, MSGPACK_TYPE, NDJSON_TYPE, PROBLEM_TYPE } from './accept.js';

/** A schema that appears under `components.schemas`, named by its `$id`. */
export type NamedSchema = object & { readonly $id?: string; readonly examples?: readonly unknown[] };

/** Every named schema. */
export const SHARED_SCHEMAS: readonly NamedSchema[] = [
  { ...ScanRequestSchema, examples: SCAN_EXAMPLES },
  PageSchema,
  BeginFrameSchema,
  PageFrameSchema,
  ProgressFrameSchema,
  EndFrameSchema,
  ErrorFrameSchema,
  { ...ValidateRequestSchema, examples: VALIDATE_EXAMPLES },
  ValidateReplySchema,
  { ...TestRequestSchema, examples: TEST_EXAMPLES },
  TestReplySchema,
  { ...PreviewRequestSchema, examples: PREVIEW_EXAMPLES },
  PreviewReplySchema,
  { ...DiffRequestSchema, examples: DIFF_EXAMPLES },
  DiffReplySchema,
  SchemaListSchema,
  CapabilitiesSchema,
  ProblemSchema,
];

/** The sections of the page at `/docs`, in order. */
const TAGS = {
  Scans: 'Read a partition through one or more filters.',
  Filters: 'Try out a filter before you use it. These routes store nothing.',
  'Saved filters': 'Keep filters and their revisions. Requires a catalog.',
  Groups: 'Manage consumer groups and their filters. Requires a catalog.',
  Offsets: 'Track how far a group has read. Requires a catalog.',
  Columns: 'Manage the columns that make repeated scans of stored logs fast.',
  Service: 'Health, metrics and capabilities.',
} as const;

/** Puts routes into a section. The key of each becomes its `operationId`, which generated clients use as a name. */
export function tagged<Id extends string>(tag: keyof typeof TAGS, routes: Record<Id, object>): Record<Id, object> {
  const result = { ...routes };
  for (const operationId in routes) result[operationId] = { ...routes[operationId], operationId, tags: [tag] };
  return result;
}

/** Returns the options of the OpenAPI generator. `isGuarded` is true if callers must authenticate. */
export function openApiOptions(version: string, isGuarded: boolean): FastifyDynamicSwaggerOptions {
  return {
    openapi: {
      ...(isGuarded ? { components: { securitySchemes: { caller: CALLER_SCHEME } } } : { security: [] }),
      openapi: '3.1.0',
      info: {
        title: 'Winnow',
        version,
        description:
          'Winnow filters Kafka and Iggy logs. It returns the matching records and says exactly how far it read. ' +
          'To start, run the example of `POST /v1/scan`, which includes its own records.',
        license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
      },
      servers: [{ url: '/', description: 'This service' }],
      tags: Object.entries(TAGS).map(([name, description]) => ({ name, description })),
    },
    refResolver: { buildLocalReference: (json, _base, _fragment, index) => String(json['$id'] ?? `schema-${index}`) },
  };
}

const CALLER_SCHEME = {
  type: 'http',
  scheme: 'bearer',
  description: 'Send an API key or token as `Authorization: Bearer KEY`. Each route lists the scopes it accepts.',
} as const;

/** Returns a route's `security` member, for a service that requires authentication. */
export function securityOf(access: Access): { security: Record<string, string[]>[] } {
  if (access === 'open') return { security: [] };
  const asked = askedBy(access);
  // The entries are alternatives.
  return { security: asked.length === 0 ? [{ caller: [] }] : asked.map((one) => ({ caller: [one] })) };
}

/** The error replies that every route can return. */
export const PROBLEMS = {
  '4XX': {
    description: 'The request was refused. `detail` says why.',
    content: { [PROBLEM_TYPE]: { schema: ref(ProblemSchema), example: replies.BAD_REQUEST } },
  },
  '5XX': {
    description: 'The service could not answer. `retryable` says whether to try again.',
    content: { [PROBLEM_TYPE]: { schema: ref(ProblemSchema), example: replies.UNAVAILABLE } },
  },
};

export const SHARD_HEADER = {
  type: 'object',
  properties: {
    'winnow-shard': {
      type: 'string',
      pattern: '^[A-Za-z0-9._/:-]{1,64}$',
      description: 'Requests with the same shard share one limit on concurrent scans. Defaults to `default`.',
    },
  },
} as const;

export const BODY_TYPES = [JSON_TYPE, MSGPACK_TYPE];
const FRAMES = [BeginFrameSchema, PageFrameSchema, ProgressFrameSchema, EndFrameSchema, ErrorFrameSchema];

const FRAME_EXAMPLES = Object.fromEntries(
  Object.entries(replies.SCAN_FRAMES).map(([name, value]) => [name, { value }]),
);

export const scanRouteSchemas = tagged('Scans', {
  scan: post(
    'Scan one partition',
    'Returns the matching records, how far the scan got and why it stopped.',
    ScanRequestSchema,
    {
      description:
        'A single page if the request has one filter, asks for one page and names no frame type in `Accept`. ' +
        'Otherwise a stream of frames, which is complete only if it ends with `end` or `error`.',
      content: {
        [JSON_TYPE]: { schema: ref(PageSchema), example: replies.SCAN },
        [MSGPACK_TYPE]: { schema: ref(PageSchema) },
        [NDJSON_TYPE]: { schema: { oneOf: FRAMES.map(ref) }, examples: FRAME_EXAMPLES },
        [MSGPACK_FRAMES_TYPE]: { schema: { oneOf: FRAMES.map(ref) } },
      },
    },
  ),
});

export const filterRouteSchemas = tagged('Filters', {
  validateFilter: post(
    'Validate a filter',
    'Compiles the filter without running it.',
    ValidateRequestSchema,
    objectReply(
      'Its digest, the fields that it reads, its cost and any warnings.',
      ValidateReplySchema,
      replies.VALIDATE,
    ),
  ),
  testFilter: post(
    'Test a filter on one record',
    'Shows the result of every part of the expression.',
    TestRequestSchema,
    objectReply('The verdict and its explanation.', TestReplySchema, replies.TEST),
  ),
  previewFilter: post(
    'Preview a filter on a range of records',
    'Shows which records match, and which part of the expression rejects the others.',
    PreviewRequestSchema,
    objectReply('Counts, sample records and the funnel.', PreviewReplySchema, replies.PREVIEW),
  ),
  diffFilters: post(
    'Compare two filters on a range of records',
    'Counts the records delivered by only `a`, only `b`, both and neither.',
    DiffRequestSchema,
    objectReply('Counts, bytes and example offsets for the four cases.', DiffReplySchema, replies.DIFF),
  ),
  listSchemas: {
    summary: 'List the registered writer schemas',
    description: 'Filters use these to decode Avro and Protobuf. A request can also include its own.',
    response: { 200: objectReply('The schemas, without their text.', SchemaListSchema, SCHEMAS_EXAMPLE), ...PROBLEMS },
  },
});

export const serviceRouteSchemas = tagged('Service', {
  getCapabilities: {
    summary: 'List the supported dialects, codecs, formats and limits',
    response: { 200: objectReply('The capabilities.', CapabilitiesSchema, CAPABILITIES_EXAMPLE), ...PROBLEMS },
  },
  getLiveness: get('Check that the process is alive', 'The process answers.', STATUS_REPLY),
  getReadiness: get(
    'Check that the service is ready for scans',
    'The workers are up and have run a slice, and the service is not shutting down.',
    STATUS_REPLY,
  ),
  getMetrics: get('Get the metrics for Prometheus', 'The metrics in the text exposition format.', METRICS_REPLY),
  getStats: get('Get the metrics as JSON', 'The series of each metric.', STATS_REPLY),
  getOpenApi: get('Get this OpenAPI document', 'The document.', DOCUMENT_REPLY),
});

/** Describes a route with a body. */
export function post(summary: string, description: string, body: NamedSchema, reply: object): object {
  return {
    summary,
    description,
    consumes: BODY_TYPES,
    headers: SHARD_HEADER,
    body: ref(body),
    response: { 200: reply, ...PROBLEMS },
  };
}

function get(summary: string, description: string, { type, schema, example }: OperationReply): object {
  return { summary, response: { 200: { description, content: { [type]: { schema, example } } }, ...PROBLEMS } };
}

/** Describes a single-object reply in JSON and MessagePack. */
export function objectReply(description: string, schema: NamedSchema, example: object) {
  const media = { schema: ref(schema), example };
  return { description, content: { [JSON_TYPE]: media, [MSGPACK_TYPE]: { schema: ref(schema) } } };
}

/** Refers to a named schema. */
export function ref(schema: NamedSchema): { $ref: string } {
  return { $ref: `${schema.$id!}#` };
}
