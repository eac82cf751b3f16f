/** All routes of the service, by resource, in the order of the page at `/docs`. */
import type { RouteGroup } from '../server/http/route.js';
import { CHANNEL } from '../server/http/routes/channel.js';
import { COLUMNS } from '../server/http/routes/columns.js';
import { ACCEPT_GROUP_DRIFT_ROUTE } from '../views/http/routes/accept-drift.js';
import { CONFIGURE_GROUP_ROUTE } from '../views/http/routes/configure-group.js';
import { FILTER_CHECK } from '../views/http/routes/filter-check.js';
import { FILTERS } from '../server/http/routes/filters.js';
import { GROUPS } from '../server/http/routes/groups.js';
import { OFFSETS } from '../server/http/routes/offsets.js';
import { SAVED_FILTERS } from '../server/http/routes/saved-filters.js';
import { SCANS } from '../server/http/routes/scan.js';
import { SERVICE } from '../server/http/routes/service.js';
import { SEARCH } from '../search/http/search.js';
import { TOPICS } from '../search/http/topics.js';
import { VIEWS } from '../views/http/routes/views.js';

const AFTER_GROUP_ROUTE: Record<string, RouteGroup['routes']> = {
  getGroup: [ACCEPT_GROUP_DRIFT_ROUTE],
  getGroupFilter: [CONFIGURE_GROUP_ROUTE],
};

/** Some routes are added to their groups here, since `src/server` can't import searches or views. */
export const RESOURCES: readonly RouteGroup[] = [
  { ...SCANS, routes: [...SCANS.routes, CHANNEL, SEARCH] },
  TOPICS,
  FILTERS,
  SAVED_FILTERS,
  {
    ...GROUPS,
    routes: GROUPS.routes.flatMap((one) => [one, ...(AFTER_GROUP_ROUTE[one.id] ?? [])]),
  },
  OFFSETS,
  VIEWS,
  FILTER_CHECK,
  COLUMNS,
  SERVICE,
];

/** The values of the label `route` in metrics. */
export const ROUTE_LABELS = [...new Set(RESOURCES.flatMap(({ routes }) => routes.map(({ label }) => label)))];
