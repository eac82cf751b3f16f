/** Gives a view the definition of an earlier change, as `winnow view undo --to` does, and by its rules. */
import type { VNode } from 'preact';
import type { HistoryEntry, ViewStatus } from '../../client/client.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import {
  exposesHiddenFields,
  findFirstWrongChange,
  needsRebuild,
  optionsOff,
  planUndo,
  restoredFilter,
} from '../../api/view-undo.js';
import { ReviewDialog } from '../deliver/change-filter.js';
import { definitionOf } from '../deliver/definition.js';
import { Snippet } from '../parts/copy.js';
import { Dialog } from '../parts/dialog.js';
import { useSession } from '../parts/session.js';
import { Note, Notes } from '../parts/states.js';
import { Visible } from '../records/value-text.js';
import type { ConfirmationProps } from './confirmations.js';
import { byteRateText, findSourceOfStatus } from './watched.js';

const OBSTACLES = {
  only_tenant: 'Only the tenant differs, and the view keeps its tenant.',
  dropped: 'Its filter was dropped.',
  paused: 'Its filter is paused, so consumers would wait. Resume that filter first.',
};

interface UndoProps extends ConfirmationProps<ViewStatus> {
  /**
   * The view's history, oldest first, without rewinds. Read after `status`, so If-Match also catches a stale history.
   */
  readonly changes: readonly HistoryEntry[];
  readonly wanted: HistoryEntry;
}

export function UndoDialog({ status, changes, wanted, onEnd }: UndoProps): VNode {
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
  const apply = (_shown: unknown, widen: boolean): Promise<void> =>
    view.change(restoredFilter(next, present), { ifChangedAt, widen, byteRate, tenantCondition }).then(done);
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
      isPrivate={status.private === true}
      needsWiden={(check) => exposesHiddenFields(check, present, next)}
      apply={apply}
    >
      {rate}
      {tenantCondition && <Visible text={`Tenant: ${tenantCondition}`} />}
      <p>It applies from each consumer's position on.</p>
      <Recovery {...{ status, changes, wanted }} />
    </ReviewDialog>
  );
}

/** Says how the view's groups get what they have missed. */
function Recovery({
  status: { name, groups, groups_problem },
  changes,
  wanted,
}: Omit<UndoProps, 'onEnd'>): VNode | null {
  const wrong = findFirstWrongChange(changes, wanted);
  if (wrong === undefined || (groups.length === 0 && !groups_problem)) return null;
  if (needsRebuild(wanted))
    return (
      <Note text="Rebuild the readers' tables afterwards. A rewind can't remove the rows that only a wrong filter selected." />
    );
  const named = groups.map(({ group }) => `--group=${shellWord(group)}`).join(' ') || '--group=GROUP';
  return (
    <>
      <Notes texts={[groups_problem && `Groups may be missing. ${groups_problem.detail}`]} />
      <p>To get what was missed since change {wrong.number}, stop the consumers after the undo, and run:</p>
      <Snippet text={commandText('winnow view rewind', [name], named, `--to-change ${wrong.number}`)} />
    </>
  );
}
