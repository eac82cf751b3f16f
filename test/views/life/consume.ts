/** Lets a group read, and checks what it gets against the model and against the match lag that Winnow showed before. */
import { setTimeout as pause } from 'node:timers/promises';
import type { ViewStatus } from '../../../src/api/views.js';
import { type Habit, type Reading, storedOffsets } from './cluster.js';
import { fateOf, formOf, hasChangedColumn, isDelivered, matches, rewrites } from './definition.js';
import type { Life } from './life.js';
import type { Group } from './model.js';
import { type Delivery, type LogRecord, placeText, type Row } from './records.js';

/** A consumer that has waited this long for a record that nothing holds back has stalled. */
const PATIENCE_MS = 20_000;
const MATCH_LAG_TRIES = 10;

/** Starts the group's consumer, unless it runs. */
export async function start(life: Life, group: Group): Promise<void> {
  const { model, members, cluster } = life;
  if (members.has(group)) return;
  const subscription = life.subscriptionOf(group);
  if (group.policy === 'latest') {
    if (group.side === 'base') await excuseLatest(life, group);
    for (const [partition, end] of model.ends.entries()) {
      if (group.owedFrom[partition] !== undefined) continue;
      group.owedFrom[partition] = end;
      if (group.side === 'view' && model.hasOpenTransaction(partition))
        life.note('a latest group starts during a transaction');
    }
  }
  group.hasStarted = true;
  group.knowsView ||= group.side === 'view';
  members.set(group, await cluster.join(subscription));
  life.diary.push(`${group.policy} joins on the ${group.side}`);
}

/** On the base, Kafka lets a `latest` group without a valid commit jump to the end. */
async function excuseLatest(life: Life, group: Group): Promise<void> {
  for (const [partition, offset = -1] of (await storedOffsets(life.cluster, life.subscriptionOf(group))).entries())
    if (offset < life.model.logStarts[partition]!) group.owedFrom[partition] = undefined;
}

/** True unless a real consumer would wait for good. */
export function canConsume({ cluster, model }: Life, group: Group): boolean {
  return cluster.isMock || group.side === 'base' || !model.isPaused;
}

/** Reads as far as the group can get, and returns the records that it has got. */
export async function consume(life: Life, group: Group, habit: Habit): Promise<LogRecord[]> {
  const { model, members } = life;
  const isOnView = group.side === 'view';
  const announced = isOnView && !members.has(group) && !model.isPaused ? await matchLagOf(life, group) : undefined;
  // A running `latest` consumer jumps to the base's end if retention has passed it.
  const isOvertaken = group.owedFrom.some((from = 0, partition) => from < (model.logStarts[partition] ?? 0));
  if (!isOnView && isOvertaken) await life.stop(group);
  await start(life, group);
  const endsAtMs = performance.now() + PATIENCE_MS;
  const reading = await members.get(group)!.read(habit, async (positions) => {
    if ((isOnView && model.isPaused) || (await hasArrived(life, group, positions))) return true;
    if (performance.now() > endsAtMs) throw new Error(`A consumer has stalled.\nIt is at ${positions.join(', ')}.`);
    return false;
  });
  if (!life.cluster.isMock) await life.stop(group);
  const places = reading.deliveries.map(({ partition, offset }) => `${partition}:${offset}`);
  life.diary.push(
    `${group.policy} reads the ${group.side} up to ${reading.positions.join(', ')}, and gets ${places.join(' ') || 'nothing'}`,
  );
  const got = checkDeliveries(life, group, reading.deliveries);
  if (announced !== undefined) checkMatchLag(life, announced, reading);
  if (!isOnView || !model.isPaused) notePasses(life, group, got, reading);
  return got;
}

/** Each partition must be at its end, or at a faulty record that the status names. */
async function hasArrived(life: Life, group: Group, positions: readonly number[]): Promise<boolean> {
  const { model } = life;
  const short = model.log.flatMap(
    (records, partition) => records.slice(0, model.ends[partition])[positions[partition]!] ?? [],
  );
  if (short.length === 0) return true;
  if (group.side === 'base' || short.some((record) => fateOf(model.definition, record) !== 'stops')) return false;
  const { partitions } = await life.status();
  return short.every(({ partition, offset }) =>
    partitions.some((one) => one.partition_id === partition && one.stuck && one.last_fault?.offset === offset),
  );
}

function checkDeliveries(life: Life, group: Group, deliveries: readonly Delivery[]): LogRecord[] {
  const { model } = life;
  const last: number[] = [];
  return deliveries.flatMap((delivery) => {
    const { partition, offset } = delivery;
    const record = model.log[partition]?.[offset];
    const text = `${group.policy} gets ${placeText(delivery)}: ${delivery.value}`;
    if (offset <= (last[partition] ?? -1)) life.object('a record comes out of order', text);
    last[partition] = offset;
    if (record === undefined) life.object('a record is invented', text);
    if (record === undefined || group.side === 'base') return record ?? [];
    if (record.state !== 'committed') life.object(`a record arrives that is ${record.state}`, text);
    if (model.isPaused) life.object('a paused view delivers', text);
    if (offset < (group.movedInAt[partition] ?? 0))
      life.object('a record from before the move to the view arrives', text);
    if (!isDelivered(model.definition, record)) life.object('a foreign record arrives', text);
    else
      for (const fault of [...faultsOfValue(life, record, delivery.value), ...faultsOfHeader(life, record, delivery)])
        life.object(fault, text);
    return record;
  });
}

/** No `keep` of a life lists the header. A table's delete is written anew, and needn't have it. */
function faultsOfHeader(life: Life, record: LogRecord, { header }: Delivery): string[] {
  const { definition } = life.model;
  if (definition.keep.length > 0) {
    life.note('keep meets a header');
    return header === undefined ? [] : ['a hidden header arrives'];
  }
  return header === record.header || fateOf(definition, record) === 'as_delete' ? [] : ['a header is altered'];
}

function faultsOfValue({ model }: Life, record: LogRecord, value: string | null): string[] {
  const { definition, hashes } = model;
  const isDelete = fateOf(definition, record) === 'as_delete';
  if (!rewrites(definition)) return value === record.value ? [] : ['a record is altered'];
  if (definition.as_table === 'upsert' && isDelete) return value === null ? [] : ['a foreign record arrives'];
  if (value === null) return ['a record is altered'];
  const event = JSON.parse(value) as Partial<Record<'before' | 'after', Partial<Row> | null>>;
  return (['before', 'after'] as const).flatMap((side) => {
    const [written, got] = [record[side], event[side] ?? null];
    if (written === null || (definition.as_table === 'debezium' && !matches(definition, written)))
      return got === null ? [] : ['a foreign row arrives'];
    return (Object.keys(written) as (keyof Row)[]).flatMap((field) => {
      const [form, found] = [formOf(definition, field), got?.[field] ?? undefined];
      if (form === 'plain') return found === written[field] ? [] : ['a record is altered'];
      if (form === 'hidden') return found === undefined ? [] : ['a hidden field arrives'];
      if (found === written[field]) return ['a hidden field arrives'];
      const key = `${definition.hash_context} ${written[field]}`;
      const isShared = [...hashes].some(([other, hash]) => other !== key && hash === found);
      if (!hashes.has(key)) hashes.set(key, String(found));
      return found === undefined || hashes.get(key) !== found || isShared ? ['a hash is wrong'] : [];
    });
  });
}

/** A row that is older than the view may be from before the column got its type, and stops nothing. */
function mustWaitAt({ model }: Life, record: LogRecord): boolean {
  const isExcused = model.skipped.has(record) || model.olderThanView.has(record) || record.state !== 'committed';
  return !isExcused && hasChangedColumn(model.definition, record);
}

function notePasses(life: Life, group: Group, got: readonly LogRecord[], { positions }: Reading): void {
  const { model } = life;
  const { version, definition } = model;
  const isOnView = group.side === 'view';
  for (const [partition, records] of model.log.entries()) {
    const from = Math.max(group.owedFrom[partition]!, model.logStarts[partition]!);
    const passed = records.slice(from, positions[partition]);
    for (const record of passed) {
      if (isOnView && mustWaitAt(life, record))
        life.object("a table passes a row that it can't judge", placeText(record));
      if (isOnView && record.state === 'aborted') life.note('a group reads past an aborted transaction');
      if (got.includes(record) || model.skipped.has(record) || (isOnView && !isDelivered(definition, record))) continue;
      // A group on the base filters for itself.
      if (isOnView || isDelivered(definition, record))
        life.object(`a group misses a match on the ${group.side}`, `${group.policy} lacks ${placeText(record)}`);
    }
    for (const record of isOnView ? new Set([...passed, ...got.filter((one) => one.partition === partition)]) : [])
      group.passes.push({ record, version, isDelivered: got.includes(record) });
    group.owedFrom[partition] = Math.max(group.owedFrom[partition]!, positions[partition]!);
  }
  for (const record of got) {
    group.had.add(record);
    if (!isOnView) continue;
    group.committed.add(record);
    if (fateOf(definition, record) === 'as_delete') group.table.delete(record.id);
    else if (definition.as_table !== 'none') group.table.set(record.id, version);
  }
}

/** Returns the match lag of a stopped group, as the status and the metric have it, if it has to have one. */
async function matchLagOf(life: Life, group: Group): Promise<number | undefined> {
  const { site, model } = life;
  if (!site.fetchesOnce && !model.definition.private) return undefined;
  let reader: ViewStatus['groups'][number] | undefined;
  for (let tries = 0; tries < MATCH_LAG_TRIES && reader?.match_lag === undefined; tries++) {
    // The service shows its last figures while it rests, and a search may take several rounds.
    site.skipTime(60_000);
    reader = life.readerIn(await life.status('?match_lag=true'), group);
    // It then counts from the log's start, wherever the group will begin.
    if (reader === undefined || (group.policy === 'latest' && reader.problem)) return undefined;
    if (tries > 0) await pause(tries ** 2);
  }
  if (reader!.match_lag === undefined)
    life.object('a group has no match lag', `${group.policy}, with kafka.fetch_once = ${site.fetchesOnce}`);
  return reader!.match_lag;
}

function checkMatchLag(life: Life, announced: number, { deliveries, positions }: Reading): void {
  const { log, ends, definition } = life.model;
  // A match counts even if an open transaction holds it back. Whether a broken record would stop the view isn't known yet.
  const isFaulty = (record: LogRecord): boolean => record.isBroken || hasChangedColumn(definition, record);
  if (log.some((records, partition) => records.slice(ends[partition]).some(isFaulty))) return;
  if ([...life.model.olderThanView].some((record) => hasChangedColumn(definition, record))) return;
  const lags = log.map((records, partition) => {
    const mayWait = (record: LogRecord): boolean =>
      record.isBroken ||
      mustWaitAt(life, record) ||
      isDelivered(definition, record.state === 'open' ? { ...record, state: 'committed' } : record);
    const first =
      deliveries.find((one) => one.partition === partition) ?? records.slice(positions[partition]).find(mayWait);
    return first === undefined ? 0 : records.length - first.offset;
  });
  const lag = lags.reduce((sum, one) => sum + one, 0);
  if (announced !== lag)
    life.object(
      `the match lag is too ${announced < lag ? 'low' : 'high'}`,
      `It was ${announced}, and the consumer found ${lag}.`,
    );
}
