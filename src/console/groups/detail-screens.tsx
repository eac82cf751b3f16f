/** Shows one view or group: what stops it, its figures, filter and partitions, and what the caller can do about it. */
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import type { GroupStatus, OffsetFall, ViewReader, ViewStatus } from '../../client/client.js';
import { hidesFields } from '../../core/options/filter-options.js';
import { ConsumerLines } from '../deliver/consumer-lines.js';
import { definitionOf, hidingOf, optionsText, searchParamsOf, withoutLists } from '../deliver/definition.js';
import { Revisions } from '../deliver/revisions.js';
import { type DeliveryTarget, targetHref } from '../deliver/target.js';
import { Access, ACCESS_TITLE } from '../deliver/view-access.js';
import { currentAddress, go, hrefOf, type Params } from '../parts/address.js';
import { Fold } from '../parts/controls.js';
import { CopyButton, KafkaCommands, Snippet } from '../parts/copy.js';
import { agoText, UNAVAILABLE } from '../parts/format.js';
import { applyConsoleRemedy } from '../parts/own-words.js';
import { clusterParams, toRequestFields, searchHref } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Loaded, Message, Note } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { Visible } from '../records/value-text.js';
import { ChangeButton } from './change-button.js';
import { DeleteDialog, PauseDialog, RateDialog, ReleaseDialog, type StatusActionProps } from './confirmations.js';
import { Badges, Members, OvertakenNote, Partitions, Tiles } from './figures.js';
import { PreviewDialog } from './preview-dialog.js';
import { ResetDialog } from './reset-dialog.js';
import { faultsOf, isPrivateView, isView, lagOfReader, lagText, type GroupOrViewStatus } from './standing.js';
import { Troubles } from './troubles.js';
import { FaultsOf, HiddenFields, RecordsLink, TenantAndTable } from './view-content.js';
import { History } from './view-history.js';
import { findSourceOfStatus, NO_FILTER_READ, rightsOn, statusOf, targetOf } from './watched.js';

const REFRESH_MS = 2_000;

/** With at most this many groups and partitions, a view's group tables fit the screen, and start expanded. */
const [OPEN_GROUPS_MAX, OPEN_PARTITIONS_MAX] = [2, 6];

export function ViewScreen({ params: { name = '' } }: { params: Params }): VNode {
  return <Screen key={name} target={{ kind: 'view', name }} />;
}

export function GroupScreen({ params: { stream = '', topic = '', group = '' } }: { params: Params }): VNode {
  const target: DeliveryTarget = { kind: 'group', stream, topic, group };
  return <Screen key={targetHref(target)} target={target} />;
}

function Screen({ target }: { target: DeliveryTarget }): VNode {
  const { winnow } = useSession();
  const load = useLoad(() => statusOf(winnow, target), [], REFRESH_MS);
  const [dialog, ask] = useState<VNode>();
  const [outcome, setOutcome] = useState<string>();
  const onEnd = (done?: string): void => {
    ask(undefined);
    setOutcome(done);
    load.reload();
  };
  const status = load.value;
  // The page's header takes the cluster from the URL, but only the group's status names it. Put it into the URL.
  const place = status && target.kind === 'group' ? findSourceOfStatus(status) : undefined;
  useLayoutEffect(() => {
    const { screen, params } = currentAddress();
    if (place && screen === 'group' && params[place.kind] !== place.name)
      go('group', { ...params, ...clusterParams(place) }, 'replace');
  });
  return (
    <div class="page stack watched">
      <header>
        <div class="row muted">
          {target.kind === 'view' ? <a href={hrefOf('views')}>Views</a> : <a href={hrefOf('groups')}>Groups</a>}/
          <span class="grow">
            {target.kind === 'view'
              ? `View of ${status?.topic ?? 'a topic'}`
              : `Group on ${target.stream}/${target.topic}`}
          </span>
          <span role="status">{outcome && <Message text={outcome} />}</span>
        </div>
        <div class="row">
          <h1>
            <Visible text={target.kind === 'view' ? target.name : target.group} />
          </h1>
          {status ? <Badges status={status} /> : load.error && <span class="badge warn">{UNAVAILABLE}</span>}
          {status && <Actions status={status} ask={ask} onEnd={onEnd} />}
        </div>
      </header>
      <Loaded load={load}>{(shown) => <Body status={shown} ask={ask} onEnd={onEnd} />}</Loaded>
      {dialog}
    </div>
  );
}

function Actions({ ask, ...asked }: StatusActionProps): VNode {
  const { me } = useSession();
  const { status, onEnd } = asked;
  const may = rightsOn(me, status);
  const [view, group] = isView(status) ? [status, undefined] : [undefined, status];
  const isPausing = view?.state !== 'paused' && status.revision?.enabled !== false;
  const resumesSaved = view?.state === 'active' && !isPausing && status.saved_filter !== undefined;
  const ids = status.partitions.map(({ partition_id }) => partition_id);
  const place = findSourceOfStatus(status);
  const knowsFilter = may.readFilter || !status.binding;
  const offers: [isOffered: unknown, label: string, dialog: VNode | undefined][] = [
    [
      group && knowsFilter && place && me.maySearch(toRequestFields(place)),
      'Preview',
      group && <PreviewDialog status={group} onClose={() => onEnd()} />,
    ],
    [
      status.binding && (resumesSaved ? me.may('filter:admin') : may.pause),
      isPausing ? 'Pause' : 'Resume',
      <PauseDialog {...asked} isPausing={isPausing} />,
    ],
    [view?.binding && may.change, 'Byte rate', view && <RateDialog status={view} onEnd={onEnd} />],
    [may.reset && ids.length > 0, 'Reset', group && <ResetDialog {...asked} group={group.group} ids={ids} />],
    [may.release && status.binding, 'Release', group && <ReleaseDialog status={group} onEnd={onEnd} />],
    [may.delete, 'Delete', view && <DeleteDialog status={view} onEnd={onEnd} />],
  ];
  return (
    <div class="row end actions">
      {view?.state === 'active' && <RecordsLink view={view} />}
      <ChangeButton {...asked} ask={ask} label="Change filter" />
      {offers.map(([isOffered, label, dialog]) =>
        isOffered ? <button onClick={() => ask(dialog!)}>{label}</button> : null,
      )}
    </div>
  );
}

function Body(watched: StatusActionProps): VNode {
  const { me } = useSession();
  const { status } = watched;
  const { binding, saved_filter } = status;
  const followed = binding && faultsOf(status);
  const revision = followed === undefined ? status.revision : undefined;
  const hiding = hidingOf(revision?.beside);
  // The permission on one group shows only that revision of a saved filter which the group runs.
  const maySeeAll = saved_filter === undefined || me.may('filter:read');
  const place = findSourceOfStatus(status);
  const options = revision && optionsText(withoutLists(definitionOf(revision)));
  const search = revision && searchParamsOf(definitionOf(revision));
  return (
    <>
      <Troubles {...watched} />
      <Tiles status={status} />
      <div class="halves">
        <div class="stack">
          <Section title="Filter">
            {revision ? (
              <Snippet text={revision.filter_text} />
            ) : (
              <p>{followed ? <FaultsOf name={followed} /> : noFilterText(status)}</p>
            )}
            {revision && (
              <p class="row muted">
                <span class="grow">
                  {saved_filter && maySeeAll && (
                    <a href={hrefOf('filter', { id: String(revision.filter_id) })}>{saved_filter}, </a>
                  )}
                  {!maySeeAll && `${saved_filter}, `}
                  {(saved_filter || !isView(status)) && `revision ${revision.revision}, `}
                  set {agoText(binding!.bound_at_micros)}
                  {options && ` · ${options}`}
                </span>
                {place && search && me.maySearch(toRequestFields(place)) && (
                  <a href={searchHref(place, search)}>
                    Search {hidesFields(hiding) && 'the stored records '}with this filter
                  </a>
                )}
              </p>
            )}
            {isView(status) ? <TenantAndTable view={status} /> : <Policy status={status} />}
          </Section>
          {isView(status) && hidesFields(hiding) && (
            <Section title="Hidden fields">
              <HiddenFields view={status} hiding={hiding} />
            </Section>
          )}
          {isPrivateView(status) && status.state !== 'deleted' && (
            <Section title={ACCESS_TITLE}>
              <Access view={status} />
            </Section>
          )}
          {revision && isView(status) && (
            <Section title="History" isFolded>
              <History {...watched} status={status} place={place} />
            </Section>
          )}
          {revision && !isView(status) && maySeeAll && (
            <Section title="Revisions" isFolded>
              <Revisions
                key={`${status.changed_at} ${revision.enabled}`}
                filterId={revision.filter_id}
                running={revision.revision}
                place={place}
              />
            </Section>
          )}
        </div>
        <div class="stack">
          {isView(status) ? (
            <Section title="Consumer groups">
              <Readers {...watched} status={status} />
            </Section>
          ) : (
            <Section title="Partitions">
              <OvertakenNote of={status} />
              <Partitions of={status} isInKafka={status.offsets_in_kafka === true} />
              <Members of={status} />
            </Section>
          )}
          {(binding || !isView(status)) && (
            <Section title="Read it" isFolded={hasReaders(status)}>
              <ConsumerLines target={targetOf(status)} place={place} isPrivate={isPrivateView(status)} />
            </Section>
          )}
        </div>
      </div>
    </>
  );
}

/**
 * Shows the filter's digest and policy generation. Each page of records names both, so it can be traced to a filter.
 */
function Policy({ status: { binding, policy_generation } }: { status: GroupStatus }): VNode {
  return (
    <dl class="policy">
      {binding && (
        <>
          <dt>Digest</dt>
          <dd>
            <code>{binding.digest}</code>
            <CopyButton text={binding.digest} />
          </dd>
        </>
      )}
      <dt>Policy generation</dt>
      <dd>{policy_generation}</dd>
    </dl>
  );
}

function Readers({ status, ask, onEnd }: StatusActionProps & { status: ViewStatus }): VNode {
  const { groups, groups_problem: problem } = status;
  if (groups.length === 0 && !problem) return <p class="muted">None runs or has committed an offset.</p>;
  const areFew =
    groups.length <= OPEN_GROUPS_MAX && groups.flatMap(({ partitions }) => partitions).length <= OPEN_PARTITIONS_MAX;
  const reset = ({ group, partitions }: ViewReader): void =>
    ask(<ResetDialog {...{ status, onEnd, group }} ids={partitions.map(({ partition_id }) => partition_id)} />);
  return (
    <>
      {problem && <Note text={`Groups may be missing. ${problem.detail}`} />}
      {groups.map((reader) => (
        <details key={reader.group} class="reader" open={areFew || reader.fell_to_zero !== undefined}>
          <summary>
            <b>{reader.group}</b> · records to scan: {lagText(lagOfReader(reader))}
          </summary>
          {reader.reads_base && <p class="muted">It also has offsets on {status.topic}.</p>}
          {reader.fell_to_zero && <FallToZero {...reader.fell_to_zero} />}
          <OvertakenNote of={reader} />
          <Partitions of={reader} isInKafka lagHeading="All records left" />
          <div class="row">
            <Members of={reader} />
            <button onClick={() => reset(reader)}>Reset</button>
          </div>
        </details>
      ))}
    </>
  );
}

function FallToZero({ detail, remedy, command }: OffsetFall): VNode {
  return (
    <div class="stack">
      <Note text={applyConsoleRemedy(detail, remedy)} />
      <KafkaCommands commands={[command]} />
    </div>
  );
}

function noFilterText(status: GroupOrViewStatus): string {
  if (status.binding !== undefined) return `The filter is ${UNAVAILABLE}. ${NO_FILTER_READ}`;
  return isView(status)
    ? `The view is deleted, so its consumers wait. If you make it again${status.private ? ' as a private one' : ''}, they go on.`
    : 'No filter: the group receives every record.';
}

function hasReaders(status: GroupOrViewStatus): boolean {
  return isView(status) ? status.groups.length > 0 : status.partitions.some((one) => one.stored_offset !== undefined);
}

function Section({
  title,
  isFolded,
  children,
}: {
  title: string;
  isFolded?: boolean;
  children: ComponentChildren;
}): VNode {
  return (
    <section class="stack" aria-label={title}>
      {isFolded ? <Fold title={title}>{children}</Fold> : [<h2>{title}</h2>, children]}
    </section>
  );
}
