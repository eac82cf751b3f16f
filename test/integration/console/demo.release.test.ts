/** `npm run demo -- --ui`, with a broker and without Java. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, it, onTestFinished } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { eventually } from '../proxy/scene.js';
import { expectAccessible, shoot, Tabs } from './stage.js';

const tabs = new Tabs();

async function startDemo(env: NodeJS.ProcessEnv): Promise<{ url: string; winnow: Winnow; said: string[] }> {
  const words = ['dist/bench/demo/main.js', '--ui', '--no-open', '--orbit', '2000'];
  const child = spawn(process.execPath, words, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGINT');
    expect(await ended).toEqual([0, null]);
  });
  const said: string[] = [];
  for await (const line of createInterface({ input: child.stdout })) {
    const [url, address, token] = /(http:\/\/[^/]+)\S+secret=(\S+)/.exec(line) ?? [];
    if (url !== undefined) return { url, winnow: new Winnow({ address: address!, token: token! }), said };
    said.push(line);
  }
  throw new Error(`The demo printed no URL: ${said.join('\n')}`);
}

it('has views whose consumers follow new records, and one that is stuck', { timeout: 300_000 }, async () => {
  const { url, winnow } = await startDemo(process.env);
  await eventually(async () => {
    const [reader] = (await winnow.view('low-fuel').status()).groups;
    const read = reader!.partitions.reduce((sum, { stored_offset = -1 }) => sum + stored_offset + 1, 0);
    expect(read).toBeGreaterThan(2000);
    expect(await winnow.view('burns').status()).toMatchObject({ stuck: true, last_fault: { offset: 2 } });
  });
  const page = await tabs.open(url);
  await page.getByRole('link', { name: 'Views', exact: true }).click();
  await page.getByRole('link', { name: 'safe-mode' }).waitFor();
  await expectAccessible(page);
  await shoot(page, 'demo-views');
});

it('has groups instead if there is no Java', { timeout: 300_000 }, async () => {
  const { winnow, said } = await startDemo({ ...process.env, PATH: '' });
  expect(said.join()).toContain('this demo has groups instead. Java is not installed');
  await eventually(async () => {
    const groups = new Map();
    for await (const status of winnow.groups()) groups.set(status.group, status);
    expect(groups.get('flight-dynamics').stuck).toBe(true);
    const read = groups
      .get('refuelling')
      .partitions.reduce((sum, { stored_offset = -1 }) => sum + stored_offset + 1, 0);
    expect(read).toBeGreaterThan(2000);
  });
});
