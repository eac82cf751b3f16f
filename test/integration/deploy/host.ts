/** A temporary folder that stands in for the root folder of a container or a machine, and programs that run in it. */
import { type ChildProcess, execFile, spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { blocksOf, ROOT } from '../../docs/pages.js';
import { MAIN } from '../../support/command.js';

export const DEPLOY = join(ROOT, 'config/deploy');
export const PAGE_BLOCKS = ['deploy', 'kubernetes', 'monitoring'].flatMap((page) =>
  blocksOf(`docs/operating/${page}.md`),
);

/** Returns the text of the first of those blocks that contains `words`. */
export function blockWith(words: string): string {
  return PAGE_BLOCKS.find(({ text }) => text.includes(words))!.text;
}

export type Variables = Readonly<Record<string, string>>;
export type Command = readonly string[];

export interface Service {
  readonly address: string;
  readonly process: ChildProcess;
  /** Sends SIGTERM and returns the exit code. */
  stop(): Promise<number | null>;
}

/** Returns a program's standard output. Rejects with its messages unless it exits with 0. */
export async function run([program, ...parts]: Command, options: SpawnOptions = {}): Promise<string> {
  return (await promisify(execFile)(program!, parts, { ...options, encoding: 'utf8' })).stdout;
}

export async function statusOf(url: string, key?: string): Promise<number> {
  const reply = await fetch(url, { headers: key === undefined ? {} : { authorization: `Bearer ${key}` } });
  await reply.arrayBuffer();
  return reply.status;
}

/** Starts a service, which ends with the test, and waits until it is ready. */
export async function serve([program, ...parts]: Command, options: SpawnOptions): Promise<Service> {
  const child = spawn(program!, parts, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  const closed = once(child, 'close');
  const stop = async (): Promise<number | null> => {
    child.kill();
    return (await closed)[0];
  };
  onTestFinished(async () => void (await stop()));
  const { value: line } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  if (line === undefined) expect.fail(`The service ended with ${(await closed)[0]}: ${log}`);
  return { address: JSON.parse(line).address, process: child, stop };
}

/** The folder exists until the test ends. */
export class Host {
  readonly root = mkdtempSync(join(tmpdir(), 'winnow-deploy-'));

  constructor() {
    chmodSync(this.root, 0o755);
    onTestFinished(() => rmSync(this.root, { recursive: true }));
  }

  path(name: string): string {
    return join(this.root, name);
  }

  /** Moves each absolute path in a command or a value below this root. */
  local(text: string): string {
    return text.replaceAll(/(?<=^|[\s"])\/(?=\w)/g, `${this.root}/`);
  }

  read(name: string): string {
    return readFileSync(this.path(name), 'utf8');
  }

  write(name: string, text: string, mode = 0o644): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), text, { mode });
  }

  /** Installs the checkout's command as `winnow`, and returns the options for a program with only these variables. */
  withWinnow(variables: Variables): { cwd: string; env: Variables } {
    this.write('/usr/local/bin/winnow', `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`, 0o755);
    return { cwd: this.root, env: { ...variables, PATH: `${this.path('/usr/local/bin')}:${process.env['PATH']}` } };
  }

  /** Makes the files of docs/operating/deploy.md "Keys" in the root. */
  async makeKeys(): Promise<void> {
    await run(['bash', '-ec', blockWith('> continuation_keys')], { cwd: this.root });
  }
}
