/** CEL's accessors of times and durations, such as `getHours`. As in CEL, some count from 0 and some from 1. */
import { REFERENCE_CALL_WORK } from '../../../core/limits/expression-limits.js';
import { daysSinceEpoch } from '../coerce-instant.js';
import { type Nanos, nanosOf, SECOND_NANOS, secondsOf } from '../term-times.js';
import { type CelFunction, overload, type Parameter } from './declaration.js';
import { DURATION, textFor, TIME } from './parameters.js';
import { offsetSecondsIn, ZONE_LOOKUP_WORK, ZONE_OFFSET_WORK } from './time-zones.js';

const DAY_MS = 86_400_000;
const MILLISECOND_NANOS = 1_000_000n;

const ZONE: Parameter<string> = {
  ...textFor(
    (zone) => offsetSecondsIn(zone, 0),
    'A zone is a name such as "Europe/Berlin" or "UTC", or an offset such as "-08:00". Without one, the time is in UTC',
  ),
  name: 'zone',
  computedWork: ZONE_LOOKUP_WORK,
};

interface Part {
  readonly name: string;
  readonly description: string;
  /** The result for the example in the docs, 2026-01-31T08:15:20.5Z, which is a Saturday. */
  readonly gives: string;
  /** `localMs` is the time since 1970 plus the zone's offset, so its parts in UTC are those of the local time. */
  readonly ofTime: (localMs: number) => number;
  readonly ofDuration?: (nanos: bigint) => bigint;
}

export const PARTS: readonly Part[] = [
  { name: 'getFullYear', description: 'the year', gives: '2026', ofTime: (ms) => dateOf(ms).getUTCFullYear() },
  { name: 'getMonth', description: 'the month, from 0', gives: '0', ofTime: (ms) => dateOf(ms).getUTCMonth() },
  {
    name: 'getDate',
    description: 'the day of the month, from 1',
    gives: '31',
    ofTime: (ms) => dateOf(ms).getUTCDate(),
  },
  {
    name: 'getDayOfMonth',
    description: 'the day of the month, from 0',
    gives: '30',
    ofTime: (ms) => dateOf(ms).getUTCDate() - 1,
  },
  {
    name: 'getDayOfWeek',
    description: 'the day of the week, from 0 for Sunday',
    gives: '6',
    // 1970 began on a Thursday.
    ofTime: (ms) => partOf(ms + 4 * DAY_MS, DAY_MS, 7),
  },
  {
    name: 'getDayOfYear',
    description: 'the day of the year, from 0',
    gives: '30',
    ofTime: (ms) => Math.floor(ms / DAY_MS) - daysSinceEpoch(dateOf(ms).getUTCFullYear(), 1, 1),
  },
  {
    name: 'getHours',
    description: 'the hour; of a duration, all its whole hours',
    gives: '8',
    ofTime: (ms) => partOf(ms, 3_600_000, 24),
    ofDuration: (nanos) => nanos / (3600n * SECOND_NANOS),
  },
  {
    name: 'getMinutes',
    description: 'the minute; of a duration, all its whole minutes',
    gives: '15',
    ofTime: (ms) => partOf(ms, 60_000, 60),
    ofDuration: (nanos) => nanos / (60n * SECOND_NANOS),
  },
  {
    name: 'getSeconds',
    description: 'the second; of a duration, all its whole seconds',
    gives: '20',
    ofTime: (ms) => partOf(ms, 1000, 60),
    ofDuration: (nanos) => nanos / SECOND_NANOS,
  },
  {
    name: 'getMilliseconds',
    description: 'the millisecond; of a duration, all its whole milliseconds',
    gives: '500',
    ofTime: (ms) => partOf(ms, 1, 1000),
    ofDuration: (nanos) => nanos / MILLISECOND_NANOS,
  },
];

export const TIME_PARTS: readonly CelFunction[] = PARTS.map(({ name, description, gives, ofTime, ofDuration }) => {
  const partIn = (time: Nanos, zone: string = 'UTC'): bigint | undefined => {
    const localMs = localMsIn(zone, time);
    return localMs === undefined ? undefined : BigInt(ofTime(localMs));
  };
  return {
    name,
    form: 'method',
    description,
    example: { call: `timestamp(at).${name}()`, payload: '{"at":"2026-01-31T08:15:20.5Z"}', gives },
    cost: { work: REFERENCE_CALL_WORK + ZONE_OFFSET_WORK, score: 500, growth: 1 },
    overloads: [
      overload([TIME], 'an integer', partIn),
      overload([TIME, ZONE], 'an integer', partIn),
      ...(ofDuration ? [overload([DURATION], 'an integer', ({ nanos }) => ofDuration(nanos))] : []),
    ],
  };
});

/** Returns the time shifted to the zone. Undefined for an unknown zone, or a time outside CEL's range of years. */
function localMsIn(zone: string, { nanos }: Nanos): number | undefined {
  if (nanosOf('time', nanos) === undefined) return undefined;
  const seconds = secondsOf(nanos);
  const timeMs = Number(seconds) * 1000 + Number((nanos - seconds * SECOND_NANOS) / MILLISECOND_NANOS);
  const offset = offsetSecondsIn(zone, timeMs);
  return offset === undefined ? undefined : timeMs + offset * 1000;
}

/** Returns the whole units in a time, modulo `count`. The result isn't negative before 1970 either. */
function partOf(ms: number, unitMs: number, count: number): number {
  const units = Math.floor(ms / unitMs);
  return units - Math.floor(units / count) * count;
}

const date = new Date(0);

/** The result is valid until the next call. */
function dateOf(ms: number): Date {
  date.setTime(ms);
  return date;
}
