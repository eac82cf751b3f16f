/**
 * Creates and classifies warnings and findings, for the service and its clients (docs/contract/filter-check.md). A
 * finding is a warning with a level. The types allow only the codes and levels listed in `api/warning-codes.ts`.
 */
import { type CodeOf, isRequirement, usualLevelOf, type WarningCode } from './warning-codes.js';
import type { Finding } from './filter-request.js';
import type { Warning } from './warnings.js';

export function mistake(reason: CodeOf<'mistake'>, hint: string): Finding {
  return findingAt('mistake', reason, hint);
}

export function note(reason: CodeOf<'note'>, hint: string): Finding {
  return findingAt('note', reason, hint);
}

/** Reports that `what` couldn't be checked. `why` must be whole sentences. */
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

/** The warnings about a CEL test that is right for most records. A sample shows if it isn't, and then gives a hint. */
const GUESSES: ReadonlySet<string> = new Set(['not_over_missing', 'null_not_missing', 'time_as_text', 'heavy']);

/** Drops the warnings that only `validate` gives, because they don't show a mistake. Only CEL's have a `position`. */
export function withoutGuesses<Given extends Warning>(warnings: readonly Given[]): Given[] {
  return warnings.filter(({ reason, position }) => position === undefined || !GUESSES.has(reason));
}

/** Adds the code's default level to a warning without one. An unknown code, or one with no default, is a `mistake`. */
export function withLevel(given: Warning): Finding {
  const usual = usualLevelOf(given.reason);
  return { level: usual === undefined || usual === 'warning' ? 'mistake' : usual, ...given };
}

/** Returns a predicate for these codes. Unlike a comparison with `reason`, which is any string, it is type-checked. */
export function hasCode(...codes: readonly WarningCode[]): (given: Pick<Warning, 'reason'>) => boolean {
  return ({ reason }) => codes.some((code) => code === reason);
}

/** Returns each code once, as `overrule` takes them. */
export function reasonsOf(findings: readonly Finding[]): string[] {
  return [...new Set(findings.map(({ reason }) => reason))];
}

/** The findings that say that a view exposes more than before. `widen: true` downgrades only these to notes. */
export const isWaivable = hasCode('shows_more', 'list_dropped', 'path_dropped');

/** False if only `widen` or another definition answers the finding. */
export function mayOverrule(finding: Pick<Warning, 'reason'>): boolean {
  return !isWaivable(finding) && !isRequirement(finding.reason);
}

/** What a caller has said about the findings of a change. */
export interface Consent {
  /** The reasons of the mistakes that the caller accepts. */
  readonly overrule?: readonly string[] | undefined;
  /** If true, nothing is overruled, and a check that couldn't be made refuses the change too. */
  readonly isStrict?: boolean | undefined;
  /** Under `views.strict`, an existing view can be narrowed even if a check couldn't be made. */
  readonly isExistingView?: boolean | undefined;
}

/** Returns the findings that stop a change. This is the one rule of the service, the commands and the console. */
export function refusedFindings(
  findings: readonly Finding[],
  { overrule, isStrict, isExistingView }: Consent,
): Finding[] {
  const needsAllChecks = isStrict && (!isExistingView || findings.some(hasCode('shows_more')));
  return findings.filter((finding) =>
    finding.level === 'mistake'
      ? isStrict || !mayOverrule(finding) || !overrule?.includes(finding.reason)
      : finding.level === 'unchecked' && needsAllChecks,
  );
}
