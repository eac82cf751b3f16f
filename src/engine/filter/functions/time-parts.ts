/** CEL's accessors of times and durations, such as `getHours`. As in CEL, some count from 0 and some from 1. */
import { REFERENCE_CALL_WORK } from '../../../core/limits/expression-limits.js';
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
  /** `clock` is shifted by the zone's offset, so its UTC getters return the local time. */
  readonly ofTime: (clock: Date) => number;
  readonly ofDuration?: (nanos: bigint) => bigint;
}

const PARTS: readonly Part[] = [
  { name: 'getFullYear', description: 'the year', gives: '2026', ofTime: (clock) => clock.getUTCFullYear() },
  { name: 'getMonth', description: 'the month, from 0', gives: '0', ofTime: (clock) => clock.getUTCMonth() },
  { name: 'getDate', description: 'the day of the month, from 1', gives: '31', ofTime: (clock) => clock.getUTCDate() },
  {
    name: 'getDayOfMonth',
    description: 'the day of the month, from 0',
    gives: '30',
    ofTime: (clock) => clock.getUTCDate() - 1,
  },
  {
    name: 'getDayOfWeek',
    description: 'the day of the week, from 0 for Sunday',
    gives: '6',
    ofTime: (clock) => clock.getUTCDay(),
  },
  {
    name: 'getDayOfYear',
    description: 'the day of the year, from 0',
    gives: '30',
    ofTime: (clock) => (clock.getTime() - new Date(clock).setUTCMonth(0, 1)) / DAY_MS,
  },
  {
    name: 'getHours',
    description: 'the hour; of a duration, all its whole hours',
    gives: '8',
    ofTime: (clock) => clock.getUTCHours(),
    ofDuration: (nanos) => nanos / (3600n * SECOND_NANOS),
  },
  {
    name: 'getMinutes',
    description: 'the minute; of a duration, all its whole minutes',
    gives: '15',
    ofTime: (clock) => clock.getUTCMinutes(),
    ofDuration: (nanos) => nanos / (60n * SECOND_NANOS),
  },
  {
    name: 'getSeconds',
    description: 'the second; of a duration, all its whole seconds',
    gives: '20',
    ofTime: (clock) => clock.getUTCSeconds(),
    ofDuration: (nanos) => nanos / SECOND_NANOS,
  },
  {
    name: 'getMilliseconds',
    description: 'the millisecond; of a duration, all its whole milliseconds',
    gives: '500',
    ofTime: (clock) => clock.getUTCMilliseconds(),
    ofDuration: (nanos) => nanos / MILLISECOND_NANOS,
  },
];

export const TIME_PARTS: readonly CelFunction[] = PARTS.map(({ name, description, gives, ofTime, ofDuration }) => {
  const partIn = (time: Nanos, zone: string = 'UTC'): bigint | undefined => {
    const clock = clockIn(zone, time);
    return clock && BigInt(ofTime(clock));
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
function clockIn(zone: string, { nanos }: Nanos): Date | undefined {
  if (nanosOf('time', nanos) === undefined) return undefined;
  const seconds = secondsOf(nanos);
  const timeMs = Number(seconds) * 1000 + Number((nanos - seconds * SECOND_NANOS) / MILLISECOND_NANOS);
  const offset = offsetSecondsIn(zone, timeMs);
  return offset === undefined ? undefined : new Date(timeMs + offset * 1000);
}
