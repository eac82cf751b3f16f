/** What findings mean, for the service and its clients alike (docs/contract/filter-check.md). */
import type { Finding } from './filter-request.js';
import type { Warning } from './warnings.js';

/** For warnings without a level, as a service up to 0.5.0 sends them. The others of a view's check are mistakes. */
const NAME_LEVELS: Readonly<Record<string, Finding['level']>> = {
  base_not_checked: 'unchecked',
  acls_not_checked: 'unchecked',
  wide_acl: 'note',
  roles_not_checked: 'note',
};

/** Gives a warning or note of `POST /v1/views/{name}/check` its level. */
export function nameFindingOf(warning: Warning): Finding {
  return { level: NAME_LEVELS[warning.reason] ?? 'mistake', ...warning };
}

/** These findings all say that a view shows more, so `widen` makes them notes. It waives nothing else. */
export function isWaivable({ reason }: Finding): boolean {
  return reason === 'shows_more' || reason === 'list_dropped' || reason === 'path_dropped';
}

/**
 * Returns the findings for which `views.strict` refuses a view. `isLiving` is false for a new or deleted one. A failed
 * check never keeps an owner from showing less.
 */
export function refusedFindings(findings: readonly Finding[], isLiving: boolean): Finding[] {
  const showsMore = !isLiving || findings.some(({ reason }) => reason === 'shows_more');
  return findings.filter(({ level }) => level === 'mistake' || (level === 'unchecked' && showsMore));
}
