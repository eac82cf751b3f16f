/** A view's or group's schema drifts, open and past, with the buttons that repair, accept and make up for them. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { PastDrift, SchemaDrift } from '../../api/group-status.js';
import { rewindTimeText } from '../../core/rewind-time.js';
import { Fold } from '../parts/controls.js';
import { counted } from '../parts/format.js';
import { applyConsoleRemedy } from '../parts/own-words.js';
import { useSession } from '../parts/session.js';
import { Message, Notes } from '../parts/states.js';
import { Visible } from '../records/value-text.js';
import { ChangeButton } from './change-button.js';
import { Confirm, type ConfirmationProps, type StatusActionProps } from './confirmations.js';
import { ResetDialog } from './reset-dialog.js';
import { RewindDialog } from './rewind-dialog.js';
import { type GroupOrViewStatus, isTable, isView, nameOf } from './standing.js';
import { groupAt, rightsOn } from './watched.js';

const HIDE_IT =
  'Ask the producer whether the field has a new name, and hide that too. If the field is gone, accept the drift.';
const READ_BOTH =
  'Ask the producer what has changed, and make the filter read both forms, as in `(has(old) ? old : new) == 1`.';

export function Drifts(watched: StatusActionProps): VNode {
  const { schema_drift: open, past_drifts = [] } = watched.status;
  const [newest, ...older] = past_drifts.toReversed().map((drift) => <EndedDrift {...watched} drift={drift} />);
  return (
    <>
      {open && <OpenDrift {...watched} drift={open} />}
      {newest}
      {older.length > 0 && <Fold title={counted(older.length, 'earlier drift')}>{older}</Fold>}
    </>
  );
}

function OpenDrift({ drift, ...watched }: StatusActionProps & { drift: SchemaDrift }): VNode {
  const { me } = useSession();
  const { status, ask, onEnd } = watched;
  const { fields, suggested_filter: filter, suggested_hide: hide, only_hidden: isOnlyHidden } = drift;
  const title = drift.stops_delivery ? 'Stopped, because a hidden field has moved' : 'Schema drift';
  // A tenant's view is repaired in its file. Without `fields`, the step says which permission the user lacks.
  const isRepairedHere = fields !== undefined && !(isView(status) && status.tenant);
  const ownAdvice = isOnlyHidden ? !hide && HIDE_IT : !filter && READ_BOTH;
  const advice = isRepairedHere ? ownAdvice : drift.steps[0];
  const ownLabel = isOnlyHidden ? 'Change the hidden fields' : 'Correct the filter';
  return (
    <section class="stuck" aria-label={title}>
      <div class="stack">
        <h2>{title}</h2>
        <Message text={drift.detail} />
        {advice && <Message text={advice} />}
        {filter && (
          <pre>
            <Visible text={filter} />
          </pre>
        )}
        <div class="row">
          {isRepairedHere && (
            <ChangeButton
              {...watched}
              label={filter ? 'Use the suggested filter' : hide ? 'Hide the new name' : ownLabel}
              proposed={{ ...(filter && { filter }), ...(hide && { hide }) }}
              showsLists={isOnlyHidden || hide !== undefined}
            />
          )}
          {fields && rightsOn(me, status).pause && (
            <button onClick={() => ask(<AcceptDialog {...{ status, onEnd, drift, fields }} />)}>
              Accept the drift
            </button>
          )}
        </div>
      </div>
    </section>
  );
}

function AcceptDialog({
  drift,
  fields,
  ...asked
}: ConfirmationProps & { drift: SchemaDrift; fields: string[] }): VNode {
  const { winnow } = useSession();
  const { status } = asked;
  const [chosen, setChosen] = useState(fields.length === 1 ? fields : []);
  const run = async (now: GroupOrViewStatus): Promise<void> => {
    // For example, a field that had only vanished now has a new name, under which it would be delivered.
    if (now.schema_drift?.detail !== drift.detail)
      throw new Error('Nothing was accepted, because the drift has changed meanwhile. Cancel, and look again.');
    await (isView(status) ? winnow.view(status.name) : groupAt(winnow, status)).acceptDrift(chosen);
  };
  const toggle = (field: string): void =>
    setChosen(fields.filter((one) => (one === field ? !chosen.includes(one) : chosen.includes(one))));
  return (
    <Confirm
      {...asked}
      title={`Accept the drift of ${nameOf(status)}?`}
      label="Accept"
      isRisky
      isDisabled={chosen.length === 0}
      run={run}
      done="Accepted."
    >
      <Message text={drift.detail} />
      {fields.map((field) => (
        <label class="mono">
          <input type="checkbox" checked={chosen.includes(field)} onChange={() => toggle(field)} />{' '}
          <Visible text={field} />
        </label>
      ))}
      <p>Accepting ends the warning, and repairs nothing. Accept only a drift that is false or harmless.</p>
      <Notes
        texts={[drift.stops_delivery && 'The view then delivers again, also a hidden field under its new name.']}
      />
    </Confirm>
  );
}

function EndedDrift({ drift, ...watched }: StatusActionProps & { drift: PastDrift }): VNode {
  const { me } = useSession();
  const { status, ask, onEnd } = watched;
  const { suggested_filter: filter, at_micros = 0 } = drift;
  const since = rewindTimeText(at_micros / 1000);
  const ids = status.partitions.map(({ partition_id }) => partition_id);
  const dialog = isView(status) ? (
    <RewindDialog {...{ status, onEnd }} to={since ? new Date(since) : undefined} />
  ) : (
    <ResetDialog {...{ status, onEnd, ids, since }} group={status.group} />
  );
  const mayRewind = !drift.only_hidden && !isTable(status) && rightsOn(me, status)[isView(status) ? 'skip' : 'reset'];
  return (
    <section class="note remark" aria-label="Past drift">
      <div class="stack">
        <Message text={applyConsoleRemedy(drift.detail, drift.remedy)} />
        <div class="row">
          {filter && <ChangeButton {...watched} label="Use the suggested filter" proposed={{ filter }} />}
          {mayRewind && <button onClick={() => ask(dialog)}>Rewind</button>}
        </div>
      </div>
    </section>
  );
}
