/** Runs the service's checks of a filter, and shows their findings in a dialog before the filter is applied. */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import {
  type FilterCheck,
  type SavedFilters,
  ServiceError,
  type ViewFilter,
  type Warning,
} from '../../client/client.js';
import { newFindings } from '../../api/new-findings.js';
import { hidesFields } from '../../core/options/filter-options.js';
import { Fold } from '../parts/controls.js';
import type { DialogAction } from '../parts/dialog.js';
import { counted } from '../parts/format.js';
import { hintOf, messageOf } from '../parts/own-words.js';
import { useSession } from '../parts/session.js';
import { Note, Notes, Remark } from '../parts/states.js';
import { type Load, useLoad } from '../parts/use-load.js';

export type FindingsTarget = Parameters<SavedFilters['check']>[0];

/** Findings that aren't shown here, because the dialog's preview already reports missing and unreadable records. */
const SHOWN_BY_PREVIEW: ReadonlySet<string> = new Set([
  'no_records',
  'optional_field_absent',
  'some_records_unreadable',
  'records_not_checked',
]);

/** These notes say how hidden fields look to a consumer. None is about a leak or a lost record, so they are folded. */
const FOR_CONSUMERS: ReadonlySet<string> = new Set([
  'two_hashes',
  'not_null',
  'type_header',
  'schema_constraint',
  'null_is_default',
  'hash_misfit',
  'key_hidden',
]);

/** Replaces the service's hint for `not_private`, which refers to CLI commands. */
const NOT_PRIVATE = "The view isn't private, so its consumers can still read the hidden fields in the original topic.";

/** Findings that mean that consumers would get more data than they do now. */
const WIDENING: ReadonlySet<string> = new Set(['shows_more', 'list_dropped', 'path_dropped']);

/** How many matches to request, for showing records before and after fields are hidden. */
const SAMPLE = { max_records: 5 };

/** Debounce delay: longer than the pause between two keystrokes, so that typing sends no requests. */
export const TYPING_MS = 300;

export interface FindingsState extends Load<FilterCheck> {
  /** Runs the check at once, without the debounce delay. Without a target or a filter, the promise never settles. */
  readonly checkNow: () => Promise<FilterCheck>;
  /** True if the filter hides fields. Only this check finds leaks, so the user is warned if it read too few records. */
  readonly isHiding: boolean;
  /** True if the user has agreed that consumers get more data. Changing the filter or the target resets it. */
  readonly widen: boolean;
  readonly setWiden: (widen: boolean) => void;
}

/**
 * Checks again whenever the target or the filter changes. If `isReviewedLater` returns true, WIDENING findings are
 * dropped: the dialog's button only leads to another dialog, which compares the filter with the view's current one.
 */
export function useFindings(
  target: FindingsTarget | undefined,
  filter: ViewFilter | undefined,
  isReviewedLater?: () => Promise<boolean>,
): FindingsState {
  const { winnow } = useSession();
  const checkIdentity = useMemo(() => ({}), [JSON.stringify(target), filter]);
  const [agreed, setAgreed] = useState<object>();
  const widen = agreed === checkIdentity;
  const checkNow = async (): Promise<FilterCheck> => {
    if (!target || !filter) return new Promise<never>(() => {});
    const asked = { ...target, ...(widen && { widen }) };
    const check = await winnow.filters.check(asked, filter, hidesFields(filter) ? SAMPLE : undefined);
    const others = check.findings.filter(({ reason }) => !WIDENING.has(reason));
    return others.length < check.findings.length && (await isReviewedLater?.())
      ? { ...check, findings: others }
      : check;
  };
  const load = useLoad(
    async (signal) => {
      await new Promise((resolve) => setTimeout(resolve, TYPING_MS));
      return signal.aborted ? { findings: [] } : checkNow();
    },
    [checkIdentity, widen],
  );
  const isHiding = filter !== undefined && hidesFields(filter);
  return {
    ...load,
    checkNow,
    isHiding,
    widen,
    setWiden: (isAgreed) => setAgreed(isAgreed ? checkIdentity : undefined),
  };
}

/**
 * Makes a dialog's button depend on the checks. After a likely mistake, it says "anyway", or is disabled if the service
 * would refuse the change. If pressed before the checks are done, it waits for them. It then proceeds only if they find
 * no mistake, and no sign that the view would have more readers, or show more data, than the user may expect.
 */
export function afterChecks(
  action: DialogAction,
  { value, error, checkNow, isHiding, widen }: FindingsState,
): DialogAction {
  if (leavesTenant(error) || (value !== undefined && isRefused(value))) return { ...action, isDisabled: true };
  const isRisky = value !== undefined && hasMistake(value);
  const mustBeSeen = (check: FilterCheck): boolean =>
    hasMistake(check) ||
    has(check, 'wide_acl') ||
    has(check, 'acls_not_enforced') ||
    has(check, 'roles_not_checked') ||
    (isHiding && has(check, 'records_not_checked')) ||
    (has(check, 'shows_more') && !widen);
  const run = async (): Promise<unknown> => {
    const isStopped = (value ?? error) === undefined && (await checkNow().then(mustBeSeen, () => true));
    return isStopped ? undefined : action.run();
  };
  return { ...action, label: isRisky ? `${action.label} anyway` : action.label, isRisky: isRisky || widen, run };
}

export function leavesTenant(error: unknown): boolean {
  return error instanceof ServiceError && error.problem.field === '/leave_tenant';
}

function hasMistake({ findings }: FilterCheck): boolean {
  return findings.some(({ level }) => level === 'mistake');
}

function has({ findings }: FilterCheck, reason: string): boolean {
  return findings.some((finding) => finding.reason === reason);
}

function isRefused(check: FilterCheck): boolean {
  return check.is_strict === true && hasMistake(check);
}

/** Returns the mistakes that {@link ShownFindings} displays, so that no other part of the dialog repeats them. */
export function listShownMistakes({ value }: Load<FilterCheck>): string[] {
  return (value?.findings ?? []).filter(({ level }) => level === 'mistake').map(hintOf);
}

/** Shows each text once: a likely mistake in red, a note in grey, and any other warning in amber. */
export function Warnings({ warnings }: { warnings: readonly Warning[] }): VNode {
  const levels = new Map(warnings.map((one) => [one.reason === 'not_private' ? NOT_PRIVATE : hintOf(one), one.level]));
  return (
    <>
      {Array.from(levels, ([text, level]) =>
        level === 'note' ? <Remark text={text} /> : <Note text={text} isMistake={level === 'mistake'} />,
      )}
    </>
  );
}

interface ShownFindingsProps {
  readonly findings: FindingsState;
  /** The check of the view's current filter. Notes that it has too are not shown for the new filter. */
  readonly present?: Load<FilterCheck> | undefined;
  /** True if the dialog itself needs the user's consent to show more. */
  readonly asksToWiden?: boolean;
}

export function ShownFindings({ findings, present, asksToWiden }: ShownFindingsProps): VNode {
  const { value: check, error, isHiding, widen, setWiden } = findings;
  const isNotShownByPreview = (reason: string): boolean =>
    !SHOWN_BY_PREVIEW.has(reason) || (isHiding && reason === 'records_not_checked');
  const all = check?.findings ?? [];
  // While the current filter's check is still loading, hide all notes: any of them may turn out not to be new.
  const old = present && !present.error ? (present.value?.findings ?? all) : [];
  const notes = newFindings(all, old).filter(({ level, reason }) => level !== 'mistake' && isNotShownByPreview(reason));
  const folded = notes.filter(({ reason }) => FOR_CONSUMERS.has(reason));
  return (
    <>
      {listShownMistakes(findings).map((hint) => (
        <Note text={hint} isMistake />
      ))}
      <Warnings warnings={notes.filter((note) => !folded.includes(note))} />
      <Notes texts={[error && messageOf(error)]} />
      {folded.length > 0 && (
        <Fold title={`${counted(folded.length, 'note')} for consumers`}>
          <Warnings warnings={folded} />
        </Fold>
      )}
      {(widen || asksToWiden || (check?.is_strict && has(check, 'shows_more'))) && (
        <label>
          <input type="checkbox" checked={widen} onChange={() => setWiden(!widen)} /> Let consumers get more.{' '}
          <span class="muted">What they have read can't be taken back.</span>
        </label>
      )}
      {check && isRefused(check) && (
        <p class="muted">This service has views.strict, so it refuses the change while a red warning is left.</p>
      )}
    </>
  );
}
