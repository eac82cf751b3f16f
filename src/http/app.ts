/**
 * Builds the HTTP server: one Fastify instance with its hooks, body readers, routes and error replies
 * (docs/contract/scan-protocol.md).
 *
 * Fastify only does the routing. It doesn't coerce types, remove members or compile schemas. It uses the route schemas
 * only for `/openapi.json`. The handlers validate against the same schemas, and report errors with JSON pointers.
 *
 * Invariants:
 * - Every error reply is `application/problem+json`.
 * - During shutdown, only operational routes (health, metrics, docs) answer. All other requests are refused.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import swagger from '@fastify/swagger';
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import { Refusal, refuse, type Problem } from '../core/error-codes.js';
import { Guard, isGuarded } from './auth/access.js';
import type { AppOptions } from './app-options.js';
import { addBodyReaders } from './body.js';
import { GROUP_NAME_BYTES_MAX } from './routes/catalog-request.js';
import { Connections } from './connections.js';
import { KnownPaths } from './known-paths.js';
import { faultPlace } from './log.js';
import { openApiOptions, securityOf, SHARED_SCHEMAS } from './openapi.js';
import { CATALOG_SCHEMAS } from './routes/openapi-catalog.js';
import { INDEX_SCHEMAS } from './routes/openapi-index.js';
import { registerDocumentPage } from './openapi-page.js';
import { problemOfError, replyWithProblem } from './problem-reply.js';
import { registerCatalogRoutes } from './routes/saved-filters.js';
import { registerFilterRoutes } from './routes/filters.js';
import { registerConsumerRoutes } from './routes/consumers.js';
import { registerGroupRoutes } from './routes/groups.js';
import { registerIndexRoutes } from './routes/columns.js';
import { registerOperationRoutes } from './routes/service.js';
import { registerScanRoute } from './routes/scan.js';
import { registerStatusRoute } from './routes/group-status.js';
import { RequestTrace } from './trace.js';

/** The longest path parameter: a name of 255 bytes with every byte written as `%XX`. */
const PATH_PART_LENGTH_MAX = 3 * GROUP_NAME_BYTES_MAX;

const NOTHING_HERE: Problem = { code: 'not_found', detail: 'Unknown path. See /docs for the list of routes.' };

/** Builds the server with all its routes. It is ready, but not listening yet. */
export async function buildApp(options: AppOptions): Promise<FastifyInstance> {
  const { http, auth } = options.config;
  const guard = await Guard.open(auth, options.keys, options.wallClock);
  const connections = new Connections(http, options.clock, options.metrics, options.log);
  const waiting = new WeakMap<IncomingMessage, ServerResponse>();
  const paths = new KnownPaths();
  const app = Fastify({
    logger: false,
    forceCloseConnections: 'idle',
    // We send our own 503 during shutdown, because Fastify's isn't a problem document.
    return503OnClosing: false,
    requestTimeout: http.request_timeout,
    keepAliveTimeout: http.idle_timeout,
    http: connections.serverOptions,
    routerOptions: { maxParamLength: PATH_PART_LENGTH_MAX },
    clientErrorHandler: (error, socket) => connections.refuseBroken(error, socket),
    frameworkErrors: (error, request, reply) => {
      request.trace ??= traceOf(request as FastifyRequest, reply.raw);
      const problem = problemOfError(error) ?? {
        code: 'backend',
        detail: 'Internal error. Search the log of the service for this request_id.',
      };
      void replyWithProblem(request as FastifyRequest, reply, problem);
    },
  });
  connections.watch(app.server);
  // Delay "100 Continue" until `readBody` needs the body, so that a client never uploads a scan that we refuse.
  app.server.on('checkContinue', (request, reply) => {
    waiting.set(request, reply);
    app.routing(request, reply);
  });
  app.server.on('checkExpectation', app.routing);
  const traceOf = (request: FastifyRequest, raw: FastifyReply['raw']): RequestTrace => {
    const label = request.routeOptions.config?.label ?? 'other';
    const trace = new RequestTrace(label, raw, options.clock, options.wallClock, options.metrics, options.log);
    connections.note(request.raw, trace);
    return trace;
  };

  app.setValidatorCompiler(() => (value: unknown) => ({ value }));
  app.setSerializerCompiler(() => (data: unknown) => JSON.stringify(data));
  app.decorateRequest('trace', null as unknown as RequestTrace);
  for (const schema of [...SHARED_SCHEMAS, ...CATALOG_SCHEMAS, ...INDEX_SCHEMAS]) app.addSchema(schema);

  app.addHook('onRoute', (route) => paths.add(route));
  app.addHook('onRequest', async (request, reply) => {
    request.trace = traceOf(request, reply.raw);
    refuseBroken(request);
    // Refuse now, to avoid reading a body that no route will use.
    if (request.is404) refuseUnknown(paths, request, reply);
    if (options.runner().stopped.aborted) {
      reply.header('connection', 'close');
      if (request.routeOptions.config?.isOperation !== true) refuse('unavailable', 'The service is shutting down.');
    }
    await guard.admit(request, reply);
  });
  app.setErrorHandler((error, request, reply) => {
    const problem = problemOfError(error);
    if (problem !== undefined) return replyWithProblem(request, reply, problem);
    const { requestId, route } = request.trace;
    options.log.error({ request_id: requestId, route, fault: faultPlace(error) }, 'internal fault');
    return replyWithProblem(request, reply, {
      code: 'backend',
      detail: 'Internal error. Search the log of the service for this request_id.',
    });
  });
  // Handles missing files under /docs. They match a wildcard route, so the `is404` check above misses them.
  app.setNotFoundHandler((request, reply) => replyWithProblem(request, reply, NOTHING_HERE));
  addBodyReaders(app, http, (request) => {
    waiting.get(request.raw)?.writeContinue();
    return options.runner().stopped;
  });
  if (isGuarded(auth)) {
    app.addHook('onRoute', (route) => {
      route.schema = { ...route.schema, ...securityOf(route.config?.access ?? 'admin') };
    });
  }
  await app.register(swagger, openApiOptions(options.version, isGuarded(auth)));
  registerScanRoute(app, options);
  registerFilterRoutes(app, options);
  registerCatalogRoutes(app, options);
  registerGroupRoutes(app, options);
  registerConsumerRoutes(app, options);
  registerStatusRoute(app, options);
  registerIndexRoutes(app, options);
  registerOperationRoutes(app, options);
  await registerDocumentPage(app, NOTHING_HERE);
  await app.ready();
  return app;
}

/** Checks the `Host` and `Expect` headers. Node could do this, but wouldn't answer with a problem document. */
function refuseBroken({ raw, headers }: FastifyRequest): void {
  if (raw.httpVersion === '1.1' && headers.host === undefined) {
    refuse('invalid_request', 'The Host header is missing. HTTP/1.1 requires it.');
  }
  if (headers.expect !== undefined && headers.expect.toLowerCase() !== '100-continue') {
    refuse('invalid_request', 'Unsupported Expect header. Send "Expect: 100-continue" or leave it out.');
  }
}

/** Throws 404 for an unknown path, or 405 with an `Allow` header if only the method is wrong. */
function refuseUnknown(paths: KnownPaths, request: FastifyRequest, reply: FastifyReply): never {
  const path = request.url.split('?', 1)[0]!;
  const allowed = paths.methodsOf(path).join(', ');
  if (allowed === '') throw new Refusal(NOTHING_HERE);
  reply.header('allow', allowed);
  refuse('invalid_request', `${request.method} is not allowed on this path. Use one of: ${allowed}.`, { status: 405 });
}
