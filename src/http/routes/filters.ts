/**
 * The routes for trying out filters (validate, test, preview, diff) and for listing writer schemas
 * (docs/contract/scan-protocol.md §2).
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { shardOf } from '../../admission/shard.js';
import { Refusal } from '../../core/error-codes.js';
import { checked } from '../../wire/check.js';
import { TestRequestSchema, ValidateRequestSchema } from '../../wire/filter-request.js';
import { encodeMsgpack } from '../../wire/msgpack.js';
import { DiffRequestSchema, PreviewRequestSchema, type DiffRequest, type PreviewRequest } from '../../wire/preview.js';
import { Accept, JSON_TYPE, objectReplyType } from '../accept.js';
import { granted } from '../auth/access.js';
import type { AppOptions } from '../app-options.js';
import { filterRouteSchemas } from '../openapi.js';
import { notAcceptable } from '../problem-reply.js';

/** Any of these allows validate and test, which only use data from the request. */
const WRITES_FILTERS = ['scan', 'filter:read', 'filter:write'] as const;

export function registerFilterRoutes(app: FastifyInstance, { runner, schemas }: AppOptions): void {
  app.route({
    method: 'GET',
    url: '/v1/schemas',
    config: { label: 'schemas', access: 'scan' },
    schema: filterRouteSchemas.listSchemas,
    handler: async (request, reply) => sendObject(request, reply, schemas),
  });
  app.route({
    method: 'POST',
    url: '/v1/filters/validate',
    config: { label: 'validate', access: WRITES_FILTERS },
    schema: filterRouteSchemas.validateFilter,
    onRequest: checkHeaders,
    handler: async (request, reply) => {
      const { shard, arrivedAtMs, gone } = request.trace;
      const body = checked(ValidateRequestSchema, request.body);
      return sendObject(request, reply, await runner().validate(body, shard, arrivedAtMs, gone));
    },
  });
  app.route({
    method: 'POST',
    url: '/v1/filters/test',
    config: { label: 'test', access: WRITES_FILTERS },
    schema: filterRouteSchemas.testFilter,
    onRequest: checkHeaders,
    handler: async (request, reply) => {
      const { shard, arrivedAtMs, gone } = request.trace;
      const body = checked(TestRequestSchema, request.body);
      return sendObject(request, reply, await runner().test(body, shard, arrivedAtMs, gone));
    },
  });
  app.route({
    method: 'POST',
    url: '/v1/filters/preview',
    config: { label: 'preview', access: 'scan' },
    schema: filterRouteSchemas.previewFilter,
    onRequest: checkHeaders,
    handler: async (request, reply) => {
      const { caller, gone } = request.trace;
      const wanted = (): PreviewRequest => granted(caller, checked(PreviewRequestSchema, takeBody(request)));
      return sendObject(request, reply, await runner().preview(wanted(), request.trace, gone));
    },
  });
  app.route({
    method: 'POST',
    url: '/v1/filters/diff',
    config: { label: 'diff', access: 'scan' },
    schema: filterRouteSchemas.diffFilters,
    onRequest: checkHeaders,
    handler: async (request, reply) => {
      const { caller, gone } = request.trace;
      const wanted = (): DiffRequest => granted(caller, checked(DiffRequestSchema, takeBody(request)));
      return sendObject(request, reply, await runner().diff(wanted(), request.trace, gone));
    },
  });
}

/** Detaches the body from the request, so that its segments (up to 64 MiB) can be freed while the work runs. */
export function takeBody(request: FastifyRequest): unknown {
  const { body } = request;
  request.body = undefined;
  return body;
}

/** Answers with one object in the form that the client accepts. */
export function sendObject(request: FastifyRequest, reply: FastifyReply, body: object): FastifyReply {
  const type = objectReplyType(new Accept(request.headers.accept));
  if (type === undefined) throw new Refusal(notAcceptable(OBJECT_FORMS));
  reply.header('vary', 'Accept');
  return reply.type(type).send(type === JSON_TYPE ? jsonText(body) : Buffer.from(encodeMsgpack(body)));
}

/** Serialises a reply. Integers above 2^53−1 are bigints and become decimal strings. */
function jsonText(body: object): string {
  return JSON.stringify(body, (_key, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
}

const OBJECT_FORMS = 'The Accept header must allow application/json or application/msgpack.';

/** Checks the shard and `Accept` headers before the body is read. */
export async function checkHeaders(request: FastifyRequest): Promise<void> {
  request.trace.shard = shardOf(request.headers['winnow-shard']);
  if (objectReplyType(new Accept(request.headers.accept)) === undefined) throw new Refusal(notAcceptable(OBJECT_FORMS));
}
