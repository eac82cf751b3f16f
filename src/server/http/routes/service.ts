/** The routes about the service itself: capabilities, the caller, health, metrics and the OpenAPI document. */
import { kafkaMechanismOf } from '../../../config/broker-url.js';
import { budgetCaps } from '../../../config/load.js';
import { mayDoSomewhere, SEE_VIEW } from '../../../core/access/caller.js';
import { grantTexts } from '../../../core/access/grant.js';
import { readBalancerCheck } from '../../../core/balancer-check.js';
import { CODEC_NAMES } from '../../../core/codecs.js';
import {
  DEPTH_MAX,
  FILTERS_PER_SCAN_MAX,
  REGEX_SUBJECT_BYTES_FLOOR,
  SEGMENTS_PER_SCAN_MAX,
} from '../../../core/limits/limits.js';
import { VERSION } from '../../../core/version.js';
import { clientAddress } from '../../../core/dual-stack.js';
import { refuse } from '../../../core/error-codes.js';
import {
  CapabilitiesSchema,
  EVALUATOR_VERSION,
  type Capabilities,
  type MeReply,
  MeSchema,
} from '../../../api/capabilities.js';
import { FORMAT_NAMES } from '../../../api/scan-request.js';
import type { KafkaSide } from '../app-options.js';
import { isMember, whyNoRights } from '../auth/provider-tokens.js';
import { route, type RouteCall, type RouteGroup } from '../route.js';
import { CAPABILITIES_EXAMPLE } from './openapi-examples.js';
import { SIGN_IN_ROUTE } from './sign-in.js';

const OPERATION = { method: 'GET', query: 'ignored', isOperation: true } as const;

const OK = { status: 'ok' };
const OK_REPLY = {
  schema: { type: 'object', required: ['status'], properties: { status: { const: 'ok' } } },
  example: OK,
  isLenient: true,
} as const;

const READY_WARNING = { type: 'string', description: 'Present while the replica uses `catalog.grace`.' } as const;

const ME_EXAMPLE: MeReply = {
  has_catalog: true,
  kafka: { stream: 'kafka', address: '127.0.0.1:9192', tls: false, needs_broker_grant: true },
  may_export: true,
};

const LABELS = { type: 'object', additionalProperties: { type: 'string' } } as const;
const COUNT = { type: 'integer', minimum: 0 } as const;

/** A value that hasn't been measured yet is null. */
const MEASURED = { type: ['number', 'null'] } as const;

/** A counter or gauge has a value, a histogram its count, sum and cumulative buckets. */
const STATS_SCHEMA = {
  type: 'object',
  description: 'Series by metric name.',
  additionalProperties: {
    type: 'array',
    items: {
      anyOf: [
        { type: 'object', required: ['labels', 'value'], properties: { labels: LABELS, value: MEASURED } },
        {
          type: 'object',
          required: ['labels', 'count', 'sum', 'buckets'],
          properties: {
            labels: LABELS,
            count: COUNT,
            sum: { type: 'number' },
            buckets: { type: 'object', description: 'Counts by upper bound.', additionalProperties: COUNT },
          },
        },
      ],
    },
  },
};

export const SERVICE: RouteGroup = {
  name: 'Service',
  description: 'Health, metrics and capabilities.',
  routes: [
    route({
      ...OPERATION,
      id: 'getCapabilities',
      url: '/v1/capabilities',
      label: 'capabilities',
      access: 'known',
      summary: 'List the supported dialects, codecs, formats and limits',
      reply: { description: 'The capabilities.', schema: CapabilitiesSchema, example: CAPABILITIES_EXAMPLE },
      handle: capabilitiesOf,
    }),
    route({
      id: 'getMe',
      method: 'GET',
      url: '/v1/me',
      label: 'me',
      access: 'known',
      needsNoRights: true,
      summary: 'Get your own grants, and what the service offers',
      reply: { description: 'The caller.', schema: MeSchema, example: ME_EXAMPLE },
      handle: meOf,
    }),
    SIGN_IN_ROUTE,
    route({
      ...OPERATION,
      id: 'getLiveness',
      url: '/livez',
      label: 'livez',
      access: 'open',
      isPolled: true,
      summary: 'Check that the process is alive',
      reply: { description: 'The process answers.', ...OK_REPLY },
      handle: () => OK,
    }),
    route({
      ...OPERATION,
      id: 'getReadiness',
      url: '/readyz',
      label: 'readyz',
      access: 'open',
      isPolled: true,
      summary: 'Check that the service is ready for scans',
      reply: {
        description: 'The workers are up and have run a slice, and the service is not shutting down.',
        ...OK_REPLY,
        schema: { ...OK_REPLY.schema, properties: { ...OK_REPLY.schema.properties, warning: READY_WARNING } },
      },
      handle: async ({ whyNotReady, kafka, handover, isDraining, request }) => {
        const check = readBalancerCheck(request.headers);
        if (check !== undefined) handover?.()?.noteCheck(clientAddress(request.socket), check);
        // Answer HAProxy with 404: only then does it keep existing connections while it sends no new ones.
        if (isDraining() || handover?.()?.isLeaving === true)
          refuse(check === undefined ? 'unavailable' : 'not_found', 'The service is shutting down.');
        const reason = await whyNotReady();
        if (reason !== undefined) refuse('unavailable', reason);
        const warning = kafka?.grace?.trouble;
        return warning === undefined ? OK : { ...OK, warning };
      },
    }),
    route({
      ...OPERATION,
      id: 'getMetrics',
      url: '/metrics',
      label: 'metrics',
      access: 'admin',
      isPolled: true,
      summary: 'Get the metrics for Prometheus',
      reply: {
        description: 'The metrics in the text exposition format.',
        content: {
          'text/plain': {
            schema: { type: 'string' },
            example:
              '# HELP winnow_workers Worker threads\n# TYPE winnow_workers gauge\n' +
              'winnow_workers{state="busy"} 0\nwinnow_workers{state="idle"} 2\n',
          },
        },
      },
      handle: async ({ reply, groupGauges, metrics }) => {
        await groupGauges.refresh();
        reply.type(metrics.contentType).send(await metrics.exposition());
      },
    }),
    route({
      ...OPERATION,
      id: 'getStats',
      url: '/stats',
      label: 'stats',
      access: 'admin',
      isPolled: true,
      summary: 'Get the metrics as JSON',
      reply: {
        description: 'The series of each metric.',
        schema: STATS_SCHEMA,
        example: {
          winnow_workers: [
            { labels: { state: 'busy' }, value: 0 },
            { labels: { state: 'idle' }, value: 2 },
          ],
          winnow_admission_wait_seconds: [{ labels: {}, count: 1, sum: 0.0004, buckets: { '0.0001': 0, '0.0005': 1 } }],
        },
        isLenient: true,
      },
      handle: async ({ groupGauges, metrics }) => {
        await groupGauges.refresh();
        return metrics.snapshot();
      },
    }),
    route({
      ...OPERATION,
      id: 'getOpenApi',
      url: '/openapi.json',
      label: 'openapi',
      access: 'open',
      summary: 'Get this OpenAPI document',
      reply: {
        description: 'The document.',
        schema: {
          type: 'object',
          required: ['openapi', 'info', 'paths', 'components'],
          properties: {
            openapi: { const: '3.1.0' },
            info: { type: 'object' },
            paths: { type: 'object' },
            components: { type: 'object' },
          },
          additionalProperties: true,
        },
        example: {
          openapi: '3.1.0',
          info: { title: 'Winnow', version: VERSION },
          paths: {},
          components: { schemas: {} },
        },
        isLenient: true,
        isConstant: true,
      },
      handle: ({ request }) => request.server.swagger(),
    }),
  ],
};

function meOf({ config, kafka, groupMonitor, trace: { caller, proxyBroker } }: RouteCall): MeReply {
  const maySeeAddress = caller === undefined || SEE_VIEW.some((action) => mayDoSomewhere(caller, action));
  const notice = caller && whyNoRights(caller);
  return {
    ...(caller && {
      name: caller.name,
      ...(isMember(caller) && { groups: [...caller.groups] }),
      ...(notice !== undefined && { notice }),
      ...(caller.endsAtMs !== undefined && { expires_at_ms: caller.endsAtMs }),
      grants: grantTexts(caller.grant),
    }),
    has_catalog: groupMonitor !== undefined,
    ...(kafka && {
      kafka: {
        stream: kafka.settings.stream,
        ...(maySeeAddress && proxyDetailsOf(kafka)),
        tls: kafka.settings.tls !== undefined,
        needs_broker_grant: proxyBroker !== undefined,
      },
    }),
    may_export: config.console.export,
  };
}

/** Omits the names in `private_bases`: even a pattern like `payroll-*` could reveal other people's topics. */
function proxyDetailsOf(kafka: KafkaSide): Partial<MeReply['kafka']> {
  const { broker, tls, logins_file, private_bases } = kafka.settings;
  // With `kafka.logins_file`, the proxy refuses the broker's SASL logins, so don't advertise that mechanism.
  const login = logins_file === '' ? broker.login : undefined;
  return {
    address: kafka.address(),
    ...(login && { sasl: kafkaMechanismOf(login) }),
    ...(login?.mechanism === 'aws-iam' && { iam_region: login.region }),
    ...(tls?.ca !== undefined && { needs_certificate: true }),
    ...(logins_file !== '' && { has_logins_file: true }),
    ...(private_bases.length > 0 && { has_private_bases: true }),
  };
}

function capabilitiesOf({ config, engine, dialects }: RouteCall): Capabilities {
  return {
    evaluator_versions: [EVALUATOR_VERSION],
    dialects: dialects.map(({ name }) => name),
    dialect_details: [...dialects],
    codecs: [...CODEC_NAMES],
    schema_registry: config.schemas.registry !== undefined || Object.values(config.registries).some(Boolean),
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
      searches_per_shard: config.admission.scans_per_shard,
      searches_total: config.admission.scans_total,
    },
    caps: budgetCaps(config),
  };
}
