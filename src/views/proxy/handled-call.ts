/**
 * A request in flight, with the components that may act on it. `views` handles views, which are filtered versions of a
 * source topic (the "base"). `groups` and `fetches` keep a consumer group from skipping matches (`commits/`).
 */
import type { FetchSide } from './commits/fetch-side.js';
import type { GroupSide } from './commits/group-side.js';
import type { ConnectionAudit } from './connection-audit.js';
import type { ViewCall } from './views/bases.js';
import type { ViewRequests } from './views/view-requests.js';

export interface HandledCall extends ViewCall {
  readonly views: ViewRequests | undefined;
  readonly groups?: GroupSide;
  readonly fetches?: FetchSide;
  readonly audit: ConnectionAudit | undefined;
}
