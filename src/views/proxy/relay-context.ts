/** What all of the proxy's connections share. */
import type { Audit } from '../../server/audit/audit.js';
import type { LoginTable } from '../../config/logins-file.js';
import type { Arrivals } from './arrivals.js';
import type { GroupKeeper } from './commits/group-keeper.js';
import type { FetchHandler } from './exchange.js';
import type { RecentLoad } from './load/recent-load.js';
import type { MessageMemory } from './message-memory.js';
import type { RateLimiter } from './rate-limiter.js';
import type { Readers } from './readers.js';
import type { ClusterView } from './replies.js';
import type { RightsGuard } from './rights-guard.js';
import type { TopicIds } from './topic-ids.js';
import type { UpstreamContext } from './upstream.js';
import type { UserConnections } from './user-connections.js';
import type { FindsLostViews } from './views/lost-views.js';
import type { PrivateBases } from './views/private-bases.js';
import type { ViewRequests } from './views/view-requests.js';

export interface RelayContext extends UpstreamContext {
  /** Three separate pools, because a connection holds memory of one while it waits for memory of the next. */
  readonly requests: MessageMemory;
  readonly replies: MessageMemory;
  readonly filtered: MessageMemory;
  readonly readers: Readers;
  readonly guard: RightsGuard;
  readonly users: UserConnections;
  readonly load: RecentLoad;
  readonly audit: Pick<Audit, 'note'> | undefined;
  readonly rateLimiter: RateLimiter;
  readonly arrivals: Arrivals;
  readonly cluster: ClusterView;
  readonly topicIds: TopicIds;
  readonly views: ViewRequests | undefined;
  readonly keeper: GroupKeeper | undefined;
  readonly lostViews: FindsLostViews;
  readonly privateBases: PrivateBases;
  readonly handleFetch: FetchHandler;
  /** What `kafka.logins_file` says now, if it is set. */
  logins(): LoginTable | undefined;
  hasOneBroker(): boolean;
  onSaslRefused(fields: object): void;
  /** The broker has refused a client's login with AWS_MSK_IAM. */
  onMskIamRefused(fields: object): void;
  onUnreachable(): void;
  onViewTrouble(reason: string, fields: object): void;
  onFault(fault: unknown, address: string, clientId: string | undefined): void;
}
