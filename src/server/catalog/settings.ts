/**
 * The catalog's size limits and cache size (docs/contract/catalog.md §2). The values come from the service's
 * configuration.
 */
import { CATALOG_LIMITS, OUTCOMES_CACHED } from '../../core/limits/catalog-limits.js';

/** 0 means unlimited. Over `tombstones`, the oldest are deleted. The other limits throw `capacity_exhausted`. */
export interface CatalogLimits {
  readonly definitions: number;
  readonly tombstones: number;
  readonly revisions_per_filter: number;
  readonly group_identities: number;
  /** Bytes of saved texts, all revisions together. */
  readonly revision_bytes: number;
}

export interface CatalogSettings {
  readonly limits: CatalogLimits;
  /** Outcomes kept in memory; 0 keeps none. */
  readonly outcomes_cached: number;
  /** Called when this process starts a new epoch, because the database may have lost changes (see epochs.ts). */
  readonly warn?: (message: string) => void;
}

export const DEFAULT_SETTINGS: CatalogSettings = { limits: CATALOG_LIMITS, outcomes_cached: OUTCOMES_CACHED };
