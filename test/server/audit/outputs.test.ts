/** Where the lines of the audit go, and what happens to those that can't be written. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { AuditFile } from '../../../src/server/audit/audit-file.js';
import { AUDIT_BYTES_MAX } from '../../../src/server/audit/line-text.js';
import { openAudit } from '../../../src/server/audit/open-audit.js';
import type { Read } from '../../../src/server/audit/read.js';
import { LOG_BYTES_MAX } from '../../../src/core/limits/service-limits.js';
import { LogStream } from '../../../src/server/http/log-stream.js';
import { openLog } from '../../../src/server/http/log.js';

const READ: Read = { caller: 'billing', login: 'key', address: '::1', via: 'scan', topic: 'orders', outcome: 'ok' };
const SETTINGS = { enabled: true, file: '', period: 60_000 };
const WAIT_MS_MAX = 60_000;

function newPath(): string {
  const folder = fs.mkdtempSync(join(tmpdir(), 'winnow-audit-'));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  return join(folder, 'audit.log');
}

function opened(path: string, flags: string | number = 'w'): number {
  const fd = fs.openSync(path, flags);
  onTestFinished(() => fs.closeSync(fd));
  return fd;
}

function fileAt(path: string): (text: string) => Promise<void> {
  const file = new AuditFile(path);
  onTestFinished(() => file.close());
  return (text) => {
    file.write(text, (reason) => expect.fail(reason));
    return file.flush();
  };
}

const textOf = (path: string): string => fs.readFileSync(path, 'utf8');
const linesOf = (path: string): unknown[] =>
  textOf(path)
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

it('the file is private, and survives both ways to rotate it', async () => {
  const path = newPath();
  const write = fileAt(path);
  await write('1\n');
  fs.renameSync(path, `${path}.1`);
  await write('2\n');
  fs.copyFileSync(path, `${path}.2`);
  fs.truncateSync(path);
  await write('3\n');
  expect([`${path}.1`, `${path}.2`, path].map(textOf)).toEqual(['1\n', '2\n', '3\n']);
  expect([`${path}.1`, path].map((one) => fs.statSync(one).mode & 0o777)).toEqual([0o600, 0o600]);
});

it.each([
  ['1\n', '1\n2\n'],
  ['{"tor', '{"tor\n2\n'],
])('a file with %j gets new lines after that, each on its own', async (before, after) => {
  const path = newPath();
  fs.writeFileSync(path, before);
  await fileAt(path)('2\n');
  expect(textOf(path)).toBe(after);
});

it('a file that cannot be opened is refused', () => {
  const file = join(newPath(), 'missing', 'audit.log');
  expect(() => openAudit({ ...SETTINGS, file }, openLog('error'))).toThrow(/^audit\.file can't be opened \(ENOENT/);
});

it('a pipe that nobody reads hands back each line that it has not taken whole', async () => {
  const path = newPath();
  execFileSync('mkfifo', [path]);
  const reader = opened(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
  const file = new AuditFile(path);
  const line = `${'x'.repeat(9_999)}\n`;
  const count = Math.ceil(AUDIT_BYTES_MAX / line.length) + 10;
  let failed = 0;
  for (let at = 0; at < count; at++) file.write(line, () => (failed += 1));
  expect(failed).toBe(10);
  await file.close(100);
  await file.flush();
  const taken = fs.readSync(reader, Buffer.alloc(AUDIT_BYTES_MAX));
  // A write that was under way at the end may have arrived too. Its lines are then in both places.
  expect(failed + Math.floor(taken / line.length)).toBeGreaterThanOrEqual(count);
  expect(failed).toBeLessThanOrEqual(count);
});

it('if writes to the file fail, lines go to the log, with one warning', async () => {
  const path = newPath();
  const log = openLog('warn', opened(path));
  const failed: string[] = [];
  // A pipe whose reader has left refuses each write, as a full disk does. macOS has no /dev/full.
  const file = newPath();
  execFileSync('mkfifo', [file]);
  const reader = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
  const audit = openAudit({ ...SETTINGS, file }, log, { onFailed: (output) => failed.push(output) })!;
  fs.closeSync(reader);
  for (const topic of ['orders', 'invoices']) audit.note({ ...READ, topic }, 1);
  await audit.close();
  await expect
    .poll(() => linesOf(path), { timeout: WAIT_MS_MAX })
    .toMatchObject([
      { level: 40, msg: expect.stringContaining("audit.file can't be written") },
      { level: 30, msg: 'read', topic: 'orders' },
      { level: 30, msg: 'read', topic: 'invoices' },
    ]);
  expect(failed).toEqual(['file', 'file']);
});

it('a line that the log does not take is counted', async () => {
  const failed: string[] = [];
  const log = openLog('info', opened('/dev/null', 'r'));
  const warnings: string[] = [];
  const warn = (_fields: object, message: string): void => void warnings.push(message);
  const audit = openAudit(SETTINGS, { ...log, warn }, { onFailed: (output) => failed.push(output) })!;
  for (const topic of ['a', 'b', 'c']) audit.note({ ...READ, topic }, 1);
  await audit.close();
  await expect.poll(() => failed, { timeout: WAIT_MS_MAX }).toEqual(['log', 'log', 'log']);
  expect(warnings).toEqual([expect.stringContaining('lines of the audit were lost')]);
});

it('other lines of a slow log do not crowd the audit out, which has a bound of its own', async () => {
  const path = newPath();
  const stream = new LogStream(opened(path));
  const lost: string[] = [];
  stream.write('first\n');
  stream.write(`${'x'.repeat(LOG_BYTES_MAX - 1)}\n`);
  stream.writeAudit('read\n', () => lost.push('short'));
  stream.writeAudit(`${'y'.repeat(AUDIT_BYTES_MAX - 1)}\n`, () => lost.push('long'));
  await stream.flush(WAIT_MS_MAX);
  expect(textOf(path).slice(-7)).toBe('x\nread\n');
  expect(lost).toEqual(['long']);
});
