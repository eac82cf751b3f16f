/**
 * Starts the audit that the settings ask for, and sends its lines to their file or to the log.
 *
 * Invariant: no line vanishes unnoticed. One that the file doesn't take goes to the log, and one that the log doesn't
 * take is counted. Both give a warning.
 */
import type { Config } from '../../config/load.js';
import { type Clock, PROCESS_CLOCK, WALL_CLOCK, type WallClock } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import { AuditFile } from './audit-file.js';
import { Audit, type AuditLine } from './audit.js';
import { lineText } from './line-text.js';

interface Logger {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  /** Used instead of `info`, if the logger has it. */
  audit?(fields: object, message: string, onLost: () => void): void;
}

export interface AuditSetup {
  /** Called for each line that the file or the log didn't take. */
  readonly onFailed?: (output: 'file' | 'log') => void;
  readonly clock?: Clock;
  readonly wallClock?: WallClock;
}

/** The `msg` of every line, also in the file, so that one filter works on both. */
const MESSAGE = 'read';

const WARNINGS = {
  file: "audit.file can't be written, so lines of the audit go to the log",
  log: "lines of the audit were lost, because the log can't be written or is read too slowly",
};

/** A full disk fails every line, and one warning a minute is enough. */
const WARNING_PAUSE_MS = 60_000;

/** Returns undefined if the audit is off. Throws `invalid_request` if its file can't be opened. */
export function openAudit(
  { enabled, file: path, period }: Config['audit'],
  log: Logger,
  { onFailed, clock = PROCESS_CLOCK, wallClock = WALL_CLOCK }: AuditSetup = {},
): Audit | undefined {
  if (!enabled) return undefined;
  const file = path === '' ? undefined : openFile(path);
  const warnedAtMs = { file: -Infinity, log: -Infinity };
  const noteFailure = (output: keyof typeof WARNINGS, fields: object): void => {
    onFailed?.(output);
    if (clock.nowMs() < warnedAtMs[output] + WARNING_PAUSE_MS) return;
    warnedAtMs[output] = clock.nowMs();
    log.warn(fields, WARNINGS[output]);
  };
  const toLog = (line: AuditLine): void => {
    if (log.audit === undefined) log.info(line, MESSAGE);
    else log.audit(line, MESSAGE, () => noteFailure('log', {}));
  };
  const write = (line: AuditLine): void => {
    if (file === undefined) return toLog(line);
    file.write(lineText({ time: new Date(wallClock.unixMs()), ...line, msg: MESSAGE }), (fault) => {
      noteFailure('file', { file: path, fault });
      toLog(line);
    });
  };
  return new Audit({ periodMs: period, clock, wallClock, write, close: async () => file?.close() });
}

function openFile(path: string): AuditFile {
  try {
    return new AuditFile(path);
  } catch (thrown) {
    const advice = 'Its folder must exist, the service must be allowed to write there, and a pipe needs a reader.';
    return refuse('invalid_request', `audit.file can't be opened (${(thrown as Error).message}). ${advice}`);
  }
}
