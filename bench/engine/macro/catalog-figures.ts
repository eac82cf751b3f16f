/**
 * What the catalog costs, on each store, in this process: finding out what a group runs, changing something, storing an
 * offset. Both stores sync to the disk that holds the temporary folder before they answer.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Acknowledgment, Catalog, GroupKey, GroupObject, Mutation } from '../../../src/server/catalog/catalog.js';
import { type CatalogPlace, openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { Policies } from '../../../src/server/run/groups/policies.js';
import type { ScanQuery } from '../../../src/engine/scan/plan/query.js';
import { findPostgres } from '../../../test/support/installed.js';
import { startPostgres } from '../../../test/support/catalog/postgres.js';
import { type Figure, figure } from '../figures.js';
import { spreadOf } from '../../support/harness.js';

/** What `--only` finds them by. */
export const CATALOG_FIGURES = 'catalog figures';

/** Callers at work, each with one question at a time; the catalog applies no more changes at once. */
const CALLERS = 32;
const SOURCE = { stream: 'bench', topic: 'orbit' };

/** `scale` 1 is the real size. PostgreSQL is measured where its programs are; else its figures are named as left out. */
export async function catalogFigures(
  scale: number,
  rounds: number,
): Promise<{ readonly figures: readonly Figure[]; readonly leftOut: readonly string[] }> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-bench-catalog-'));
  try {
    const figures = await figuresOf('SQLite', { file: join(folder, 'catalog.db'), url: '' }, scale, rounds);
    if (findPostgres() === undefined) {
      const names = figures.map(({ name }) => name.replace('SQLite', 'PostgreSQL'));
      return { figures, leftOut: names.map((name) => `${name} (PostgreSQL is not installed)`) };
    }
    const server = await startPostgres({ syncs: true });
    try {
      const place = { file: '', url: server.createDatabase() };
      return { figures: [...figures, ...(await figuresOf('PostgreSQL', place, scale, rounds))], leftOut: [] };
    } finally {
      await server.stop();
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function figuresOf(store: string, place: CatalogPlace, scale: number, rounds: number): Promise<Figure[]> {
  const catalog = (await openCatalog({ ...DEFAULT_SETTINGS, ...place }))!;
  try {
    const changes = new Changes(catalog);
    const groups = await changes.bindGroups(Math.max(CALLERS, Math.round(1000 * scale)));
    const times = Math.max(CALLERS, Math.round(2000 * scale));
    const resolved = async (age_max: number): Promise<number[]> => {
      const policies = policiesOf(catalog, age_max);
      const resolve = async (index: number): Promise<void> => {
        await policies.resolve(readOf(groups[index % groups.length]!));
      };
      // The first pass over the groups fills the cache, if there is one.
      for (let index = 0; index < groups.length; index++) await resolve(index);
      return rates(rounds, times, 1, resolve);
    };
    const microseconds = (perSecond: number[]) => spreadOf(perSecond.map((rate) => 1e6 / rate));
    const kept = microseconds(await resolved(600_000));
    const lookedUp = microseconds(await resolved(0));
    // Last, because it may leave groups paused.
    const changed = await rates(rounds, times, CALLERS, (index) => changes.pauseOrResume(groups[index % CALLERS]!));
    const stored = await rates(rounds, times, CALLERS, async (index, round) => {
      await catalog.acknowledge(ackOf(groups[index % CALLERS]!, round * times + index), () => undefined);
    });
    const say = (name: string): string => `${store}, ${groups.length.toLocaleString('en')} bound groups: ${name}`;
    return [
      figure(say('policy of a group, kept and confirmed'), 'catalog', 'µs', kept),
      figure(say('policy of a group, looked up'), 'catalog', 'µs', lookedUp),
      figure(say(`changes in a second, ${CALLERS} at once`), 'catalog', 'changes', spreadOf(changed)),
      figure(say(`acknowledgments in a second, ${CALLERS} at once`), 'catalog', 'offsets', spreadOf(stored)),
    ];
  } finally {
    await catalog.close();
  }
}

/** How often a second `run` is done, in each round: `times` times by `callers` that each wait for the last. */
async function rates(
  rounds: number,
  times: number,
  callers: number,
  run: (index: number, round: number) => Promise<void>,
): Promise<number[]> {
  const found: number[] = [];
  for (let round = 0; round < rounds; round++) {
    let next = 0;
    const call = async (): Promise<void> => {
      while (next < times) await run(next++, round);
    };
    const from = performance.now();
    await Promise.all(Array.from({ length: callers }, call));
    found.push((1000 * times) / (performance.now() - from));
  }
  return found;
}

/** Changes by callers of their own, because one caller may have few at once. */
class Changes {
  private readonly catalog: Catalog;
  private operations = 0;
  private readonly paused = new Set<GroupObject>();

  constructor(catalog: Catalog) {
    this.catalog = catalog;
  }

  /** So many groups, each with a filter of its own. */
  async bindGroups(count: number): Promise<GroupObject[]> {
    const groups: GroupObject[] = [];
    await rates(1, count, CALLERS, async (index) => {
      const group: GroupKey = { ...SOURCE, group: `group-${index}` };
      await this.apply({ kind: 'create_group', group, source_generation: '' });
      const digest = index.toString(16).padStart(64, '0');
      const filter_text = `{"v":1,"evaluator_version":1,"expr":{"present":"f${index}"},"codec":"json"}`;
      const definition = { dialect: 'laser', filter_text, digest, options: '{}', beside: {} };
      groups[index] = (await this.apply({ kind: 'configure_group', group, use: { definition } })) as GroupObject;
    });
    return groups;
  }

  async pauseOrResume(group: GroupObject): Promise<void> {
    const { filter_id, revision } = group.binding!;
    const enabled = this.paused.delete(group);
    if (!enabled) this.paused.add(group);
    await this.apply({ kind: 'set_revision_enabled', filter_id, revision, enabled });
  }

  private async apply(mutation: Mutation): Promise<unknown> {
    const id = ++this.operations;
    const operation = { operation_id: String(id), caller: `caller-${id % CALLERS}`, mutation };
    const outcome = await this.catalog.apply(operation, () => undefined);
    if (outcome.status === 'rejected') throw new Error(`${mutation.kind}: ${outcome.problem.detail}`);
    return outcome.result;
  }
}

function policiesOf(catalog: Catalog, age_max: number): Policies {
  return new Policies({
    catalog,
    clock: { nowMs: () => performance.now() },
    metrics: { recordCatalogRead: () => undefined, recordPolicy: () => undefined },
    cache: { cached: 1024, age_max, unbound_age_max: 0 },
    onFault(fault) {
      throw fault;
    },
  });
}

function readOf({ group }: GroupKey): ScanQuery {
  return { place: { source: SOURCE, partition_id: 0, store: 'data' }, filters: [{ group }] };
}

function ackOf(group: GroupObject, offset: number): Acknowledgment {
  return {
    group,
    partition_id: 0,
    offset,
    generation: group.identity.source_generation,
    group_id: group.identity.group_id,
    policy_generation: group.policy_generation,
    mode: 'filtered',
    digest: group.binding!.digest,
  };
}
