/**
 * The dependencies of the HTTP server, and the properties that we add to Fastify's requests and routes.
 */
import type { Catalog } from '../catalog/catalog.js';
import type { Config } from '../config/load.js';
import type { Clock, WallClock } from '../core/clock.js';
import type { EngineName } from '../core/engine.js';
import type { ColumnIndex } from '../column-cache/column-index.js';
import type { Metrics } from '../metrics/metrics.js';
import type { RouteLabel } from '../metrics/table.js';
import type { GroupMonitor } from '../run/groups/group-monitor.js';
import type { Runner } from '../run/runner.js';
import type { DialectDetails } from '../wire/capabilities.js';
import type { SchemaList } from '../wire/schema-list.js';
import type { KeyRing } from './auth/key-ring.js';
import type { Log } from './log.js';
import type { Access } from './auth/access.js';
import type { RequestTrace } from './trace.js';

declare module 'fastify' {
  interface FastifyRequest {
    trace: RequestTrace;
  }
  interface FastifyContextConfig {
    /** The route's label in metrics. Defaults to `other`. */
    label?: RouteLabel;
    /** What the route requires of its caller. Defaults to `admin`. */
    access?: Access;
    /** True for operational routes such as `/livez`, which keep answering during shutdown. */
    isOperation?: boolean;
    /** If true, an empty body counts as no body, regardless of its content type. */
    mayLackBody?: boolean;
  }
}

export interface AppOptions {
  readonly config: Config;
  /** The API keys. They can be replaced while the service runs. */
  readonly keys: KeyRing;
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
  readonly log: Log;
  /** Stores saved filters and groups. Without a catalog, their routes answer `unsupported`. */
  readonly catalog?: Catalog;
  /** Present with a catalog. */
  readonly groupMonitor: GroupMonitor | undefined;
  /** A function, because the routes are built before the runner exists (`service.ts` explains why). */
  readonly runner: () => Runner;
  readonly index: () => ColumnIndex;
  /** Answers `/readyz`: true if the workers are up and have run a slice, and the service isn't shutting down. */
  readonly isReady: () => boolean;
}
