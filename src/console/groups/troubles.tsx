/** What stops a view or group, with advice: its blocking records, its drifts, its waits and its problems. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { faultText, type GroupFault, maySkip, type ViewStatus } from '../../client/client.js';
import { isDamage, OVERSIZED_BATCH } from '../../core/record/fault-advice.js';
import { conditionsOf } from '../../api/view-health.js';
import { definitionOf, withoutLists } from '../deliver/definition.js';
import { go, type Params } from '../parts/address.js';
import { agoText, counted } from '../parts/format.js';
import { toRequestFields, paramsOf } from '../parts/place.js';
import { adviceOn, applyConsoleRemedy } from '../parts/own-words.js';
import { useSession } from '../parts/session.js';
import { Message, Notes } from '../parts/states.js';
import { RecordPanel } from '../records/record-panel.js';
import { ChangeButton } from './change-button.js';
import { SkipDialog, type StatusActionProps } from './confirmations.js';
import { Drifts } from './drifts.js';
import { faultsOf, isView, type GroupOrViewStatus } from './standing.js';
import { findSourceOfStatus, rightsOn } from './watched.js';

export function Troubles(watched: StatusActionProps): VNode {
  const faults = watched.status.partitions.flatMap(({ stuck, last_fault }) => (stuck && last_fault) || []);
  return (
    <>
      {faults.map((fault, at) => (
        <Stuck key={`${fault.partition_id}:${fault.offset}`} {...watched} fault={fault} isFirst={at === 0} />
      ))}
      <Drifts {...watched} />
      <Notes texts={notesOf(watched.status)} />
    </>
  );
}

function viewNotesOf(view: ViewStatus): string[] {
  const { topic, problems, fetching } = view;
  const notes = problems.map(({ code, detail, remedy }) =>
    code === 'base_forbidden' ? `Its consumers wait. ${detail}` : applyConsoleRemedy(detail, remedy),
  );
  const failure = conditionsOf(view).find(({ code }) => code === 'cannot_fetch')?.detail;
  if (failure !== undefined) notes.push(`Its consumers wait, because Winnow can't fetch ${topic}. ${failure}`);
  if (fetching?.mode === 'fallback')
    notes.push(`The broker sends ${topic} to each consumer separately. ${fetching.detail}`);
  return notes;
}

function notesOf(status: GroupOrViewStatus): string[] {
  const notes = isView(status) ? viewNotesOf(status) : [];
  const { drift_not_watched: unwatched } = status;
  if (unwatched) notes.push(`It isn't watched for schema drift. ${unwatched}`);
  for (const { partition_id, offset, ...wait } of status.waiting ?? [])
    notes.push(`Partition ${partition_id} waits at offset ${offset}: ${faultText(wait)}\n${adviceOn(wait)}`);
  const share = status.mostly_left_out ? 'Nearly all' : 'Some';
  // A few broken records, such as one that was skipped, are no sign of a wrong codec.
  for (const reason of Object.keys(status.left_out ?? {})) {
    const advice = reason !== 'malformed' || status.mostly_left_out ? adviceOn({ reason }) : '';
    if (advice && !notes.some((note) => note.endsWith(advice)))
      notes.push(`${share} records are left out (${reason}). ${advice}`);
  }
  return notes;
}

function Stuck({ ask, fault, isFirst, ...asked }: StatusActionProps & { fault: GroupFault; isFirst: boolean }): VNode {
  const { me } = useSession();
  const { status } = asked;
  const { partition_id: partition, reason } = fault;
  const place = findSourceOfStatus(status);
  // There is no record to show or skip for damaged bytes, an offset from a replaced log, or a stalled read.
  const isRecord = !isDamage(fault) && reason !== 'stalled';
  const isBatch = reason === OVERSIZED_BATCH;
  const mayLook = isRecord && place !== undefined && me.maySearch(toRequestFields(place));
  const [offset, setOffset] = useState(isFirst ? fault.offset : undefined);
  const whyHidden = place ? 'You may not search the topic.' : "Its broker or store isn't known.";
  const title = `Stuck at offset ${fault.offset} of partition ${partition}`;
  const search = (params: Params): void => go('search', { ...paramsOf(place!), ...params });
  return (
    <section class="stuck" aria-label={title}>
      <div class="stack">
        <h2>{title}</h2>
        <pre>{faultText(fault)}</pre>
        <p>
          Its consumers first stopped here {agoText(fault.at_micros)}.{' '}
          {fault.other_views && `It also stops ${counted(fault.other_views, 'other view')}. `}
          {isRecord && <Message text={adviceOn(fault)} />}{' '}
          {maySkip(fault) && 'Go past it only if it is broken, and most other records are not.'}
          {isDamage(fault) && 'The log is damaged or was replaced. Reset the offset to go on.'}
        </p>
        {isRecord && !mayLook && <p class="muted">The record is unavailable. {whyHidden}</p>}
        <div class="row">
          {isRecord && !isBatch && (
            <ChangeButton
              {...asked}
              ask={ask}
              {...(maySkip(fault)
                ? { label: 'Leave out all such records', proposed: { fault_policy: 'drop' } }
                : { label: 'Correct the filter' })}
            />
          )}
          {isRecord && rightsOn(me, status).skip && (
            <button onClick={() => ask(<SkipDialog {...asked} fault={fault} />)}>Skip</button>
          )}
          {mayLook && offset !== fault.offset && (
            <button onClick={() => setOffset(fault.offset)}>Show the record</button>
          )}
        </div>
      </div>
      {mayLook && offset !== undefined && (
        <RecordPanel
          place={place}
          partition={partition}
          offset={offset}
          filter={status.revision && !faultsOf(status) ? withoutLists(definitionOf(status.revision)) : undefined}
          onMove={setOffset}
          onCondition={(q) => search({ q, as: 'filter' })}
          onColumn={(path) => search({ columns: path })}
          onClose={() => setOffset(undefined)}
        />
      )}
    </section>
  );
}
