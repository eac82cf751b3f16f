/** How the demo waits for a process that it starts. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { startService, whenStarted } from '../support/service-process.js';
import { cpuMsOf } from '../../src/server/pool/cpu-time.js';

vi.mock('../../src/server/pool/cpu-time.js', () => ({ cpuMsOf: vi.fn<typeof cpuMsOf>() }));

afterEach(() => void vi.useRealTimers());

function shell(script: string): ChildProcess {
  const child = spawn('sh', ['-c', script]);
  onTestFinished(() => void child.kill());
  return child;
}

const firstLine = (child: ChildProcess): Promise<string> => whenStarted('it', child, (line) => line);

it('waits for an hour while the process gets a little CPU time', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] });
  vi.mocked(cpuMsOf).mockImplementation(() => Date.now() / 10_000);
  const child = shell('read line; echo "$line"');
  const started = firstLine(child);
  vi.advanceTimersByTime(3_600_000);
  child.stdin!.end('ready\n');
  expect(await started).toBe('ready');
});

it('gives up a process that does nothing, and says so', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  vi.mocked(cpuMsOf).mockReturnValue(10);
  const child = shell('read line');
  await once(child, 'spawn');
  const started = firstLine(child);
  vi.advanceTimersByTime(240_000);
  await expect(started).rejects.toThrow('did not start: it did nothing for 120 s, and was killed.');
});

it('says how a process ended that said nothing', async () => {
  await expect(firstLine(shell('exit 3'))).rejects.toThrow('did not start: it ended with exit code 3.');
  await expect(firstLine(shell('kill -KILL $$'))).rejects.toThrow('did not start: it was ended by SIGKILL.');
  await expect(firstLine(spawn('./no-such-program'))).rejects.toThrow(/could not be run .*ENOENT/);
});

it('passes on what the service said last', async () => {
  const started = startService({ WINNOW_HTTP_PORT: 'none' }, [], 'dist/src/cli/main.js');
  await expect(started).rejects.toThrow(/exit code 2\. .*http\.port/s);
});
