/** The command line of the benchmarks with many readers. bench/README.md explains each option. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { integer, oneOf, variableOf } from '../../support/option-values.js';
import { BATCH_RECORDS, type ProxyOptions } from '../stage.js';
import { BATCH_ROWS_MAX, COMPRESSIONS } from './producer.js';
import { TOPIC } from '../../../test/support/kafka/guarded-broker.js';
import { CYCLE_RECORDS, FLEET_WISHES } from './workload.js';

/** Up to this rate, the producer's wait of 5 ms gathers no two records, so delays can be timed from the sending. */
const QUIET_RATE_MAX = 200;

/** Kafka Streams' default of 100 ms saves CPU time. Live, it also runs with a plain producer's 5 ms, for low latency. */
const LINGERS_MS = { backlog: '100', live: '5,100' };

/** The watch for schema drift costs less than runs differ. So one side looks this many times as often as the default. */
const [DRIFT_FACTOR, DRIFT_INTERVAL_MS] = [10, 10_000];

export interface Side {
  readonly name: string;
  /** Undefined if the readers go to the broker. */
  readonly proxy: ProxyOptions | undefined;
  /** Set if they read derived topics there, which Kafka Streams writes with this `linger.ms`. */
  readonly lingerMs?: number;
  readonly isPrivate?: boolean;
  readonly hides?: boolean;
  readonly isTable?: boolean;
  /** How many times as often as usual it looks for schema drift. */
  readonly driftFactor?: number;
  /** Its own number of views, each for one tenant. */
  readonly tenants?: number;
  /** Set if its catalog is in PostgreSQL, with this round trip. */
  readonly catalogDelayMs?: number;
}

/** True if the readers get the whole topic, and filter for themselves. */
export function readsDirectly({ proxy, lingerMs }: Side): boolean {
  return proxy === undefined && lingerMs === undefined;
}

export type Options = ReturnType<typeof readOptions>;

export function readOptions() {
  const [text, texts, flag] = [
    { type: 'string' },
    { type: 'string', multiple: true },
    { type: 'boolean', default: false },
  ] as const;
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      against: text,
      direct: flag,
      streams: flag,
      linger: text,
      tls: flag,
      private: flag,
      set: texts,
      variant: texts,
      views: text,
      tenants: text,
      arrive: text,
      fleet: flag,
      readers: text,
      bases: text,
      partitions: text,
      replicas: text,
      percent: text,
      compression: text,
      transactions: flag,
      codec: text,
      hide: flag,
      'as-table': flag,
      'drift-watch': flag,
      rounds: text,
      profile: text,
      rate: text,
      'warm-up': text,
      seconds: text,
      stalled: text,
      records: text,
      batch: text,
      'catalog-delay': text,
      'broker-delay': text,
    },
  });
  const where = oneOf('the benchmark', positionals.join(' '), ['live', 'backlog']);
  if (where !== 'live' && (values['catalog-delay'] ?? values['broker-delay']) !== undefined)
    throw new Error('--catalog-delay and --broker-delay are options of live.');
  const { fleet: isFleet, transactions: hasTransactions, direct: hasDirect, streams: hasStreams } = values;
  const codec = oneOf('--codec', values.codec ?? 'json', ['json', 'avro', 'protobuf']);
  const usualReaders = hasStreams || (where === 'backlog' && codec === 'json') ? 'java' : 'kcat';
  const tenantCounts = values.tenants?.split(',').map((count) => integer('--tenants', count, 1, CYCLE_RECORDS)) ?? [];
  const hasTenants = tenantCounts.length > 0;
  const readers = oneOf('--readers', values.readers ?? (hasTenants ? 'node' : usualReaders), ['kcat', 'java', 'node']);
  const compression = oneOf('--compression', values.compression ?? 'none', COMPRESSIONS);
  const needsRealClient = compression !== 'none' && compression !== 'zstd';
  if (readers === 'node' && (hasTransactions || needsRealClient))
    throw new Error('With --transactions or a --compression other than zstd, give --readers kcat or java.');
  if (readers === 'node' && hasDirect && (isFleet || codec !== 'json'))
    throw new Error('With --direct and --readers node, leave out --fleet and --codec.');
  if (hasStreams && (hasTenants || isFleet || values.private || values.bases || values.stalled || codec !== 'json'))
    throw new Error('--streams goes with none of --tenants, --fleet, --private, --bases, --stalled and --codec.');
  if (hasStreams && readers !== 'java') throw new Error('With --streams, give --readers java.');
  if (!hasStreams && values.linger !== undefined) throw new Error('--linger is an option of --streams.');
  if (readers === 'java' && codec !== 'json') throw new Error('With that --codec, give --readers kcat or node.');
  if (readers !== 'java' && hasDirect && where === 'backlog')
    throw new Error('For a backlog with --direct, give --readers java.');
  if (isFleet && (values.views ?? values.percent) !== undefined)
    throw new Error('--fleet has its own four views, so leave out --views and --percent.');
  if (hasTenants && (values.views || values.percent || values.bases || isFleet || hasDirect || codec !== 'json'))
    throw new Error('--tenants goes with none of --views, --percent, --bases, --fleet, --direct and --codec.');
  const isChangeFeed = values['as-table'];
  if (isChangeFeed && (!hasTenants || values.hide || readers === 'java'))
    throw new Error('--as-table needs --tenants, and goes with neither --hide nor --readers java.');
  if (values.arrive !== undefined && readers !== 'node') throw new Error('With --arrive, give --readers node.');

  const bases = integer('--bases', values.bases ?? '1', 1);
  const isInTurns = where !== 'backlog' && values.batch !== undefined;
  if (bases > 1 && (hasTransactions || hasDirect || values.private || isFleet))
    throw new Error('--bases goes with none of --transactions, --direct, --private and --fleet.');
  if (isInTurns && hasTransactions) throw new Error('For live readers, give --batch or --transactions, not both.');

  const own = (settings: readonly string[]): ProxyOptions => ({
    settings: Object.fromEntries([...(values.set ?? []), ...settings].map(variableOf)),
  });
  const sides: Side[] = [{ name: 'this build', proxy: own([]) }];
  if (values['drift-watch']) {
    if (where !== 'live' || values.against) throw new Error('--drift-watch is an option of live, without --against.');
    const often = own([`kafka.drift_interval=${DRIFT_INTERVAL_MS / DRIFT_FACTOR}ms`]);
    sides.unshift({ name: 'no watch', proxy: own(['kafka.drift_interval=0s']) });
    sides.push({ name: `watch × ${DRIFT_FACTOR}`, proxy: often, driftFactor: DRIFT_FACTOR });
  }
  if (values.private) sides.push({ name: 'private', proxy: own([`kafka.private_bases=${TOPIC}`]), isPrivate: true });
  if (values.hide) sides.push({ name: 'hiding', proxy: own([]), hides: true });
  if (isChangeFeed) sides.push({ name: 'as a table', proxy: own([]), isTable: true });
  for (const name of values.variant ?? []) sides.push({ name, proxy: own(name.split(',')) });
  if (values.against !== undefined)
    sides.push({ name: 'other build', proxy: { dist: resolve(values.against, 'dist') } });
  const builds = sides.filter(({ name }) => name.endsWith(' build'));
  if (isChangeFeed) sides.push(...builds.slice(1).map((side) => ({ ...side, name: 'its table', isTable: true })));
  if (hasDirect) sides.push({ name: 'direct', proxy: undefined });
  if (hasStreams) {
    for (const ms of (values.linger ?? LINGERS_MS[where]).split(','))
      sides.push({ name: `Streams, linger.ms=${ms}`, proxy: undefined, lingerMs: integer('--linger', ms, 0) });
  }

  const viewCounts = (values.views ?? '10').split(',').map((count) => integer('--views', count, 1));
  if (bases > Math.min(...viewCounts)) throw new Error(`Each base needs a view, so give --views ${bases} or more.`);
  const percent = values.percent ?? (values.hide ? '5' : undefined);
  const recordsPerSecond = integer('--rate', values.rate ?? (hasTenants ? '2000' : '10000'), 1);
  return {
    where,
    sides: atCatalogDelays(
      hasTenants ? tenantSides(sides, tenantCounts, values.private) : sides,
      values['catalog-delay'],
    ),
    brokerDelayMs: integer('--broker-delay', values['broker-delay'] ?? '0', 0),
    tenantCounts,
    isChangeFeed,
    arrivalMs: integer('--arrive', values.arrive ?? '0', 0),
    viewCounts: isFleet ? [FLEET_WISHES.length] : viewCounts,
    isFleet,
    codec,
    percent: percent === undefined ? undefined : integer('--percent', percent, 1, 100),
    hasTransactions,
    hasLogins: values.private,
    hasTls: values.tls,
    hasStreams,
    readers,
    compression,
    bases,
    replicas: integer('--replicas', values.replicas ?? '1', 1),
    isInTurns,
    isQuiet: where === 'live' && recordsPerSecond <= QUIET_RATE_MAX,
    partitions: integer('--partitions', values.partitions ?? (isFleet ? '4' : '3'), 1),
    rounds: integer('--rounds', values.rounds ?? '5', 1),
    profileFolder: values.profile,
    recordsPerSecond,
    warmUpMs: 1000 * integer('--warm-up', values['warm-up'] ?? '10', 0),
    measuredMs: 1000 * integer('--seconds', values.seconds ?? '15', 1),
    stalled: integer('--stalled', values.stalled ?? '0', 0),
    records: integer('--records', values.records ?? (hasTenants ? '300000' : '600000'), 1000),
    batchRows: integer('--batch', values.batch ?? String(BATCH_RECORDS), 1, BATCH_ROWS_MAX),
  };
}

function atCatalogDelays(sides: readonly Side[], delays: string | undefined): Side[] {
  return sides.flatMap((side) => {
    if (delays === undefined || side.proxy === undefined) return side;
    return delays.split(',').map((ms) => ({
      ...side,
      name: `${side.name}, PostgreSQL at ${ms} ms`,
      catalogDelayMs: integer('--catalog-delay', ms, 0),
    }));
  });
}

/** The other build comes first, with the first count, so that all are divided by it. Either all views are private or none. */
function tenantSides(sides: readonly Side[], counts: readonly number[], isPrivate: boolean): Side[] {
  const bases = isPrivate && { WINNOW_KAFKA_PRIVATE_BASES: TOPIC };
  const withTenants = ({ proxy, ...side }: Side, tenants: number): Side => ({
    ...side,
    proxy: { ...proxy, settings: { ...proxy!.settings, ...bases } },
    isPrivate,
    tenants,
  });
  const others = sides.filter(({ proxy }) => proxy!.dist !== undefined);
  const own = sides.filter((side) => !others.includes(side) && !side.isPrivate);
  return [
    ...others.map((side) => withTenants(side, counts[0]!)),
    ...counts.flatMap((count) => own.map((side) => withTenants(side, count))),
  ];
}
