/** The service's checks of a filter, which a dialog shows before its button gives the filter to consumers. */
import type { VNode } from 'preact';
import type { SavedFilters, ViewFilter } from '../../client/client.js';
import type { Action } from '../parts/dialog.js';
import { useSession } from '../parts/session.js';
import { Message, Notes } from '../parts/states.js';
import { type Load, useLoad } from '../parts/use-load.js';

export type CheckTarget = Parameters<SavedFilters['check']>[0];
type Findings = Awaited<ReturnType<SavedFilters['check']>>['findings'];

/** Longer than the time between two keys, so that typing takes no samples. */
export const TYPING_MS = 300;

/** Checks again whenever the target or the filter changes. Without either, it never ends. */
export function useFindings(target: CheckTarget | undefined, filter: ViewFilter | undefined): Load<Findings> {
  const { winnow } = useSession();
  return useLoad(
    async (signal) => {
      await new Promise((resolve) => setTimeout(resolve, TYPING_MS));
      if (signal.aborted || target === undefined || filter === undefined) return new Promise<never>(() => {});
      return (await winnow.filters.check(target, filter)).findings;
    },
    [JSON.stringify(target), filter],
  );
}

/** The button waits for the checks. After a likely mistake it says "anyway". */
export function afterChecks(action: Action, { value, error }: Load<Findings>): Action {
  const isRisky = value?.some(({ level }) => level === 'mistake') === true;
  const isDisabled = action.isDisabled === true || (value ?? error) === undefined;
  return { ...action, label: isRisky ? `${action.label} anyway` : action.label, isRisky, isDisabled };
}

/** The texts that {@link ShownFindings} has, so that no other part of the dialog repeats them. */
export function toldBy({ value = [] }: Load<Findings>): string[] {
  return value.filter(({ level }) => level === 'mistake').map(({ hint }) => hint);
}

/** The dialog's sample says itself what it lacks, and which records it can't judge. */
export function ShownFindings({ findings }: { findings: Load<Findings> }): VNode {
  const gaps = findings.value?.filter(({ level, reason }) => level === 'unchecked' && reason !== 'records_not_checked');
  return (
    <>
      {toldBy(findings).map((hint) => (
        <p class="note bad" role="alert">
          <Message text={hint} />
        </p>
      ))}
      <Notes texts={[...(gaps ?? []).map(({ hint }) => hint), findings.error?.message]} />
    </>
  );
}
