/** Parses times and durations on the command line, and defines the `--until` option of `scan` and `grep`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { refuse } from '../../core/error-codes.js';
import { readDurationMs, readUserTime } from '../../core/time-text.js';
import { EVERY_MS_MAX } from '../../engine/scan/count/limits.js';
import { addOptions } from '../help.js';

export interface UntilArgument {
  readonly until?: string;
}

/** The likely unit of a Unix timestamp that isn't in milliseconds, by its number of digits. */
const OTHER_UNITS: Readonly<Record<number, string>> = { 10: 'seconds', 16: 'microseconds', 19: 'nanoseconds' };

export function untilOption(command: Command, help = 'stop before the first record of this time or later'): Command {
  return addOptions(command, 'topics', [new Option('--until <time>', help)]);
}

/** Reads the argument of `--every`. */
export function intervalMsOf(text: string): number {
  const ms = readDurationMs(text) ?? 0;
  if (ms > 0 && ms <= EVERY_MS_MAX) return ms;
  throw new InvalidArgumentError(
    `Give a length such as 30s, 5m, 1h30m, 1d or 1w, of at most ${EVERY_MS_MAX / readDurationMs('1d')!}d.`,
  );
}

/** Reads the argument of `--reconnect-timeout`. Only 0 needs no unit. */
export function timeoutMsOf(text: string): number {
  const ms = text === '0' ? 0 : readDurationMs(text);
  if (ms !== undefined) return ms;
  throw new InvalidArgumentError('Give a length with its unit, such as 30s, 5m or 1h, or 0 for no wait.');
}

/** Returns `--until` in microseconds since 1970, as a decimal string. */
export function untilOf({ until }: UntilArgument): string | undefined {
  return until === undefined ? undefined : String(microsOf(until, '--until'));
}

/**
 * Parses a time into microseconds since 1970. A time without a zone is read as UTC, so that it means the same on every
 * machine and agrees with the times in the output.
 */
export function microsOf(text: string, option: string, nowMs = performance.timeOrigin): bigint {
  const time = readUserTime(text, nowMs);
  if (time !== undefined) return time.us;
  const unit = /^\d+$/.test(text) ? OTHER_UNITS[text.length] : undefined;
  return refuse(
    'invalid_request',
    unit === undefined
      ? `${option} takes a time from 1970 on, such as 2026-01-31, 14:30 or 2026-01-31T14:30+01:00, not ${JSON.stringify(text)}. ` +
          'It also takes milliseconds since 1970, now, or how long ago: 30s, 15m, 1h30m, 2d, 1w.'
      : `${option} takes milliseconds since 1970, but ${text} looks like ${unit}. Write ${text.padEnd(13, '0').slice(0, 13)}.`,
  );
}

/**
 * Returns notes on how `--since` and `--until` were interpreted, where the user may have meant something else: a time
 * without a zone on a machine that isn't on UTC, or a `--since` without a date that lies in the future.
 */
export function timeNotes(
  options: UntilArgument & { readonly since?: string },
  nowMs = performance.timeOrigin,
): string[] {
  return (['since', 'until'] as const).flatMap((name) => {
    const text = options[name];
    const read = text === undefined ? undefined : readUserTime(text, nowMs);
    if (text === undefined || read === undefined) return [];
    const { us, hasZone, hasDay } = read;
    const time = new Date(Number(us / 1000n));
    const meaning = `--${name} ${text} means ${time.toISOString().replace('.000', '')}`;
    if (!hasZone && time.getTimezoneOffset() !== 0)
      return `${meaning}. For local time, write ${text.includes(':') ? text.replace(' ', 'T') : `${text}T00:00`}${zoneOf(time)}.`;
    const isToCome = name === 'since' && !hasDay && time.getTime() > nowMs;
    return isToCome ? `${meaning}, which is still to come. For another day, add its date.` : [];
  });
}

/** Returns the machine's UTC offset, such as `+01:00`. If `time` is 14:30 UTC, it is the offset at 14:30 local time. */
function zoneOf(time: Date): string {
  const minutes = -new Date(time.toISOString().slice(0, -1)).getTimezoneOffset();
  return (minutes < 0 ? '-' : '+') + new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16);
}
