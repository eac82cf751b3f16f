/** The part of `/openapi.json` that describes `/v1/index`. */
import {
  IndexBuildRequestSchema,
  IndexBuiltSchema,
  IndexSizeSchema,
  IndexStatusSchema,
} from '../../wire/column-index.js';
import { SCAN_EXAMPLE } from './openapi-examples.js';
import { type NamedSchema, objectReply, post, PROBLEMS, tagged } from '../openapi.js';

const { v, source, partition_id, filters } = SCAN_EXAMPLE;
const SIZE = { segments: 1, blocks: 1, bytes: 2088 };
const SEGMENT = { store: 'data', path: 'changes.ndjson', sealed: true };
const STATUS = { mode: 'memory', ...SIZE, bytes_max: 67_108_864, builds_waiting: 0, topics: [{ ...source, ...SIZE }] };
const BUILT = { stop: 'done', ...SIZE, records: 2, segments_skipped: 0 };

export const INDEX_SCHEMAS: readonly NamedSchema[] = [
  { ...IndexBuildRequestSchema, examples: [{ v, source, partition_id, segments: [SEGMENT], filters }] },
  IndexBuiltSchema,
  IndexSizeSchema,
  IndexStatusSchema,
];

export const indexRouteSchemas = tagged('Columns', {
  getIndex: {
    summary: 'Show which topics have columns',
    response: { 200: objectReply('The sizes, in total and by topic.', IndexStatusSchema, STATUS), ...PROBLEMS },
  },
  buildIndex: post(
    'Build the columns for a scan',
    'Builds them for the fields that the filters read. The caller must also be allowed to run that scan.',
    IndexBuildRequestSchema,
    objectReply('What was built.', IndexBuiltSchema, BUILT),
  ),
  dropIndex: {
    summary: 'Delete columns',
    description: 'Without parameters it deletes all. Later scans build them again, unless their topic is forbidden.',
    querystring: {
      type: 'object',
      properties: {
        stream: { type: 'string', description: 'Only those of this stream.' },
        topic: { type: 'string', description: 'Only those of this topic.' },
      },
    },
    response: { 200: objectReply('What was deleted.', IndexSizeSchema, SIZE), ...PROBLEMS },
  },
});
