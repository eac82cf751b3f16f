/** A service with a view and a mock coordinator, which the tests of floors share. */
import { beforeEach, expect, onTestFinished, vi } from 'vitest';
import { EpochGuard } from '../../../../src/server/catalog/epochs.js';
import { openSqlite } from '../../../../src/server/catalog/db/sqlite.js';
import { SqlGroupStarts } from '../../../../src/server/catalog/groups/group-starts.js';
import { noteDigest } from '../../../../src/server/catalog/groups/start-note.js';
import { WALL_CLOCK } from '../../../../src/core/clock.js';
import { Refusal } from '../../../../src/core/error-codes.js';
import { serviceWith } from '../../../support/http-service.js';
import { type Base, Stage, only, type StageOptions } from '../view-logs/stage.js';
import { Coordinator } from './coordinator.js';
import { Program, type Who } from './program.js';

export let stage: Stage;
export let coordinator: Coordinator;
export let base: Base;
export let view: string;

/** Each test gets a view of two partitions, with ten rejected records in the first. */
export function useStage(options: StageOptions): void {
  const own = new Stage(options);
  beforeEach(async () => {
    stage = own;
    coordinator = new Coordinator(stage.broker);
    base = stage.base(2);
    base.write('..........');
    view = await base.view('a');
  });
}

export const run = (who: Who = {}, topic = view) => new Program(stage.service.kafkaAddress!, coordinator, topic, who);
export const commitOf = (partition = 0, topic = view, group = 'g') =>
  coordinator.commits.get(`${group} ${topic} ${partition}`);
export const floor = (offset: number, start = 0) => ({ offset: BigInt(start), metadata: `winnow:${offset}@${start}` });

/** Gives the group a filter on the base. */
export const filterGroup = (group = 'g') =>
  stage.winnow
    .stream('kafka')
    .topic(base.name)
    .consumerGroup(group)
    .create({ filter: only('a') });

/** The catalog's note on the first partition, from which the status takes its warnings. */
export async function noteOf(group = 'g') {
  const database = openSqlite(stage.env.WINNOW_CATALOG_FILE);
  onTestFinished(() => database.close());
  return (await new SqlGroupStarts(database, () => 0).ofGroup(noteDigest('kafka', group), view))[0];
}

export const lost = (reason: string) => stage.metric('place_lost_total', { reason });
export const plain = (user: string): Who => ({ login: ['PLAIN', `\0${user}\0secret`] });
export const bearer = (token: string): Who => ({ login: ['OAUTHBEARER', `n,,\x01auth=Bearer ${token}\x01\x01`] });
export const jwt = (claims: object) => bearer(`e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.c2ln`);

export const iam = (key: string, time = 1) =>
  bearer(
    Buffer.from(`https://kafka.example/?X-Amz-Date=${time}&X-Amz-Credential=${key}%2F${time}%2Feu`).toString(
      'base64url',
    ),
  );

/** A `latest` group starts at 10 and stops. The log then grows to 15. */
export async function startAndStop(who: Who = {}, topic = view): Promise<void> {
  expect(await (await run(who, topic).join()).resetToLatest()).toBe(10);
  base.write('..a..');
}

export function skipTime(ms: number): void {
  const atMs = WALL_CLOCK.unixMs() + ms;
  const spy = vi.spyOn(WALL_CLOCK, 'unixMs').mockImplementation(() => atMs);
  onTestFinished(() => spy.mockRestore());
  stage.skipTime(ms);
}

/** Returns what ends the outage. */
export function breakCatalog(): () => void {
  const down = () => Promise.reject(new Refusal({ code: 'catalog_unavailable', detail: 'It is down.' }));
  const spies = (['run', 'position'] as const).map((name) => vi.spyOn(EpochGuard.prototype, name));
  for (const spy of spies) spy.mockImplementation(down);
  const mend = () => spies.forEach((spy) => spy.mockRestore());
  onTestFinished(mend);
  return mend;
}

/** Like {@link breakCatalog}, but reads go on. */
export function breakWrites(): () => void {
  const { run: real } = EpochGuard.prototype;
  const spy = vi.spyOn(EpochGuard.prototype, 'run').mockImplementation(function (kind, work) {
    if (kind === 'read') return real.call(this, kind, work);
    return Promise.reject(new Refusal({ code: 'catalog_unavailable', detail: 'Its disk is full.' }));
  });
  onTestFinished(() => spy.mockRestore());
  return () => spy.mockRestore();
}

export async function secondReplica() {
  const service = await serviceWith(stage.env);
  onTestFinished(() => service.close());
  return service.kafkaAddress!;
}
