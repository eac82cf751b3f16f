/** What an operator sees and does with `winnow group` after an Iggy topic was purged, or its server has gone. */
import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { parseBrokerArgument } from '../../../src/cli/input/broker-argument.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { winnow } from '../../support/command.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { IggyStandIn } from '../../support/iggy/stand-in.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

afterEach(async () => {
  await stopServices();
  await removeFolders();
});

it('names the group that a purge stops, resets all its partitions, and says why a lag is unknown', async () => {
  const iggy = await IggyStandIn.start();
  onTestFinished(() => iggy.close());
  iggy.createTopic('shop', 'orders', 2);
  const write = (n: number): void => [0, 1].forEach((id) => iggy.append('shop', 'orders', id, [`{"n":${n}}`]));
  write(1);
  const catalog = join(newFolder(), 'catalog.db');
  const { address } = await serviceWith({ WINNOW_BROKERS_MAIN: iggy.url(), WINNOW_CATALOG_FILE: catalog });
  const run = (command: string, ...words: string[]) =>
    winnow(['group', command, 'shop', 'orders', 'billing', '--address', address, ...words]);
  const group = new Winnow({ address }).stream('shop').topic('orders', { broker: 'main' }).consumerGroup('billing');
  await group.create({ filter: cel`n > 0` });
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const numbers: number[] = [];
  async function consumeUntil(isDone: () => boolean | Promise<boolean>): Promise<void> {
    const done = new AbortController();
    const running = group.consumer().run((record) => void numbers.push(record.json<{ n: number }>().n), done.signal);
    await Promise.race([running, vi.waitUntil(isDone, 30_000)]).finally(() => done.abort());
    await running;
  }
  await consumeUntil(() => numbers.length === 2);

  iggy.purge('shop', 'orders');
  write(2);
  await consumeUntil(() => warn.mock.calls.length >= 2);
  expect(warn.mock.calls[0]![0]).toContain('is stuck in group shop/orders/billing');
  const shown = (await run('show')).out;
  expect(shown).toMatch(/lag +unknown: .*another record now has offset 0/);
  expect(shown).toContain('winnow group reset shop orders billing --partition 1 --to earliest');

  const reset = await run('reset', '--partition', 'all', '--to', 'earliest');
  expect(reset.out.match(/partition \d goes on/g)).toEqual(['partition 0 goes on', 'partition 1 goes on']);
  await consumeUntil(() => numbers.length === 4);
  expect(numbers).toEqual([1, 1, 2, 2]);

  await iggy.close();
  expect((await run('show')).out).toMatch(/lag +unknown: Broker main/);
  const refused = await run('reset', '--partition', 'all', '--to', 'earliest');
  expect(refused).toMatchObject({ code: 2, error: expect.stringContaining('so give --partition ID') });
});

it('finds the files of an address on the command line from the working folder', () => {
  const tokenFile = join(newFolder(), 'token');
  writeFileSync(tokenFile, 'a+b');
  const { brokers } = parseBrokerArgument(`iggy://localhost/shop?token_file=${relative('.', tokenFile)}`)!;
  expect(brokers).toMatchObject({ iggy: { login: { tokenFile } } });
});
