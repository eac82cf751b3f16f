/** Puts the status of views together, from the catalog, the broker and this replica. */
import type { ViewProgress } from '../../../server/catalog/catalog.js';
import { withViewDefaults, validationOf } from '../../../server/catalog/selection.js';
import { notPrivateWarning } from '../../../server/catalog/views/hiding.js';
import type { KnownGroup, StoredView, TopicHistory, ViewName } from '../../../server/catalog/views/view.js';
import { MANAGE_VIEW, mayDo, SEE_VIEW } from '../../../core/access/caller.js';
import type { Action } from '../../../core/access/permission.js';
import { STATUS_LIST_MS } from '../../../core/limits/status-limits.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import { viewKey } from '../../../core/view-key.js';
import { KafkaGroupLag, type KafkaLagOptions } from '../../status/kafka-group-lag.js';
import type { BaseAclCache } from '../../topics/acls.js';
import { fallOf } from '../../positions/falls.js';
import { deletionWarning } from '../../topics/other-winnow.js';
import type { ViewFigures } from '../../../api/group-status.js';
import type { ViewStatus } from '../../../api/views.js';
import type { Warning } from '../../../api/warnings.js';
import type { KafkaSide } from '../../../server/http/app-options.js';
import type { RouteCall } from '../../../server/http/route.js';
import { fetchingOf, loginFactsOf } from './base-fetching.js';
import { driftMembers } from '../../../server/http/routes/drift-members.js';
import { lagMeasurementOf } from '../../../server/http/routes/group-log.js';
import { accessInStatus } from './private-views.js';
import { withSharedStops } from './view-stops.js';
import { tenantWarnings } from './view-tenant.js';

interface StatusOptions extends Pick<KafkaLagOptions, 'kafkaGroups'> {
  readonly hasMembers?: boolean;
  readonly hasMatchLag?: boolean;
  /** True if `kafkaGroups` has its answers from an earlier request. */
  readonly isReused?: boolean;
}

/** Builds the statuses. All views share their requests to the broker and the catalog. */
export async function statusesOf(
  call: RouteCall,
  kafka: KafkaSide,
  views: readonly StoredView[],
  { hasMembers = false, hasMatchLag = false, kafkaGroups, isReused = false }: StatusOptions = {},
): Promise<ViewStatus[]> {
  const { admin, reconciler, address, settings } = kafka;
  const isAnyMeasured = hasMatchLag && views.some((view) => kafka.matchLag.whyOff(view) === undefined);
  if (isAnyMeasured) await call.groupGauges.refreshMatchLags(isReused);
  const { disconnected } = call.trace;
  const kafkaLag = new KafkaGroupLag({ kafka, starts: call.catalog().starts, disconnected, kafkaGroups });
  const lags = lagMeasurementOf(call, { disconnected, groupMsMax: STATUS_LIST_MS, kafka: kafkaLag });
  await call.groupMonitor?.saved();
  const measured = async (
    view: StoredView,
    progress: ViewProgress | undefined,
    { isTakenOver, origin }: TopicHistory,
  ) => {
    const runningRevision = view.faults_of === undefined && progress?.revision && withViewDefaults(progress.revision);
    const figures = await lags.ofView(progress, view);
    const names = hasMembers ? figures.groups.map(({ group }) => group) : [];
    const members = await lags.kafkaMembers(view.stream, view.name, names);
    const unread = await kafkaLag.unreadOf(view.stream, view.topic, hasMatchLag ? figures.groups : []);
    const groups = figures.groups.map((reader, at) => {
      const ranges = unread.get(reader.group);
      return { ...reader, ...members[at], ...(ranges && kafka.matchLag.statusFieldsOf(view, reader.group, ranges)) };
    });
    const topic_warning = deletionWarning(
      view.name,
      origin ?? (isTakenOver ? 'made' : undefined),
      figures,
      kafka.isTrial,
    );
    return {
      ...view,
      address: address(),
      ...(isTakenOver && origin !== 'found' && { taken_over: true as const }),
      ...(topic_warning && { topic_warning }),
      ...(progress?.revision &&
        may(call, 'filter:read', view) && {
          revision: progress.revision,
          ...(progress.savedFilter && { saved_filter: progress.savedFilter }),
        }),
      ...(runningRevision && { validate: validationOf(runningRevision.options, runningRevision.beside['validate']) }),
      ...figures,
      groups,
    };
  };
  const mayManage = (topic: ViewName): boolean => MANAGE_VIEW.some((action) => may(call, action, topic));
  const askedBases: BaseAclCache = new Map();
  const accessIfShown = async (view: StoredView) =>
    mayManage(view) ? accessInStatus(kafka, view, mayManage({ ...view, name: view.topic }), askedBases) : undefined;
  const measureAll = async () => {
    const { progress, topicNotes } = call.catalog();
    const [names, topicIds] = [views.map(({ name }) => name), views.map(({ topic_id }) => topic_id)];
    // Don't record reused commits: they may be older than the stored ones, and a rise from 0 would look like a reset to
    // 0.
    const known = await (isReused
      ? topicNotes.groupsOf(topicIds)
      : kafka.watch.follow(views, () => kafkaLag.kafkaReaders(settings.stream)));
    const [byName, histories] = await Promise.all([
      progress.ofViews(settings.stream, names),
      topicNotes.historyOf(topicIds),
    ]);
    const statuses = [];
    for (const [at, view] of views.entries())
      statuses.push(await measured(view, byName.get(view.name), histories[at]!));
    return [known, statuses] as const;
  };
  const [problems, login, accesses, [known, statuses]] = await Promise.all([
    reconciler.problemsOf(views),
    loginFactsOf(admin, settings.fetch_once ? views.map(({ topic }) => topic) : []),
    Promise.all(views.map(accessIfShown)),
    measureAll(),
    kafka.drift.stored.refresh(),
  ]);
  const byGroup = byTopicAndGroup(known);
  const whole = statuses.map((status, at) => {
    const { stream, topic, state } = status;
    const fetching = fetchingOf(kafka.proxyState.baseReads.of(topic), {
      isOn: settings.fetch_once,
      isPrivate: status.private === true,
      login,
      maySeeBase: SEE_VIEW.some((action) => may(call, action, { stream, name: topic })),
    });
    const access = accesses[at];
    const warnings = warningsInStatus(status);
    const drift = status.faults_of === undefined ? driftMembers(call, viewKey(stream, status.name), status) : {};
    return {
      ...withResetsToZero(status, status, byGroup, address()),
      problems: problems[at]!,
      ...(warnings.length > 0 && { warnings }),
      ...(state !== 'deleted' && { fetching }),
      ...(access && { access }),
      ...drift,
      ...(status.byte_rate !== undefined &&
        kafka.proxyState.byteRates.isThrottled(status.name) && { throttled: true as const }),
    };
  });
  return withSharedStops(call, whole);
}

export function warningsInStatus(view: StoredView & Pick<ViewStatus, 'revision'>): Warning[] {
  const isOpen = !view.private && hidesFields(view.revision?.beside ?? {});
  return [...(isOpen ? [notPrivateWarning(view.name, view.topic)] : []), ...tenantWarnings(view)];
}

export type KnownGroups = ReadonlyMap<string, KnownGroup>;

export function byTopicAndGroup(known: readonly KnownGroup[]): KnownGroups {
  return new Map(known.map((one) => [one.topicId + one.group, one]));
}

/** Adds `fell_to_zero` to the groups whose commits were reset to 0, unless the view is deleted. */
export function withResetsToZero<Figures extends Pick<ViewFigures, 'groups'>>(
  figures: Figures,
  { name, topic_id, state }: StoredView,
  known: KnownGroups,
  address: string,
): Figures & Pick<ViewStatus, 'groups'> {
  const groups = figures.groups.map((reader) => {
    const offsets = state === 'deleted' ? undefined : known.get(topic_id + reader.group);
    const fall = offsets && fallOf(offsets, name, address);
    return { ...reader, ...(fall && { fell_to_zero: fall }) };
  });
  return { ...figures, groups };
}

function may({ trace: { caller } }: RouteCall, action: Action, { stream, name }: ViewName): boolean {
  return caller === undefined || mayDo(caller, action, viewKey(stream, name));
}
