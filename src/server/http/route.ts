/**
 * Declares a route. Its checks, its metric label, its `Allow` entry and its part of `/openapi.json` all follow from
 * the declaration. The routes themselves are in `routes/`, one file for each resource.
 *
 * A request passes these steps. The first three need only its headers, so a refused request is never uploaded.
 * 1. The caller has the route's `access` on some resource (`auth/access.ts`). `Winnow-Shard` and `Accept` are valid.
 * 2. If the path names a group, the caller has that access on this group.
 * 3. The service has a catalog, if the resource needs one, and the caller is within its limit. Then `before` runs.
 * 4. The body fits its schema, and the query has only declared parameters.
 * 5. `handle` runs, and its result is sent in the media type that the client prefers.
 */
import type { FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import { shardOf } from '../admission/shard.js';
import type { Catalog, GroupKey } from '../catalog/catalog.js';
import type { Action } from '../../core/access/permission.js';
import { refuse } from '../../core/error-codes.js';
import { encodeCbor } from '../../api/cbor.js';
import { checked, type Checked, type Schema } from '../../api/check.js';
import { encodeMsgpack } from '../../api/msgpack.js';
import { Accept, CBOR_TYPE, JSON_TYPE, lenientReplyType, objectReplyType, type ObjectType } from './accept.js';
import type { AppOptions, GaugeRounds } from './app-options.js';
import { acceptedPermissions } from './auth/access.js';
import { type CountedRoute, admitCaller } from './caller-limit.js';
import { groupOf } from './routes/catalog-request.js';
import type { RequestTrace } from './trace.js';
import { jsonWithBigints } from '../../core/json/bigints.js';

/** The parts of the service that routes use. */
export interface RouteDeps extends Omit<AppOptions, 'catalog'> {
  /** Throws `unsupported` if the service has no catalog. */
  readonly catalog: () => Catalog;
  readonly groupGauges: GaugeRounds;
}

/** What a handler is called with: one request, and the parts of the service. */
export interface RouteCall extends RouteDeps {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  readonly trace: RequestTrace;
}

/** A request whose path names a group. */
export interface GroupCall extends RouteCall {
  readonly group: GroupKey;
}

export type Query<Name extends string> = Readonly<Partial<Record<Name, string>>>;

/** A reply of one object, which the handler returns. */
interface ObjectReply {
  readonly description: string;
  readonly schema: Schema;
  readonly example: object;
  /** If true, a client that doesn't prefer CBOR gets JSON, never 406. Health checks send all kinds of `Accept`. */
  readonly isLenient?: true;
  /** If true, the object never changes, so it is encoded only once for each media type. */
  readonly isConstant?: true;
}

/**
 * A reply that the handler sends itself. `content` has an entry for each media type. With `isStream`, `schema`
 * describes one frame of the stream.
 */
interface OwnReply {
  readonly description: string;
  readonly content: Readonly<
    Record<
      string,
      { readonly schema: Schema; readonly isStream?: true; readonly example?: unknown; readonly examples?: object }
    >
  >;
}

/** The status 101, after which the connection is a WebSocket. */
interface UpgradeReply {
  readonly description: string;
  readonly isUpgrade: true;
}

interface Declaration<Url extends string, Body extends Schema, Name extends string> extends CountedRoute {
  /** The `operationId`, which generated clients use as a name. */
  readonly id: string;
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly url: Url;
  readonly summary: string;
  readonly description?: string;
  /** Examples of the path's parameters, where the usual ones (`PATH_EXAMPLES`) don't fit. */
  readonly params?: Readonly<Record<string, string | number>>;
  /** The schemas of the query's parameters. Any other parameter is refused, unless the query is `ignored`. */
  readonly query?: Readonly<Record<Name, Schema>> | 'ignored';
  /** The schemas of the headers that the handler reads. */
  readonly headers?: Readonly<Record<string, Schema>>;
  /** The schema of the request body. It needs an `$id`. Routes with the same schema also share their examples. */
  readonly body?: Body;
  /** Example request bodies, which must work unchanged. `reply.example` is the reply to the first one. */
  readonly examples?: readonly object[];
  readonly reply: ObjectReply | OwnReply | UpgradeReply;
  /** Runs before the body is read. */
  before?(call: RouteCall): void | Promise<void>;
  /** Returns the object to send, or nothing if the handler has sent the reply itself. */
  handle(
    call: (Url extends `${string}/:group${string}` ? GroupCall : RouteCall) & {
      body: Checked<Body>;
      query: Query<Name>;
    },
  ): object | void | Promise<object | void>;
}

export type Route = Declaration<string, Schema, string>;

/** The routes of one resource. It is a section of the page at `/docs`. */
export interface RouteGroup {
  readonly name: string;
  readonly description: string;
  /** If true, its routes answer `unsupported` on a service without a catalog. */
  readonly needsCatalog?: true;
  readonly routes: readonly Route[];
}

/** Declares a route. The types of the handler's `body`, `query` and `group` follow from the other members. */
export function route<const Url extends string, Body extends Schema, Name extends string = never>(
  declaration: Declaration<Url, Body, Name>,
): Route {
  return declaration as Route;
}

/** Returns what Fastify needs to serve a route. */
export function routeOptions(declared: Route, { needsCatalog }: RouteGroup, deps: RouteDeps): RouteOptions {
  const { method, url, access, body: schema, query = {}, reply: form } = declared;
  const isOfGroup = url.includes('/:group');
  // A GET that doesn't need the catalog is answered from memory, so it belongs to no shard, unless it upgrades.
  const hasShard = method !== 'GET' || needsCatalog === true || 'isUpgrade' in form;
  const isLenient = 'isLenient' in form;
  const constants = new Map<ObjectType, string | Uint8Array>();
  const takeInput = (request: FastifyRequest) => {
    // Detach the body, so that its segments (up to 64 MiB) can be freed while the work runs.
    const body = declared.mayLackBody ? (request.body ?? {}) : request.body;
    request.body = undefined;
    return {
      body: schema && checked(schema, body),
      query: query === 'ignored' ? {} : parseQuery(request, Object.keys(query)),
      ...(isOfGroup && { group: groupOf(request) }),
    };
  };
  return {
    method,
    url,
    config: { route: declared },
    onRequest: async (request, reply) => {
      const { trace } = request;
      if (hasShard) trace.shard = shardOf(request.headers['winnow-shard']);
      if ('schema' in form && !isLenient) negotiateReplyType(request);
      if (isOfGroup) trace.permit(acceptedPermissions(access) as readonly Action[], groupOf(request));
      if (needsCatalog) deps.catalog();
      await admitCaller(declared, request, deps.runner().callers);
      await declared.before?.({ ...deps, request, reply, trace });
    },
    handler: async (request, reply) => {
      const value = await declared.handle({ ...deps, request, reply, trace: request.trace, ...takeInput(request) });
      if (value === undefined) return reply;
      const type = isLenient ? lenientReplyType(new Accept(request.headers.accept)) : negotiateReplyType(request);
      const payload = constants.get(type) ?? encodeReply(value, type);
      if ('isConstant' in form) constants.set(type, payload);
      return reply.header('vary', 'Accept').type(type).send(payload);
    },
  };
}

/** Picks the media type of an object reply from the `Accept` header. Refuses with 406 if none is acceptable. */
export function negotiateReplyType({ headers }: FastifyRequest): ObjectType {
  const detail = 'The Accept header must allow application/json, application/msgpack or application/cbor.';
  return objectReplyType(new Accept(headers.accept)) ?? refuse('invalid_request', detail, { status: 406 });
}

/** Integers above 2^53−1 are bigints. They stay integers in the binary types, and become decimal strings in JSON. */
function encodeReply(value: object, type: ObjectType): string | Uint8Array {
  if (type !== JSON_TYPE) return type === CBOR_TYPE ? encodeCbor(value) : encodeMsgpack(value);
  return jsonWithBigints(value);
}

/** Returns the query parameters. Throws `invalid_request` for an unknown or repeated one. */
function parseQuery(request: FastifyRequest, names: readonly string[]): Query<string> {
  const query = request.query as Readonly<Record<string, string | readonly string[]>>;
  for (const [name, value] of Object.entries(query)) {
    if (!names.includes(name)) {
      const known = names.length === 0 ? 'none' : names.join(', ');
      refuse(
        'invalid_request',
        `Unknown query parameter ${JSON.stringify(name.slice(0, 64))}. This route accepts ${known}.`,
      );
    }
    if (typeof value !== 'string')
      refuse('invalid_request', `The query parameter ${name} is given more than once. Send it only once.`);
  }
  return query as Query<string>;
}
