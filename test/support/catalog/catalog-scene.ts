/** Gives a test its own catalog, with shortcuts for changing it and for reading why a change was refused. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type {
  Acknowledgment,
  Catalog,
  Definition,
  FilterObject,
  GroupKey,
  GroupObject,
  Mutation,
  Operation,
  OperationOutcome,
  Revision,
} from '../../../src/server/catalog/catalog.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { type CatalogSettings, DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';
import type { ViewName, StoredView } from '../../../src/server/catalog/views/view.js';
import { type Problem, Refusal } from '../../../src/core/error-codes.js';

export const GROUP: GroupKey = { stream: 'shop', topic: 'orders', group: 'billing' };
export const OTHER: GroupKey = { ...GROUP, group: 'shipping' };

/** Two filters, and the first one under another codec. */
export const PAID = definition('a', 'json');
export const OPEN = definition('b', 'json');
export const PAID_CBOR = definition('a', 'cbor');

function definition(digest: string, codec: string): Definition {
  return {
    dialect: 'laser',
    filter_text: `{"v":1,"expr":{"present":"${digest}"}}`,
    digest: digest.repeat(64),
    options: JSON.stringify([codec, 'stop', 'reject', 'reject', []]),
    beside: { codec },
  };
}

/** What a mutation of a kind changes. */
type ResultOf<M extends Mutation> = M['kind'] extends 'revise' | 'set_revision_enabled'
  ? Revision
  : M['kind'] extends 'register' | 'describe' | 'archive' | 'drop'
    ? FilterObject
    : M extends ViewName
      ? StoredView
      : GroupObject;

export class CatalogScene {
  readonly catalog: Catalog;
  #operations: number;

  constructor(catalog: Catalog, lastOperationId = 0) {
    this.#operations = lastOperationId;
    this.catalog = catalog;
  }

  apply(mutation: Mutation, about: Partial<Operation> = {}): Promise<OperationOutcome> {
    const operation = { operation_id: String(++this.#operations), caller: 'ann', mutation, ...about };
    return this.catalog.apply(operation, () => undefined);
  }

  /** What a mutation changed, which has to be possible. */
  async done<M extends Mutation>(mutation: M): Promise<ResultOf<M>> {
    const outcome = await this.apply(mutation);
    if (outcome.status === 'rejected') throw new Refusal(outcome.problem);
    return outcome.result as ResultOf<M>;
  }

  /** Why a mutation was rejected, which it has to be. */
  async rejected(mutation: Mutation, about?: Partial<Operation>): Promise<Problem> {
    const outcome = await this.apply(mutation, about);
    if (outcome.status === 'applied') throw new Error(`${mutation.kind} was applied`);
    return outcome.problem;
  }

  register(name: string, saved = PAID): Promise<FilterObject> {
    return this.done({ kind: 'register', name, description: '', definition: saved });
  }

  createGroup(group = GROUP, source_generation = 'g1', group_id?: number): Promise<GroupObject> {
    const given = group_id === undefined ? {} : { group_id };
    return this.done({ kind: 'create_group', group, source_generation, ...given });
  }

  /** The page that the group would read now, to be acknowledged. */
  async page(key = GROUP): Promise<Acknowledgment> {
    const { identity, policy_generation, binding } = await this.catalog.group(key);
    return {
      group: key,
      partition_id: 0,
      offset: 10,
      generation: identity.source_generation,
      group_id: identity.group_id,
      policy_generation,
      ...(binding === undefined ? { mode: 'unfiltered' } : { mode: 'filtered', digest: binding.digest }),
    };
  }
}

/** An empty catalog in a folder of its own, which goes when the test is over. */
export async function openScene(settings: Partial<CatalogSettings> = {}): Promise<CatalogScene> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-scene-'));
  const database = openSqlite(join(folder, 'catalog.db'));
  await migrate(database);
  const catalog = sqlCatalog(database, { ...DEFAULT_SETTINGS, ...settings });
  onTestFinished(async () => {
    await catalog.close();
    rmSync(folder, { recursive: true });
  });
  return new CatalogScene(catalog);
}

/** The problem that a call is refused with; anything else that it does fails the test. */
export async function refusalOf(call: Promise<unknown>): Promise<Problem> {
  try {
    await call;
  } catch (thrown) {
    if (thrown instanceof Refusal) return thrown.problem;
    throw thrown;
  }
  throw new Error('nothing was refused');
}
