/** The routes that show, build and delete the column cache (docs/operating/columns.md). */
import {
  IndexBuildRequestSchema,
  IndexBuiltSchema,
  IndexSizeSchema,
  IndexStatusSchema,
} from '../../../api/column-index.js';
import { scanAccess } from '../../../core/access/scan-access.js';
import { route, type RouteGroup } from '../route.js';
import { callerOf, queryOf } from '../scan-query.js';
import { SCAN_EXAMPLE } from './openapi-examples.js';

const { v, source, partition_id, filters } = SCAN_EXAMPLE;
const SIZE = { segments: 1, blocks: 1, bytes: 2088 };
const SEGMENT = { store: 'data', path: 'changes.ndjson', sealed: true };
const STATUS = { mode: 'memory', ...SIZE, bytes_max: 67_108_864, builds_waiting: 0, topics: [{ ...source, ...SIZE }] };
const BUILT = { stop: 'done', ...SIZE, records: 2, segments_skipped: 0 };

export const COLUMNS: RouteGroup = {
  name: 'Columns',
  description: 'Manage the columns that make repeated scans of stored logs fast.',
  routes: [
    route({
      id: 'getIndex',
      method: 'GET',
      url: '/v1/index',
      label: 'index',
      access: ['index', 'admin'],
      summary: 'Show which topics have columns',
      reply: { description: 'The sizes, in total and by topic.', schema: IndexStatusSchema, example: STATUS },
      handle: ({ index }) => index().status(),
    }),
    route({
      id: 'buildIndex',
      method: 'POST',
      url: '/v1/index/build',
      label: 'index',
      access: 'index',
      summary: 'Build the columns for a scan',
      description:
        'Builds them for the fields that the filters read. The caller must also be allowed to run that scan.',
      query: 'ignored',
      body: IndexBuildRequestSchema,
      examples: [{ v, source, partition_id, segments: [SEGMENT], filters }],
      reply: { description: 'What was built.', schema: IndexBuiltSchema, example: BUILT },
      // A build reads what the scan would, so it needs the same permissions and takes a scan's slot.
      handle: ({ body: { from_path: fromPath, ...request }, trace, runner, index }) => {
        const caller = callerOf(trace, scanAccess(trace, request));
        return runner().withPrepared(queryOf(request, { encoding: 'json' }), caller, trace.disconnected, (prepared) =>
          index().build(prepared, fromPath, trace.disconnected),
        );
      },
    }),
    route({
      id: 'dropIndex',
      method: 'DELETE',
      url: '/v1/index',
      label: 'index',
      access: 'index',
      summary: 'Delete columns',
      description: 'Without parameters it deletes all. Later scans build them again, unless their topic is forbidden.',
      query: {
        stream: { type: 'string', description: 'Only those of this stream.' },
        topic: { type: 'string', description: 'Only those of this topic.' },
      },
      mayLackBody: true,
      reply: { description: 'What was deleted.', schema: IndexSizeSchema, example: SIZE },
      handle: ({ query, index }) => index().drop(query),
    }),
  ],
};
