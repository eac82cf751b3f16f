/** Derives `/openapi.json` from the routes' declarations, whose schemas also validate the requests. */
import type { FastifyDynamicSwaggerOptions } from '@fastify/swagger';
import type { FastifyInstance, FastifySchema } from 'fastify';
import type { Schema } from '../../api/check.js';
import { ProblemSchema } from '../../api/problem.js';
import { JSON_TYPE, LENIENT_TYPES, MSGPACK_TYPE, OBJECT_TYPES, PROBLEM_TYPE } from './accept.js';
import { acceptedPermissions } from './auth/access.js';
import { publishSchema } from './openapi-schemas.js';
import type { RouteGroup, Route } from './route.js';
import { BAD_REQUEST, PATH_EXAMPLES, UNAVAILABLE } from './routes/openapi-examples.js';

const CALLER_SCHEME = {
  type: 'http',
  scheme: 'bearer',
  description: 'Send an API key or token as `Authorization: Bearer KEY`. Each route lists the scopes it accepts.',
} as const;

const SHARD_HEADER = {
  'winnow-shard': {
    type: 'string',
    pattern: '^[A-Za-z0-9._/:-]{1,64}$',
    description: 'Requests with the same shard share one limit on concurrent scans. Defaults to `default`.',
  },
};

const TRACE_HEADER = {
  traceparent: { type: 'string', description: "As in W3C Trace Context. Its trace id goes into the service's log." },
};

const REQUEST_ID_HEADER = {
  'X-Request-Id': { type: 'string', description: "The `request_id`, by which the service's log names this request." },
};

const RETRY_HEADER = {
  'Retry-After': {
    type: 'integer',
    description: 'The seconds to wait before the next try. It comes with a 429 or 503 that is `retryable`.',
  },
};

/** Returns the options of the OpenAPI generator. `isGuarded` is true if callers must authenticate. */
export function openApiOptions(
  resources: readonly RouteGroup[],
  version: string,
  isGuarded: boolean,
): FastifyDynamicSwaggerOptions {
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
      tags: resources.map(({ name, description }) => ({ name, description })),
    },
    refResolver: { buildLocalReference: (json, _base, _fragment, index) => String(json['$id'] ?? `schema-${index}`) },
  };
}

/** Describes a route for the generator, and adds the named schemas that it uses to `app`. */
export function describeRoute(app: FastifyInstance, route: Route, tag: string, isGuarded: boolean): FastifySchema {
  const { id, summary, description, query, body, examples } = route;
  const params = paramsOf(route);
  const isScan = route.countsAs === 'scan';
  const headers = {
    ...((body !== undefined || isScan) && SHARD_HEADER),
    ...(isScan && TRACE_HEADER),
    ...route.headers,
  };
  const problem = (text: string, example: object): object => ({
    description: text,
    headers: { ...RETRY_HEADER, ...(isScan && REQUEST_ID_HEADER) },
    content: { [PROBLEM_TYPE]: { schema: publishSchema(app, ProblemSchema), example } },
  });
  return {
    operationId: id,
    tags: [tag],
    summary,
    ...(description !== undefined && { description }),
    ...(isGuarded && { security: securityOf(route) }),
    params: publishSchema(app, { type: 'object', required: Object.keys(params), properties: params }),
    headers: { type: 'object', properties: headers },
    ...(typeof query === 'object' && {
      querystring: publishSchema(app, { type: 'object', properties: query, required: requiredOf(query) }),
    }),
    ...(body && { consumes: [JSON_TYPE, MSGPACK_TYPE], body: publishSchema(app, { ...body, examples }) }),
    response: {
      ['isUpgrade' in route.reply ? 101 : 200]: {
        description: route.reply.description,
        ...(isScan && { headers: REQUEST_ID_HEADER }),
        ...('isUpgrade' in route.reply ? { type: 'null' } : { content: contentOf(app, route.reply) }),
      },
      '4XX': problem('The request was refused. `detail` says why.', BAD_REQUEST),
      '5XX': problem('The service could not answer. `retryable` says whether to try again.', UNAVAILABLE),
    },
  };
}

/** Returns the required query parameters. By convention they are those with an example, so the example request runs. */
function requiredOf(query: Readonly<Record<string, Schema>>): string[] {
  return Object.keys(query).filter((name) => 'example' in query[name]!);
}

/** Returns the schemas of a path's parameters, each with an example. */
function paramsOf({ url, params }: Route): object {
  const examples: Route['params'] = { ...PATH_EXAMPLES, ...params };
  return Object.fromEntries(
    (url.match(/(?<=\/:)\w+/g) ?? []).map((name) => {
      const example = examples[name];
      return [name, { type: typeof example === 'number' ? 'integer' : 'string', example }];
    }),
  );
}

/** Returns the alternatives that let a caller in. */
function securityOf({ access }: Route): Record<string, string[]>[] {
  if (access === 'open') return [];
  return access === 'known' ? [{ caller: [] }] : acceptedPermissions(access).map((one) => ({ caller: [one] }));
}

function contentOf(app: FastifyInstance, reply: Exclude<Route['reply'], { isUpgrade: true }>): object {
  if ('content' in reply) {
    return Object.fromEntries(
      Object.entries(reply.content).map(([type, { schema, isStream, ...examples }]) => [
        type,
        { schema: publishSchema(app, isStream ? streamOf(type, schema) : schema), ...examples },
      ]),
    );
  }
  const schema = publishSchema(app, reply.schema);
  const types = reply.isLenient ? LENIENT_TYPES : OBJECT_TYPES;
  return Object.fromEntries(
    types.map((type) => [type, type === JSON_TYPE ? { schema, example: reply.example } : { schema }]),
  );
}

/** Declares a stream as binary. If its schema were that of a frame, a generated client would read only the first. */
function streamOf(type: string, frame: Schema): Schema {
  return { type: 'string', format: 'binary', contentMediaType: type, contentSchema: { type: 'array', items: frame } };
}
