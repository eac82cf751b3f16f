/**
 * The routes about the service itself: capabilities, health, metrics and the OpenAPI document
 * (docs/contract/scan-protocol.md §5).
 */
import type { FastifyInstance } from 'fastify';
import { budgetCaps } from '../../config/load.js';
import { CODEC_NAMES } from '../../core/codecs.js';
import {
  DEPTH_MAX,
  FILTERS_PER_SCAN_MAX,
  REGEX_SUBJECT_BYTES_FLOOR,
  SEGMENTS_PER_SCAN_MAX,
} from '../../core/limits/limits.js';
import { refuse } from '../../core/error-codes.js';
import { EVALUATOR_VERSION, type Capabilities } from '../../wire/capabilities.js';
import { FORMAT_NAMES } from '../../wire/scan-request.js';
import type { AppOptions } from '../app-options.js';
import { GroupGauges } from '../group-gauges.js';
import { serviceRouteSchemas } from '../openapi.js';
import { sendObject } from './filters.js';

export function registerOperationRoutes(app: FastifyInstance, options: AppOptions): void {
  const { metrics, isReady } = options;
  const capabilities = capabilitiesOf(options);
  const groups = new GroupGauges(options);
  app.get(
    '/v1/capabilities',
    {
      config: { label: 'capabilities', isOperation: true, access: 'known' },
      schema: serviceRouteSchemas.getCapabilities,
    },
    async (request, reply) => sendObject(request, reply, capabilities),
  );
  app.get(
    '/livez',
    {
      config: { label: 'livez', isOperation: true, access: 'open' },
      schema: serviceRouteSchemas.getLiveness,
    },
    async () => ({ status: 'ok' }),
  );
  app.get(
    '/readyz',
    {
      config: { label: 'readyz', isOperation: true, access: 'open' },
      schema: serviceRouteSchemas.getReadiness,
    },
    async () =>
      isReady()
        ? { status: 'ok' }
        : refuse(
            'unavailable',
            'The service is not ready for scans. It is starting, shutting down or has no running workers.',
          ),
  );
  app.get(
    '/metrics',
    {
      config: { label: 'metrics', isOperation: true, access: 'admin' },
      schema: serviceRouteSchemas.getMetrics,
    },
    async (_request, reply) => {
      await groups.refresh();
      return reply.type(metrics.contentType).send(await metrics.exposition());
    },
  );
  app.get(
    '/stats',
    {
      config: { label: 'stats', isOperation: true, access: 'admin' },
      schema: serviceRouteSchemas.getStats,
    },
    async () => {
      await groups.refresh();
      return metrics.snapshot();
    },
  );
  app.get(
    '/openapi.json',
    {
      config: { label: 'openapi', isOperation: true, access: 'open' },
      schema: serviceRouteSchemas.getOpenApi,
    },
    async () => app.swagger(),
  );
}

function capabilitiesOf({ config, engine, dialects }: AppOptions): Capabilities {
  return {
    evaluator_versions: [EVALUATOR_VERSION],
    dialects: dialects.map(({ name }) => name),
    dialect_details: [...dialects],
    codecs: [...CODEC_NAMES],
    formats: [...FORMAT_NAMES],
    engine,
    limits: {
      max_payload_bytes: config.limits.max_payload_bytes,
      max_depth: DEPTH_MAX,
      regex_subject_bytes_max: REGEX_SUBJECT_BYTES_FLOOR,
      filters_per_scan: FILTERS_PER_SCAN_MAX,
      segments_per_scan: SEGMENTS_PER_SCAN_MAX,
      json_body_max: config.http.json_body_max,
      msgpack_body_max: config.http.msgpack_body_max,
      inline_bytes_max: config.admission.inline_bytes_max,
      scans_per_shard: config.admission.scans_per_shard,
      scans_total: config.admission.scans_total,
    },
    caps: budgetCaps(config),
  };
}
