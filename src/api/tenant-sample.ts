/** The sample that the checks of many tenants' views share. */

/** Names the sample. An earlier release would refuse a member of the body, but ignores a header. */
export const SAMPLE_HEADER = 'winnow-tenant-sample';

/** Says that the view comes from a table with `tenants`. It is a header for the same reason. */
export const TENANT_HEADER = 'winnow-tenant-view';

/** Names a run of changes, whose histories may share one reading of the groups' offsets. */
export const BATCH_HEADER = 'winnow-change-batch';

export const BATCH_HEADERS = {
  [BATCH_HEADER]: {
    type: 'string',
    description: "Any id. Changes with the same one share a recent reading of the groups' offsets for their histories.",
  },
};

/** For the declarations of the routes that read them. */
export const SAMPLE_HEADERS = {
  [TENANT_HEADER]: {
    type: 'string',
    description: "With `true`, the filter's first condition, FIELD == VALUE, names the view's tenant from now on.",
  },
  [SAMPLE_HEADER]: {
    type: 'string',
    description: 'Any id. Views with the same one, whose filters differ only in the tenant, are checked on one sample.',
  },
};

/** A sample counts no longer value. A tenant is part of a topic's name, which has this limit. */
export const TENANT_LENGTH_MAX = 249;

/** For each tenant in the sample, as text: the partition of each of its matches. */
export type TenantMatches = Map<string, number[]>;
