/** A service with a view and a mock coordinator, which the tests of Winnow's commits share. */
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, vi } from 'vitest';
import { EpochGuard } from '../../../../src/server/catalog/epochs.js';
import type { Sql } from '../../../../src/server/catalog/db/database.js';
import { openSqlite } from '../../../../src/server/catalog/db/sqlite.js';
import type { StartNote } from '../../../../src/server/catalog/groups/start-note.js';
import { WALL_CLOCK } from '../../../../src/core/clock.js';
import { Refusal } from '../../../../src/core/error-codes.js';
import { RENEW_MS_MAX } from '../../../../src/core/limits/start-limits.js';
import { winnow } from '../../../support/command.js';
import { ask, serviceWith } from '../../../support/http-service.js';
import { until } from '../relay/stage.js';
import { type Base, Stage, only, type StageOptions } from '../view-logs/stage.js';
import { Coordinator } from './coordinator.js';
import { LATEST, Program, type Who } from './program.js';

export const PROTOCOLS = ['classic', 'consumer', 'streams', 'assign'] as const;

export let stage: Stage;
export let coordinator: Coordinator;
export let base: Base;
export let view: string;
/** Each commit that the coordinator has stored, as `OFFSET by CLIENT_ID`. */
export let written: string[];

let skippedMs = 0;
let frozenAtMs: number | undefined;

/** Each test gets a view of two partitions, with ten rejected records in the first. */
export function useStage(options: StageOptions = {}): void {
  const own = new Stage(options);
  // oxlint-disable-next-line typescript/unbound-method
  const { unixMs } = WALL_CLOCK;
  beforeAll(() => void (WALL_CLOCK.unixMs = () => frozenAtMs ?? unixMs() + skippedMs));
  afterAll(() => void (WALL_CLOCK.unixMs = unixMs));
  beforeEach(async () => {
    stage = own;
    stage.broker.beforeAnswer = () => undefined;
    stage.broker.findsTimes = true;
    coordinator = new Coordinator(stage.broker);
    base = stage.base(2);
    base.write('..........');
    view = await base.view('a');
    const [commits, { name }] = [(written = []), base];
    coordinator.beforeCommit = (key, { offset }, { clientId }) => {
      if (key.includes(` ${name}`)) commits.push(`${offset} by ${clientId}`);
    };
  });
}

export const run = (who: Who = {}, topic = view) => new Program(stage.service.kafkaAddress!, coordinator, topic, who);
export const commitOf = (partition = 0, topic = view, group = 'g') =>
  coordinator.commits.get(`${group} ${topic} ${partition}`);
export const at = (offset: number, metadata = '') => ({ offset: BigInt(offset), metadata });
export const store = (commit: ReturnType<typeof at>, topic = view, group = 'g') =>
  void coordinator.commits.set(`${group} ${topic} 0`, commit);

/** Gives the group a filter on the base. */
export const filterGroup = (group = 'g') =>
  stage.winnow
    .stream('kafka')
    .topic(base.name)
    .consumerGroup(group)
    .create({ filter: only('a') });

export async function inCatalog<Result>(kind: 'read' | 'write', work: (sql: Sql) => Promise<Result>): Promise<Result> {
  const database = openSqlite(stage.env.WINNOW_CATALOG_FILE);
  return database[kind](work).finally(() => database.close());
}

export async function notes(topic = view): Promise<StartNote[]> {
  const select = 'SELECT note FROM group_starts WHERE topic = ? AND note IS NOT NULL';
  return (await inCatalog('read', (sql) => sql.rows(select, topic))).map(({ note }) => JSON.parse(String(note)));
}

export async function missingAcls(topic = view): Promise<object[]> {
  const { text } = await ask(stage.service, { method: 'GET', path: '/v1/kafka' });
  return JSON.parse(text).missing_acls.filter((one) => one.topic === topic);
}

/** Returns what `winnow kafka check` prints as JSON. */
export async function checkKafka(): Promise<string> {
  return (await winnow(['kafka', 'check', '--json', '--address', stage.service.address])).out;
}

/** Closes the connection to the coordinator, and waits until the catalog knows that. */
export async function closeCoordinator(program: Program, group = 'g'): Promise<void> {
  await program.disconnect('coordinator');
  await until(async () => expect((await notes()).filter((one) => one.group === group && one.connection)).toEqual([]));
}

export async function stop(program: Program, group = 'g'): Promise<void> {
  await program.disconnect('leader');
  await closeCoordinator(program, group);
}

export const plain = (user: string): Who => ({ login: ['PLAIN', `\0${user}\0secret`] });
export const bearer = (token: string): Who => ({ login: ['OAUTHBEARER', `n,,\x01auth=Bearer ${token}\x01\x01`] });
export const jwt = (claims: object) => bearer(`e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.c2ln`);

export const iam = (key: string, time = 1) =>
  bearer(
    Buffer.from(`https://kafka.example/?X-Amz-Date=${time}&X-Amz-Credential=${key}%2F${time}%2Feu`).toString(
      'base64url',
    ),
  );

/** A group starts at 10 and stops. The log then grows to 15, with a match at 12. */
export async function startAndStop(who: Who = {}, topic = view, policy = LATEST): Promise<void> {
  const program = run(who, topic);
  expect(await program.start(policy)).toBe(10);
  await stop(program, who.group);
  base.write('..a..');
}

/** Starts the group again, and returns the offsets of the records that it gets. */
export async function restart(who: Who = {}, topic = view, policy = LATEST): Promise<number[] | string> {
  const program = run(who, topic);
  return program.read(await program.seek(policy), base.log().end);
}

export function skipTime(ms: number): void {
  skippedMs += ms;
  stage.skipTime(ms);
}

/** Stops the catalog's clock. Returns what lets it run again. */
export function freezeTime(): () => void {
  frozenAtMs = WALL_CLOCK.unixMs();
  const thaw = () => void (frozenAtMs = undefined);
  onTestFinished(thaw);
  return thaw;
}

/** Lets a second pass between the checks, so that a wait of several seconds ends soon. */
export async function hurried<Result>(waited: Promise<Result>): Promise<Result> {
  const timer = setInterval(() => skipTime(1000), 20);
  return waited.finally(() => clearInterval(timer));
}

/** The program fetches at `offset` once for each period in which Winnow checks a commit. */
export async function idle(program: Program, periods: number, offset = 10): Promise<void> {
  for (let period = 0; period < periods; period++) {
    skipTime(RENEW_MS_MAX);
    await program.fetch(offset);
  }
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

/** Starts another replica for the tests of the enclosing `describe`. Call it after {@link useStage}. */
export function useSecondReplica(): () => string {
  let service: Awaited<ReturnType<typeof serviceWith>> | undefined;
  beforeEach(async () => void (service ??= await serviceWith(stage.env)));
  afterAll(() => service?.close());
  return () => service!.kafkaAddress!;
}
