/**
 * Reply schemas and examples for the operational routes in `/openapi.json` (docs/contract/scan-protocol.md §5). They
 * aren't used for validation at run time. The tests check real replies and the examples against them.
 */
import type { SchemaList } from '../../wire/schema-list.js';
import { JSON_TYPE } from '../accept.js';

/** The media type, schema and example of a reply. */
export interface OperationReply {
  readonly type: string;
  readonly schema: object;
  readonly example: unknown;
}

/** `GET /v1/schemas` with one schema in the registry. */
export const SCHEMAS_EXAMPLE: SchemaList = {
  schemas: [
    {
      id: 7,
      kind: 'avro',
      name: 'changes',
      hash: '8e5846914852912217475592ca566051c2a441cec68afacefbf90576a7600c28',
      bytes: 77,
    },
  ],
};

const LABELS = { type: 'object', additionalProperties: { type: 'string' } } as const;
const COUNT = { type: 'integer', minimum: 0 } as const;

/** A value that hasn't been measured yet is NaN, which JSON writes as null. */
const MEASURED = { type: ['number', 'null'] } as const;

/** `GET /livez`, `GET /readyz`. */
export const STATUS_REPLY: OperationReply = {
  type: JSON_TYPE,
  schema: { type: 'object', required: ['status'], properties: { status: { const: 'ok' } } },
  example: { status: 'ok' },
};

/** `GET /metrics`. */
export const METRICS_REPLY: OperationReply = {
  type: 'text/plain',
  schema: { type: 'string' },
  example:
    '# HELP winnow_workers Worker threads\n# TYPE winnow_workers gauge\n' +
    'winnow_workers{state="busy"} 0\nwinnow_workers{state="idle"} 2\n',
};

/** `GET /stats`: a counter or gauge has a value, a histogram its count, sum and cumulative buckets. */
export const STATS_REPLY: OperationReply = {
  type: JSON_TYPE,
  schema: {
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
  },
  example: {
    winnow_workers: [
      { labels: { state: 'busy' }, value: 0 },
      { labels: { state: 'idle' }, value: 2 },
    ],
    winnow_admission_wait_seconds: [{ labels: {}, count: 1, sum: 0.0004, buckets: { '0.0001': 0, '0.0005': 1 } }],
  },
};

/** `GET /openapi.json`. */
export const DOCUMENT_REPLY: OperationReply = {
  type: JSON_TYPE,
  schema: {
    type: 'object',
    required: ['openapi', 'info', 'paths', 'components'],
    properties: {
      openapi: { const: '3.1.0' },
      info: { type: 'object' },
      paths: { type: 'object' },
      components: { type: 'object' },
    },
  },
  example: { openapi: '3.1.0', info: { title: 'Winnow', version: '0.1.0' }, paths: {}, components: { schemas: {} } },
};
