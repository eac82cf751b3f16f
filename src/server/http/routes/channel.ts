/**
 * Handles `GET /v1/channel`, which upgrades to a WebSocket (docs/contract/channel.md). The handshake is checked like a
 * sparse scan of inline records, and stays an open request for as long as the channel does.
 */
import { permitUnnamed } from '../../../core/access/caller.js';
import { topicAccess } from '../../../core/access/scan-access.js';
import { isAllowed, refuse } from '../../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT } from '../../../core/limits/limits.js';
import { planSource } from '../../../engine/scan/plan/plan.js';
import { acquire } from '../../run/acquire.js';
import type { ChannelScope } from '../../run/channel/channel-scope.js';
import { Channel } from '../../run/channel/channel.js';
import { checkNamedSchemas } from '../../run/schema-rights.js';
import { type AccessCheck, ChannelSocket } from '../channel-socket.js';
import { type Query, route, type Route, type RouteCall } from '../route.js';
import type { RequestTrace } from '../trace.js';
import { CHANNEL_PATH, headOf } from '../upgrades.js';
import { abortedBy } from '../../../connectors/remote/aborted-by.js';

export const CHANNEL: Route = route({
  id: 'openChannel',
  method: 'GET',
  url: CHANNEL_PATH,
  label: 'channel',
  access: ['scan'],
  countsAs: 'scan',
  summary: 'Open a channel',
  description:
    'Upgrades to a WebSocket, on which a broker adds and removes filters and sends batches of records. Each message ' +
    'gets one reply, in order. Use a WebSocket library, and see docs/contract/channel.md for the messages.',
  query: {
    stream: { type: 'string', description: "As in a scan's `source`.", example: 'shop' },
    topic: { type: 'string', description: "As in a scan's `source`.", example: 'sales' },
    registry: { type: 'string', description: 'The broker or store whose schema registry to use.' },
  },
  reply: { description: 'The connection is a WebSocket from now on.', isUpgrade: true },
  handle: ({ query, ...call }) => openChannel(call, query),
});

async function openChannel(call: RouteCall, query: Query<'stream' | 'topic' | 'registry'>): Promise<void> {
  const { request, reply, trace, runner } = call;
  const { stream, topic, registry: registryName } = query;
  if (!stream || !topic)
    refuse('invalid_request', `Name the source of the records: ${CHANNEL_PATH}?stream=STREAM&topic=TOPIC.`);
  const source = { stream, topic };
  planSource(source);
  trace.audit.setSubjects([{ inline: true }]);
  trace.channel = source;
  const checkAccess = createAccessCheck(trace, source);
  const head = headOf(request.raw);
  if (head === undefined) {
    reply.header('upgrade', 'websocket');
    const detail = 'Open this path with a WebSocket client. A proxy must pass on the headers Upgrade and Connection.';
    refuse('invalid_request', detail, { status: 426 });
  }
  const { shard, requestId, rights, arrivedAtMs } = trace;
  const place = { source, partition_id: 0, segments: [] };
  const registry = runner().registries.choose({ ...place, registry: registryName }, rights);
  await admitChannel(call);
  const limits = { deadlineAtMs: arrivedAtMs + DEADLINE_MS_DEFAULT, signals: [trace.disconnected] };
  const ownSchemas = await checkNamedSchemas({ filters: [], schemas: [], isAllSent: true }, rights, registry, limits);
  const closing = abortedBy([trace.disconnected]);
  const scope: ChannelScope = {
    options: runner().settings,
    place,
    shard,
    requestId,
    registryName,
    registry,
    rights,
    // Running a saved filter on your own records reveals its content, so it requires `filter:read`.
    checkOwner: (owner) => permitUnnamed(trace.permit, ['filter:read'], owner),
    closed: closing.signal,
  };
  const socket = new ChannelSocket(call, closing, checkAccess);
  if (!closing.signal.aborted) socket.open(new Channel(runner(), scope, ownSchemas, socket), head);
  reply.hijack();
}

/** Counts the channel as open until its connection closes. Throws `unavailable` if too many are open. */
async function admitChannel({ trace, runner, metrics, clock }: RouteCall): Promise<void> {
  const { shard, disconnected } = trace;
  const { channels } = runner().settings.admission;
  const entry = await acquire(channels, { shard, units: 1, deadlineAtMs: 0 }, clock, disconnected);
  if (entry === null) return;
  if ('refusal' in entry) {
    const { reason } = entry.refusal;
    metrics.recordRefusal(reason);
    const [who, setting] = reason === 'shard_full' ? ['This shard', 'per_shard'] : ['The service', 'total'];
    trace.reason = `${who} has reached its limit of open channels. Close one, or raise admission.scans_${setting}.`;
    refuse('unavailable', trace.reason);
  }
  const release = (): void => void entry.permit.release(clock.nowMs());
  if (disconnected.aborted) release();
  else trace.whenClosed(release);
}

/**
 * Throws `forbidden` if the caller may not scan the topic. The filters and schemas of a channel are checked against the
 * grants that it was opened with. So any later change to the grants closes it, and the caller adds its filters again.
 */
function createAccessCheck(trace: RequestTrace, source: { stream: string; topic: string }): AccessCheck {
  const mayScan = topicAccess(trace, { source });
  let { caller } = trace;
  const resource = { ...source, group: '' };
  return () => {
    if (caller === undefined) return undefined;
    const now = trace.callerNow();
    // PERF: with the same grants, only expiry is left to check.
    if (now === caller) return isAllowed(() => trace.permit(['source:read'], resource)) ? undefined : 'revoked';
    if (now === undefined || !mayScan()) return 'revoked';
    if (JSON.stringify(now.grant) !== JSON.stringify(caller.grant)) return 'renewed';
    caller = now;
    return undefined;
  };
}
