/** The share and the time left that `winnow grep` shows on a terminal. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Input } from '../../src/cli/input/list.js';
import { type InputReader, readInput } from '../../src/cli/input/open.js';
import type { GrepInput } from '../../src/cli/search/grep/run-share.js';
import { GrepStatus } from '../../src/cli/search/grep/status.js';
import { Tally } from '../../src/cli/search/grep/tally.js';

const fileOf = (bytes: number, path = 'a'): Input => ({ kind: 'file', name: path, path, store: 'files', bytes });
const topicOf = (name: string): GrepInput => ({ kind: 'topic', name }) as GrepInput;

/** The tests never give the event loop a turn, so no timer fires. */
function watch(inputs: readonly GrepInput[], columns = 200) {
  let nowMs = 0;
  let written = '';
  const terminal = { isTTY: true, columns, write: (text: unknown) => (written += String(text)) !== '' };
  const status = new GrepStatus(terminal, true, inputs, { nowMs: () => nowMs });
  onTestFinished(() => status.end('done', false));
  Object.assign(status, { selected: 3, examined: 5000 });
  status.begin(inputs[0]!);
  const at = (seconds: number): GrepStatus => {
    nowMs = seconds * 1000;
    return status;
  };
  return { at, all: () => written, line: () => written.split('\r\u001b[K').at(-1) };
}

it.each([
  [200, '3 matches in 5,000 records (20%, 8 s left), reached 1970-01-01T00:00:01Z'],
  [43, '3 matches in 5,000 records (20%, 8 s left)'],
  [42, '20%, 8 s left, 3 matches'],
  [20, '20%, 8 s left'],
  [10, '20%'],
  [3, ''],
])('a terminal of %i columns shows "%s"', (columns, expected) => {
  const { at, line } = watch([topicOf('a')], columns);
  at(5).reachInLog(1e6, 0.1);
  at(6).reachInLog(1e6, 0.2);
  expect(line()).toBe(expected);
});

it.each([
  [0.999, 1, '(>99%, 1 s left)'],
  [0.001, 1, '(<1%)'],
  [0.01, 3, '(1%, 5 min left)'],
  [0.001, 7, '(<1%, 2 h left)'],
  [1, 1, '(100%)'],
])('a share of %f in %i s shows as %s', (share, seconds, expected) => {
  const { at, line } = watch([topicOf('a')]);
  at(0).reachInLog(undefined, 0);
  at(seconds).reachInLog(undefined, share);
  expect(line()).toContain(expected);
});

it('files count by their size, and one that has grown stays below 100%', () => {
  const last = fileOf(900);
  const { at, line } = watch([fileOf(100), { kind: 'unreadable', name: 'b', why: 'missing' }, last]);
  at(1).reachInFile(50);
  expect(line()).toContain('(5%)');
  at(1).begin(last);
  at(2).reachInFile(140);
  expect(line()).toContain('(24%, 4 s left)');
  at(3).reachInFile(2000);
  expect(line()).toContain('(>99%');
});

it('two topics count the same', () => {
  const { at, line } = watch([topicOf('a'), topicOf('b')]);
  at(1).reachInLog(undefined, 0.5);
  expect(line()).toContain('(25%)');
});

it('a pipe has no share', () => {
  const { at, line } = watch([{ kind: 'pipe', name: '-', path: '-' }]);
  at(1).reachInFile(50);
  expect(line()).toBe('3 matches in 5,000 records');
});

it('the time left goes away in a stall, and is measured anew if the search starts again', () => {
  const { at, line } = watch([topicOf('a')]);
  at(0).reachInLog(undefined, 0.1);
  for (let second = 1; second <= 12; second += 1) at(second).reachInLog(undefined, 0.5);
  expect(line()).toContain('(50%)');
  at(13).reachInLog(undefined, 0);
  at(14).reachInLog(undefined, 0.25);
  expect(line()).toContain('(25%, 3 s left)');
});

it('the line stays away after output, until the terminal is known to have it', () => {
  const { at, line } = watch([fileOf(100)]);
  at(1).reachInFile(10);
  at(1).clearForOutput();
  at(1.3).reachInFile(20);
  expect(line()).toBe('');
  at(1.3).resume();
  expect(line()).toContain('(20%, 2 s left)');
});

it.each([
  ['plain', (bytes: Buffer): Buffer => bytes],
  ['compressed', gzipSync],
])('the reader of a %s file learns its position in the stored bytes', async (_, pack) => {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-status-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const stored = pack(Buffer.from('{"a":1}\n'.repeat(50_000)));
  writeFileSync(join(folder, 'a'), stored);
  const seen = { lines: 0, position: 0 };
  const reader: InputReader = {
    async lines(chunks) {
      for await (const chunk of chunks) seen.lines += chunk.lines.length;
    },
    reach: (position) => (seen.position = position),
    log: () => expect.unreachable(),
  };
  await readInput(fileOf(stored.length, join(folder, 'a')), {}, reader, new AbortController().signal);
  expect(seen).toEqual({ lines: 50_000, position: stored.length });
});

function pressCtrlC(): void {
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  onTestFinished(() => kill.mockRestore());
  process.listeners('SIGINT').at(-1)!('SIGINT');
  expect(kill).toHaveBeenCalledWith(process.pid, 'SIGINT');
}

it('a match that waits for its turn is counted, and Ctrl-C says that it was not printed', () => {
  const { at, line } = watch([topicOf('a')]);
  Object.assign(at(0), { selected: 0, unprinted: { waiting: () => 1 } });
  at(1).reachInLog(undefined, 0.5);
  expect(line()).toBe('1 match in 5,000 records (50%)');
  pressCtrlC();
  expect(line()).toBe('1 match in 5,000 records (50%); stopped by Ctrl-C; 1 found but not yet printed\n');
});

it('Ctrl-C shows the counts so far, marked as partial', () => {
  const { at, all } = watch([topicOf('a')]);
  const tally = new Tally();
  for (const value of ['"a"', '"b"', '"b"']) tally.add([value]);
  at(1).unprinted = { tally, waiting: () => 2 };
  pressCtrlC();
  expect(all()).toContain(
    '2\tb\n1\ta\n5 matches in 5,000 records; stopped by Ctrl-C; the counts above are partial; 2 found but not yet counted\n',
  );
});

it('the line comes back after output with the latest share', () => {
  const { at, line } = watch([fileOf(100)]);
  at(1).reachInFile(10);
  at(1.1).noteFilePosition(60);
  at(1.1).clearForOutput();
  at(1.1).resume();
  expect(line()).toContain('(60%');
});

it.each([
  [false, [5e6, 7e6, 6e6, undefined], '07Z'],
  [true, [5e6, 3e6, 4e6, undefined], '03Z'],
])('the time reached never falls back (backwards: %s)', (isBackwards, times, expected) => {
  const { at, line } = watch([topicOf('a')]);
  times.forEach((timeUs, step) => at(1 + step).reachInLog(timeUs, undefined, isBackwards));
  expect(line()).toContain(`reached 1970-01-01T00:00:${expected}`);
});
