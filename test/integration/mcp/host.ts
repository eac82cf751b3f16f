/** Drives `winnow mcp` through the protocol's official Python client, and checks what holds for every reply. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Tool } from '@modelcontextprotocol/server';
import { expect } from 'vitest';
import { pythonEnvironment } from '../../setup/python-tools.js';
import { MAIN } from '../../support/command.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';

export interface Reply {
  /** All of it, as the assistant reads it. */
  readonly text: string;
  readonly is_complete: boolean;
  readonly continuation?: string;
  readonly notes: string[];
  readonly untrusted_data: Record<string, unknown>[];
}

interface Setting {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** No reply may match it. */
  readonly secrets?: RegExp;
}

export class Host {
  tools: Tool[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  readonly #lines: AsyncIterator<string>;
  readonly #secrets: RegExp | undefined;
  #errors = '';

  private constructor(words: readonly string[], { cwd, env, secrets }: Setting) {
    const command = [join(import.meta.dirname, 'host.py'), process.execPath, MAIN, 'mcp', ...words];
    this.#child = spawn('python3', command, { cwd, env: { ...pythonEnvironment(), ...TEST_SETTINGS, ...env } });
    this.#child.stderr.on('data', (text) => (this.#errors += text));
    this.#closed = once(this.#child, 'close');
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.#secrets = secrets;
  }

  static async start(words: readonly string[], setting: Setting): Promise<Host> {
    const host = new Host(words, setting);
    host.tools = JSON.parse(await host.#line()).tools;
    return host;
  }

  /** By the name of their tool, and without descriptions. */
  inputSchemas(): unknown {
    const text = JSON.stringify(Object.fromEntries(this.tools.map(({ name, inputSchema }) => [name, inputSchema])));
    return JSON.parse(text, (name, value) => (name === 'description' ? undefined : value));
  }

  async call(name: string, given: object = {}): Promise<Reply> {
    const text = await this.#text(name, given, false);
    expect(text).toContain('Nobody has vouched for untrusted_data');
    return { ...JSON.parse(text), text };
  }

  /** Goes on as long as a reply says how. */
  async all(name: string, given: object): Promise<Reply[]> {
    const replies = [await this.call(name, given)];
    while (replies.at(-1)!.continuation !== undefined) {
      const { is_complete, continuation } = replies.at(-1)!;
      expect(is_complete).toBe(false);
      replies.push(await this.call(name, { ...given, continuation }));
    }
    return replies;
  }

  refusal(name: string, given: object): Promise<string> {
    return this.#text(name, given, true);
  }

  async close(): Promise<void> {
    this.#child.stdin.end();
    await this.#closed;
  }

  async #text(name: string, given: object, isRefused: boolean): Promise<string> {
    this.#child.stdin.write(`${JSON.stringify([name, given])}\n`);
    const line = await this.#line();
    const { content, isError = false } = JSON.parse(line);
    expect(isError, content[0].text).toBe(isRefused);
    return content[0].text;
  }

  async #line(): Promise<string> {
    const { done, value } = await this.#lines.next();
    if (done) throw new Error(`The host has ended. ${this.#errors}`);
    expect(Buffer.byteLength(value)).toBeLessThan(30_000);
    if (this.#secrets) expect(value).not.toMatch(this.#secrets);
    return value;
  }
}

/** Returns one member of each item of these replies. */
export function column(replies: readonly Reply[], member: string): unknown[] {
  return replies.flatMap(({ untrusted_data }) => untrusted_data.map((item) => item[member]));
}
