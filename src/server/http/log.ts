/**
 * The service's log: JSON lines on standard error (docs/operating/monitoring.md). This is the only file that
 * imports pino.
 *
 * Standard output is reserved for other programs to read, such as the `listening` line or a command's result.
 */
import { pino } from 'pino';
import { lineText } from '../audit/line-text.js';
import type { Config } from '../../config/load.js';
import { safeJson } from '../../core/safe-text.js';
import { LogStream } from './log-stream.js';

/**
 * Log individual fields, never a whole request. Payloads and header values, other than the shard and the trace id, must
 * not reach the log.
 */
export interface Logger {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
  /** Writes like `info`, but at every `log.level`. Calls `onLost` if the line can't be written. */
  audit?(fields: object, message: string, onLost: () => void): void;
}

/** The longest wait for buffered lines at exit. */
const FLUSH_MS_MAX = 1_000;

/**
 * Opens the log. Writing never blocks the event loop, and `flush` waits up to a second for buffered lines. If the log
 * can't be written (a full disk, a closed pipe), lines are lost but the service keeps running.
 */
export function openLog(level: Config['log']['level'], fd: number = STDERR): Logger & { flush(): Promise<void> } {
  const stream = new LogStream(fd);
  const log = pino(
    { level, base: null, timestamp: pino.stdTimeFunctions.isoTime, hooks: { streamWrite: safeJson } },
    stream,
  );
  return {
    debug: (fields, message) => log.debug(fields, message),
    info: (fields, message) => log.info(fields, message),
    warn: (fields, message) => log.warn(fields, message),
    error: (fields, message) => log.error(fields, message),
    audit: (fields, msg, onLost) =>
      stream.writeAudit(lineText({ level: pino.levels.values['info'], time: new Date(), ...fields, msg }), onLost),
    flush: () => stream.flush(FLUSH_MS_MAX),
  };
}

/** The descriptor of standard error. */
const STDERR = 2;

/** Returns an error's name and stack for the log. The message is left out, because it could quote user data. */
export function stackWithoutMessage(fault: unknown): string {
  if (!(fault instanceof Error)) return typeof fault;
  const frames = (fault.stack ?? '').split('\n').filter((line) => /^\s+at /.test(line));
  return [fault.name, ...frames].join('\n');
}
