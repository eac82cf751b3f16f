/** What a newcomer does first, without a broker: the demo, `npm start`, the README's `curl`, and `serve`'s links. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { blocksOf, read, ROOT } from '../docs/pages.js';
import { MAIN } from '../support/command.js';
import { freePorts } from '../support/free-ports.js';
import { TEST_SETTINGS } from '../support/test-settings.js';
import { Terminal } from './docs/terminal.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-first-minute-'));
const ENV = {
  ...TEST_SETTINGS,
  PATH: `${folder}:${process.env['PATH']}`,
  WINNOW_HTTP_PORT: '0',
  WINNOW_POOL_WORKERS: '1',
  npm_config_update_notifier: 'false',
};

// As `npm link` does.
beforeAll(() => symlinkSync(MAIN, join(folder, 'winnow')));
afterAll(() => rmSync(folder, { recursive: true }));

/** Starts a service with this command, and returns a function that runs commands in another terminal. */
async function serveWith(command: string): Promise<(commands: string) => Promise<string>> {
  const [port] = await freePorts(1);
  const service = new Terminal(ROOT, { ...ENV, WINNOW_HTTP_PORT: String(port) });
  const other = new Terminal(ROOT, ENV);
  for (const terminal of [service, other]) onTestFinished(() => terminal.close());
  await service.runUntil(command, '"msg":"listening"');
  return (commands) => other.run(commands.replaceAll('127.0.0.1:7373', `127.0.0.1:${port}`));
}

describe('the demo', () => {
  let out: string;

  beforeAll(async () => {
    const terminal = new Terminal(ROOT, ENV);
    const command = `node dist/bench/demo/main.js --folder "${join(folder, "a user's folder")}" 2>&1`;
    out = await terminal.run(command).finally(() => terminal.close());
  }, 120_000);

  it('shows a request, pages up to the end of the topic, and the records that the README promises', () => {
    expect(out).toMatch(/POST \/v1\/scan\n.* #+\.+ +filled\n.* 10,000 +#+ +end_of_visible\n/s);
    const [, received, all] = /(\S+) of (\S+) records arrived/.exec(out)!;
    expect(read('README.md')).toContain(`${all} records, and receives the ${received} that match`);
  });

  it("shows a busy shard's 429 beside another's 200, and a retry that succeeds", () => {
    expect(out).toMatch(/broker-2 +scan C +429 .*Retry-After: \d+\n +broker-1 +scan D +200 /);
    expect(out).toMatch(/broker-2 +scan C again +200 /);
  });

  it('shows the workers, and metrics that agree with its scans', () => {
    expect(out).toMatch(/worker threads +[1-9]\d*\n +slices of this scan +[1-9]/);
    const matched = [...out.matchAll(/(\d+) matched$/gm)].reduce((sum, [, count]) => sum + Number(count), 300);
    expect(/outcome="matched"\} +(\d+)/.exec(out)![1]).toBe(String(matched));
    expect(out).toMatch(/reason="shard_full"\} +1\n/);
  });

  it('fits on two screens of 36 lines and 100 columns, but for long paths', () => {
    const lines = out.split('\n');
    expect(lines.length).toBeLessThanOrEqual(72);
    expect(lines.filter((line) => line.length > 100 && !line.includes('s folder'))).toEqual([]);
  });

  it('ends with commands that use the linked name, and work when pasted', async () => {
    const [, grep, serve, curl] = out.split(/^ +# .*\n/m);
    expect(grep).toMatch(/^ +winnow grep /);
    const run = await serveWith(serve!);
    const fuels = (await run(grep!)).split('\n').map((line) => JSON.parse(line).after.fuel as number);
    expect(fuels.map((fuel) => fuel < 10)).toEqual([true, true, true]);
    expect(await run(`${grep!.trim()} --since 1h`)).toBe(await run(grep!));
    const { offsets } = JSON.parse(await run(curl!));
    expect(offsets).toHaveLength(5);
    expect(out).toContain(`The first match is at offset ${offsets[0]}:`);

    // `curl --json` accepts only JSON, so it is told what to add.
    const body = { source: { stream: 'kafka', topic: 'fleet' }, store: 'kafka', dialect: 'cel', filter_text: 'false' };
    const search = `curl -s http://127.0.0.1:7373/v1/search --json '${JSON.stringify(body)}'`;
    const [advice] = /-H '.*'/.exec(JSON.parse(await run(search)).detail)!;
    expect(await run(`${search} ${advice}`)).toContain('"frame":"end"');
  });
});

describe('a demo that is cut short', () => {
  function startDemo() {
    const temporary = mkdtempSync(join(folder, 'temporary-'));
    const words = [join(ROOT, 'dist/bench/demo/main.js'), '--folder', mkdtempSync(join(folder, 'topic-'))];
    const child = spawn(process.execPath, words, { env: { ...ENV, TMPDIR: temporary } });
    onTestFinished(() => void child.kill());
    return { child, closed: once(child, 'close'), errors: text(child.stderr), temporary };
  }

  it('ends quietly if nobody reads its output, as behind `head`', async () => {
    const { child, closed, errors, temporary } = startDemo();
    child.stdout.destroy();
    expect([await closed, await errors, readdirSync(temporary)]).toEqual([[0, null], '', []]);
  });

  it('leaves no folder after Ctrl-C', async () => {
    const { child, closed, temporary } = startDemo();
    await once(child.stdout, 'data');
    child.kill('SIGINT');
    await closed;
    expect(readdirSync(temporary)).toEqual([]);
  });
});

it("npm start serves, and answers the README's curl as shown", async () => {
  const run = await serveWith('npm start');
  const block = blocksOf('README.md').find((one) => one.text.startsWith('curl '))!;
  const [curl, shown] = block.text.split('#> ');
  expect(JSON.parse(await run(curl!))).toMatchObject(JSON.parse(shown!));
});

describe('winnow serve', () => {
  const ON_TERMINAL = ['--import', 'data:text/javascript,process.stderr.isTTY=true'];

  function serve(nodeArguments: readonly string[], settings: object = {}) {
    const child = spawn(process.execPath, [...nodeArguments, MAIN, 'serve'], { env: { ...ENV, ...settings } });
    const closed = once(child, 'close');
    const printed = { out: '', error: '' };
    child.stdout.on('data', (chunk) => (printed.out += String(chunk)));
    child.stderr.on('data', (chunk) => (printed.error += String(chunk)));
    const stop = async (): Promise<void> => {
      child.kill();
      await closed;
    };
    onTestFinished(stop);
    return { printed, stop, listening: once(child.stdout, 'data') };
  }

  it.each([
    ['true', ['/console/', '/docs', '/metrics']],
    ['false', ['/docs', '/metrics']],
  ])('names pages that open on a terminal, with console.enabled = %s', async (enabled, paths) => {
    const { printed, listening } = serve(ON_TERMINAL, { WINNOW_CONSOLE_ENABLED: enabled });
    await listening;
    await expect.poll(() => printed.error, { timeout: 20_000 }).toContain('/metrics\n');
    const links = printed.error.match(/http:\S+/g)!;
    expect(links).toEqual(paths.map((path) => JSON.parse(printed.out).address + path));
    for (const link of links) expect((await fetch(link)).status, link).toBe(200);
  });

  it('prints only JSON lines to a pipe', async () => {
    const { printed, listening, stop } = serve([]);
    await listening;
    await stop();
    const lines = `${printed.out}${printed.error}`.trimEnd().split('\n');
    expect(lines.map((line) => JSON.parse(line).msg)).toContain('listening');
  });
});
