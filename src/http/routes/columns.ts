/** The routes that show, build and delete columns (docs/columns.md). */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { refuseClientGone } from '../../run/acquire.js';
import type { RunRequest } from '../../run/run-request.js';
import { checked } from '../../wire/check.js';
import { IndexBuildRequestSchema, type IndexBuilt } from '../../wire/column-index.js';
import type { AppOptions } from '../app-options.js';
import { queryOf } from './catalog-request.js';
import { indexRouteSchemas } from './openapi-index.js';
import { checkHeaders, sendObject, takeBody } from './filters.js';
import { scanAccess } from '../auth/scan-access.js';

export function registerIndexRoutes(app: FastifyInstance, options: AppOptions): void {
  app.route({
    method: 'GET',
    url: '/v1/index',
    config: { label: 'index', access: ['index', 'admin'] },
    schema: indexRouteSchemas.getIndex,
    handler: async (request, reply) => {
      queryOf(request, []);
      return sendObject(request, reply, options.index().status());
    },
  });
  app.route({
    method: 'POST',
    url: '/v1/index/build',
    config: { label: 'index', access: 'index' },
    schema: indexRouteSchemas.buildIndex,
    onRequest: checkHeaders,
    handler: async (request, reply) => sendObject(request, reply, await build(request, options)),
  });
  app.route({
    method: 'DELETE',
    url: '/v1/index',
    config: { label: 'index', access: 'index', mayLackBody: true },
    schema: indexRouteSchemas.dropIndex,
    onRequest: checkHeaders,
    handler: async (request, reply) =>
      sendObject(request, reply, await options.index().drop(queryOf(request, ['stream', 'topic']))),
  });
}

/** A build reads what the scan would, so it needs the same permissions and takes a scan's slot. */
async function build(request: FastifyRequest, { runner, index }: AppOptions): Promise<IndexBuilt> {
  const { trace } = request;
  const { from_path: fromPath, ...scan } = checked(IndexBuildRequestSchema, takeBody(request));
  const mayRead = scanAccess(trace, scan);
  const slot = (await runner().admit(trace.shard, trace.arrivedAtMs, trace.gone)) ?? refuseClientGone();
  try {
    const order: RunRequest = {
      slot,
      request: scan,
      requestId: trace.requestId,
      encoding: 'json',
      framed: true,
      mayRead,
      checkOwner: (owner) => trace.permit(['filter:read'], owner),
    };
    return await index().build(await runner().prepare(order, trace.gone), fromPath, trace.gone);
  } finally {
    slot.release();
  }
}
