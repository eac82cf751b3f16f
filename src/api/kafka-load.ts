/** Schemas for `GET /v1/kafka/load` (docs/operating/monitoring.md "Who causes the load"). */
import * as Type from 'typebox';
import { Uint53 } from './primitives.js';

const LoadRowSchema = Type.Object({
  view: Type.Optional(Type.String()),
  topic: Type.Optional(Type.String({ description: 'For a reader of a topic that is no view.' })),
  principal: Type.Optional(Type.String({ description: "As the audit's `caller`." })),
  address: Type.Optional(Type.String({ description: 'In place of a principal that is unknown.' })),
  client_id: Type.Optional(Type.String()),
  worker_ms: Type.Number({ description: 'An estimate, where filters or readers share a pass.' }),
  requests: { ...Uint53, description: 'Fetches. For a principal, requests of all kinds.' },
  bytes_received: { ...Uint53, description: "A principal's requests. 0 in the other lists." },
  bytes_sent: { ...Uint53, description: 'Record batches. For a principal, whole replies.' },
  bytes_examined: Uint53,
  records_examined: Uint53,
  records_matched: Uint53,
  connections: { ...Uint53, description: 'Those that are open now.' },
});

export const KafkaLoadSchema = Type.Object(
  {
    replica: Type.String({ description: 'The host name and HTTP port of the replica that has answered.' }),
    window_ms: { ...Uint53, description: 'The time that the sums cover. Divide by it for rates.' },
    complete: Type.Boolean({ description: 'False if there were too many names to count them all.' }),
    omitted: { ...Uint53, description: 'The rows beyond `limit`.' },
    views: Type.Optional(Type.Array(LoadRowSchema, { description: 'Those that were read, and the caller may see.' })),
    principals: Type.Optional(Type.Array(LoadRowSchema, { description: 'Needs `filter:read` on `*/*/*`.' })),
    readers: Type.Optional(
      Type.Array(LoadRowSchema, { description: 'By view or topic, principal and client id. Needs the same.' }),
    ),
  },
  { $id: 'KafkaLoad' },
);

export type LoadRow = Type.Static<typeof LoadRowSchema>;
export type KafkaLoad = Type.Static<typeof KafkaLoadSchema>;
/** All load rows of a replica, before they are sorted and limited. */
export type LoadReport = Required<Omit<KafkaLoad, 'replica' | 'omitted'>>;
