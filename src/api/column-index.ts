/** The requests and replies of `/v1/index`, which manages columns (docs/operating/columns.md). */
import * as Type from 'typebox';
import { STORE_PATH_BYTES_MAX } from '../core/limits/limits.js';
import { CLOSED, Uint53, words } from './primitives.js';
import { ScanRequestSchema } from './scan-request.js';

const { v, source, partition_id, segments, store, isolation, filters, schemas, start, deadline_ms } =
  ScanRequestSchema.properties;

export const IndexBuildRequestSchema = Type.Object(
  {
    v,
    source,
    partition_id,
    segments,
    store,
    isolation,
    filters,
    schemas,
    start,
    deadline_ms,
    from_path: Type.Optional(
      Type.String({ maxLength: STORE_PATH_BYTES_MAX, description: 'The `next_path` of the previous reply.' }),
    ),
  },
  { ...CLOSED, $id: 'IndexBuildRequest' },
);

const SIZE = {
  segments: Uint53,
  blocks: Uint53,
  bytes: Type.Integer({ minimum: 0, description: 'The space that the blocks take.' }),
} as const;

export const IndexSizeSchema = Type.Object(SIZE, { ...CLOSED, $id: 'IndexSize' });

export const IndexStatusSchema = Type.Object(
  {
    mode: words(['memory', 'folder', 'off'], 'Where the blocks are kept.'),
    ...SIZE,
    bytes_max: Uint53,
    builds_waiting: Type.Integer({ minimum: 0, description: 'Background builds that are queued or running.' }),
    topics: Type.Array(Type.Object({ stream: Type.String(), topic: Type.String(), ...SIZE }, CLOSED), {
      description: 'Largest first.',
    }),
  },
  { ...CLOSED, $id: 'IndexStatus' },
);

export const IndexBuiltSchema = Type.Object(
  {
    stop: words(
      ['done', 'deadline', 'full'],
      '`full` means that the blocks of this request alone reach the size limit.',
    ),
    ...SIZE,
    records: Uint53,
    segments_skipped: Type.Integer({
      minimum: 0,
      description:
        'Segments that are not sealed, just changed or forbidden. All of them if columns cannot help the filters.',
    }),
    next_path: Type.Optional(Type.String({ description: 'After `deadline`: send it as `from_path` to go on.' })),
  },
  { ...CLOSED, $id: 'IndexBuilt' },
);

export type IndexSize = Type.Static<typeof IndexSizeSchema>;
export type IndexStatus = Type.Static<typeof IndexStatusSchema>;
export type IndexBuilt = Type.Static<typeof IndexBuiltSchema>;
