/**
 * The confirmations of Skip, Pause, Resume, Byte rate, Release and Delete. Each states its effect, and acts on the
 * status that it was opened with: if the view or group has changed since, nothing happens.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import {
  faultText,
  type GroupFault,
  type GroupStatus,
  maySkip,
  type ViewStatus,
  type Winnow,
} from '../../client/client.js';
import { runningFinding } from '../../api/running-groups.js';
import { definitionOf } from '../deliver/definition.js';
import { FilterDiff } from '../deliver/filter-diff.js';
import { ShownFindings, useFindings } from '../deliver/findings.js';
import { groupOf, tenantText } from '../deliver/target.js';
import { go } from '../parts/address.js';
import { type DialogAction, Dialog, type DialogProps } from '../parts/dialog.js';
import { counted } from '../parts/format.js';
import { adviceOn, hintOf } from '../parts/own-words.js';
import { useSession } from '../parts/session.js';
import { Loaded, Note, Notes } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { isView, nameOf, type GroupOrViewStatus } from './standing.js';
import { groupAt, findSourceOfStatus, statusOf, targetOf } from './watched.js';

export interface ConfirmationProps<Of extends GroupOrViewStatus = GroupOrViewStatus> {
  readonly status: Of;
  /** Gets a sentence on what was done, or nothing if the user cancelled. */
  readonly onEnd: (done?: string) => void;
}

/** `ask` opens a dialog. The dialog keeps the props that it was opened with, even when the page's status refreshes. */
export type StatusActionProps = ConfirmationProps & { readonly ask: (dialog: VNode) => void };

type ConfirmProps = ConfirmationProps &
  Pick<DialogProps, 'title' | 'children' | 'isWide'> &
  Omit<DialogAction, 'run'> & { readonly done: string; readonly run: (now: GroupOrViewStatus) => Promise<unknown> };

/** What `run` returns if its dialog has more to show. */
const STAYS_OPEN = Symbol('stays open');

/**
 * Skip and pause requests have no `If-Match`, so every action first re-reads the status and fails if it has changed. If
 * `run` returns a string, it replaces the message `done`.
 */
export function Confirm({ status, onEnd, done, title, children, isWide = false, ...action }: ConfirmProps): VNode {
  const { winnow } = useSession();
  const run = async (): Promise<void> => {
    const now = await (isView(status) ? winnow.view(status.name).status() : statusOf(winnow, targetOf(status)));
    if (now.changed_at !== status.changed_at)
      throw new Error(`Nothing was done, because ${nameOf(status)} has changed meanwhile. Cancel, and look again.`);
    const said = await action.run(now);
    if (said !== STAYS_OPEN) onEnd(typeof said === 'string' ? said : done);
  };
  return (
    <Dialog title={title} isWide={isWide} onClose={() => onEnd()} action={{ ...action, run }}>
      {children}
    </Dialog>
  );
}

export function SkipDialog({ fault, ...asked }: ConfirmationProps & { fault: GroupFault }): VNode {
  const { winnow } = useSession();
  const { status } = asked;
  const { partition_id: partition, offset } = fault;
  const isBatch = fault.reason === 'oversized_batch';
  const unit = isBatch ? 'batch' : 'record';
  const record = `${isBatch ? 'the whole batch at ' : ''}offset ${offset} of partition ${partition}`;
  const [isForAll, setForAll] = useState(fault.other_views !== undefined);
  const run = (): Promise<unknown> =>
    isView(status)
      ? winnow.view(status.name)[isForAll ? 'skipInAllViews' : 'skip'](partition, offset)
      : groupAt(winnow, status).skip(partition, offset);
  return (
    <Confirm
      {...asked}
      title={`Skip ${record}?`}
      label={maySkip(fault) ? 'Skip' : 'Skip anyway'}
      isRisky
      run={run}
      done={`Skipped ${record}.`}
    >
      <p>
        The consumers of <b>{nameOf(status)}</b> won't receive this {unit}, and go on behind it without a restart. The{' '}
        {unit} stays in the topic.
      </p>
      {fault.other_views !== undefined && (
        <label>
          <input type="checkbox" checked={isForAll} onChange={() => setForAll(!isForAll)} /> Also in every other view of{' '}
          {status.topic} that it stops
        </label>
      )}
      <pre class="muted">{faultText(fault)}</pre>
      <Notes texts={[!maySkip(fault) && `This ${unit} is probably not broken, and may match. ${adviceOn(fault)}`]} />
    </Confirm>
  );
}

/** Pauses a view itself, or a group's filter revision. The latter also pauses all else that runs that revision. */
export function PauseDialog({ isPausing, ...asked }: ConfirmationProps & { isPausing: boolean }): VNode {
  const { winnow } = useSession();
  const { status } = asked;
  const view = isView(status) && (isPausing || status.state === 'paused') ? winnow.view(status.name) : undefined;
  const others = useLoad(async () => (view || !status.saved_filter ? [] : listRevisionUsers(winnow, status)), []);
  const { filter_id, revision } = status.binding!;
  // The service refuses to resume a view that may show more than before a restore of the catalog.
  const findings = useFindings(undefined, undefined);
  const run = async (): Promise<unknown> => {
    if (view === undefined) return winnow.filters.setRevisionEnabled(filter_id, revision, !isPausing);
    if (isPausing) return view.pause();
    return (await findings.send(({ widen }) => view.resume({ widen }))) || STAYS_OPEN;
  };
  const hasLeft = isView(status) && status.pause_reason === 'tenant_removed';
  const label = isPausing ? 'Pause' : 'Resume';
  const title = `${label} ${nameOf(status)}?`;
  return (
    <Confirm
      {...asked}
      title={title}
      label={label}
      isDisabled={!others.value || findings.isBlocked}
      run={run}
      done={`${label}d.`}
    >
      <p>
        {isPausing
          ? 'Its consumers receive nothing until you resume it. They keep their positions, so they miss no record that the topic still has then.'
          : 'Its consumers go on from their positions, and receive the matches that arrived meanwhile.'}
      </p>
      <Notes texts={[hasLeft && "The view was paused because its tenant has left the tenants' list."]} />
      <ShownFindings findings={findings} />
      <Loaded load={others}>
        {(names) =>
          names.length > 0 && (
            <p class="note warn">
              {`This also ${label.toLowerCase()}s all that run revision ${revision} of ${status.saved_filter}: ${names.join(', ')}.`}
            </p>
          )
        }
      </Loaded>
    </Confirm>
  );
}

/** Names the other groups and views that run this filter revision, and those whose revision can't be read. */
async function listRevisionUsers(winnow: Winnow, status: GroupOrViewStatus): Promise<string[]> {
  const { filter_id, revision } = status.binding!;
  const { groups = [], views = [], group_count = 0, view_count = 0 } = await winnow.filters.one(filter_id);
  const listed = views.length === 0 ? [] : await Array.fromAsync(winnow.views()).catch(() => []);
  const known = new Map(listed.map((view) => [view.name, view]));
  const nameIf = (name: string, runs?: Pick<GroupOrViewStatus, 'binding'>): string[] =>
    runs === undefined ? [`perhaps ${name}`] : runs.binding?.revision === revision ? [name] : [];
  const ofGroups = groups.map(async ({ stream, topic, group }) => {
    if (!isView(status) && stream === status.stream && topic === status.topic && group === status.group) return [];
    const info = groupOf(winnow, { stream, topic, group }).info();
    return nameIf(`group ${group} on ${stream}/${topic}`, await info.catch(() => undefined));
  });
  const ofViews = views
    .filter(({ name }) => !isView(status) || name !== status.name)
    .map(({ name }) => nameIf(`view ${name}`, known.get(name)));
  const unnamed = group_count + view_count - groups.length - views.length;
  return [...(await Promise.all(ofGroups)), ...ofViews, unnamed > 0 ? `up to ${counted(unnamed, 'other')}` : []].flat();
}

export function RateDialog(asked: ConfirmationProps<ViewStatus>): VNode {
  const { winnow } = useSession();
  const { name, byte_rate, tenant } = asked.status;
  const [text, setText] = useState(byte_rate === undefined ? '' : String(byte_rate / 1024));
  const rate = text.trim() === '' ? null : Math.round(Number(text) * 1024);
  const isValid = rate === null || (Number.isSafeInteger(rate) && rate >= 1024);
  const run = (): Promise<unknown> => winnow.view(name).setByteRate(rate);
  return (
    <Confirm {...asked} title={`Byte rate of ${name}`} label="Save" isDisabled={!isValid} run={run} done="Saved.">
      <label>
        KiB a second <input inputMode="decimal" value={text} onInput={(event) => setText(event.currentTarget.value)} />
      </label>
      <p>All its consumers share this rate at each replica. Leave it empty for no limit.</p>
      <Notes texts={[!isValid && 'Give a number of 1 or more.', tenant && tenantText(tenant)]} />
    </Confirm>
  );
}

export function ReleaseDialog(asked: ConfirmationProps<GroupStatus>): VNode {
  const { winnow } = useSession();
  const { status } = asked;
  const run = (): Promise<unknown> => groupAt(winnow, status).filter().release({ ifChangedAt: status.changed_at });
  const title = `Release ${status.group} from its filter?`;
  return (
    <Confirm {...asked} title={title} label="Release" isRisky isWide run={run} done="Released.">
      <p>
        The group <b>receives every record from now on</b>, even if it is paused. Its offsets stay, and the filter stays
        saved. {!status.offsets_in_kafka && "Running consumers that don't rejoin by themselves get an error."}
      </p>
      {status.revision && (
        <FilterDiff place={findSourceOfStatus(status)} before={definitionOf(status.revision)} after={undefined} />
      )}
    </Confirm>
  );
}

export function DeleteDialog(asked: ConfirmationProps<ViewStatus>): VNode {
  const { winnow } = useSession();
  const { name, topic, state, changed_at, taken_over, topic_warning, private: isPrivate } = asked.status;
  const isDeleted = state === 'deleted';
  const [topicAction, setTopicAction] = useState<'delete' | 'give back' | undefined>(
    isDeleted && !topic_warning ? (taken_over ? 'give back' : 'delete') : undefined,
  );
  const [removed, setRemoved] = useState<readonly string[]>([]);
  const running = runningFinding(asked.status.groups, asked.status.groups_problem);
  const run = async (): Promise<string | typeof STAYS_OPEN> => {
    // Consumers may have started or stopped since the dialog was opened.
    const runsNow = topicAction === 'delete' && runningFinding((await winnow.view(name).status()).groups);
    if (runsNow && runsNow.level === 'mistake') throw new Error(`Nothing was deleted. ${runsNow.hint}`);
    const options = {
      deleteTopic: topicAction === 'delete',
      giveBack: topicAction === 'give back',
      ifChangedAt: changed_at,
    };
    const { warnings = [] } = await winnow.view(name).delete(options);
    const offsets = warnings.filter(({ reason }) => reason === 'offsets_removed').map(hintOf);
    setRemoved(offsets);
    if (offsets.length > 0) return STAYS_OPEN;
    if (topicAction !== undefined || warnings.some(({ reason }) => reason === 'topic_given_back')) go('views');
    return ['Deleted.', ...warnings.map(hintOf)].join(' ');
  };
  if (removed.length > 0)
    return (
      <Dialog title={`${name} is deleted`} onClose={() => go('views')}>
        {removed.map((text) => (
          <p key={text}>{text}</p>
        ))}
      </Dialog>
    );
  const choice = (own: typeof topicAction, label: string): VNode => (
    <label>
      <input
        type="checkbox"
        checked={topicAction === own}
        onChange={() => setTopicAction(topicAction === own ? undefined : own)}
      />{' '}
      {label}
    </label>
  );
  const notes = {
    delete: 'Its groups lose their offsets for good. Stop their consumers first.',
    'give back': `Producers can write to ${name} again. Its groups are moved to offset 0, because their offsets count the records of ${topic}. Stop their consumers first.`,
  };
  const kept = `Its groups keep their offsets. If you make the view again${isPrivate ? ' as a private one' : ''}, they go on from there.`;
  const taken = `The topic ${name} existed before the view. It is given back, unless groups have offsets there. If they do, they keep them.`;
  return (
    <Confirm
      {...asked}
      title={`Delete ${name}?`}
      label={topicAction && topic_warning ? 'Delete anyway' : 'Delete'}
      isRisky
      isDisabled={isDeleted && !topicAction}
      run={run}
      done="Deleted."
    >
      <p>
        Its consumers receive nothing more, and its own filter is deleted. The records stay in <b>{topic}</b>.
        {isPrivate && ' Its ACLs stay on the broker, and apply to any later view or topic of this name.'}
      </p>
      {choice('delete', 'Also delete its empty topic')}
      {choice('give back', 'Make its empty topic an ordinary one')}
      {topicAction && topic_warning && <Note text={topic_warning.hint} isMistake />}
      {topicAction && running && <Note text={running.hint} />}
      <p class={topicAction ? 'note warn' : 'note'}>{topicAction ? notes[topicAction] : taken_over ? taken : kept}</p>
    </Confirm>
  );
}
