/**
 * Makes warnings and findings, and says what they mean, for the service and its clients alike
 * (docs/contract/filter-check.md). The makers take only the codes of `api/warning-codes.ts`, at a level that it allows.
 */
import { type CodeOf, usualLevelOf, type WarningCode } from './warning-codes.js';
import type { Finding } from './filter-request.js';
import type { Warning } from './warnings.js';

export function mistake(reason: CodeOf<'mistake'>, hint: string): Finding {
  return findingAt('mistake', reason, hint);
}

export function note(reason: CodeOf<'note'>, hint: string): Finding {
  return findingAt('note', reason, hint);
}

/** `why` is whole sentences. */
export function unchecked(reason: CodeOf<'unchecked'>, what: string, why: string): Finding {
  return findingAt('unchecked', reason, `Couldn't check ${what}. ${why}`);
}

export function findingAt<Level extends Finding['level']>(level: Level, reason: CodeOf<Level>, hint: string): Finding {
  return { level, pointer: '', reason, hint };
}

/** A warning without a level. */
export function warning(reason: WarningCode, hint: string): Warning {
  return { pointer: '', reason, hint };
}

/** The warning for a hint from the first records of a scan or search. */
export function hintWarning({ text }: { readonly text: string }): Warning {
  return warning('no_record_fits', text);
}

/** Gives a warning that lacks a level its usual one. If it has none, or is of a later release, it counts as a mistake. */
export function withLevel(given: Warning): Finding {
  const usual = usualLevelOf(given.reason);
  return { level: usual === undefined || usual === 'warning' ? 'mistake' : usual, ...given };
}

/** Returns a test for these codes, which the compiler checks although a warning's own may be any string. */
export function hasCode(...codes: readonly WarningCode[]): (given: Pick<Warning, 'reason'>) => boolean {
  return ({ reason }) => codes.some((code) => code === reason);
}

/** These findings all say that a view shows more, so `widen` makes them notes. It waives nothing else. */
export const isWaivable = hasCode('shows_more', 'list_dropped', 'path_dropped');

/**
 * Returns the findings for which `views.strict` refuses a view. `isLiving` is false for a new or deleted one. A failed
 * check never keeps an owner from showing less.
 */
export function refusedFindings(findings: readonly Finding[], isLiving: boolean): Finding[] {
  const showsMore = !isLiving || findings.some(hasCode('shows_more'));
  return findings.filter(({ level }) => level === 'mistake' || (level === 'unchecked' && showsMore));
}
