/**
 * The example replies in `/openapi.json`. Each one is what a new service answers to the first example request of its
 * route. `test/http/routes/openapi-replies.plain.test.ts` sends those requests and compares, so the examples can't go stale.
 */
import { problemDocument } from '../../wire/problem.js';
import { DIGEST, FREE_GROUP_EXAMPLE, GROUP_EXAMPLE, PAST_GROUP_EXAMPLE } from './catalog-examples.js';
import { CAPABILITIES_EXAMPLE, DELETED_FILTER, EXAMPLE_FILTER } from './openapi-examples.js';

const DIALECT = CAPABILITIES_EXAMPLE.dialects[0]!;
const POLICY = { dialect: DIALECT, digest: DIGEST };
const REQUEST_ID = '9c035a0e-86ec-424f-b056-2d84e9357971';
const NOW_MICROS = 1_798_761_600_000_000;
const CONTINUATION =
  'AQFHCWk2-pO0sAdmB5axGPUnI3f1Hp1IHMHCKzmXcMIjfhveza7NEDUelZavjgr8mNokfTYfHRoTomJCy54sFDppT6MJuRoOmZysdxm6' +
  'hb6reWTDdGtjLl8WIJv3zrLkXmsAAAAAAAIAAAAAAAAAAQAAAAAgAAAAAAAAALta636s73aO-TtT5QRnjUqwgsBy6qlZ_3HZeSqEA5lX';

const canonical = (filter: object): string => JSON.stringify({ ...filter, fault_policy: 'stop' });

export const SCAN = {
  request_id: REQUEST_ID,
  budgets: {
    count: 10,
    max_reply_bytes: 1048576,
    max_examined: 100000,
    max_examined_bytes: 67108864,
    deadline_ms: 10000,
    pages: 1,
    progress_ms: 1000,
  },
  v: 1,
  id: 'satellites',
  partition_id: 0,
  generation: '',
  policy: POLICY,
  examined: 2,
  matched: 1,
  rejected: 1,
  unevaluated_count: 0,
  dropped: 0,
  examined_bytes: 60,
  stop: 'end_of_visible',
  next_scan_offset: 2,
  safe_ack_offset: 1,
  frontier: 1,
  unevaluated: [],
  records: [{ offset: 0, timestamp: 0, payload: 'eyJ0YWJsZSI6InNhdGVsbGl0ZXMiLCJvcCI6InUifQ==' }],
  continuation: CONTINUATION,
};

const { request_id, budgets, ...page } = SCAN;

/** The same scan as a stream, by kind of frame. */
export const SCAN_FRAMES = {
  begin: { frame: 'begin', request_id, budgets, filters: [{ id: page.id, policy: POLICY }] },
  page: { frame: 'page', ...page },
  end: {
    frame: 'end',
    filters: [
      {
        id: 'satellites',
        stop: 'end_of_visible',
        frontier: 1,
        totals: {
          pages: 1,
          examined: 2,
          matched: 1,
          rejected: 1,
          unevaluated_count: 0,
          dropped: 0,
          examined_bytes: 60,
        },
        next_scan_offset: 2,
        safe_ack_offset: 1,
        continuation: CONTINUATION,
      },
    ],
  },
};

export const VALIDATE = {
  digest: DIGEST,
  canonical: canonical(EXAMPLE_FILTER),
  reads_payload: true,
  reads_headers: false,
  paths: ['table'],
  header_keys: [],
  cost: { class: 'indexed', score: 1075, indexable: true },
  warnings: [],
};

export const TEST = {
  policy: POLICY,
  explanation: { verdict: 'selected', root: { label: 'table eq "satellites"', truth: 'match' } },
};

export const PREVIEW = {
  policy: POLICY,
  budgets: { max_examined: 1000, max_examined_bytes: 67108864, deadline_ms: 10000 },
  examined: 2,
  examined_bytes: 60,
  stop: 'end_of_visible',
  next_scan_offset: 2,
  matched: 1,
  rejected: 1,
  unevaluated_count: 0,
  dropped: 0,
  records: [
    {
      offset: 0,
      timestamp: 0,
      verdict: 'selected',
      payload_text: '{"table":"satellites","op":"u"}',
      payload_truncated: false,
      explanation: { verdict: 'selected', root: { label: 'table eq "satellites"', truth: 'match' } },
    },
    {
      offset: 1,
      timestamp: 0,
      verdict: 'rejected',
      payload_text: '{"table":"stations","op":"d"}',
      payload_truncated: false,
      explanation: { verdict: 'rejected', root: { label: 'table eq "satellites"', truth: 'no_match' } },
    },
  ],
  funnel: {
    unjudged: [],
    root: {
      label: 'table eq "satellites"',
      match: 1,
      no_match: 1,
      unknown: 0,
      mismatch: 0,
      unjudged: 0,
      not_reached: 0,
      rejected: 1,
      examples: [1],
    },
  },
};

export const DIFF = {
  policies: {
    a: POLICY,
    b: { dialect: DIALECT, digest: 'dd66480fefb0d5b878fd606de9801cb0f8c18197ab1c3ffe0a1c07efd9374e77' },
  },
  budgets: { max_examined: 1000, max_examined_bytes: 67108864, deadline_ms: 10000 },
  examined: 2,
  examined_bytes: 60,
  stop: 'end_of_visible',
  next_scan_offset: 2,
  only_a: { count: 0, bytes: 0, examples: [] },
  only_b: { count: 1, bytes: 29, examples: [1] },
  both: { count: 1, bytes: 31, examples: [0] },
  neither: { count: 0, bytes: 0, examples: [] },
};

export const BAD_REQUEST = problemDocument(
  {
    code: 'invalid_request',
    field: '/reply',
    detail: '/reply must be one of: records, headers, offsets, count.',
    given: 'all',
  },
  REQUEST_ID,
  '/v1/scan',
);

export const UNAVAILABLE = problemDocument(
  { code: 'unavailable', detail: 'The service is shutting down.' },
  REQUEST_ID,
  '/v1/scan',
);

export const FILTER = {
  id: 1,
  name: 'satellites',
  description: 'Changes of satellites',
  state: 'active',
  created_at_micros: NOW_MICROS,
  revision: 1,
  changed_at: 1,
};

export const REVISION = {
  filter_id: 1,
  revision: 1,
  dialect: DIALECT,
  filter_text: canonical(EXAMPLE_FILTER),
  digest: DIGEST,
  options: '["json","stop","reject","reject",[]]',
  beside: {},
  created_at_micros: NOW_MICROS,
  enabled: true,
};

const SECOND_REVISION = {
  ...REVISION,
  revision: 2,
  filter_text: canonical(DELETED_FILTER),
  digest: '4374f8232b6989a64f716afcb083db98cbaf86a5f713597885c73b1a2130df14',
};

const OWN_FILTER = { ...FILTER, id: 2, name: 'group-filter-2', description: '', owner: GROUP_EXAMPLE, changed_at: 3 };

const identity = (group_id: number): object => ({ source_generation: '', group_id });

const NEW_GROUP = { ...GROUP_EXAMPLE, identity: identity(1), policy_generation: 1, changed_at: 2 };
const FREE_GROUP = { ...FREE_GROUP_EXAMPLE, identity: identity(2), policy_generation: 3, changed_at: 10 };
const PAST_GROUP = { ...PAST_GROUP_EXAMPLE, identity: identity(3), policy_generation: 1, changed_at: 12 };

export const GROUP = {
  ...NEW_GROUP,
  policy_generation: 2,
  binding: { filter_id: 2, revision: 1, digest: DIGEST, bound_at_micros: NOW_MICROS },
  changed_at: 3,
};

export const GROUP_FILTER = { binding: GROUP.binding, filter: OWN_FILTER, revision: { ...REVISION, filter_id: 2 } };

/** The outcomes of the example changes, if they are made in this order. */
export const OUTCOMES = {
  createFilter: applied('1001', 1, FILTER),
  setRevisionState: applied('1005', 1, REVISION),
  createGroup: applied('1007', 2, NEW_GROUP),
  configureGroup: applied('1009', 3, GROUP),
  reviseGroupFilter: applied('1012', 4, { ...SECOND_REVISION, filter_id: 2 }),
  changeFilter: applied('1003', 5, { ...FILTER, description: 'Changes of satellites alone', changed_at: 5 }),
  reviseFilter: applied('1004', 6, SECOND_REVISION),
  dropFilter: applied('1006', 7, {
    ...OWN_FILTER,
    state: 'dropped',
    revision: 2,
    changed_at: 7,
    groups: [GROUP_EXAMPLE],
    group_count: 1,
  }),
  removeGroupFilter: applied('1011', 10, FREE_GROUP),
  resetOffset: applied('1013', 11, { ...FREE_GROUP, policy_generation: 4, changed_at: 11, reset: { partition_id: 0 } }),
  deleteGroup: applied('1008', 13, PAST_GROUP),
};

function applied(operation_id: string, catalog_position: number, result: object): object {
  return { operation_id, status: 'applied', result, catalog_position };
}
