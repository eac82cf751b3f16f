/** The service's checks of a filter, which a dialog shows before its button gives the filter to consumers. */
import type { VNode } from 'preact';
import type { FilterCheck, SavedFilters, ViewFilter } from '../../client/client.js';
import { hidesFields } from '../../core/options/filter-options.js';
import type { DialogAction } from '../parts/dialog.js';
import { useSession } from '../parts/session.js';
import { Message, Notes } from '../parts/states.js';
import { type Load, useLoad } from '../parts/use-load.js';

export type FindingsTarget = Parameters<SavedFilters['check']>[0];

/** The notes that no other part of a dialog has. */
const SHOWN_NOTES: ReadonlySet<string> = new Set([
  'wide_acl',
  'path_dropped',
  'path_not_found',
  'still_visible',
  'not_rewritable',
  'not_null',
  'key_hidden',
  'not_private',
  'many_fields',
  'few_records',
]);

/** The matches that a dialog can show before and after. */
const SAMPLE = { max_records: 5 };

/** Longer than the time between two keys, so that typing takes no samples. */
export const TYPING_MS = 300;

interface Checking extends Load<FilterCheck> {
  /** Asks without the pause for typing. Without a target or a filter, it never ends. */
  readonly askNow: () => Promise<FilterCheck>;
}

/** Checks again whenever the target or the filter changes. */
export function useFindings(target: FindingsTarget | undefined, filter: ViewFilter | undefined): Checking {
  const { winnow } = useSession();
  const askNow = async (): Promise<FilterCheck> =>
    target && filter
      ? winnow.filters.check(target, filter, hidesFields(filter) ? SAMPLE : undefined)
      : new Promise<never>(() => {});
  const load = useLoad(
    async (signal) => {
      await new Promise((resolve) => setTimeout(resolve, TYPING_MS));
      return signal.aborted ? { findings: [] } : askNow();
    },
    [JSON.stringify(target), filter],
  );
  return { ...load, askNow };
}

/**
 * After a likely mistake, the button says "anyway". If it is pressed before the checks are done, it waits for them, and
 * goes on only if they find none, and no ACL that gives a private view more readers than its maker may expect.
 */
export function afterChecks(action: DialogAction, { value, error, askNow }: Checking): DialogAction {
  const isRisky = value !== undefined && hasMistake(value);
  const run = async (): Promise<unknown> => {
    const isStopped = (value ?? error) === undefined && (await askNow().then(mustBeSeen, () => true));
    return isStopped ? undefined : action.run();
  };
  return { ...action, label: isRisky ? `${action.label} anyway` : action.label, isRisky, run };
}

function hasMistake({ findings }: FilterCheck): boolean {
  return findings.some(({ level }) => level === 'mistake');
}

function mustBeSeen(check: FilterCheck): boolean {
  return hasMistake(check) || check.findings.some(({ reason }) => reason === 'wide_acl');
}

/** The texts that {@link ShownFindings} has, so that no other part of the dialog repeats them. */
export function toldBy({ value }: Load<FilterCheck>): string[] {
  return (value?.findings ?? []).filter(({ level }) => level === 'mistake').map(({ hint }) => hint);
}

/** The dialog's sample says itself what it lacks, and which records it can't judge. */
export function ShownFindings({ findings }: { findings: Load<FilterCheck> }): VNode {
  const notes = findings.value?.findings.filter(
    ({ level, reason }) =>
      (level === 'note' && SHOWN_NOTES.has(reason)) || (level === 'unchecked' && reason !== 'records_not_checked'),
  );
  return (
    <>
      {toldBy(findings).map((hint) => (
        <p class="note bad" role="alert">
          <Message text={hint} />
        </p>
      ))}
      <Notes texts={[...(notes ?? []).map(({ hint }) => hint), findings.error?.message]} />
    </>
  );
}
