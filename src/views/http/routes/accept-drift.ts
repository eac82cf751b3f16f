/** The routes that end the warning of a schema drift (docs/operating/schema-drift.md). */
import type { GroupKey } from '../../../server/catalog/catalog.js';
import { SEE_VIEW } from '../../../core/access/caller.js';
import { refuse } from '../../../core/error-codes.js';
import { namesOf, viewKey } from '../../../core/view-key.js';
import { AcceptDriftSchema } from '../../../api/group-status.js';
import { route, type RouteCall } from '../../../server/http/route.js';
import { authorFields } from '../../../server/http/routes/catalog-change.js';
import { VIEW } from '../../../server/http/routes/catalog-examples.js';
import { GROUP } from '../../../server/http/routes/catalog-request.js';
import { mayKnowOfDrift } from '../../../server/http/routes/drift-members.js';
import { ADMIN, kafkaOf, livingView, permit, viewOf } from './view-call.js';

const ACCEPTANCE = {
  method: 'POST',
  access: ADMIN,
  description: 'It also needs `filter:read`, and a permission on the topic that has the records.',
  body: AcceptDriftSchema,
  examples: [{ fields: ['region'] }],
  reply: {
    description: 'The fields whose warning this request has ended.',
    schema: { ...AcceptDriftSchema, $id: 'AcceptedDrift' },
    example: { fields: [] as string[] },
  },
} as const;

export const ACCEPT_VIEW_DRIFT_ROUTE = route({
  ...ACCEPTANCE,
  id: 'acceptViewDrift',
  url: '/v1/views/:name/accept-drift',
  label: 'views',
  params: { name: VIEW.name },
  summary: "End a view's warning of schema drift in some fields",
  before: (call) => permit(call, ADMIN, viewOf(call).name),
  handle: async ({ body, ...call }) => {
    const { stream, name, topic, private: isPrivate } = await livingView(call);
    // Accepting a leak is like widening the view, so it also needs permission on the source topic.
    if (isPrivate) permit(call, ADMIN, topic);
    return accept(call, viewKey(stream, name), topic, body.fields);
  },
});

export const ACCEPT_GROUP_DRIFT_ROUTE = route({
  ...ACCEPTANCE,
  id: 'acceptGroupDrift',
  url: `${GROUP}/accept-drift`,
  label: 'groups',
  summary: "End a group's warning of schema drift in some fields",
  handle: async ({ body, ...call }) => {
    await call.catalog().group(call.group);
    return accept(call, call.group, call.group.topic, body.fields);
  },
});

async function accept(call: RouteCall, key: GroupKey, topic: string, fields: readonly string[]) {
  // The reply tells which fields have drifted.
  call.trace.permit(['filter:read'], key);
  call.trace.permit(SEE_VIEW, viewKey(key.stream, topic));
  if (!mayKnowOfDrift(call, key.stream, topic))
    refuse('forbidden', `To accept a drift, you must be allowed to read the records of ${topic}.`);
  const accepted = await kafkaOf(call).drift.stored.accept(key, fields);
  const facts = { ...authorFields(call), ...namesOf(key), fields: accepted };
  if (accepted.length > 0) call.log.info(facts, 'schema drift accepted');
  return { fields: accepted };
}
