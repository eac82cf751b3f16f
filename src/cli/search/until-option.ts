/** The `--until` option of `scan` and `grep`. */
import type { Command } from 'commander';
import { refuse } from '../../core/error-codes.js';
import { Instant, parseRfc3339 } from '../../filter/coerce-instant.js';
import type { ScanRequest } from '../../wire/scan-request.js';

export interface UntilArgument {
  readonly until?: string;
}

export function untilOption(command: Command): Command {
  return command.option('--until <time>', 'Kafka, Iggy: stop before the first record of this time or later');
}

/** Returns the request's member. A time must include its zone, so that it means the same on every machine. */
export function untilOf({ until }: UntilArgument): Pick<ScanRequest, 'until'> {
  if (until === undefined) return {};
  const bytes = Buffer.from(until);
  const time = new Instant();
  if (!parseRfc3339(bytes, 0, bytes.length, time) || time.seconds < 0) {
    refuse(
      'invalid_request',
      `--until takes a time from 1970 on, such as 2026-01-31T08:00:00Z, not ${JSON.stringify(until)}.`,
    );
  }
  return { until: { timestamp: String(BigInt(time.seconds) * 1_000_000n + BigInt(time.micros)) } };
}
