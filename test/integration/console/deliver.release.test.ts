/** The lines that the console gives for a view and for a Kafka group work as they are pasted. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { Scene, type Topic } from '../proxy/scene.js';
import { expectBrief, expectSoon, pressAdvanced, Tabs } from './stage.js';

const run = promisify(execFile);
const tabs = new Tabs();
let scene: Scene;
let topic: Topic;

beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  await scene.listen();
  topic = await scene.topic();
  await scene.write(topic, '.x..x');
}, 240_000);
afterAll(() => scene.stop());

/** Returns the offsets that kcat prints before the end of the topic. */
async function offsetsOf(line: string): Promise<string> {
  return (await run('bash', ['-c', line.replace('kcat ', "kcat -e -q -f '%o ' ")])).stdout;
}

it.each([
  { button: 'Make a view', name: undefined },
  { button: 'Give to a group', name: "night's $watch" },
])('gives lines that read the matches: $button', async ({ button, name }) => {
  const params = new URLSearchParams({ broker: 'kafka', stream: 'kafka', topic: topic.name, q: 'level == "alarm"' });
  const page = await tabs.open(`${scene.httpAddress}/console/#/search?${params}`);
  await (name === undefined ? page.getByRole('button', { name: button }).click() : pressAdvanced(page, button));
  const dialog = page.getByRole('dialog');
  await dialog.getByText('2 of all 5 records').waitFor();
  for (const text of ['creates an empty topic', 'it is rejected unparsed'])
    expect(await dialog.getByText(text).count()).toBe(name === undefined ? 1 : 0);
  if (name !== undefined) await dialog.getByLabel('Name').fill(name);
  await dialog.getByLabel('Name').press('Enter');
  const lines = dialog.getByRole('region', { name: 'Lines for a consumer' });
  const properties = await lines.locator('pre').innerText();
  await expectBrief(page, `deliver-kafka-${name === undefined ? 'view' : 'group'}`);
  await lines.getByRole('button', { name: 'kcat' }).click();
  expect(await offsetsOf(await lines.getByText(/^kcat -b/).innerText())).toBe('1 4 ');
  if (name !== undefined) {
    await lines.getByRole('button', { name: 'TypeScript' }).click();
    const program = await lines.getByText('import { Winnow }').innerText();
    const { stdout } = await run(process.execPath, [
      '--input-type=module',
      '--eval',
      program.replace(/}$/, 'break; }'),
    ]);
    expect(stdout).toMatch(/^1 .*"alarm"/);
    return;
  }
  const file = join(scene.folder, 'consumer.properties');
  writeFileSync(file, `${properties}\n`);
  expect(await offsetsOf(`kcat -F ${file} -G my-app alarm-${topic.name}`)).toBe('1 4 ');
});

it("asks before it uses a deleted view's name again, and deletes a view with its topic", async () => {
  const { name } = await scene.view(topic);
  const view = scene.winnow.view(name);
  await view.delete();
  const params = new URLSearchParams({ broker: 'kafka', stream: 'kafka', topic: topic.name, q: 'level == "info"' });
  const page = await tabs.open(`${scene.httpAddress}/console/#/search?${params}`);
  await page.getByRole('button', { name: 'Make a view' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name').fill(name);
  await dialog.getByLabel('Name').press('Enter');
  await dialog.getByText('A deleted view had this name.').waitFor();
  expect(await view.status()).toMatchObject({ state: 'deleted' });
  await dialog.getByRole('button', { name: 'Make the view' }).click();
  await dialog.getByRole('link', { name: `Open the view ${name}` }).click();
  expect(await view.status()).toMatchObject({ state: 'active', revision: { filter_text: 'level == "info"' } });
  await page.getByRole('button', { name: 'Delete' }).click();
  await dialog.getByLabel('Also delete its empty topic').check();
  await dialog.getByRole('button', { name: 'Delete' }).click();
  await page.getByRole('heading', { name: 'Views', exact: true }).waitFor();
  await expect(view.status()).rejects.toMatchObject({ code: 'not_found' });
});

it("leads from a view's topic to its screen, which shows what kcat has committed", async () => {
  const base = await scene.topic();
  await scene.write(base, '.x...');
  const { name } = await scene.view(base);
  await offsetsOf(`kcat -b ${scene.address} -X auto.offset.reset=earliest -G readers ${name}`);
  const page = await tabs.open(`${scene.httpAddress}/console/#/topics?q=${name}`);
  await page
    .getByRole('rowheader', { name: `${name} view` })
    .getByRole('link', { name: 'view', exact: true })
    .click();
  const partitions = page.getByRole('table', { name: 'Partitions' });
  await expectSoon(() => partitions.innerText()).toMatch(/Committed\s+End\s+All records left\s+Notes\s+0\s+2\s+5\s+3/);
  await expectBrief(page, 'view-of-kcat');
  await page.getByText('About these figures').click();
  await page.getByText('commit only up to their last match').waitFor();
  await page.goto(`${scene.httpAddress}/console/#/search?broker=kafka&stream=kafka&topic=${name}`);
  await page.getByText('as its consumers get it').waitFor();
});

it('says that only `winnow ui` serves the address of a view', async () => {
  const { name } = await scene.view(topic);
  const page = await tabs.open(`${scene.httpAddress}/console/#/view?name=${name}`);
  await page.getByText('List only this address').waitFor();
  const note = page.getByText('works only while winnow ui runs');
  expect(await note.count()).toBe(0);
  await page.route('**/v1/me', async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), name: 'winnow-ui' } }),
  );
  await page.reload();
  await note.waitFor();
});

it("doesn't promise that a view stops at a broken record which can't match, and counts the unparsed", async () => {
  const { name } = await scene.topic();
  // The first records are all parsed, as a sample.
  const values = [...Array<string>(2000).fill('{"level":"info"}'), '{"level":"info"', '{"level":"alarm"}'];
  const records = values.map((value) => ({ value }));
  await scene.official.produce({ topic: name, partition: 0, records });
  const params = new URLSearchParams({ broker: 'kafka', stream: 'kafka', topic: name, q: 'level == "alarm"' });
  const page = await tabs.open(`${scene.httpAddress}/console/#/search?${params}`);
  await page.getByRole('button', { name: 'Make a view' }).click();
  const dialog = page.getByRole('dialog');
  // On a busy machine the sample takes two tries, each with a deadline of 10 s.
  await dialog.getByText('at most 1 would stop a partition').waitFor({ timeout: 60_000 });
  await dialog.getByRole('button', { name: 'Make the view' }).click();
  await dialog.getByRole('link', { name: `Open the view alarm-${name}` }).click();
  expect(await offsetsOf(`kcat -C -b ${scene.address} -t alarm-${name}`)).toBe('2001 ');
  await page.getByText('About these figures').click();
  await expectSoon(() => page.getByRole('region', { name: 'Figures' }).innerText()).toMatch(
    /[\d,]+ of 2,002 records couldn't match/,
  );
});
