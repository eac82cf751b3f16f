/**
 * The catalog against its model (docs/contract/catalog.md §1–4) on both databases: random mutations, retries and acknowledgments by
 * several callers at once; then the same while the process is killed again and again.
 */
import { describe, expect, it } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { findDamage } from '../../../src/server/catalog/check.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { CatalogProcess } from '../../support/catalog/catalog-process.js';
import { CatalogTrial, TIGHT_LIMITS } from '../../support/catalog/catalog-trial.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';

const SEED = fuzzSeed(20261217);
const BATCHES = fuzzScale(150, 20_000);
/** A process costs a tenth of a second, and one that talks to PostgreSQL twice that. */
const KILLS = { SQLite: fuzzScale(230, 5_000), PostgreSQL: fuzzScale(70, 2_000) };

describe.each(testDatabases())(`%s, seed ${SEED}`, FUZZ_SUITE, (name, { create, open }) => {
  const kills = KILLS[name];

  it.each([
    ['with a cache of outcomes', 5],
    ['without one', 0],
  ])('has the outcomes of the model %s', async (_cache, outcomes_cached) => {
    const database = open(create());
    await migrate(database);
    const catalog: Catalog = sqlCatalog(database, { limits: TIGHT_LIMITS, outcomes_cached });
    const random = new Seeded(SEED + outcomes_cached);
    const trial = new CatalogTrial(random, catalog);
    for (let left = BATCHES / 2; left > 0; left--) await trial.batch(1 + random.below(8));
    await trial.compareAll();
    expect(await database.read(findDamage)).toEqual([]);
    await catalog.close();
  });

  it(`has them after each of ${kills} kills`, async () => {
    const mortal = new CatalogProcess({ place: create(), limits: TIGHT_LIMITS });
    const random = new Seeded(SEED);
    const trial = new CatalogTrial(random, mortal.catalog);
    // At least one kill must cut a call short.
    while (mortal.kills < kills || mortal.asksLost === 0) {
      const killed = new Promise<void>((resolve, reject) => {
        setTimeout(() => mortal.kill().then(resolve, reject), random.below(10));
      });
      await trial.batch(1 + random.below(6));
      await killed;
    }
    await trial.compareAll();
    await mortal.close();
  });
});
