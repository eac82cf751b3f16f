/** Gives a view the definition of an earlier change, as `winnow view undo --to` does, and by its rules. */
import type { VNode } from 'preact';
import type { HistoryEntry, ViewStatus } from '../../client/client.js';
import { findFirstWrongChange, needsRebuild, optionsOff, planUndo, restoredFilter } from '../../api/view-undo.js';
import { ReviewDialog, type ReviewProps } from '../deliver/change-filter.js';
import { definitionOf } from '../deliver/definition.js';
import { Dialog } from '../parts/dialog.js';
import { useSession } from '../parts/session.js';
import { Note } from '../parts/states.js';
import { Visible } from '../records/value-text.js';
import type { StatusActionProps } from './confirmations.js';
import { RewindDialog } from './rewind-dialog.js';
import { byteRateText, findSourceOfStatus } from './watched.js';

const OBSTACLES = {
  only_tenant: 'Only the tenant differs, and the view keeps its tenant.',
  dropped: 'Its filter was dropped.',
  paused: 'Its filter is paused, so consumers would wait. Resume that filter first.',
};

interface UndoProps extends StatusActionProps {
  readonly status: ViewStatus;
  /**
   * The view's history, oldest first, without rewinds. Read after `status`, so If-Match also catches a stale history.
   */
  readonly changes: readonly HistoryEntry[];
  readonly wanted: HistoryEntry;
}

export function UndoDialog({ status, changes, wanted, ask, onEnd }: UndoProps): VNode {
  const view = useSession().winnow.view(status.name);
  const { step, byteRate, tenantCondition } = planUndo(wanted, changes.at(-1)!, status);
  const dialog = { title: `Undo back to change ${wanted.number}?`, onClose: () => onEnd() };
  const ifChangedAt = status.changed_at;
  const done = (): void => onEnd(`The view has the definition of change ${wanted.number} again.`);
  const rate = byteRate !== undefined && <p>{byteRateText(byteRate ?? undefined)}</p>;
  if (step === 'rate') {
    const run = (): Promise<void> => view.setByteRate(byteRate ?? null, { ifChangedAt }).then(done);
    return (
      <Dialog {...dialog} action={{ label: 'Undo', run }}>
        {rate}
      </Dialog>
    );
  }
  if (step !== 'filter')
    return (
      <Dialog {...dialog}>
        <Note text={OBSTACLES[step]} />
      </Dialog>
    );

  const [present, next] = [status.revision!, wanted.definition!];
  const hasReaders = status.groups.length > 0 || status.groups_problem !== undefined;
  const wrong = hasReaders ? findFirstWrongChange(changes, wanted) : undefined;
  const apply: ReviewProps['apply'] = async (_shown, consent, edits) => {
    const options = { ...consent, ifChangedAt, byteRate, tenantCondition };
    await view.change({ ...restoredFilter(next, present), ...edits }, options);
    done();
    if (wrong && !needsRebuild(wanted)) ask(<RewindDialog {...{ status, onEnd }} to={wrong.number} />);
  };
  return (
    <ReviewDialog
      {...dialog}
      label="Undo"
      place={findSourceOfStatus(status)}
      checked={{ view: status.name, tenantCondition }}
      before={definitionOf(present)}
      start={{ ...definitionOf(next), ...optionsOff(next, present) }}
      isFixed
      isView
      apply={apply}
    >
      {rate}
      {tenantCondition && <Visible text={`Tenant: ${tenantCondition}`} />}
      <p>It applies from each consumer's position on.</p>
      {wrong &&
        (needsRebuild(wanted) ? (
          <Note text="Rebuild the readers' tables afterwards. A rewind can't remove the rows that only a wrong filter selected." />
        ) : (
          <p>Next, you can rewind the groups, so that they get what they have missed since change {wrong.number}.</p>
        ))}
    </ReviewDialog>
  );
}
