/** A replica of 0.9.0, built from git's history, saves private views without `keep`. The cluster is a mock. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { cachedRelease } from '../../support/build-release.js';
import { winnow } from '../../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { startService } from '../../support/service-process.js';
import { SETTINGS_OF_ANY_RELEASE } from '../../support/test-settings.js';
import { Winnow } from '../../../src/client/client.js';
import { type Answer, Consumer } from '../proxy/view-logs/consumer.js';
import { Scene, times, write } from './scene.js';

const RELEASE = '00b8dad6';
const DELIVERED = '{"id":0,"total":0,"buyer":{"shop":0}}';
const READER = { user: 'alice' };

const scene = new Scene();
const { stage } = scene;
let oldMain: string;

beforeAll(async () => {
  oldMain = await cachedRelease(RELEASE);
}, 600_000);

afterAll(removeFolders);

const orders = (name: string) =>
  times(50, (id) => ({ id, total: id, buyer: { shop: id % 3, [name]: `u${id}@a.test` } }));

async function firstValue(kafkaAddress: string, view: string, offset: number): Promise<string> {
  const reader = await Consumer.open(kafkaAddress, { [view]: offset }, READER);
  return vi.waitFor(async () => {
    const [{ error, records }] = (await reader.poll()) as [Answer];
    expect([error, records.length > 0], `the reply of ${kafkaAddress} at offset ${offset}`).toEqual([0, true]);
    return Buffer.from(records[0]!.value!).toString();
  }, 10_000);
}

it.each([
  ['lacks-keep', ''],
  ['kept-whole', 'keep = ["id", "total", "buyer"]'],
])(
  'the view %s is served by both releases, stays unchanged, stops at a rename, and takes its printed list',
  async (name, keep) => {
    const base = stage.base();
    write(base, orders('email'));
    const service = await startService({ ...SETTINGS_OF_ANY_RELEASE, ...stage.env }, [], oldMain);
    onTestFinished(async () => void (await service.stop()));
    const folder = newFolder();
    const fileWith = (line: string): string => {
      writeUnder(
        folder,
        'views.toml',
        `[views.${name}]\ntopic = "${base.name}"\nprivate = true\nfilter = 'id >= 0'\nhide = ["buyer.email"]\n${line}\n`,
      );
      return join(folder, 'views.toml');
    };
    const run = (...words: string[]) => winnow([...words, '--address', stage.service.address]);
    await promisify(execFile)(
      process.execPath,
      [oldMain, 'apply', fileWith(keep), '--yes', '--address', service.address],
      { env: {} },
    );
    onTestFinished(async () => void (await stage.winnow.view(name).delete({ deleteTopic: true })));
    const { address: oldAddress } = await new Winnow({ address: service.address }).view(name).status();
    for (const address of [oldAddress, stage.service.kafkaAddress!])
      expect(await firstValue(address, name, 0)).toBe(DELIVERED);
    expect(await run('apply', fileWith(keep))).toMatchObject({ code: 0, out: 'No changes.\n' });
    const { out } = await run('kafka', 'check');
    const [printed] = new RegExp(`(?<=View ${name}: .*)keep = \\[.*?\\]`).exec(out)!;
    expect(printed).toBe('keep = ["id","total","buyer.shop"]');

    write(base, orders('contact'));
    expect(await scene.driftOf(name)).toMatchObject({ stops_delivery: true });
    expect(await firstValue(oldAddress, name, 0)).toContain('"shop":0');
    const applied = await run('apply', fileWith(printed));
    expect(applied.code, applied.error).toBe(0);
    for (const address of [oldAddress, stage.service.kafkaAddress!])
      expect(await firstValue(address, name, 50)).toBe(DELIVERED);
    expect((await run('kafka', 'check')).out).not.toMatch(/keep_missing|kept_whole/);
  },
  120_000,
);
