/**
 * The reply of `GET /v1/capabilities`: the supported dialects, codecs, formats and limits. Also those of `GET /v1/me`
 * and `GET /v1/kafka`: what the caller may do, and how the Kafka proxy is set up.
 */
import * as Type from 'typebox';
import { ENGINE_NAMES, type EngineName } from '../core/engine.js';
import { EvaluationLimitsSchema, BudgetsSchema } from './page.js';
import { numberOrText, Uint53 } from './primitives.js';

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
  limits: Type.Record(Type.String(), numberOrText('A limit'), { description: 'The limits that apply to each filter.' }),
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
    limits: Type.Object({
      ...EvaluationLimitsSchema.properties,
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
    caps: BudgetsSchema,
  },
  { $id: 'Capabilities' },
);
export type Capabilities = Type.Static<typeof CapabilitiesSchema>;

const texts = (description: string): Type.TArray<Type.TString> => Type.Array(Type.String(), { description });

const GRANT_LISTS = {
  scopes: texts('Any of `scan`, `admin` and `index`.'),
  streams: texts('`STREAM/TOPIC` patterns.'),
  stores: texts('`STORE/PATH` patterns.'),
  brokers: texts('`BROKER/TOPIC` patterns.'),
  permissions: texts('`[deny:]ACTION:STREAM/TOPIC/GROUP`.'),
};

export const MeSchema = Type.Object(
  {
    name: Type.Optional(Type.String({ description: "The key's name or the name in the token." })),
    groups: Type.Optional(texts('The groups in a token of single sign-on.')),
    notice: Type.Optional(
      Type.String({ description: 'Why these groups give no permissions. Absent if they give any.' }),
    ),
    expires_at_ms: Type.Optional(Type.Number({ description: 'When the token stops working, in ms since 1970.' })),
    grants: Type.Optional(
      Type.Object(
        {
          roles: Type.Optional(texts('`ROLE:STREAM/TOPIC`. The other members include their grants.')),
          ...GRANT_LISTS,
          parts: Type.Optional(
            Type.Array(Type.Object(GRANT_LISTS), {
              description: 'The grants of each role or group, if there are several. One part alone must allow a read.',
            }),
          ),
        },
        { description: 'Absent, like `name`, if the service has no keys or tokens. Then everything is allowed.' },
      ),
    ),
    has_catalog: Type.Boolean({ description: 'False if there can be no groups, views or saved filters.' }),
    kafka: Type.Optional(
      Type.Object(
        {
          stream: Type.String({ description: 'The stream of its views and groups, and its name as a source.' }),
          address: Type.Optional(Type.String({ description: 'Only for a caller that may see groups or views.' })),
          tls: Type.Boolean(),
          sasl: Type.Optional(
            Type.String({
              description:
                "The mechanism of Winnow's authentication, such as `SCRAM-SHA-512`. If it has one, consumers must " +
                'authenticate too. Only with `address`, and not with `kafka.logins_file`.',
            }),
          ),
          iam_region: Type.Optional(
            Type.String({ description: 'The AWS region, if authentication is by IAM. `sasl` is then `OAUTHBEARER`.' }),
          ),
          needs_certificate: Type.Optional(
            Type.Literal(true, { description: 'Consumers must show a certificate. Only with `address`.' }),
          ),
          has_logins_file: Type.Optional(
            Type.Literal(true, {
              description:
                "`kafka.logins_file` is set, so a consumer's certificate is its identity. Only with `address`.",
            }),
          ),
          has_private_bases: Type.Optional(
            Type.Literal(true, {
              description:
                "`kafka.private_bases` isn't empty. To ask about one topic, use `POST /v1/views/{name}/check`. " +
                'Only with `address`.',
            }),
          ),
          needs_broker_grant: Type.Boolean({ description: "If true, a group's permissions don't open its broker." }),
        },
        { description: 'The Kafka listener, if there is one.' },
      ),
    ),
    may_export: Type.Boolean({ description: 'The setting `console.export`. No route checks it.' }),
  },
  { $id: 'Me' },
);
export type MeReply = Type.Static<typeof MeSchema>;

const waitingClients = (description: string) =>
  Type.Array(Type.Object({ client_id: Type.String(), topic: Type.String() }), { description });

const RefusedClientSchema = Type.Object({ client_id: Type.String(), address: Type.String(), reason: Type.String() });
export type RefusedClient = Type.Static<typeof RefusedClientSchema>;

const MissingAclSchema = Type.Object({
  group: Type.String(),
  topic: Type.String(),
  reason: Type.String(),
  waits: Type.Boolean({ description: 'True if the group gets no records until the ACL is added.' }),
});
export type MissingAcl = Type.Static<typeof MissingAclSchema>;

export const KafkaSummarySchema = Type.Object(
  {
    address: Type.String({ description: 'The `HOST:PORT` that clients connect to.' }),
    tls: Type.Boolean(),
    server_names: Type.Optional(Type.String({ description: '`kafka.server_names`, if it is set.' })),
    stream: Type.String(),
    require_filter: Type.Boolean(),
    clients: Type.Array(Type.Object({ client_id: Type.String(), filter: Type.Optional(Type.String()) }), {
      description: 'The entries of `kafka.clients`. One without a filter reads everything.',
    }),
    unknown_readers: waitingClients('Up to 64 clients that wait for a topic because their group is unknown.'),
    lost_view_readers: Type.Optional(
      waitingClients("Up to 64 clients that wait for a view that the catalog doesn't have."),
    ),
    fetch_once: Type.Optional(Type.Boolean({ description: '`kafka.fetch_once`, with `auto` resolved.' })),
    is_strict: Type.Optional(Type.Boolean({ description: '`views.strict`.' })),
    has_private_bases: Type.Optional(Type.Boolean({ description: 'True if `kafka.private_bases` has an entry.' })),
    refused_clients: Type.Optional(
      Type.Array(RefusedClientSchema, {
        description:
          'Up to 64 clients that were refused in the last 30 s, because they could get more rights than at the broker.',
      }),
    ),
    missing_acls: Type.Optional(
      Type.Array(MissingAclSchema, {
        description: "Up to 64 groups whose offsets Winnow recently couldn't read or commit.",
      }),
    ),
    bytes_spared: Type.Optional({
      ...Uint53,
      description: 'The bytes that fetching once has saved the broker since this replica started, over all bases.',
    }),
    client_reads: Type.Optional(
      Type.Array(Type.Object({ topic: Type.String(), readers: Type.Array(Type.String()) }), {
        description:
          "Up to 64 topics that were filtered on their readers' own connections in the last minute, those with the " +
          'most readers first. Each has up to 16, such as `view eu` or `group billing`.',
      }),
    ),
  },
  { $id: 'KafkaSummary' },
);
export type KafkaSummary = Type.Static<typeof KafkaSummarySchema>;
