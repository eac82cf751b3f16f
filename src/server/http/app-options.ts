/**
 * The dependencies of the HTTP server, and the properties that we add to Fastify's requests and routes.
 */
import type { Audit } from '../audit/audit.js';
import type { Catalog, GroupKey } from '../catalog/catalog.js';
import type { StoredView } from '../catalog/views/view.js';
import type { KafkaTopics } from '../catalog/views/views.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { Config } from '../../config/load.js';
import type { Clock, WallClock } from '../../core/clock.js';
import type { EngineName } from '../../core/engine.js';
import type { ColumnIndex } from '../column-cache/column-index.js';
import type { Cluster } from '../../connectors/kafka/client/cluster.js';
import type { Metrics } from '../metrics/metrics.js';
import type { Balanced } from '../../core/balancer-check.js';
import type { CatalogGrace } from '../run/groups/catalog-grace.js';
import type { KafkaLag } from '../status/group-lag.js';
import type { GroupMonitor } from '../status/group-monitor.js';
import type { RemoteView } from '../run/logs/logs.js';
import type { Runner } from '../run/runner.js';
import type { DialectDetails } from '../../api/capabilities.js';
import type { DriftMembers } from '../../api/group-status.js';
import type { SchemaList } from '../../api/schema-list.js';
import type { IdentityProvider } from './auth/identity-provider.js';
import type { KeyRing } from './auth/key-ring.js';
import type { Logger } from './log.js';
import type { Access } from './auth/access.js';
import type { TlsPort } from './tls-port.js';
import type { RequestTrace } from './trace.js';

/** The part of a route's declaration that the hooks of all routes read. */
export interface RouteConfig {
  /** The value of `route` in metrics and logs. Routes may share one. */
  readonly label: string;
  readonly access: Access;
  /** If true, the route also accepts a single sign-on token whose groups grant no rights. */
  readonly needsNoRights?: true;
  /** If true, an empty body counts as `{}`, whatever its content type. */
  readonly mayLackBody?: true;
  /** If true, the route keeps answering during shutdown. */
  readonly isOperation?: true;
  /** If true, machines ask every few seconds, so requests are logged at debug level. */
  readonly isPolled?: true;
}

declare module 'fastify' {
  interface FastifyInstance {
    /** Present with single sign-on. */
    identityProvider: IdentityProvider | undefined;
  }
  interface FastifyRequest {
    trace: RequestTrace;
  }
  interface FastifyContextConfig {
    /** Without it, a route needs the scope `admin` and has the label `other`. */
    route?: RouteConfig;
  }
}

/** What the scan service calls on the Kafka proxy. `views/kafka-service.ts` adds the members that only views use. */
export interface KafkaSide {
  readonly settings: KafkaProxySettings;
  /** The broker behind the proxy, with Winnow's own login. */
  readonly cluster: Cluster;
  /** Returns the `HOST:PORT` that the proxy advertises to clients. */
  address(): string;
  topics(): Promise<KafkaTopics>;
  /** The latest answer of `topics`, which may be out of date. */
  lastTopics(): KafkaTopics | undefined;
  /** Present with `catalog.grace`. */
  readonly grace: CatalogGrace | undefined;
  /** True if `kafka.private_bases` lists the topic. */
  isPrivateBase(topic: string): boolean;
  /** Returns the object that reads Kafka's commits and log ends for one lag measurement. */
  createLag(disconnected: AbortSignal): KafkaLag;
  /** Reloads the stored schema drifts from the catalog. */
  refreshDrifts(): Promise<unknown>;
  /** Returns the drift of a group or view. Without `hasDetails`, the result names no field, offset or time. */
  describeDrift(key: GroupKey, user: Pick<StoredView, 'topic' | 'binding'>, hasDetails: boolean): DriftMembers;
  /** Returns a view as a log, for one request. Throws `conflict` if it is paused or deleted. */
  openView(view: StoredView, reader: ViewReader): Promise<RemoteView>;
}

/** The functions of `app/group-gauges.ts` that routes call to refresh the gauges of groups. */
export interface GaugeRounds {
  refresh(): Promise<void>;
  refreshMatchLags(isLaterPage: boolean): Promise<void>;
}

export interface ViewReader {
  readonly shard: string;
  readonly mayReadBase: boolean;
}

export interface AppOptions {
  readonly config: Config;
  /** Present with `http.tls_cert`. */
  readonly tls: TlsPort | undefined;
  /** The API keys and the rights of groups. They can be replaced while the service runs. */
  readonly keys: KeyRing;
  /** Absent if it is turned off. */
  readonly audit: Audit | undefined;
  readonly version: string;
  /** The engine that the workers use to read records. */
  readonly engine: EngineName;
  /** The filter languages, the default first. */
  readonly dialects: readonly DialectDetails[];
  /** The reply of `GET /v1/schemas`. */
  readonly schemas: SchemaList;
  readonly metrics: Metrics;
  readonly clock: Clock;
  readonly wallClock: WallClock;
  readonly log: Logger;
  /** Stores saved filters and groups. Without a catalog, their routes answer `unsupported`. */
  readonly catalog?: Catalog;
  /** Present with a catalog. */
  readonly groupMonitor: GroupMonitor | undefined;
  /** Present with a catalog. Queries the catalog, and takes 2 s at most. */
  readonly isCatalogUp?: (() => Promise<boolean>) | undefined;
  /** Present with a Kafka proxy. */
  readonly kafka: KafkaSide | undefined;
  /** A function, because the routes are built before the runner exists (`service.ts` explains why). */
  readonly runner: () => Runner;
  readonly index: () => ColumnIndex;
  /** Answers `/readyz`: returns why the service isn't ready, or undefined if it is. */
  readonly whyNotReady: () => Promise<string | undefined>;
  /** True once `http.drain_time` has begun. */
  readonly isDraining: () => boolean;
  /** Returns the proxy's side of HAProxy's health checks. Undefined while no Kafka proxy is open. */
  readonly handover?: () => Balanced | undefined;
}
