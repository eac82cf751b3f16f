/** All routes of the service, by resource, in the order of the page at `/docs`. */
import type { RouteGroup } from '../route.js';
import { COLUMNS } from './columns.js';
import { FILTER_CHECK } from './filter-check.js';
import { FILTERS } from './filters.js';
import { GROUPS } from './groups.js';
import { OFFSETS } from './offsets.js';
import { SAVED_FILTERS } from './saved-filters.js';
import { SCANS } from './scan.js';
import { SERVICE } from './service.js';
import { TOPICS } from './topics.js';
import { VIEWS } from './views.js';

export const RESOURCES: readonly RouteGroup[] = [
  SCANS,
  TOPICS,
  FILTERS,
  SAVED_FILTERS,
  GROUPS,
  OFFSETS,
  VIEWS,
  FILTER_CHECK,
  COLUMNS,
  SERVICE,
];

/** The values of the label `route` in metrics. */
export const ROUTE_LABELS = [...new Set(RESOURCES.flatMap(({ routes }) => routes.map(({ label }) => label)))];
