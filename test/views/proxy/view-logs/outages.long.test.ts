/**
 * What readers get, and what the whole service says, while its catalog or its login fails
 * (docs/contract/kafka-progress.md).
 */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { EpochGuard } from '../../../../src/server/catalog/epochs.js';
import { Refusal } from '../../../../src/core/error-codes.js';
import { WAIT_STUCK_MS } from '../../../../src/core/limits/status-limits.js';
import { GRACE_START_MS } from '../../../../src/core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { LIST_OFFSETS } from '../../../../src/connectors/kafka/protocol/messages.js';
import { OPERATIONS } from '../../../../src/connectors/kafka/protocol/operations.js';
import { ask, stat } from '../../../support/http-service.js';
import { untilGraceHasLoaded } from '../grace-loaded.js';
import { until } from '../relay/stage.js';
import type { Consumer } from './consumer.js';
import { LOGIN, only, Stage } from './stage.js';

/** Returns what ends the outage. */
function breakCatalog(): () => void {
  const down = () => Promise.reject(new Refusal({ code: 'catalog_unavailable', detail: 'It is down.' }));
  const spies = (['run', 'position'] as const).map((name) => vi.spyOn(EpochGuard.prototype, name));
  for (const spy of spies) spy.mockImplementation(down);
  const mend = () => spies.forEach((spy) => spy.mockRestore());
  onTestFinished(mend);
  return mend;
}

async function endOf(reader: Consumer) {
  const topics = [{ name: reader.place.topic, partitions: [{ index: 0, timeMs: -1n }] }];
  return (await reader.ask(LIST_OFFSETS, 7, { replicaId: -1, topics })).topics[0]!.partitions[0];
}

async function pollLong(stage: Stage, ...readers: Consumer[]): Promise<void> {
  for (let ms = 0; ms <= WAIT_STUCK_MS + 4000; ms += 2000) {
    stage.skipTime(2000);
    await Promise.all(readers.map((reader) => reader.poll()));
  }
}

describe('with catalog.grace', () => {
  const stage = new Stage({ kafka: { private_bases: 'topic*' }, env: () => ({ WINNOW_CATALOG_GRACE: '5m' }) });
  const views = (state: string) => stat(stage.service, 'winnow_views', { state });
  const readiness = async () => {
    const { status, text } = await ask(stage.service, { method: 'GET', path: '/readyz' });
    return { ...JSON.parse(text), http: status };
  };

  it('only an ordinary view serves new readers, and the gauges and readiness follow the outage', async () => {
    const base = stage.base();
    const names = [await base.view('hides', { ...only('a'), hide: ['text'] }), await base.view('own', only('a'), true)];
    const name = await base.view('a');
    // A private view without ACLs counts as broken.
    const acls = [{ principal: `User:${LOGIN}`, host: '*', operation: OPERATIONS.indexOf('All'), permissionType: 3 }];
    stage.broker.aclReply = { resources: [base.name, names[1]!].map((one) => ({ name: one, patternType: 3, acls })) };
    await untilGraceHasLoaded();
    expect([await views('ok'), await readiness()]).toEqual([3, { http: 200, status: 'ok' }]);

    const mend = breakCatalog();
    base.write('aba');
    const [ordinary, ...guarded] = await Promise.all([name, ...names].map((view) => stage.open({ [view]: 0 })));
    expect(await endOf(ordinary!)).toMatchObject({ error: 0, offset: 3 });
    // A connection's first Fetch waits for a while during the grace period.
    await pollLong(stage, ordinary!, ...guarded);
    stage.skipTime(GRACE_START_MS);
    expect(await ordinary!.read(2)).toEqual([0, 2]);
    await pollLong(stage, ordinary!, ...guarded);
    for (const reader of guarded) {
      expect(reader.got).toEqual([]);
      expect(await endOf(reader)).toMatchObject({ error: KAFKA_ERRORS.leaderNotAvailable });
    }
    expect([await views('ok'), await views('unmeasured'), await views('stuck')]).toEqual([0, 1, 2]);
    expect(await stat(stage.service, 'winnow_catalog_up')).toBe(0);
    expect(await stat(stage.service, 'winnow_catalog_grace_left_seconds')).toBeLessThan(290);
    expect(await readiness()).toMatchObject({ http: 200, warning: expect.stringContaining('Ordinary views go on') });

    stage.skipTime(300_000);
    base.write('a');
    await pollLong(stage, ordinary!);
    expect(ordinary!.got).toEqual([0, 2]);
    expect(await stat(stage.service, 'winnow_view_waiting_offset', { view: name })).toBe(3);
    expect(await readiness()).toMatchObject({ http: 503, detail: expect.stringContaining('catalog.grace') });

    mend();
    stage.skipTime(2000);
    expect(await ordinary!.read(3)).toEqual([0, 2, 3]);
    for (const reader of guarded) expect(await reader.read(3)).toEqual([0, 2, 3]);
    expect(await readiness()).toEqual({ http: 200, status: 'ok' });
    await until(async () => expect(await views('ok')).toBe(3));
  });
});

describe('a view whose base is fetched once', () => {
  const stage = new Stage({ kafka: { private_bases: 'topic*' } });

  /** The reader stays at the end while `fail` is in force, and then the base gets a record. */
  async function expectStall(fail: (base: ReturnType<Stage['base']>) => void) {
    const base = stage.base();
    const view = await base.view('a', only('a'), true);
    const reader = await stage.open({ [view]: 0 });
    await reader.poll();
    fail(base);
    await pollLong(stage, reader);
    expect((await stage.winnow.view(view).status()).stuck).toBe(false);
    base.write('a');
    await until(async () => {
      await pollLong(stage, reader);
      const status = await stage.winnow.view(view).status();
      expect(status).toMatchObject({ stuck: true, last_fault: { offset: 0, reason: 'stalled' } });
    });
  }

  it("is stuck once there are records that its login can't fetch", async () => {
    await expectStall((base) => {
      stage.broker.unreadable.add(`${LOGIN} ${base.name}`);
      stage.broker.wake(true);
    });
    expect(stage.service.lines).toContainEqual(
      expect.objectContaining({ reason: 'stalled', detail: expect.stringContaining('lacked Read') }),
    );
  });

  it('is stuck once there are records of which its loop never hears', async () => {
    await expectStall((base) => {
      base.hangLoop();
      stage.broker.wake(true);
    });
  });
});
