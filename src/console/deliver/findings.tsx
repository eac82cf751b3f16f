/**
 * Shows what the service's checks find about a filter, both while the user edits it and when the service refuses it.
 *
 * Invariant: a change overrules or widens only for findings that were on the screen when the user ticked the box.
 */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import {
  type FilterCheck,
  type SavedFilters,
  ServiceError,
  type ViewFilter,
  type Warning,
} from '../../client/client.js';
import { isWaivable, mayOverrule, reasonsOf, refusedFindings } from '../../api/findings.js';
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

/** These refuse nothing, but the view may have more readers, or hide less, than the user expects. */
const TO_SEE_FIRST: ReadonlySet<string> = new Set(['wide_acl', 'acls_not_enforced', 'roles_not_checked']);

/** How many matches to request, for showing records before and after fields are hidden. */
const SAMPLE = { max_records: 5 };

/** Debounce delay: longer than the pause between two keystrokes, so that typing sends no requests. */
export const TYPING_MS = 300;

type Finding = FilterCheck['findings'][number];

/** The options with which a change answers the service's findings. */
export interface Consent {
  readonly overrule: readonly string[];
  readonly widen: boolean;
}

export interface FindingsState extends Load<FilterCheck> {
  /** Runs the check at once, without the debounce delay. Without a target or a filter, the promise never settles. */
  readonly checkNow: () => Promise<FilterCheck>;
  /** True if the filter hides fields. Only this check finds leaks, so the user is warned if it read too few records. */
  readonly isHiding: boolean;
  /** True if `value` has the findings with which the service has refused the change. */
  readonly isRefused: boolean;
  /** The mistakes in `value` that the user has accepted. Changing the filter or the target takes that back. */
  readonly accepted: readonly Finding[];
  readonly setAccepted: (accepted: readonly Finding[]) => void;
  /** True while `value` has a mistake that the user hasn't accepted. */
  readonly isBlocked: boolean;
  /** Runs a change with the user's consent. Returns false if the service refuses it, and `value` then says why. */
  readonly send: (change: (consent: Consent) => Promise<unknown>) => Promise<boolean>;
}

/**
 * Checks again whenever the target or the filter changes. If `isReviewedLater` returns true, mistakes are dropped: the
 * dialog's button only leads to another dialog, which compares the filter with the current one, and shows them.
 */
export function useFindings(
  target: FindingsTarget | undefined,
  filter: ViewFilter | undefined,
  isReviewedLater?: () => Promise<boolean>,
): FindingsState {
  const { winnow } = useSession();
  const inputs = useMemo(() => ({}), [JSON.stringify(target), filter]);
  const [answers, setAnswers] = useState<{
    inputs: object;
    accepted: readonly Finding[];
    refusal: FilterCheck | undefined;
  }>();
  const own = answers?.inputs === inputs ? answers : { inputs, accepted: [], refusal: undefined };
  const checkNow = async (): Promise<FilterCheck> => {
    if (!target || !filter) return new Promise<never>(() => {});
    const check = await winnow.filters.check(target, filter, hidesFields(filter) ? SAMPLE : undefined);
    return listMistakes(check).length > 0 && (await isReviewedLater?.())
      ? { ...check, findings: check.findings.filter(({ level }) => level !== 'mistake') }
      : check;
  };
  const load = useLoad(
    async (signal): Promise<FilterCheck> => {
      await new Promise((resolve) => setTimeout(resolve, TYPING_MS));
      return signal.aborted ? { findings: [] } : checkNow();
    },
    [inputs],
  );
  const value = own.refusal ? { ...load.value, ...own.refusal } : load.value;
  const accepted = listMistakes(value).filter(({ hint }) => own.accepted.some((seen) => seen.hint === hint));
  const send: FindingsState['send'] = async (change) => {
    try {
      await change({ overrule: reasonsOf(accepted.filter(mayOverrule)), widen: accepted.some(isWaivable) });
      return true;
    } catch (thrown) {
      if (!(thrown instanceof ServiceError) || thrown.findings.length === 0) throw thrown;
      // With `widen`, the service reports as notes what the user has accepted. The box for those must stay.
      const widened = accepted.filter(isWaivable);
      const others = thrown.findings.filter((one) => widened.length === 0 || !isWaivable(one));
      setAnswers({ ...own, refusal: { findings: [...widened, ...others], is_strict: !!thrown.problem.is_strict } });
      return false;
    }
  };
  return {
    ...load,
    value,
    checkNow,
    isHiding: filter !== undefined && hidesFields(filter),
    isRefused: own.refusal !== undefined,
    accepted,
    isBlocked: accepted.length < listMistakes(value).length,
    setAccepted: (next) => setAnswers({ ...own, accepted: next }),
    send,
  };
}

/**
 * Makes a dialog's button depend on the checks. It is disabled while a mistake is left that the user hasn't accepted. If
 * pressed before the checks are done, it waits for them, and goes on only if they find nothing that the user must see.
 */
export function afterChecks(
  action: DialogAction,
  { value, error, checkNow, isHiding, accepted, isBlocked }: FindingsState,
): DialogAction {
  const mustBeSeen = ({ level, reason }: Finding): boolean =>
    level === 'mistake' || TO_SEE_FIRST.has(reason) || (isHiding && reason === 'records_not_checked');
  const run = async (): Promise<unknown> => {
    const isUnseen = (value ?? error) === undefined;
    const isStopped =
      isUnseen &&
      (await checkNow().then(
        ({ findings }) => findings.some(mustBeSeen),
        () => true,
      ));
    return isStopped ? undefined : action.run();
  };
  return {
    label: accepted.some(mayOverrule) ? `${action.label} anyway` : action.label,
    isDisabled: action.isDisabled || leavesTenant(error) || isBlocked,
    isRisky: accepted.length > 0,
    run,
  };
}

export function leavesTenant(error: unknown): boolean {
  return error instanceof ServiceError && error.problem.field === '/leave_tenant';
}

function listMistakes(check: FilterCheck | undefined): Finding[] {
  return check?.findings.filter(({ level }) => level === 'mistake') ?? [];
}

/** Returns the mistakes that {@link ShownFindings} displays, so that no other part of the dialog repeats them. */
export function listShownMistakes({ value }: Load<FilterCheck>): string[] {
  return listMistakes(value).map(hintOf);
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
}

export function ShownFindings({ findings, present }: ShownFindingsProps): VNode {
  const { value: check, error, isHiding, isRefused, accepted, setAccepted } = findings;
  const isNotShownByPreview = (reason: string): boolean =>
    !SHOWN_BY_PREVIEW.has(reason) || ((isHiding || isRefused) && reason === 'records_not_checked');
  const all = check?.findings ?? [];
  // While the current filter's check is still loading, hide all notes: any of them may turn out not to be new.
  const old = present && !present.error ? (present.value?.findings ?? all) : [];
  const notes = newFindings(all, old).filter(({ level, reason }) => level !== 'mistake' && isNotShownByPreview(reason));
  const folded = notes.filter(({ reason }) => FOR_CONSUMERS.has(reason));
  const mistakes = listMistakes(check);
  const final = refusedFindings(mistakes, { overrule: reasonsOf(mistakes), isStrict: check?.is_strict });
  const checkbox = (some: readonly Finding[], label: string, effect: string): VNode | false => {
    const isTicked = some.every((one) => accepted.includes(one));
    const others = accepted.filter((one) => !some.includes(one));
    return (
      some.length > 0 && (
        <label>
          <input
            type="checkbox"
            checked={isTicked}
            onChange={() => setAccepted(isTicked ? others : [...others, ...some])}
          />{' '}
          {label} <span class="muted">{effect}</span>
        </label>
      )
    );
  };
  return (
    <>
      {isRefused && (
        <b role="status" ref={scrollIntoView}>
          The service has refused this, and changed nothing.
        </b>
      )}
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
      {checkbox(mistakes.filter(isWaivable), 'Let consumers get more.', "What they have read can't be taken back.")}
      {checkbox(
        mistakes.filter((one) => !final.includes(one)),
        'Overrule the check.',
        'What it calls a mistake is meant.',
      )}
      {check?.is_strict && (isRefused || mistakes.some(mayOverrule)) && (
        <p class="muted">This service has views.strict, so no check can be overruled or left out.</p>
      )}
    </>
  );
}

function scrollIntoView(element: Element | null): void {
  element?.scrollIntoView({ block: 'nearest' });
}
