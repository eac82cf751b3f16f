/**
 * Answers one page of `GET /v1/views`. Kafka can't list the groups of one topic, so the commits of all groups are
 * fetched, and the pages of a list share them. Otherwise 4,000 views with a group each would take 80,000 group lookups.
 *
 * Invariant: a first page always asks the broker, and so does a page that doesn't closely follow the one before it.
 */
import { maySeeView } from '../../../core/access/caller.js';
import { LIST_COMMITS_AGE_MS_MAX, LISTS_FOLLOWED } from '../../../core/limits/status-limits.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { KafkaOffsetLookup } from '../../../connectors/kafka/client/offset-lookup.js';
import type { ViewList } from '../../../api/views.js';
import type { KafkaSide } from '../../../server/http/app-options.js';
import type { RouteCall } from '../../../server/http/route.js';
import { kafkaOf } from './view-call.js';
import { statusesOf } from './view-status.js';

interface OpenList {
  readonly lookup: KafkaOffsetLookup;
  readonly untilMs: number;
}

/** The lists that are being paged through, by the `after` of their next page. */
const openListsOf = onceForEach<KafkaSide, RecentlyUsed<OpenList>>(() => new RecentlyUsed(LISTS_FOLLOWED, Infinity));

export async function listViews(
  call: RouteCall,
  after: string,
  pageSize: number,
  hasMatchLag: boolean,
): Promise<ViewList> {
  const kafka = kafkaOf(call);
  const left = (await kafka.topics()).views.filter((view) => view.name > after && maySeeView(call.trace.caller, view));
  const [lists, nowMs] = [openListsOf(kafka), call.clock.nowMs()];
  const open = lists.get(after);
  lists.delete(after);
  const isReused = open !== undefined && nowMs < open.untilMs;
  const list = isReused ? open : { lookup: kafka.admin.offsetLookup(), untilMs: nowMs + LIST_COMMITS_AGE_MS_MAX };
  const views = await statusesOf(call, kafka, left.slice(0, pageSize), {
    kafkaGroups: list.lookup,
    isReused,
    hasMatchLag,
  });
  if (left.length <= pageSize) return { views };
  const next_after = views.at(-1)!.name;
  lists.set(next_after, list, 0);
  return { views, next_after };
}
