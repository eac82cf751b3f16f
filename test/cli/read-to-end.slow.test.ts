/** Commands read a standard input that is in non-blocking mode. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { MAIN } from '../support/command.js';

/** Opening `process.stdin` makes it non-blocking. Each pause of the command is reported on standard error. */
const PRELUDE = `
  process.stdin;
  const { wait } = Atomics;
  Atomics.wait = (...given) => (process.stderr.write('.'), wait(...given));`;

it('a command waits for the rest of its input, and keeps the part that came first', async () => {
  const prelude = `data:text/javascript,${encodeURIComponent(PRELUDE)}`;
  const child = spawn(process.execPath, ['--import', prelude, MAIN, 'validate', '-']);
  onTestFinished(() => void child.kill());
  const ended = Promise.all([once(child, 'close'), text(child.stdout)]);
  child.stdin.write('{"v":1,"evaluator_version":1,');
  expect(String(await once(child.stderr, 'data'))).toMatch(/^\.+$/);
  child.stdin.end('"expr":{"present":"a"},"codec":"json"}');
  const [[code], out] = await ended;
  expect(code, out).toBe(0);
});
