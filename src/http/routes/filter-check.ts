/**
 * The route that checks a filter before a view, a group or a client in `kafka.clients` gets it
 * (docs/contract/filter-check.md). The commands and the console all ask here.
 *
 * Invariants: it changes nothing, and a check that couldn't be made is a finding too.
 */
import type { LogPlace } from '../../catalog/catalog.js';
import { checkFollowable } from '../../catalog/views/fault-views.js';
import { listsIn, withoutLists } from '../../catalog/views/hiding.js';
import { checkPrivateFilter } from '../../catalog/views/privacy.js';
import { mayDo } from '../../core/access/caller.js';
import type { Action } from '../../core/access/permission.js';
import { refuse } from '../../core/error-codes.js';
import type { FieldLists } from '../../core/options/filter-options.js';
import { viewKey } from '../../core/view-key.js';
import { VIEW_MEMBERS } from '../../wire/filter-options.js';
import { type FilterCheck, FilterCheckSchema, type Finding } from '../../wire/filter-request.js';
import {
  type CheckRequest,
  CheckRequestSchema,
  type CheckSample,
  type ValidateReply,
  type ValidateRequest,
} from '../../wire/filter-request.js';
import { note, unchecked } from '../check/finding.js';
import { droppedPathFindings, hiddenHashFindings, secretFindings } from '../check/list-findings.js';
import { checkRecords } from '../check/record-findings.js';
import { compactionFindings, findLog, type CheckedTopic, viewFinding } from '../check/topic-findings.js';
import { type RouteCall, type RouteGroup, route } from '../route.js';
import { definitionIn, visibleEntry } from './groups.js';
import { SATELLITES } from './openapi-examples.js';
import { listWarnings, revisionOfView, viewToFollow, viewUseOf, withText } from './view-filter.js';
import { validated } from './warnings.js';

const PLANS_BINDING: readonly Action[] = ['filter:read', 'filter:admin'];
const PLANS_REVISION: readonly Action[] = ['filter:read', 'filter:write'];

/**
 * The warnings of `validate` that mean a condition can't do what its author wants. The others are about style or cost.
 */
const MISTAKES: ReadonlySet<string> = new Set([
  'path_not_in_schema',
  'path_never_there',
  'type_never_compares',
  'never_true',
  'unknown_member',
]);

/** A topic whose records the consumers read. */
interface Reading {
  readonly source: CheckedTopic;
  readonly group?: string;
  /** Where the topic is, if that is known. */
  readonly place?: LogPlace | undefined;
  readonly sample?: CheckSample | undefined;
}

/** What they read, and what there is to say if that isn't known. */
interface Consumers {
  readonly readings: readonly Reading[];
  readonly findings?: readonly Finding[];
  readonly isPrivate?: boolean | undefined;
  /** Takes lists that have proved valid. */
  readonly checkLists?: (lists: FieldLists) => Finding[];
}

type Filter = Omit<CheckRequest, 'view' | 'group' | 'saved' | 'stream' | 'topic' | 'private' | 'sample' | 'widen'>;

const ONLY_FOR_VIEWS: readonly string[] = [...Object.keys(VIEW_MEMBERS), 'sample', 'widen'];

const CHECK_ROUTE = route({
  id: 'checkFilter',
  method: 'POST',
  url: '/v1/filters/check',
  label: 'check',
  access: ['filter:read', 'filter:admin', 'filter:write'],
  summary: 'Check a filter before a view, a group or a saved filter gets it, and change nothing',
  body: CheckRequestSchema,
  examples: [{ ...SATELLITES, stream: 'fleet', topic: 'chnages', group: 'alerts' }],
  reply: {
    description: 'What the checks found.',
    schema: FilterCheckSchema,
    example: {
      findings: [
        {
          level: 'mistake',
          pointer: '',
          reason: 'topic_missing',
          hint: 'Store data has no topic chnages. Did you mean changes? A filter for a misspelt topic leaves the real one unfiltered.',
        },
      ],
    },
  },
  handle: async ({ body, ...call }): Promise<FilterCheck> => {
    const check = await checkFilter(call, filterIn(body), await consumersOf(call, body));
    const registry_url = body.view === undefined ? undefined : call.config.schemas.registry?.url;
    return { ...check, ...(registry_url !== undefined && { registry_url }) };
  },
});

export const FILTER_CHECK: RouteGroup = {
  name: 'Checks',
  description: 'Find the usual mistakes before consumers get a filter.',
  needsCatalog: true,
  routes: [CHECK_ROUTE],
};

/** A view of faults has no filter to check. */
function filterIn(request: CheckRequest): Filter {
  const { view, topic, group: _group, saved: _saved, stream: _stream, ...others } = request;
  const { private: _private, sample, widen: _widen, ...given } = others;
  const [misplaced] = view === undefined ? ONLY_FOR_VIEWS.filter((name) => name in request) : [];
  if (misplaced !== undefined)
    refuse('invalid_request', `Only a view takes "${misplaced}", not a group or a saved filter.`, {
      field: `/${misplaced}`,
    });
  const wanted = withText(given, topic === undefined);
  const filter = wanted.faults_of === undefined ? wanted : {};
  if (sample !== undefined && Object.keys(filter).length === 0)
    refuse(
      'invalid_request',
      '"sample" needs a filter to try. To see what a view delivers now, search it by its name.',
      { field: '/sample' },
    );
  return filter;
}

function consumersOf(call: RouteCall, request: CheckRequest): Promise<Consumers> | Consumers {
  const { view, group, saved, stream, topic, private: isPrivate } = request;
  if ([view, group, saved].filter((name) => name !== undefined).length !== 1)
    refuse('invalid_request', 'Say who gets the filter with one of "view", "group" and "saved".', { field: '' });
  if ((stream !== undefined) !== (group !== undefined) || (group !== undefined && topic === undefined))
    refuse('invalid_request', 'A group needs "stream" and "topic". Nothing else takes "stream".', { field: '/stream' });
  if (view !== undefined) return ofView(call, view, request);
  if (isPrivate) refuse('invalid_request', 'Only a view can be private.', { field: '/private' });
  return saved === undefined ? ofGroup(call, { stream: stream!, topic: topic! }, group!) : ofSaved(call, saved, topic);
}

async function ofView(call: RouteCall, name: string, request: CheckRequest): Promise<Consumers> {
  const { faults_of, sample } = request;
  const stream = listenersStream(call);
  call.trace.permit(PLANS_BINDING, viewKey(stream, name));
  const followed = faults_of === undefined ? undefined : await viewToFollow(call, stream, faults_of);
  const base = request.topic ?? followed?.topic;
  const stored = base === undefined ? await call.catalog().view(stream, name) : undefined;
  const view = stored ?? { topic: base!, private: request.private };
  const [topic, isPrivate] = [view.topic, view.private === true];
  call.trace.permit(PLANS_BINDING, viewKey(stream, topic));
  if (followed !== undefined) checkFollowable({ topic, private: isPrivate }, followed);
  const hasFilter = (request.filter ?? request.filter_text ?? request.filter_id) !== undefined;
  const revision = hasFilter ? await revisionOfView(call, stored) : undefined;
  const present = listsIn(revision?.beside);
  const { caller } = call.trace;
  const mayRead = caller === undefined || mayDo(caller, 'filter:read', viewKey(stream, name));
  const warnings = listWarnings({ name, topic, ...(isPrivate && { private: true }) }, present, request);
  return {
    readings: [{ source: { stream, topic }, place: { broker: stream }, sample }],
    findings: warnings.map((warning) => ({ level: warning.reason === 'not_private' ? 'note' : 'mistake', ...warning })),
    isPrivate,
    checkLists: (lists) => [
      ...droppedPathFindings(present, lists, mayRead),
      ...hiddenHashFindings(lists),
      ...(revision ? secretFindings(name, revision.options, request, call.config.views.hash_secret) : []),
    ],
  };
}

async function ofGroup(call: RouteCall, source: CheckedTopic, group: string): Promise<Consumers> {
  call.trace.permit(PLANS_BINDING, { ...source, group });
  await call.groupMonitor?.saved();
  const progress = await call.catalog().progress.of({ ...source, group });
  const last = progress?.place === 'listener' ? { broker: source.stream } : progress?.place;
  if (last === undefined && progress !== undefined && progress.offsets.size > 0) {
    // Its names have proved right, but it may read segments that its requests carry or name.
    const found = await findLog(call, source);
    if ('level' in found && found.level === 'mistake')
      return {
        readings: [],
        findings: [note('no_records', "The service doesn't know where the group's records are.")],
      };
  }
  return { readings: [{ source, group, place: last }] };
}

/** Groups and views keep their revision. Only the clients in `kafka.clients` run the latest. */
function ofSaved(call: RouteCall, name: string, topic: string | undefined): Consumers {
  call.trace.permit(PLANS_REVISION, undefined);
  const isNamed = [...(call.config.kafka?.clients.values() ?? [])].includes(name);
  const topics = topic === undefined ? (call.groupMonitor?.namedReads.topicsOf(name) ?? []) : [topic];
  const readings = topics.map((one): Reading => {
    const stream = listenersStream(call);
    return { source: { stream, topic: one }, place: { broker: stream } };
  });
  if (readings.length > 0 || !isNamed) return { readings };
  const hint =
    `The clients that kafka.clients gives ${name} get it at once. None has read through this replica yet, so the ` +
    "filter wasn't tried on records. To try it, name their topic.";
  return { readings, findings: [note('no_records', hint)] };
}

function listenersStream({ config }: RouteCall): string {
  const advice = 'Set kafka.listen, kafka.broker and a catalog, or give winnow serve --kafka and --catalog.';
  return config.kafka?.stream ?? refuse('unsupported', `That needs the Kafka listener. ${advice}`);
}

async function checkFilter(call: RouteCall, wanted: Filter, consumers: Consumers): Promise<FilterCheck> {
  const { readings, isPrivate } = consumers;
  const hasFilter = Object.keys(wanted).length > 0;
  // It refuses an invalid filter in the same words as the change.
  const use = hasFilter ? (await viewUseOf(call, wanted)).use : undefined;
  const filter = hasFilter ? await visibleEntry(call, wanted) : undefined;
  if (isPrivate && filter !== undefined) checkPrivateFilter(await definitionIn(call, use!));
  const checks: FilterCheck[] = [{ findings: consumers.checkLists?.(listsIn(filter)) ?? [] }];
  if (hasFilter && filter === undefined)
    checks.push({ findings: [unchecked('saved_not_checked', 'the saved filter', 'That needs filter:read on it.')] });
  if (filter !== undefined && readings.length === 0)
    checks.push({ findings: mistakesIn(await validated(call, filter, {})) });
  for (const reading of readings) checks.push(await checkOn(call, filter, reading));
  const findings = [...checks, consumers].flatMap((one) => one.findings ?? []);
  // Only a view has `records`, and it reads one topic.
  return { ...checks.at(-1), findings: [...new Map(findings.map((one) => [JSON.stringify(one), one])).values()] };
}

async function checkOn(call: RouteCall, filter: ValidateRequest | undefined, reading: Reading): Promise<FilterCheck> {
  const { source, group, place, sample } = reading;
  const found = await findLog(call, source, place);
  const log = 'level' in found ? found : ((await viewFinding(call, found)) ?? found);
  if (filter === undefined) return { findings: 'level' in log ? [log] : [] };
  const summary = await validated(call, withoutLists(filter), { ...source, ...(group !== undefined && { group }) });
  if ('level' in log) return { findings: [...mistakesIn(summary), log] };
  const ofTopic = summary.reads_payload || summary.reads_headers ? await compactionFindings(call, log) : [];
  const ofRecords = await checkRecords(call, filter, summary, log, sample);
  return { ...ofRecords, findings: [...mistakesIn(summary), ...ofTopic, ...ofRecords.findings] };
}

function mistakesIn({ warnings }: ValidateReply): Finding[] {
  return warnings.filter(({ reason }) => MISTAKES.has(reason)).map((warning) => ({ level: 'mistake', ...warning }));
}
