/** HTTP headers for changing many tenants' views at once. They let the checks share one sample of the source topic. */

/** The id of a shared sample. */
export const SAMPLE_HEADER = 'winnow-tenant-sample';

/** Says that the view comes from a TOML table with `tenants` (`winnow apply`). */
export const TENANT_HEADER = 'winnow-tenant-view';

/** The id of a batch of view changes. Their history entries may share one snapshot of the groups' offsets. */
export const BATCH_HEADER = 'winnow-change-batch';

export const BATCH_HEADERS = {
  [BATCH_HEADER]: {
    type: 'string',
    description: "Any id. Changes with the same one share a recent reading of the groups' offsets for their histories.",
  },
};

/** The OpenAPI descriptions of the two tenant headers. */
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

/** Longer values aren't counted in a sample: a tenant is part of a topic name, which Kafka limits to this length. */
export const TENANT_LENGTH_MAX = 249;

/** For each tenant in the sample, as text: the partition of each of its matches. */
export type TenantMatches = Map<string, number[]>;
