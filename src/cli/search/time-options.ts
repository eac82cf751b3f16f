/** Times on the command line, and the `--until` option of `scan` and `grep`. */
import { type Command, Option } from 'commander';
import { refuse } from '../../core/error-codes.js';
import { Instant, parseRfc3339 } from '../../filter/coerce-instant.js';
import { addOptions } from '../help.js';

export interface UntilArgument {
  readonly until?: string;
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 };

export function untilOption(command: Command): Command {
  return addOptions(command, 'topics', [
    new Option('--until <time>', 'stop before the first record of this time or later'),
  ]);
}

/** Returns microseconds as decimal text. */
export function untilOf({ until }: UntilArgument): string | undefined {
  return until === undefined ? undefined : String(microsOf(until, '--until'));
}

/**
 * Reads a time, or a duration back from the start of the command. A time must include its zone, so that it means the
 * same on every machine.
 */
export function microsOf(text: string, option: string, nowMs = performance.timeOrigin): bigint {
  if (/^(now|(\d{1,9}[smhdw])+)$/.test(text)) {
    const parts = [...text.matchAll(/(\d+)(.)/g)];
    const agoMs = parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_MS[unit!]!, 0);
    return BigInt(Math.max(Math.floor(nowMs) - agoMs, 0)) * 1000n;
  }
  const bytes = Buffer.from(text);
  const time = new Instant();
  if (!parseRfc3339(bytes, 0, bytes.length, time) || time.seconds < 0) {
    const example = /^2\d{3}-\d\d-\d\d$/.test(text) ? `${text}T00:00:00Z` : '2026-01-31T08:00:00Z';
    refuse(
      'invalid_request',
      `${option} takes a time from 1970 on, such as ${example}, not ${JSON.stringify(text)}. ` +
        'It also takes now, or how long ago: 30s, 15m, 1h30m, 2d, 1w.',
    );
  }
  return BigInt(time.seconds) * 1_000_000n + BigInt(time.micros);
}
