/** What a scan's token or a search knows of a log that its records identify. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { createCliContext } from '../../../src/cli/local-engine.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import type { SearchQuery } from '../../../src/search/query.js';
import type { StartInput } from '../../../src/api/scan-request.js';
import { IggyStandIn } from '../../support/iggy/stand-in.js';
import { cel, SearchStage } from '../../support/search/search-stage.js';

const { signal } = new AbortController();
const log = { broker: 'iggy', source: { stream: 's', topic: 't' } };
const CHANGED = { records: [], problems: [{ problem: { code: 'source_changed' } }] };
let iggy: IggyStandIn;
let stage: SearchStage;

beforeAll(async () => {
  iggy = await IggyStandIn.start();
  stage = await SearchStage.start({ WINNOW_BROKERS_IGGY: iggy.url() });
});
afterAll(async () => {
  await stage.close();
  await iggy.close();
});
beforeEach(() => {
  iggy.createTopic('s', 't');
  iggy.append('s', 't', 0, ['{}', '{}']);
});

function purgeAndWrite(count: number): void {
  iggy.purge('s', 't');
  iggy.append('s', 't', 0, Array<string>(count).fill('{}'));
}

it('notices a purge after a scan that started at the end and read nothing', async () => {
  const place = { ...log, partition_id: 0 };
  const filters = [{ id: 'f', dialect: 'cel', filter_text: 'true' }];
  const scan = (start: StartInput) =>
    stage.runtime.runner.readPage({ place, filters, start }, createCliContext(PROCESS_CLOCK), signal);
  const { continuation } = await scan({ offset: 2 });
  expect(await scan({ continue: continuation })).toMatchObject({ examined: 0 });
  purgeAndWrite(3);
  await expect(scan({ continue: continuation })).rejects.toMatchObject({ code: 'source_changed' });
});

it.each<[string, Partial<SearchQuery>, number]>([
  ['a search', {}, 0],
  ['a search', {}, 3],
  ['a search for the newest', { order: 'newest' }, 3],
  ['a live search from now on', { follow: true, sinceUs: 2 ** 52 }, 3],
  ['a live search from the end', { follow: true, offsets: { start: 2 } }, 3],
])('notices a purge before the first fetch of %s (%j), with %d new records', async (_, more, count) => {
  const onEvent = ({ kind }: { kind: string }): boolean => {
    if (kind === 'begin') purgeAndWrite(count);
    return kind === 'records';
  };
  expect(await stage.search({ log, filter: cel('true'), ...more }, onEvent)).toMatchObject(CHANGED);
});
