/**
 * The routes that let a caller learn something from records, by their ids. Each notes its reads, and its refusals get
 * a line too. `test/server/audit/routes.test.ts` lists all others, so a new route has to join one of the two lists.
 */
export const READING_ROUTES: ReadonlySet<string> = new Set([
  'scan',
  'streamScan',
  'search',
  'listFields',
  'previewFilter',
  'diffFilters',
  'explainViewRecord',
  'previewGroupFilter',
  'checkFilter',
  // Its dry run counts matches.
  'rewindViewGroups',
  // Under `views.strict`, it runs the checks.
  'putView',
  // Its answer tells which record matches next.
  'skipRecord',
]);
