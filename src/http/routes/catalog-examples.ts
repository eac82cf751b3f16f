/**
 * The example requests for the catalog routes in `/openapi.json`.
 *
 * They run unchanged on a service that has the filters 1 and 2 and the three groups below. Each change has an operation
 * id, so it is safe to send repeatedly.
 */
import { DELETED_FILTER, EXAMPLE_FILTER, NET_ENTRY, SCAN_EXAMPLE } from './openapi-examples.js';

export const GROUP_EXAMPLE = { stream: 'orbit', topic: 'changes', group: 'dashboard' };
/** The group that the examples delete. */
export const PAST_GROUP_EXAMPLE = { ...GROUP_EXAMPLE, group: 'old dashboard' };
/** The group whose filter the examples delete, and whose offset they reset. */
export const FREE_GROUP_EXAMPLE = { ...GROUP_EXAMPLE, group: 'archive' };

/** The digest of `EXAMPLE_FILTER`. */
export const DIGEST = '47096936fa93b4b007660796b118f5272377f51e9d481cc1c22b399770c2237e';

export const REGISTER_EXAMPLES = [
  { name: 'satellites', description: 'Changes of satellites', filter: EXAMPLE_FILTER, operation_id: '1001' },
  { name: 'satellites.2', ...NET_ENTRY, operation_id: '1002' },
];
export const CHANGE_FILTER_EXAMPLES = [{ description: 'Changes of satellites alone', operation_id: '1003' }];
export const REVISE_EXAMPLES = [{ expected_revision: 1, filter: DELETED_FILTER, operation_id: '1004' }];
export const REVISION_STATE_EXAMPLES = [{ enabled: true, operation_id: '1005' }];
export const OPERATION_EXAMPLES = [{ operation_id: '1006' }];
export const CREATE_GROUP_EXAMPLES = [{ operation_id: '1007' }];
export const DELETE_GROUP_EXAMPLES = [{ operation_id: '1008' }];
export const CONFIGURE_GROUP_EXAMPLES = [
  { filter: EXAMPLE_FILTER, operation_id: '1009' },
  { filter_id: 1, revision: 1, operation_id: '1010' },
];
export const REMOVE_GROUP_FILTER_EXAMPLES = [{ operation_id: '1011' }];
export const REVISE_GROUP_FILTER_EXAMPLES = [{ ...REVISE_EXAMPLES[0]!, operation_id: '1012' }];
export const GROUP_TEST_EXAMPLES = [{ record: { payload_text: '{"table":"satellites","op":"u"}' } }];
export const GROUP_PREVIEW_EXAMPLES = [{ segments: SCAN_EXAMPLE.segments, explain: true }];
export const ACKNOWLEDGE_EXAMPLES = [
  { partition_id: 0, offset: 1, group_id: 1, policy_generation: 2, mode: 'filtered', digest: DIGEST },
];
export const RESET_OFFSET_EXAMPLES = [
  { partition_id: 0, to: 'earliest', operation_id: '1013' },
  { partition_id: 0, to: { offset: 1 }, operation_id: '1014' },
];
export const SKIP_EXAMPLES = [{ partition_id: 0, offset: 1 }];
export const HEARTBEAT_EXAMPLES = [{ member: 'c41f9a', sequence: 0, held: [] }];
export const LEAVE_EXAMPLES = [{ member: 'c41f9a' }];
