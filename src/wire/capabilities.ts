/**
 * The reply of `GET /v1/capabilities`: the supported dialects, codecs, formats and limits
 * (docs/contract/scan-protocol.md §2). And that of `GET /v1/kafka`: how the Kafka listener is set up.
 */
import Type from 'typebox';
import { ENGINE_NAMES, type EngineName } from '../core/engine.js';
import { EvaluationLimitsSchema, BudgetsSchema } from './page.js';
import { Int64Output, Uint53 } from './primitives.js';

/** The supported value of a filter's `evaluator_version`. */
export const EVALUATOR_VERSION = 1;

/** Describes one filter language. */
const DialectDetailsSchema = Type.Object({
  name: Type.String(),
  versions: Type.Array(Uint53),
  codecs: Type.Array(Type.String(), { description: 'The payload codecs that this language supports.' }),
  beside: Type.Array(Type.String(), {
    description: 'The options that a request may set next to a filter in this language.',
  }),
  limits: Type.Record(Type.String(), Int64Output, { description: 'The limits that apply to each filter.' }),
});
export type DialectDetails = Type.Static<typeof DialectDetailsSchema>;

export const CapabilitiesSchema = Type.Object(
  {
    evaluator_versions: Type.Array(Uint53),
    dialects: Type.Array(Type.String(), { description: 'Names of the filter languages, the default first.' }),
    dialect_details: Type.Array(DialectDetailsSchema),
    codecs: Type.Array(Type.String()),
    schema_registry: Type.Optional(
      Type.Boolean({ description: 'True if a cel filter fetches the schemas that records name.' }),
    ),
    formats: Type.Array(Type.String()),
    engine: Type.Unsafe<EngineName>({ type: 'string', enum: [...ENGINE_NAMES] }),
    limits: Type.Intersect([
      EvaluationLimitsSchema,
      Type.Object({
        filters_per_scan: Uint53,
        segments_per_scan: Uint53,
        json_body_max: Uint53,
        msgpack_body_max: Uint53,
        inline_bytes_max: Uint53,
        scans_per_shard: Uint53,
        scans_total: Uint53,
        searches_per_shard: Type.Optional(Uint53),
        searches_total: Type.Optional(Uint53),
      }),
    ]),
    caps: BudgetsSchema,
  },
  { $id: 'Capabilities' },
);
export type Capabilities = Type.Static<typeof CapabilitiesSchema>;

export const KafkaSummarySchema = Type.Object(
  {
    address: Type.String({ description: 'The `HOST:PORT` that clients connect to.' }),
    tls: Type.Boolean(),
    stream: Type.String(),
    require_filter: Type.Boolean(),
    clients: Type.Array(Type.Object({ client_id: Type.String(), filter: Type.Optional(Type.String()) }), {
      description: 'The entries of `kafka.clients`. One without a filter reads everything.',
    }),
    unknown_readers: Type.Array(Type.Object({ client_id: Type.String(), topic: Type.String() }), {
      description: 'Up to 64 clients that wait for a topic because their group is unknown.',
    }),
  },
  { $id: 'KafkaSummary' },
);
export type KafkaSummary = Type.Static<typeof KafkaSummarySchema>;
