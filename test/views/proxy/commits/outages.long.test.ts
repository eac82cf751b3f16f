/** Who waits, and who goes on, while the catalog can't take note of a group's start. */
import { beforeAll, describe, expect, it, type MockInstance, vi } from 'vitest';
import { CatalogGrace } from '../../../../src/server/run/groups/catalog-grace.js';
import { GRACE_START_MS } from '../../../../src/core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { EARLIEST } from './program.js';
import {
  at,
  base,
  breakCatalog,
  breakWrites,
  commitOf,
  filterGroup,
  freezeTime,
  hurried,
  restart,
  run,
  skipTime,
  startAndStop,
  stop,
  store,
  useStage,
  written,
} from './stage.js';

const FRANZ_GO = { software: 'kgo' };
const ASK_AGAIN = [{ offset: -1n, error: KAFKA_ERRORS.coordinatorLoading }];

describe.each([
  ['without catalog.grace', {}],
  ['with catalog.grace', { WINNOW_CATALOG_GRACE: '5m' }],
])('%s', (_, env) => {
  const hasGrace = 'WINNOW_CATALOG_GRACE' in env;
  let grace: CatalogGrace | undefined;
  let starting: MockInstance;
  beforeAll(() => void (starting = vi.spyOn(CatalogGrace.prototype, 'start')));
  useStage({ env: () => env });
  beforeAll(() => void ([grace] = starting.mock.contexts));

  /** A renewal that is under way may have begun before the last change, so this waits for another. */
  async function renewGrace(): Promise<void> {
    await grace?.renew();
    await grace?.renew();
  }

  /** Resolves once the service has noticed the outage. Returns what ends it. */
  async function takeDown(): Promise<() => Promise<void>> {
    await run({ clientId: 'other' }).fetch(base.log().start);
    await renewGrace();
    const mend = breakCatalog();
    await renewGrace();
    expect(grace?.isServing ?? false).toBe(hasGrace);
    return () => {
      mend();
      return renewGrace();
    };
  }

  describe.each([
    ['is down', takeDown],
    ['takes no writes', async () => breakWrites()],
  ])('while the catalog %s', (_state, fail) => {
    it('a new group must ask again, and gets its commit once the catalog is back', async () => {
      const mend = await fail();
      const program = await run().join();
      expect(await program.committed()).toMatchObject(ASK_AGAIN);
      await mend();
      expect([await program.start(), commitOf()]).toEqual([10, at(10)]);
    });

    it.each(['classic', 'consumer'] as const)('a returning member is told its commit (%s)', async (protocol) => {
      await startAndStop({ protocol });
      const mend = await fail();
      expect(await run({ protocol }).seek()).toBe(10);
      await mend();
    });

    it('a consumer with assign() must ask again, because nothing else would make its note', async () => {
      store(at(10));
      const mend = await fail();
      const program = run({ protocol: 'assign' });
      expect(await program.committed()).toMatchObject(ASK_AGAIN);
      await mend();
      expect([await program.start(), written]).toEqual([10, ['10 by app']]);
    });

    it("a tool gets a group's offsets", async () => {
      store(at(4));
      const mend = await fail();
      expect(await run({ clientId: 'tool' }).listed()).toEqual([[4, '']]);
      await mend();
    });

    it('a group that has just reset to the end gets no record before its commit', async () => {
      const program = run();
      await program.seek();
      const mend = await fail();
      base.write('a');
      expect([await program.poll(10), await program.poll(10), written]).toEqual(['held', 'held', []]);
      await mend();
      expect([await program.fetch(10), commitOf()]).toEqual([[10], at(10)]);
    });
  });

  it('a classic group with a commit reads on while the catalog takes no writes', async () => {
    store(at(4));
    base.write('..a..');
    breakWrites();
    expect(await restart()).toEqual([12]);
  });

  it('a group that got its first commit from Winnow reads on while the catalog takes no writes', async () => {
    await startAndStop();
    breakWrites();
    expect(await restart()).toEqual([12]);
  });

  it('a running consumer with assign() reads on and commits while the catalog takes no writes', async () => {
    const program = run({ protocol: 'assign' });
    await program.start();
    await program.disconnect('coordinator', 'leader');
    breakWrites();
    base.write('..a..');
    expect(await program.read(10, 15)).toEqual([12]);
    await program.commit(13);
    expect(commitOf()).toEqual(at(13));
  });

  if (!hasGrace) return;

  it('a returning group gets its matches while the catalog is down', async () => {
    await startAndStop();
    const mend = await takeDown();
    expect(await hurried(restart())).toEqual([12]);
    await mend();
  });

  it("a group that began at the log's start during the outage is committed there afterwards", async () => {
    const program = run();
    await program.seek(EARLIEST);
    const mend = await takeDown();
    expect(await hurried(program.fetch(0))).toEqual([]);
    await mend();
    await program.fetch(10);
    expect(commitOf()).toEqual(at(0));
  });

  it.each([
    ['restarts', (program) => stop(program).then(() => restart(FRANZ_GO))],
    [
      'reconnects, and then crashes',
      (program) =>
        program
          .disconnect('leader')
          .then(() => program.fetch(15))
          .then(() => restart(FRANZ_GO)),
    ],
  ])('a group whose first Fetch came during the outage misses no match if it %s', async (_how, interrupt) => {
    const program = run(FRANZ_GO);
    await program.seek();
    await program.disconnect('leader');
    const mend = await takeDown();
    expect(await program.poll(10)).toBe('held');
    base.write('..a..');
    expect(await hurried(program.read(10, 15))).toEqual([12]);
    await mend();
    expect(await interrupt(program)).toEqual([12]);
  });

  it("a monitor's questions show no commit, and don't move a new group", async () => {
    const monitor = run({ clientId: 'monitor' });
    await monitor.committed();
    skipTime(GRACE_START_MS);
    expect(await monitor.committed()).toMatchObject([{ offset: -1n }]);
    expect([await run().start(), commitOf()]).toEqual([10, at(10)]);
  });

  it('a group misses no match if the outage begins during its reset after retention', async () => {
    store(at(2));
    base.write('..a..');
    const program = run();
    base.log().start = 10;
    expect(await program.fetch(await program.seek())).toBe(`error ${KAFKA_ERRORS.offsetOutOfRange}`);
    await program.disconnect('leader');
    const mend = await takeDown();
    await program.commit((await program.end()) as number);
    await mend();
    expect(await restart()).toEqual([12]);
  });

  it('a group that asks twice before its first Fetch still starts by its reset policy', async () => {
    freezeTime();
    await run().seek();
    expect([await run().start(), commitOf()]).toEqual([10, at(10)]);
  });

  it('a filtered group on the source topic waits, and then goes on at its commit', async () => {
    await filterGroup();
    await startAndStop({}, base.name);
    const mend = await takeDown();
    const program = run({}, base.name);
    expect([await program.seek(), await program.poll(10)]).toEqual([10, 'held']);
    await mend();
    expect(await program.read(10, 15)).toEqual([12]);
  });
});
