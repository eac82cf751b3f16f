/** The route that rewinds a view's groups. Winnow commits with its own login, so the caller needs `offset:store`. */
import { checkGroupKey } from '../../../server/catalog/naming.js';
import { MANAGE_VIEW, maySeeView } from '../../../core/access/caller.js';
import { PROCESS_CLOCK, WALL_CLOCK } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import { rewindGroups, type Rewinding } from '../../positions/rewind.js';
import { warning } from '../../../api/findings.js';
import * as wire from '../../../api/view-rewind.js';
import { route, type RouteCall } from '../../../server/http/route.js';
import { authorFields } from '../../../server/http/routes/catalog-change.js';
import { VIEW } from '../../../server/http/routes/catalog-examples.js';
import { COUNTING_MS_MAX, countRewind } from './rewind-counts.js';
import { kafkaOf, livingView, MOVE, permit, viewOf } from './view-call.js';

export const REWIND_ROUTE = route({
  id: 'rewindViewGroups',
  method: 'POST',
  url: '/v1/views/:name/rewind',
  label: 'views',
  params: { name: VIEW.name },
  access: MOVE,
  before: (call) => permit(call, MOVE, viewOf(call).name),
  summary: 'Take stopped Kafka groups back to where they stood at a change of the view, or to a time',
  body: wire.RewindRequestSchema,
  examples: [{ groups: ['billing'], to_change: 1, dry_run: true }],
  reply: {
    description: 'Where each group goes on.',
    schema: wire.RewindSchema,
    example: {
      groups: [
        {
          group: 'billing',
          partitions: [0, 1, 2].map((partition_id) => ({ partition_id, before: 1, offset: 0, basis: 'log_start' })),
          counts: { missed: 0, repeated: 0, uncounted: 0, is_estimate: true },
        },
      ],
      warnings: [
        warning('not_undone', 'The view runs the filter of change 1. If it is wrong, undo it before consumers start.'),
        {
          ...warning(
            'start_unknown',
            'The group billing had no commit in partitions 0, 1, 2, so it gets all matches there. To go back less far, use --since.',
          ),
          remedy: { cli: ' To go back less far, use --since.', console: '' },
        },
      ],
      obstacles: [],
    },
  },
  handle: ({ body, ...call }) => rewindView(call, body),
});

async function rewindView(call: RouteCall, request: wire.RewindRequest): Promise<wire.Rewind> {
  const endsAtMs = PROCESS_CLOCK.nowMs() + COUNTING_MS_MAX;
  if ((request.to_change === undefined) === (request.since_micros === undefined))
    refuse('invalid_request', 'Give either to_change or since_micros.');
  if ((request.since_micros ?? 0) > WALL_CLOCK.unixMs() * 1000)
    refuse('invalid_request', 'The time to go back to is in the future. Check its date and its time zone.');
  const view = await livingView(call);
  const { stream, name } = view;
  // Errors name the source topic, so the caller must be allowed to see the view's details.
  if (!maySeeView(call.trace.caller, view)) permit(call, MANAGE_VIEW, name);
  for (const group of request.groups) {
    checkGroupKey({ stream, topic: name, group });
    call.trace.permit(MOVE, { stream, topic: name, group });
  }
  const warnings: wire.Rewind['warnings'] = [];
  const job: Rewinding = {
    admin: kafkaOf(call).admin,
    catalog: call.catalog(),
    stream,
    view,
    history: await call.catalog().history.of(view),
    request,
    author: call.trace.caller?.name,
    warn: (reason, hint, remedy) => void warnings.push({ ...warning(reason, hint), ...(remedy && { remedy }) }),
    log: (fields) => call.log.info({ ...authorFields(call), stream, view: name, ...fields }, 'group rewound'),
  };
  const { plans, obstacles } = await rewindGroups(job);
  const groups: wire.RewoundGroup[] = [];
  for (const plan of plans) {
    // Each group gets its share of the time that is left.
    const nowMs = PROCESS_CLOCK.nowMs();
    const untilMs = nowMs + (endsAtMs - nowMs) / (plans.length - groups.length);
    groups.push({
      group: plan.group,
      partitions: plan.partitions.map(({ ranges: _ranges, isEstimate: _estimate, lacksStart: _lacks, ...one }) => one),
      ...(request.dry_run && { counts: await countRewind(call, job, plan, untilMs) }),
    });
  }
  return { groups, warnings, obstacles };
}
