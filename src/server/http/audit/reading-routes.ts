/**
 * The ids of the routes that reveal something about records. Their reads and refusals are written to the audit log.
 * `test/server/audit/routes.test.ts` lists all other routes, so a new route has to join one of the two lists.
 */
export const READING_ROUTES: ReadonlySet<string> = new Set([
  'scan',
  'streamScan',
  'openChannel',
  'search',
  'listFields',
  'previewFilter',
  'diffFilters',
  'explainViewRecord',
  'previewGroupFilter',
  'checkFilter',
  // Its dry run counts matches.
  'rewindViewGroups',
  // They check the filter against a sample of records.
  'putView',
  'configureGroup',
  // Its answer tells which record matches next.
  'skipRecord',
]);
