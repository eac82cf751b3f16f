/**
 * Tells a renamed hidden field from a misspelt one. After a producer has renamed `email`, no recent record has that
 * field, but the view must go on hiding it in the older records (docs/operating/schema-drift.md).
 */
import { viewKey } from '../../../core/view-key.js';
import type { Finding } from '../../../api/filter-request.js';
import type { ViewName } from '../../../server/catalog/views/view.js';
import type { RouteCall } from '../../../server/http/route.js';

/** Lowers `path_not_found` to a note for each path of `hide` or `hash` whose drift the watch has stored for this view. */
export async function allowFormerPaths(
  { kafka }: RouteCall,
  view: ViewName,
  findings: readonly Finding[],
): Promise<readonly Finding[]> {
  const isMissingPath = ({ reason, level }: Finding): boolean => reason === 'path_not_found' && level === 'mistake';
  if (kafka === undefined || !findings.some(isMissingPath)) return findings;
  await kafka.drift.stored.refresh();
  const { drifts = [] } = kafka.drift.stored.of(viewKey(view.stream, view.name)) ?? {};
  const paths = drifts.flatMap(({ watched }) => ('hidden' in watched ? watched.hidden : []));
  return findings.map((finding) => {
    const path = isMissingPath(finding) ? paths.find((one) => finding.hint.includes(` lists \`${one}\`,`)) : undefined;
    return path === undefined ? finding : { ...finding, level: 'note', hint: `Only older records have \`${path}\`.` };
  });
}
