/** The commands that take an `iggy://` address, against a stand-in for each version. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { winnow } from '../../support/command.js';
import { UiProcess } from '../../support/console/ui-process.js';
import { IGGY_VERSIONS, IggyStandIn } from '../../support/iggy/stand-in.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

const [STREAM, TOPIC, PATH] = ['eu/shop', 'new orders', 'eu%2Fshop/new%20orders'];
const START_US = BigInt(Date.UTC(2026, 0, 1)) * 1000n;

afterAll(removeFolders);

describe.each(IGGY_VERSIONS)('on Iggy %s', (version) => {
  let iggy: IggyStandIn;

  beforeAll(async () => {
    iggy = await IggyStandIn.start({ version });
    iggy.createTopic(STREAM, TOPIC, 3);
    iggy.createTopic('other', '__own');
    for (let n = 0; n < 6; n++)
      iggy.append(STREAM, TOPIC, n % 2, [{ payload: `{"n":${n}}`, timestamp: START_US + BigInt(n) * 1_000_000n }]);
  });
  afterAll(() => iggy.close());

  const numbers = async (...words: string[]): Promise<string> => {
    const { out, error } = await winnow(['grep', ...words]);
    expect(error).toBe('');
    return Array.from(out.matchAll(/"n":(\d)/g), ([, n]) => n).join('');
  };

  it('grep merges the partitions by time, in both directions', async () => {
    expect(await numbers('n < 2 || n > 2', iggy.url(PATH))).toBe('01345');
    expect(await numbers('true', iggy.url(PATH), '--newest', '-m', '3')).toBe('543');
    expect(await numbers('true', iggy.url(`${PATH}/1`), '--since', '2026-01-01T00:00:02Z')).toBe('35');
  });

  it('scan reads a topic, a partition and an empty one', async () => {
    const count = (path: string) => winnow(['scan', iggy.url(path), '--where', 'n > 0', '--count']);
    expect(await count(`${PATH}/0`)).toMatchObject({ code: 0, out: '2\n' });
    expect(await count(`${PATH}/2`)).toMatchObject({ code: 1, out: '0\n' });
    expect(await count(PATH)).toMatchObject({ code: 0 });
  });

  it('topics lists names as an address takes them, of the server or of one stream', async () => {
    const { out } = await winnow(['topics', iggy.url()]);
    expect(out).toMatch(
      /^eu%2Fshop\/new orders +3 +6 +2026-01-01.00:00:05.*\nother\/__own +1 +0 +- +0B +forever +no$/m,
    );
    const only = await winnow(['topics', iggy.url('eu%2Fshop'), '--json']);
    expect(JSON.parse(only.out)).toMatchObject({ stream: STREAM, topic: TOPIC, records: 6 });
  });

  it('topics fails for a misspelt stream', async () => {
    const { code, error } = await winnow(['topics', iggy.url('others')]);
    expect([code, error]).toEqual([2, expect.stringContaining('has no topic in stream others')]);
  });

  it('fields, preview and diff sample all partitions', async () => {
    const json = async (...words: string[]) => JSON.parse((await winnow([...words, '--json'])).out);
    expect(await json('fields', iggy.url(PATH))).toMatchObject({ fields: [{ path: 'n', records: 6 }] });
    expect(await json('preview', iggy.url(PATH), '--where', 'n > 3')).toMatchObject({ examined: 6, matched: 2 });
    expect(await json('diff', '--where', 'n > 3', '--with-where', 'n > 1', iggy.url(PATH))).toMatchObject({
      examined: 6,
    });
  });

  it('say what is missing, and never the password or the token', async () => {
    const failures = [
      [iggy.url(PATH, 'iggy:hush'), /password/],
      [`iggy://127.0.0.1:${iggy.port}/${PATH}?token=hush`, /token/],
      [iggy.url(PATH).replace('iggy:', 'iggy+tcp:'), /start the URL with iggy:\/\//],
      [iggy.url('other/__owns'), /no topic __owns in stream other\. Did you mean __own\?/],
      [iggy.url('others/__own'), /Did you mean the stream other\?/],
      [iggy.url(), /\/STREAM\/TOPIC\. To list them, run winnow topics with the same address/],
    ] as const;
    for (const [url, words] of failures) {
      const { code, error } = await winnow(['grep', 'true', url]);
      expect([code, error]).toEqual([2, expect.stringMatching(words)]);
      expect(error).not.toMatch(/hush|secret/);
    }
  });

  it('grep says that a topic is empty, and nothing about views', async () => {
    const { code, error } = await winnow(['grep', 'true', iggy.url('other/__own')]);
    expect([code, error]).toEqual([1, expect.stringMatching(/: there are no records\.\n$/)]);
  });

  it('ui does not start with a misspelt stream', async () => {
    const ui = new UiProcess([iggy.url('others'), '--no-open']);
    expect([await ui.ended, ui.error]).toEqual([2, expect.stringContaining('has no topic in stream others')]);
  });

  it('ui opens the named topic, shows no other, and keeps groups without a proxy', async () => {
    const ui = new UiProcess([iggy.url(PATH), '--no-open']);
    onTestFinished(async () => void (await ui.stop()));
    const { url, winnow: client } = await ui.ready();
    expect(url).toContain('search?broker=iggy&stream=eu%2Fshop&topic=new+orders&');
    const topics = [];
    for await (const { topic } of client.topics('iggy')) topics.push(topic);
    expect(topics).toEqual([TOPIC]);
    expect((await client.me()).info.kafka).toBeUndefined();
    await client
      .stream(STREAM)
      .topic(TOPIC)
      .consumerGroup('late')
      .create({ filter: cel`n > 3` });
    const groups = [];
    for await (const status of client.groups()) groups.push(status);
    expect(groups).toMatchObject([{ place: { broker: 'iggy' }, lag: 6, estimated_matches_left: 2 }]);
  });

  it('ui takes a configured server whose URL is in a file', async () => {
    const folder = newFolder();
    writeUnder(folder, 'url', iggy.url());
    const ui = new UiProcess(['--no-open'], { env: { WINNOW_BROKERS_MAIN_FILE: join(folder, 'url') } });
    onTestFinished(async () => void (await ui.stop()));
    expect(await (await ui.ready()).winnow.sources()).toEqual([
      { name: 'main', kind: 'broker', address: `iggy://USER:PASSWORD@127.0.0.1:${iggy.port}` },
    ]);
  });

  it('ui does not start with a wrong password', async () => {
    const ui = new UiProcess([iggy.url('', 'iggy:hush'), '--no-open']);
    expect([await ui.ended, ui.error]).toEqual([2, expect.stringContaining('password')]);
  });
});

async function serverWith(partitions: number, ...streams: string[]): Promise<IggyStandIn> {
  const iggy = await IggyStandIn.start();
  onTestFinished(() => iggy.close());
  for (const stream of streams) iggy.createTopic(stream, 'orders', partitions);
  return iggy;
}

it('grep names a misspelt field although each partition alone would fill its sample', async () => {
  const iggy = await serverWith(3, 'shop');
  for (const partition of [0, 1, 2]) iggy.append('shop', 'orders', partition, Array(1000).fill('{"mode":"safe"}'));
  const { code, error } = await winnow(['grep', 'mdoe == "safe"', iggy.url('shop/orders')]);
  expect([code, error]).toEqual([1, expect.stringContaining('did you mean `mode`?')]);
});

it('a stream that has the name of the broker is a stream like any other', async () => {
  const iggy = await serverWith(1, 'iggy', 'shop');
  expect((await winnow(['grep', 'true', iggy.url('iggy/order')])).error).toContain('no topic order in stream iggy');
  const ui = new UiProcess([iggy.url('iggy'), '--no-open']);
  onTestFinished(async () => void (await ui.stop()));
  const streams = [];
  for await (const { stream } of (await ui.ready()).winnow.topics('iggy')) streams.push(stream);
  expect(streams).toEqual(['iggy']);
});

it('config check takes a server without showing its login, but not for the proxy', async () => {
  const file = join(newFolder(), 'winnow.toml');
  writeUnder(join(file, '..'), 'winnow.toml', '[brokers]\nmain = "iggy://127.0.0.1:1?token=hush"\n');
  const checked = await winnow(['config', 'check', '--config', file]);
  expect(checked).toMatchObject({ code: 0, out: expect.stringContaining('# main is a secret') });
  const refused = await winnow(['config', 'check', '--kafka', 'iggy://me:hush@127.0.0.1:1']);
  expect(refused).toMatchObject({ code: 2, error: expect.stringContaining('this is an Iggy server') });
  expect(checked.out + refused.error).not.toContain('hush');
});
