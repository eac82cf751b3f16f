/**
 * The route that checks a filter before a view, a group or a client in `kafka.clients` gets it
 * (docs/contract/filter-check.md). The commands and the console all ask here.
 *
 * Invariants: it changes nothing, and a check that couldn't be made is a finding too.
 */
import type { LogPlace } from '../../catalog/catalog.js';
import { checkPrivateFilter } from '../../catalog/views/privacy.js';
import type { Action } from '../../core/access/permission.js';
import { refuse } from '../../core/error-codes.js';
import { viewKey } from '../../core/view-key.js';
import { type FilterCheck, FilterCheckSchema, type Finding } from '../../wire/filter-request.js';
import {
  type CheckRequest,
  CheckRequestSchema,
  type ValidateReply,
  type ValidateRequest,
} from '../../wire/filter-request.js';
import { note, unchecked } from '../check/finding.js';
import { recordFindings } from '../check/record-findings.js';
import { compactionFindings, findLog, type CheckedTopic, viewFinding } from '../check/topic-findings.js';
import { type RouteCall, type RouteGroup, route } from '../route.js';
import { definitionIn, filterUseOf, visibleEntry } from './groups.js';
import { SATELLITES } from './openapi-examples.js';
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
}

/** What they read, and what there is to say if that isn't known. */
interface Consumers {
  readonly readings: readonly Reading[];
  readonly findings?: readonly Finding[];
  readonly isPrivate?: boolean | undefined;
}

type Filter = Omit<CheckRequest, 'view' | 'group' | 'saved' | 'stream' | 'topic' | 'private'>;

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
    const { view, group: _group, saved: _saved, stream: _stream, topic: _topic, private: _private, ...filter } = body;
    const consumers = await consumersOf(call, body);
    const found = [...(consumers.findings ?? []), ...(await findingsOf(call, filter, consumers))];
    const registry_url = view === undefined ? undefined : call.config.schemas.registry?.url;
    return {
      findings: [...new Map(found.map((one) => [JSON.stringify(one), one])).values()],
      ...(registry_url !== undefined && { registry_url }),
    };
  },
});

export const FILTER_CHECK: RouteGroup = {
  name: 'Checks',
  description: 'Find the usual mistakes before consumers get a filter.',
  needsCatalog: true,
  routes: [CHECK_ROUTE],
};

function consumersOf(
  call: RouteCall,
  { view, group, saved, stream, topic, private: isPrivate }: CheckRequest,
): Promise<Consumers> | Consumers {
  if ([view, group, saved].filter((name) => name !== undefined).length !== 1)
    refuse('invalid_request', 'Say who gets the filter with one of "view", "group" and "saved".', { field: '' });
  if ((stream !== undefined) !== (group !== undefined) || (group !== undefined && topic === undefined))
    refuse('invalid_request', 'A group needs "stream" and "topic". Nothing else takes "stream".', { field: '/stream' });
  if (view !== undefined) return ofView(call, view, topic, isPrivate);
  if (isPrivate) refuse('invalid_request', 'Only a view can be private.', { field: '/private' });
  return saved === undefined ? ofGroup(call, { stream: stream!, topic: topic! }, group!) : ofSaved(call, saved, topic);
}

async function ofView(
  call: RouteCall,
  name: string,
  base: string | undefined,
  isPrivate?: boolean,
): Promise<Consumers> {
  const stream = listenersStream(call);
  call.trace.permit(PLANS_BINDING, viewKey(stream, name));
  const view = base === undefined ? await call.catalog().view(stream, name) : { topic: base, private: isPrivate };
  const { topic } = view;
  call.trace.permit(PLANS_BINDING, viewKey(stream, topic));
  return { readings: [{ source: { stream, topic }, place: { broker: stream } }], isPrivate: view.private };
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

async function findingsOf(call: RouteCall, wanted: Filter, { readings, isPrivate }: Consumers): Promise<Finding[]> {
  const hasFilter = Object.keys(wanted).length > 0;
  // It refuses an invalid filter in the same words as the change.
  const use = hasFilter ? (await filterUseOf(call, wanted)).use : undefined;
  const filter = hasFilter ? await visibleEntry(call, wanted) : undefined;
  if (isPrivate && filter !== undefined) checkPrivateFilter(await definitionIn(call, use!));
  const isHidden = hasFilter && filter === undefined;
  const lists = [isHidden ? [unchecked('saved_not_checked', 'the saved filter', 'That needs filter:read on it.')] : []];
  if (filter !== undefined && readings.length === 0) lists.push(mistakesIn(await validated(call, filter, {})));
  for (const reading of readings) lists.push(await findingsOn(call, filter, reading));
  return lists.flat();
}

async function findingsOn(call: RouteCall, filter: ValidateRequest | undefined, reading: Reading): Promise<Finding[]> {
  const { source, group, place } = reading;
  const found = await findLog(call, source, place);
  const log = 'level' in found ? found : ((await viewFinding(call, found)) ?? found);
  if (filter === undefined) return 'level' in log ? [log] : [];
  const summary = await validated(call, filter, { ...source, ...(group !== undefined && { group }) });
  if ('level' in log) return [...mistakesIn(summary), log];
  return [
    ...mistakesIn(summary),
    ...(summary.reads_payload || summary.reads_headers ? await compactionFindings(call, log) : []),
    ...(await recordFindings(call, filter, summary, log)),
  ];
}

function mistakesIn({ warnings }: ValidateReply): Finding[] {
  return warnings.filter(({ reason }) => MISTAKES.has(reason)).map((warning) => ({ level: 'mistake', ...warning }));
}
