/**
 * Schemas for the `begin`, `progress`, `left_out`, `end` and `error` frames of a streamed reply
 * (docs/contract/scan-protocol.md §1 "Reply"). Page frames are in `page.ts`.
 *
 * A complete stream ends with exactly one `end` or `error` frame. A stream without one was cut off, and must not be
 * mistaken for the end of the data.
 */
import * as Type from 'typebox';
import { PagePolicySchema } from './policy.js';
import { LEFT_OUT_IDS_MAX } from '../core/limits/page-limits.js';
import { STOP_NAMES } from '../core/stop-names.js';
import {
  BudgetsSchema,
  ContinuationSchema,
  COUNT_MEMBERS,
  FrontierSchema,
  HELD_BACK_MEMBER,
  PageFaultSchema,
  PageFrameSchema,
  RESUME_OFFSET_MEMBERS,
} from './page.js';
import { anyFrameOf, Uint53, uint53, words } from './primitives.js';
import { ProblemSchema } from './problem.js';
import { HINTS_MEMBER, WARNINGS_MEMBER } from './warnings.js';

export const BeginFrameSchema = Type.Object(
  {
    frame: Type.Literal('begin'),
    request_id: Type.String(),
    budgets: BudgetsSchema,
    filters: Type.Array(
      Type.Object(
        { id: Type.String(), policy: PagePolicySchema, ...WARNINGS_MEMBER, ...HINTS_MEMBER },
        { $id: 'FilterBegin' },
      ),
    ),
  },
  { $id: 'BeginFrame' },
);
export type BeginFrame = Type.Static<typeof BeginFrameSchema>;

export const ProgressFrameSchema = Type.Object(
  {
    frame: Type.Literal('progress'),
    records_scanned: Uint53,
    bytes_scanned: Uint53,
    filters: Type.Array(
      Type.Object(
        { id: Type.String(), matched: Uint53, next_scan_offset: RESUME_OFFSET_MEMBERS.next_scan_offset },
        { $id: 'FilterProgress' },
      ),
    ),
  },
  { $id: 'ProgressFrame' },
);
export type ProgressFrame = Type.Static<typeof ProgressFrameSchema>;

export const LeftOutFrameSchema = Type.Object(
  {
    frame: Type.Literal('left_out'),
    records: Type.Array(
      Type.Object(
        {
          offset: Uint53,
          reason: Type.String({ description: "As in a page's `left_out`, such as `malformed` or `too_large`." }),
          filter_count: uint53('How many filters left the record out for this reason.'),
          ids: Type.Optional(
            Type.Array(Type.String(), { description: `Those filters, if there are at most ${LEFT_OUT_IDS_MAX}.` }),
          ),
        },
        { $id: 'LeftOutRecord' },
      ),
    ),
  },
  { $id: 'LeftOutFrame', description: 'Only in a sparse reply: records that filters left out without saying no.' },
);
export type LeftOutFrame = Type.Static<typeof LeftOutFrameSchema>;

const OtherFiltersSchema = Type.Object(
  {
    count: uint53('How many filters these are. Each has examined all its records, and has no page.'),
    next_scan_offset: RESUME_OFFSET_MEMBERS.next_scan_offset,
    frontier: Type.Optional(FrontierSchema),
    matches: Type.Array(
      Type.Object(
        {
          id: Type.String(),
          matched: Uint53,
          offsets: Type.Optional(Type.Array(Uint53, { description: 'The matches, if `reply` is `offsets`.' })),
        },
        { $id: 'FilterMatches' },
      ),
      { description: 'Those of these filters that have a match.' },
    ),
  },
  {
    $id: 'OtherFilters',
    description: 'Only in a sparse reply: all filters that are neither in `filters` nor refused.',
  },
);
export type OtherFilters = Type.Static<typeof OtherFiltersSchema>;

export const TotalsSchema = Type.Object({ pages: Uint53, ...COUNT_MEMBERS }, { $id: 'FilterTotals' });

export const EndFrameSchema = Type.Object(
  {
    frame: Type.Literal('end'),
    filters: Type.Array(
      Type.Object(
        {
          id: Type.String(),
          stop: words(STOP_NAMES, 'Why the scan ended for this filter.'),
          budget: Type.Optional(
            words(['examined', 'examined_bytes', 'pages'], 'Which budget ran out, if `stop` is `budget`.'),
          ),
          filled_by: Type.Optional(words(['count', 'reply_bytes'], 'Which limit the last page reached.')),
          fault: Type.Optional(PageFaultSchema),
          frontier: Type.Optional(FrontierSchema),
          ...HELD_BACK_MEMBER,
          totals: TotalsSchema,
          ...RESUME_OFFSET_MEMBERS,
          continuation: ContinuationSchema,
        },
        { $id: 'FilterEnd' },
      ),
    ),
    others: Type.Optional(OtherFiltersSchema),
    refused: Type.Optional(
      Type.Array(Type.Object({ id: Type.String(), problem: ProblemSchema }, { $id: 'RefusedFilter' }), {
        description: 'Only in a sparse reply: the filters that did not run.',
      }),
    ),
  },
  { $id: 'EndFrame' },
);
export type EndFrame = Type.Static<typeof EndFrameSchema>;

export const ErrorFrameSchema = Type.Object(
  {
    frame: Type.Literal('error'),
    problem: ProblemSchema,
    filters: Type.Array(
      Type.Object(
        { id: Type.String(), ...RESUME_OFFSET_MEMBERS, continuation: ContinuationSchema },
        { $id: 'FilterFailure' },
      ),
    ),
  },
  { $id: 'ErrorFrame' },
);
export type ErrorFrame = Type.Static<typeof ErrorFrameSchema>;

export const ScanFrameSchema = anyFrameOf('ScanFrame', [
  BeginFrameSchema,
  PageFrameSchema,
  ProgressFrameSchema,
  EndFrameSchema,
  ErrorFrameSchema,
  LeftOutFrameSchema,
]);
