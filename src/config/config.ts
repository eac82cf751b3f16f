/** The service's settings, after `load.ts` has read and checked them. */
import type { EngineChoice } from '../core/engine.js';
import type { StoreRoot } from '../core/store-root.js';
import type { BrokerSettings } from './broker-url.js';
import { JWT_ALGORITHMS, LOG_LEVELS } from './keys.js';
import type { ApiKey, GrantPattern } from './grant.js';
import type { ListenerSettings } from './listener-settings.js';
import type { RegistrySettings } from './registry-url.js';

/** The effective configuration: bytes and milliseconds as numbers, deeply frozen. See `config/default.toml`. */
export interface Config {
  readonly http: {
    readonly host: string;
    readonly port: number;
    readonly jsonBodyBytesMax: number;
    readonly msgpackBodyBytesMax: number;
    readonly headersBytesMax: number;
    readonly headersTimeoutMs: number;
    readonly requestTimeoutMs: number;
    readonly idleTimeoutMs: number;
    readonly replyTimeoutMs: number;
    readonly connectionsMax: number;
  };
  /** `workers` 0: one per processor, decided when the service starts. */
  readonly pool: { readonly workers: number; readonly engine: EngineChoice };
  readonly admission: {
    readonly scansPerShard: number;
    readonly scansTotal: number;
    readonly queuePerShard: number;
    readonly inlineBytesMax: number;
    /** 0 turns load shedding off. */
    readonly loopDelayMsMax: number;
  };
  readonly slice: {
    readonly recordsMax: number;
    readonly bytesMax: number;
    readonly timeMaxMs: number;
    readonly killAfterMs: number;
    /** Most bytes that a compressed batch may unpack to. */
    readonly batchBytesMax: number;
  };
  /** The caps on a request's budgets, named as in the request. */
  readonly limits: {
    readonly count: number;
    readonly max_reply_bytes: number;
    readonly max_examined: number;
    readonly max_examined_bytes: number;
    readonly deadline_ms: number;
    readonly pages: number;
    readonly progress_ms: number;
  };
  /** The largest payload that filters read. */
  readonly payloadBytesMax: number;
  /** The first key signs and all keys verify. If there are none, the service generates one and logs a warning. */
  readonly continuation: { readonly keys: readonly Uint8Array[] };
  readonly stores: Readonly<Record<string, StoreRoot>>;
  readonly brokers: Readonly<Record<string, BrokerSettings>>;
  /** Absent if the Kafka listener is off. */
  readonly kafka?: ListenerSettings;
  /** Blocks of columns are kept in `folder`, or in memory if that is empty. */
  readonly columns: {
    readonly isEnabled: boolean;
    readonly memoryBytesMax: number;
    readonly folder: string;
    readonly folderBytesMax: number;
    /** `STREAM/TOPIC` patterns. */
    readonly forbidden: readonly GrantPattern[];
  };
  /** The folder of the schema registry, or empty for none. */
  readonly schemas: { readonly folder: string; readonly registry?: RegistrySettings };
  /**
   * The catalog is in a SQLite `file` or at a PostgreSQL `url`. If both are empty, there is no catalog. A limit of 0
   * means unlimited.
   */
  readonly catalog: {
    readonly file: string;
    readonly url: string;
    readonly limits: {
      readonly definitions: number;
      readonly tombstones: number;
      readonly revisions_per_filter: number;
      readonly group_identities: number;
      readonly revision_bytes: number;
    };
    readonly outcomes_cached: number;
  };
  /** The cache for catalog lookups of groups and revisions. */
  readonly policies: { readonly entriesMax: number; readonly ageMaxMs: number; readonly unboundAgeMaxMs: number };
  /** Authentication is off if neither keys nor tokens are configured. */
  readonly auth: {
    readonly keys: readonly ApiKey[];
    readonly jwt?: {
      readonly algorithm: (typeof JWT_ALGORITHMS)[number];
      /** A secret, a PEM text or a JWK set; the service reads it when it starts. */
      readonly key: string;
      readonly issuer: string;
      readonly audience: string;
      readonly clockToleranceMs: number;
    };
    readonly allowAnonymous: boolean;
  };
  readonly log: { readonly level: (typeof LOG_LEVELS)[number] };
}
