/** Runs the programs in examples/ against a whole service. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { routeAlerts } from '../../examples/alert-routing.js';
import { backfill, type Index } from '../../examples/backfill.js';
import { followModes } from '../../examples/change-feed.js';
import { compareFilters } from '../../examples/compare-groups.js';
import { readUntilIdle } from '../../examples/until-idle.js';
import { cel, laser, Winnow } from '../../src/client/client.js';
import { FLEET, type FleetService, fleetService } from '../support/client/fleet-service.js';

let fleet: FleetService;
let winnow: Winnow;

beforeAll(async () => {
  // Without the payload that is no JSON: it would stop a filter on payloads, as it should.
  fleet = await fleetService(
    FLEET.map((record) => ({ ...record, payload: record.payload.replace(/^\{"not".*/, '{}') })),
  );
  winnow = new Winnow({ address: fleet.service.address });
});
afterAll(() => fleet.stop());

it('follows changes, also after it was away', async () => {
  const changes: string[] = [];
  const followUntil = async (count: number): Promise<void> => {
    const enough = new AbortController();
    const apply = async ({ satellite, mode }: { satellite: string; mode: string }): Promise<void> => {
      changes.push(`${satellite} ${mode}`);
      if (changes.length === count) enough.abort();
    };
    await followModes(fleet.service.address, apply, enough.signal);
  };
  await followUntil(2);
  await followUntil(3);
  expect(changes).toEqual(['A1 safe', 'B2 nominal', 'A1 nominal']);
});

it('reads until no record comes, and gets each one once over several runs', async () => {
  const group = winnow.stream('fleet').topic('telemetry', { store: 'data' }).consumerGroup('batch');
  await group.create({ filter: cel`has(mode)` });
  const offsets: number[] = [];
  const run = () => readUntilIdle(group.consumer({}), ({ offset }) => void offsets.push(offset), 100);
  // On a busy machine, a run may end before its first record.
  while (offsets.length < 3) await run();
  await run();
  expect(offsets).toEqual([0, 2, 5]);
});

it('routes alerts by their headers', async () => {
  const pages: string[] = [];
  const done = new AbortController();
  const pager = (team: string) => async (alert: { readonly offset: number }) => {
    pages.push(`${team} ${alert.offset}`);
    if (pages.length === 3) done.abort();
  };
  const pagers = new Map(['power', 'orbit'].map((team) => [team, pager(team)]));
  await routeAlerts(winnow, pagers, pager('everybody'), done.signal);
  expect(pages).toEqual(['power 1', 'everybody 3', 'orbit 6']);
});

it('fills an index, and goes on at its checkpoint after an interruption', async () => {
  const written: number[] = [];
  let kept: string | undefined;
  let isFull = true;
  const index: Index = {
    checkpoint: async () => kept,
    write: async (records, checkpoint) => {
      if (isFull && written.length > 0) throw new Error('no room');
      written.push(...records.map(({ offset }) => offset));
      kept = checkpoint;
    },
  };
  await expect(backfill(winnow, index)).rejects.toThrow('no room');
  expect(written).toEqual([0, 2]);
  isFull = false;
  await backfill(winnow, index);
  expect(written).toEqual([0, 2, 5]);
});

it('compares two filters over the same records', async () => {
  const below = (percent: number) => ({
    filter: laser.laserText({ codec: 'json', expr: laser.pred('battery', 'lt', laser.int(percent)) }),
  });
  expect(await compareFilters(winnow, below(10), below(91))).toEqual({ onlyA: [], onlyB: [1, 4] });
});
