/**
 * The header with which the checks of many tenants' views share one sample (docs/contract/apply.md). It is no member of
 * the body, because an earlier release would refuse that. Such a release ignores the header, and samples for each view.
 */
export const SAMPLE_HEADER = 'winnow-tenant-sample';

/** For the declarations of the routes that read it. */
export const SAMPLE_HEADERS = {
  'Winnow-Tenant-Sample': {
    type: 'string',
    description: 'Any id. Views with the same one, whose filters differ only in the tenant, are checked on one sample.',
  },
};
