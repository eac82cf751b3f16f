/** The names and listings of `winnow ui`'s topics. test/integration/cli runs the command itself. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { InputList } from '../../src/cli/input/list.js';
import { FileLog } from '../../src/cli/ui/file-log.js';
import { FileTopics } from '../../src/cli/ui/file-topics.js';
import { uiConfigOf } from '../../src/cli/ui/ui-config.js';
import { loggedText } from '../../src/cli/ui/plain-log.js';
import { winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);

const around = () => ({
  folder: newFolder(),
  options: {},
  signal: new AbortController().signal,
  warn: () => undefined,
});

it('names the view, partition and offset of a warning', () => {
  const fields = { stream: 'kafka', view: 'eu', partition_id: 0, offset: 7, reason: 'malformed' };
  expect(loggedText(fields, 'view is stuck')).toBe('view is stuck (view eu, partition 0, offset 7): malformed');
  expect(loggedText({}, 'it is late')).toBe('it is late');
});

it('gives every input a name of its own that a list of topics shows and a request may hold', () => {
  const long = `${'é'.repeat(300)}/app.log`;
  const inputs = ['a', 'a', '__b', long, `x${long}`].map((name) => ({ kind: 'unreadable', name, why: '' }) as const);
  const names = new FileTopics(inputs, around(), []).all().map(({ topic }) => topic);
  expect(names).toEqual([
    'a',
    'a (2)',
    './__b',
    expect.stringMatching(/^….*é\/app\.log$/),
    expect.stringMatching(/\(5\)$/),
  ]);
  for (const name of names) expect(Buffer.byteLength(name)).toBeLessThanOrEqual(255);
});

it('lets a scan begin near its first line, in the file itself', async () => {
  const [folder, own] = [newFolder(), around()];
  const line = `{"text":"${'x'.repeat(988)}"}\n`;
  writeUnder(folder, 'lines', line.repeat(2000));
  const [input] = new InputList([join(folder, 'lines')]).inputs;
  const log = new FileLog(input as Extract<typeof input, { kind: 'file' }>, own);
  await log.update();
  const {
    segments: [segment],
    state,
  } = log.listFrom(1999);
  expect(state).toMatchObject({ start: 0, end: 2000 });
  expect(segment!.baseOffset).toBeGreaterThan(1000);
  expect(segment).toMatchObject({ place: { path: 'lines' }, startsAt: segment!.baseOffset * line.length });
  expect(readdirSync(own.folder)).toEqual([]);
});

it('has the console whatever the settings say, but keeps its export off', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('WINNOW_CONSOLE_EXPORT', 'false');
  vi.stubEnv('WINNOW_CONSOLE_ENABLED', 'false');
  const { config } = await uiConfigOf(['.'], { open: false }, 'secret');
  expect(config.console).toEqual({ enabled: true, export: false });
});

it('names a missing file in one line', async () => {
  const error = 'winnow ui: missing.json: no such file or directory\n';
  expect(await winnow(['ui', 'missing.json', '--no-open'], '', newFolder())).toEqual({ code: 2, out: '', error });
});

it('opens no proxy for an Iggy server, and gives it to the Kafka cluster beside it', async () => {
  const iggy = 'iggy://me:hush@127.0.0.1:1';
  const both = await uiConfigOf([iggy, 'kafka://127.0.0.1:2'], { open: false }, 'secret');
  expect([both.config.kafka?.broker.addresses[0]?.port, both.brokers.map(({ broker }) => broker)]).toEqual([
    2,
    ['iggy1', 'kafka'],
  ]);
  expect((await uiConfigOf([iggy], { open: false }, 'secret')).config.kafka).toBeUndefined();
});

it('grants only the named stream of an Iggy server', async () => {
  const { config } = await uiConfigOf(['iggy://me:hush@127.0.0.1:1/shop'], { open: false }, 'secret');
  expect(config.auth.keys[0]!.grant.streams).toMatchObject([{ head: ['shop'] }]);
});

it.each([
  ['localhost:9192', 'takes a number'],
  ['9192', 'needs a Kafka broker'],
])('refuses --listener-port %s with a file', async (listenerPort, why) => {
  await expect(uiConfigOf(['app.log'], { open: false, listenerPort }, 'secret')).rejects.toThrow(why);
});

it('never sheds the load of its only user, however late its event loop is', async () => {
  const { config } = await uiConfigOf([newFolder()], {}, 'secret');
  expect(config.admission.loop_delay_max).toBe(0);
});
