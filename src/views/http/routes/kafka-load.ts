/** The route behind `winnow kafka top`. It asks neither the catalog nor the broker, so it answers when they don't. */
import { hostname } from 'node:os';
import { maySeeView, SEE_VIEW } from '../../../core/access/caller.js';
import { isAllowed, refuse } from '../../../core/error-codes.js';
import { LOAD_LISTS, LOAD_ROWS_MAX, LOAD_SORTS } from '../../../api/load-orders.js';
import { type KafkaLoad, KafkaLoadSchema, type LoadRow } from '../../../api/kafka-load.js';
import { route } from '../../../server/http/route.js';
import { kafkaOf, permit } from './view-call.js';

const SORTED_MEMBERS = {
  time: 'worker_ms',
  sent: 'bytes_sent',
  received: 'bytes_received',
  examined: 'bytes_examined',
  requests: 'requests',
  connections: 'connections',
} as const;

export const KAFKA_LOAD_ROUTE = route({
  id: 'getKafkaLoad',
  method: 'GET',
  url: '/v1/kafka/load',
  label: 'kafka',
  access: SEE_VIEW,
  summary: "List views, principals and readers by their load on this replica's proxy",
  query: {
    only: { type: 'string', enum: [...LOAD_LISTS], description: 'Default: each list that the caller may see.' },
    sort: { type: 'string', enum: [...LOAD_SORTS], description: 'Largest first. Default: `time`.' },
    limit: {
      type: 'integer',
      minimum: 1,
      maximum: LOAD_ROWS_MAX,
      description: 'Rows of each list. Default: the maximum.',
    },
  },
  reply: {
    description: 'Sums over about the last minute.',
    schema: KafkaLoadSchema,
    example: {
      replica: 'winnow-0:7373',
      window_ms: 64_000,
      complete: true,
      omitted: 0,
      views: [],
      principals: [],
      readers: [],
    },
  },
  handle: ({ query, ...call }): KafkaLoad => {
    const kafka = kafkaOf(call);
    const only = wordOf('only', query.only, LOAD_LISTS);
    const member = SORTED_MEMBERS[wordOf('sort', query.sort, LOAD_SORTS) ?? 'time'];
    const limit = Number(query.limit ?? LOAD_ROWS_MAX);
    if (!Number.isInteger(limit) || limit < 1 || limit > LOAD_ROWS_MAX)
      refuse('invalid_request', `The query parameter limit must be a whole number from 1 to ${LOAD_ROWS_MAX}.`);
    const permitClients = (): void => call.trace.permit(['filter:read'], undefined);
    if (only !== undefined && only !== 'views') permitClients();
    const maySee = ({ view, topic = view }: LoadRow): boolean => {
      const stored = view === undefined ? undefined : kafka.lastTopics()?.viewNamed(view);
      if (stored !== undefined) return maySeeView(call.trace.caller, stored);
      return topic === undefined || isAllowed(() => permit(call, ['filter:read'], topic));
    };
    const { window_ms, complete, ...lists } = kafka.load();
    const replica = [hostname(), call.request.socket.localPort].filter(Boolean).join(':');
    const reply: KafkaLoad = { replica, window_ms, complete, omitted: 0 };
    for (const list of only === undefined && isAllowed(permitClients) ? LOAD_LISTS : [only ?? 'views']) {
      const rows = lists[list].filter(maySee).sort((a, b) => b[member] - a[member] || b.requests - a.requests);
      reply.omitted += rows.splice(limit).length;
      reply[list] = rows.map((row) => ({ ...row, worker_ms: Number(row.worker_ms.toFixed(3)) }));
    }
    return reply;
  },
});

function wordOf<Word extends string>(
  name: string,
  given: string | undefined,
  words: readonly Word[],
): Word | undefined {
  if (given === undefined) return undefined;
  const detail = `The query parameter ${name} must be one of ${words.join(', ')}, not ${JSON.stringify(given.slice(0, 64))}.`;
  return words.find((word) => word === given) ?? refuse('invalid_request', detail);
}
