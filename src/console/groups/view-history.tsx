/** The changes of a view, newest first. They have the numbers that `winnow view undo` and `rewind` take. */
import type { VNode } from 'preact';
import type { ViewStatus } from '../../client/client.js';
import { definitionOf } from '../deliver/definition.js';
import { CompareOnRecords, TextChange } from '../deliver/revisions.js';
import { zonedTimeText } from '../parts/format.js';
import type { TopicLocation } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { Visible } from '../records/value-text.js';
import type { StatusActionProps } from './confirmations.js';
import { RewindDialog } from './rewind-dialog.js';
import { UndoDialog } from './undo-dialog.js';
import { byteRateText, rightsOn } from './watched.js';

type Properties = Pick<ViewStatus, 'tenant' | 'byte_rate'>;

interface HistoryProps extends StatusActionProps {
  readonly status: ViewStatus;
  /** The source topic. If given, the filters before and after a change can be compared on its records. */
  readonly place: TopicLocation | undefined;
}

export function History({ status, place, ask, onEnd }: HistoryProps): VNode {
  const { winnow, me } = useSession();
  const { name, changed_at } = status;
  const load = useLoad(async () => (await winnow.view(name).history()).changes.toReversed(), [name, changed_at]);
  const made = load.value?.filter(({ rewind }) => !rewind).toReversed() ?? [];
  const undoable = rightsOn(me, status).change && status.state !== 'deleted' ? made.slice(0, -1) : [];
  const mayRewind = rightsOn(me, status).skip && status.groups.length > 0;
  return (
    <Loaded load={load}>
      {(changes) => (
        <ol class="revisions bare">
          {changes.map(({ number, at_micros, author, definition, rewind, after_gap, keeps_filter, properties }, at) => {
            const wanted = undoable.find((one) => one.number === number);
            const older = changes[at + 1]?.definition;
            const [before, after] = [
              older && definitionOf(older),
              definition && !rewind && !keeps_filter && definitionOf(definition),
            ];
            const earlier = changes.slice(at + 1).find((one) => !one.rewind)?.properties;
            return (
              <li aria-label={`Change ${number}`}>
                <div class="row">
                  <b>Change {number}</b>
                  <span class="muted made">
                    <Visible text={zonedTimeText(at_micros) + (author ? ` by ${author}` : '')} />
                  </span>
                  {place && before && after && (
                    <CompareOnRecords title={`What change ${number} did`} {...{ place, before, after }} />
                  )}
                  {mayRewind && wanted && after && (
                    <button class="quiet" onClick={() => ask(<RewindDialog {...{ status, onEnd }} to={number} />)}>
                      Rewind
                    </button>
                  )}
                  {wanted && (
                    <button
                      class="quiet"
                      onClick={() => ask(<UndoDialog {...{ status, wanted, ask, onEnd }} changes={made} />)}
                    >
                      Restore
                    </button>
                  )}
                </div>
                {rewind && (
                  <Visible
                    text={`${rewind.group} was taken back to ${rewind.since_micros === undefined ? `change ${rewind.to_change}` : zonedTimeText(rewind.since_micros)}.`}
                  />
                )}
                {after && <TextChange before={before} after={after} />}
                {propertyTexts(properties, earlier ?? (keeps_filter ? undefined : {})).map((text) => (
                  <p>
                    <Visible text={text} />
                  </p>
                ))}
                {after_gap && <p class="muted">Other filters may have run before this one.</p>}
              </li>
            );
          })}
        </ol>
      )}
    </Loaded>
  );
}

/** Says what differs from `before`, or everything if that isn't known. */
function propertyTexts(after: Properties | undefined, before: Properties | undefined): string[] {
  const textsOf = ({ tenant, byte_rate }: Properties): string[] => [
    `Tenant: ${tenant?.condition ?? 'none'}`,
    byteRateText(byte_rate),
  ];
  const known = before ? textsOf(before) : [];
  return after ? textsOf(after).filter((text) => !known.includes(text)) : [];
}
