/** The functions of times and durations. */
import { type Nanos, parseDuration, parseTime, timeOfCount } from '../term-times.js';
import { doubleOf } from '../term-values.js';
import { type CelFunction, overload } from './declaration.js';
import { DECIMAL, DOUBLE, DURATION, INTEGER, oneOf, textFor, TIME } from './parameters.js';

const UNIT = oneOf('s', 'ms', 'us', 'ns');
const UTC = oneOf('UTC');

export const TIME_FUNCTIONS: readonly CelFunction[] = [
  {
    name: 'timestamp',
    form: 'function',
    description: 'a time, from RFC 3339 or from a count since 1970',
    example: { call: 'timestamp("2026-01-31T08:00:00Z")', gives: 'timestamp(1769846400000, "ms")' },
    wrongWord:
      'The second argument of `timestamp` is "s", "ms", "us" or "ns" for a number, or "UTC" for a string without a zone.',
    isConversion: true,
    cost: { work: 64, score: 60, growth: 1 },
    // An integer that its schema calls a time is that time, whatever unit the call names.
    overloads: [
      overload([TIME], 'a time', (time) => time),
      overload([INTEGER], 'a time', (seconds) => timeOfCount(seconds, 's')),
      overload([textFor(parseTime, 'It needs a date, a time and a zone')], 'a time', parseTime),
      overload([TIME, UNIT], 'a time', (time) => time),
      overload([INTEGER, UNIT], 'a time', timeOfCount),
      overload([DOUBLE, UNIT], 'a time', timeOfCount),
      overload([DECIMAL, UNIT], 'a time', (count, unit) => timeOfCount(doubleOf(count), unit)),
      overload([TIME, UTC], 'a time', (time) => time),
      overload([textFor(parseUtcTime, 'It needs a date and a time'), UTC], 'a time', parseUtcTime),
    ],
  },
  {
    name: 'duration',
    form: 'function',
    description: 'a length of time, such as "1h30m"',
    example: { call: 'duration("1h30m")', gives: 'duration("5400s")' },
    completion: '"|"',
    isConversion: true,
    cost: { work: 512, score: 60, growth: 1 },
    overloads: [
      overload([DURATION], 'a duration', (duration) => duration),
      overload(
        [textFor(parseDuration, 'It takes up to 292 years in h, m, s, ms, us and ns')],
        'a duration',
        parseDuration,
      ),
    ],
  },
];

function parseUtcTime(text: string): Nanos | undefined {
  return parseTime(text) ?? parseTime(`${text}Z`);
}
