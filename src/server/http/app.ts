/**
 * Builds the HTTP server: one Fastify instance with its hooks, body readers, routes and error replies
 * (docs/contract/scan-protocol.md).
 *
 * Fastify only does the routing. It doesn't coerce types, remove members or compile schemas. It uses the route schemas
 * only for `/openapi.json`. `route.ts` validates against the same schemas, and reports errors with JSON pointers.
 *
 * Invariants:
 * - Every error reply is `application/problem+json`.
 * - During shutdown, only operational routes (health, metrics, docs) answer. All other requests are refused.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import swagger from '@fastify/swagger';
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest, type RouteOptions } from 'fastify';
import { Refusal, refuse, type Problem } from '../../core/error-codes.js';
import { refuseShutdown } from '../run/acquire.js';
import { Guard, isGuarded, refuseForwarded } from './auth/access.js';
import { refuseForeignPage } from './auth/browsers.js';
import { IdentityProvider } from './auth/identity-provider.js';
import type { AppOptions, GaugeRounds } from './app-options.js';
import type { PathNames } from './audit/request-audit.js';
import { addBodyReaders } from './body.js';
import { GROUP_NAME_BYTES_MAX } from './routes/catalog-request.js';
import { Connections } from './connections.js';
import { PAGE_ROUTE, registerConsolePage } from './console-page.js';
import { stackWithoutMessage } from './log.js';
import { describeRoute, openApiOptions } from './openapi.js';
import { registerDocumentPage } from './openapi-page.js';
import { problemOfError, replyWithProblem } from './problem-reply.js';
import { routeOptions, type RouteDeps, type RouteGroup } from './route.js';
import { RequestTrace } from './trace.js';
import { isHandshake, routeHandshakes } from './upgrades.js';

/** The longest path parameter: a name of 255 bytes with every byte written as `%XX`. */
const PATH_PART_LENGTH_MAX = 3 * GROUP_NAME_BYTES_MAX;

/** In the order in which `Allow` lists them. */
const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'];

/** The only routes that need neither TLS nor a client certificate. */
const HEALTH_CHECKS: readonly unknown[] = ['/livez', '/readyz'];

const NO_CATALOG =
  'Saved filters and groups need a catalog, and this service has none: configure catalog.file or catalog.url.';
const INTERNAL_ERROR: Problem = {
  code: 'backend',
  detail: 'Internal error. Search the log of the service for this request_id.',
};
const NOTHING_HERE: Problem = { code: 'not_found', detail: 'Unknown path. See /docs for the list of routes.' };

/** Builds the server with the routes of `resources`. It is ready, but not listening yet. */
export async function buildApp(
  options: AppOptions,
  resources: readonly RouteGroup[],
  groupGauges: GaugeRounds,
): Promise<FastifyInstance> {
  const { http, auth } = options.config;
  const provider = auth.oidc && new IdentityProvider(auth.oidc, options);
  const guard = await Guard.open(auth, provider, options);
  const connections = new Connections(http, options.clock, options.metrics, options.log);
  /** The requests that expect "100 Continue", and haven't got it. */
  const waiting = new WeakMap<IncomingMessage, ServerResponse>();
  const closeIfEarly = (reply: Pick<FastifyReply, 'raw' | 'getHeader'>): void =>
    connections.closeAfterEarlyReply(reply, {
      shouldDrain: !options.runner().stopped.aborted,
      expectsContinue: waiting.has(reply.raw.req),
    });
  const routes: RouteOptions[] = [];
  const app = Fastify({
    logger: false,
    forceCloseConnections: 'idle',
    // We send our own 503 during shutdown, because Fastify's isn't a problem document.
    return503OnClosing: false,
    requestTimeout: http.request_timeout,
    keepAliveTimeout: http.idle_timeout,
    http: { ...connections.serverOptions, shouldUpgradeCallback: isHandshake },
    routerOptions: { maxParamLength: PATH_PART_LENGTH_MAX },
    clientErrorHandler: (error, socket) => connections.refuseMalformed(error, socket),
    frameworkErrors: (error, request, reply) => {
      request.trace ??= traceOf(request as FastifyRequest, reply.raw);
      closeIfEarly(reply);
      void replyWithProblem(request as FastifyRequest, reply, problemOfError(error) ?? INTERNAL_ERROR);
    },
  });
  connections.watch(app.server, options.tls);
  app.addHook('preClose', async () => connections.closeWhenIdle());
  app.decorate('identityProvider', provider);
  // Don't wait for this check. It only logs a wrong issuer early, before anybody signs in.
  app.addHook('onReady', async () => void provider?.check());
  app.addHook('preClose', async () => provider?.close());
  // Delay "100 Continue" until `readBody` needs the body, so that a client never uploads a scan that we refuse.
  app.server.on('checkContinue', (request, reply) => {
    waiting.set(request, reply);
    app.routing(request, reply);
  });
  app.server.on('checkExpectation', app.routing);
  routeHandshakes(app);
  const traceOf = (request: FastifyRequest, raw: FastifyReply['raw']): RequestTrace => {
    const route = request.routeOptions.config?.route ?? { label: 'other' };
    const trace = new RequestTrace(route, raw, options, (request.params ?? {}) as PathNames);
    connections.note(request.raw, trace);
    return trace;
  };

  app.setValidatorCompiler(() => (value: unknown) => ({ value }));
  app.setSerializerCompiler(() => (data: unknown) => JSON.stringify(data));
  app.decorateRequest('trace', null as unknown as RequestTrace);

  // Fastify adds a `HEAD` route for each `GET`, which arrives here too. It changes the object later, hence the copy.
  app.addHook('onRoute', (route) => void routes.push({ ...route }));
  app.addHook('onRequest', async (request, reply) => {
    request.trace = traceOf(request, reply.raw);
    // Close the connection, so that the next request makes a new TLS handshake or goes to another replica.
    if (options.isDraining() || options.tls?.isStale(request.socket)) reply.raw.setHeader('connection', 'close');
    refuseUntrusted(request, options.tls);
    refuseBadHeaders(request);
    refuseForeignPage(request.headers, options.config);
    if (!HEALTH_CHECKS.includes(request.routeOptions.url)) refuseForwarded(request.raw, auth);
    // Refuse now, to avoid reading a body that no route will use.
    if (request.is404) refuseUnknown(routes, request, reply);
    if (options.runner().stopped.aborted) {
      reply.header('connection', 'close');
      if (request.routeOptions.config?.route?.isOperation !== true) refuseShutdown();
    }
    await guard.admit(request, reply);
    // Fastify never reads the body of these methods.
    if (request.method === 'GET' || request.method === 'HEAD') closeIfEarly(reply);
  });
  app.setErrorHandler((error, request, reply) => {
    closeIfEarly(reply);
    const problem = problemOfError(error);
    if (problem !== undefined) return replyWithProblem(request, reply, problem);
    const { requestId, route, disconnected } = request.trace;
    // A wait ends with this error when the client disconnects.
    const isGivenUp = disconnected.aborted && error instanceof Error && error.name === 'AbortError';
    if (!isGivenUp)
      options.log.error({ request_id: requestId, route, fault: stackWithoutMessage(error) }, 'internal fault');
    return replyWithProblem(request, reply, INTERNAL_ERROR);
  });
  // Handles missing files under /docs. They match a wildcard route, so the `is404` check above misses them.
  app.setNotFoundHandler((request, reply) => replyWithProblem(request, reply, NOTHING_HERE));
  addBodyReaders(app, options, ({ raw }) => {
    waiting.get(raw)?.writeContinue();
    waiting.delete(raw);
  });
  await app.register(swagger, openApiOptions(resources, options.version, isGuarded(auth)));
  const deps: RouteDeps = {
    ...options,
    catalog: () => options.catalog ?? refuse('unsupported', NO_CATALOG),
    groupGauges,
  };
  for (const resource of resources) {
    for (const route of resource.routes) {
      const schema = describeRoute(app, route, resource.name, isGuarded(auth));
      app.route({ ...routeOptions(route, resource, deps), schema });
    }
  }
  await registerDocumentPage(app, NOTHING_HERE);
  const hasConsole = options.config.console.enabled;
  if (hasConsole) registerConsolePage(app);
  app.get('/', PAGE_ROUTE, async (_request, reply) => reply.redirect(hasConsole ? 'console/' : '/docs'));
  await app.ready();
  return app;
}

function refuseUntrusted(request: FastifyRequest, tls: AppOptions['tls']): void {
  const problem = tls?.refusalOf(request.socket);
  if (problem === undefined || HEALTH_CHECKS.includes(request.routeOptions.url)) return;
  request.trace.reason = problem.detail;
  throw new Refusal(problem);
}

/** Checks the `Host` and `Expect` headers. Node could do this, but wouldn't answer with a problem document. */
function refuseBadHeaders({ raw, headers }: FastifyRequest): void {
  if (raw.httpVersion === '1.1' && headers.host === undefined) {
    refuse('invalid_request', 'The Host header is missing. HTTP/1.1 requires it.');
  }
  if (headers.expect !== undefined && headers.expect.toLowerCase() !== '100-continue') {
    refuse('invalid_request', 'Unsupported Expect header. Send "Expect: 100-continue" or leave it out.');
  }
}

/** Throws 404 for an unknown path, or 405 with an `Allow` header if only the method is wrong. */
function refuseUnknown(routes: readonly RouteOptions[], request: FastifyRequest, reply: FastifyReply): never {
  const parts = request.url.split('?', 1)[0]!.split('/');
  const methods = routes.filter(({ url }) => fits(url.split('/'), parts)).flatMap(({ method }) => method);
  const allowed = METHODS.filter((method) => methods.includes(method)).join(', ');
  if (allowed === '') throw new Refusal(NOTHING_HERE);
  reply.header('allow', allowed);
  refuse('invalid_request', `${request.method} is not allowed on this path. Use one of: ${allowed}.`, { status: 405 });
}

/** Compares a route's URL with a path, part by part. `:name` fits any text, and `:name(PATTERN)` fits the pattern. */
function fits(declared: readonly string[], given: readonly string[]): boolean {
  if (declared.length !== given.length) return false;
  return declared.every((part, at) => {
    const parameter = /^:\w+(?:\((.*)\))?$/.exec(part);
    return parameter === null ? part === given[at] : new RegExp(parameter[1] ?? '.').test(given[at]!);
  });
}
