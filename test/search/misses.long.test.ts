/** A search says what it couldn't have found: records that are deleted, and records without a time. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { SearchStage, START_MS } from './http/search-stage.js';
import { winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const stage = new SearchStage({});
const folder = newFolder();
const timeAt = (minute: number) => new Date(START_MS + minute * 60_000).toJSON();
const since = (minute: number) => ({ since: { timestamp: (START_MS + minute * 60_000) * 1000 } });
const MISS = { filter_text: 'n == -1' };

afterAll(removeFolders);
beforeAll(() => {
  const { broker } = stage;
  broker.findsTimes = true;
  for (const topic of ['whole', 'cut']) for (let n = 0; n < 20; n++) stage.write(topic, n, { n }, { partition: n % 2 });
  broker.log('cut', 0).start = 3;
  broker.log('cut', 1).start = 4;
  for (const n of [0, 1, 30]) stage.write('idle', n, { n }, { partition: n === 0 ? 0 : 1 });
  broker.log('idle', 0).start = 1;
  stage.write('untimed', 0, { n: 0 });
  broker.log('untimed', 0).append(['{"n":1}'], { each: { timestamp: -1 } });
});

async function warningsOf(topic: string, members: object) {
  const { end } = await stage.search({ source: { stream: 'kafka', topic }, ...members });
  expect(end.is_complete).toBe(true);
  return end.warnings?.map(({ reason }) => reason) ?? [];
}

it.each<[string, string, object, string[]]>([
  ['a range that begins before the log', 'cut', since(2), ['records_deleted']],
  ['a count of that range', 'cut', { ...since(2), count_by: ['n'] }, ['records_deleted']],
  ['that range backwards', 'cut', { ...since(2), order: 'newest' }, ['records_deleted']],
  ['a miss without a range', 'cut', MISS, ['records_deleted']],
  ['matches without a range', 'cut', {}, []],
  ['a miss within what is left', 'cut', { ...since(12), ...MISS }, []],
  ['a miss at offsets that are left', 'cut', { filter_text: 'record.offset == 8 && n < 0' }, []],
  ['an emptied partition beside one with older records', 'idle', { ...since(20), ...MISS }, []],
  ['an emptied partition beside one without', 'idle', { ...since(-20), ...MISS }, ['records_deleted']],
  ['a miss on a whole topic', 'whole', MISS, []],
  ['a range before a whole topic', 'whole', { ...since(-60), ...MISS }, []],
  ['a range after the last record', 'whole', since(60), []],
  ['a range that skips records without a time', 'untimed', since(60), ['records_without_time']],
  ['the search that this advises', 'untimed', { filter_text: 'n == 1' }, []],
])('%s', async (_, topic, members, reasons) => {
  expect(await warningsOf(topic, members)).toEqual(reasons);
});

it('warns of a topic without a match, although another has one', async () => {
  const { end } = await stage.search({ topics: ['cut', 'whole'], filter_text: 'n == 1' });
  expect(end.totals.matched).toBe(1);
  expect(end.warnings).toMatchObject([{ reason: 'records_deleted', hint: expect.stringContaining('from cut,') }]);
});

it('warns at the end of a search that took several replies', async () => {
  const request = { source: { stream: 'kafka', topic: 'cut' }, ...MISS, max_examined: 2 };
  let { end } = await stage.search(request);
  expect(end).not.toHaveProperty('warnings');
  while (end.stop !== 'end_of_range') ({ end } = await stage.search({ ...request, continuation: end.continuation }));
  expect(end.warnings).toMatchObject([{ reason: 'records_deleted' }]);
});

it.each(['directly', 'through a service'])('tells the same to a command that reads %s', async (way) => {
  const { broker, service } = stage;
  vi.stubEnv('WINNOW_TOKEN', 'owner');
  const input =
    way === 'directly' ? [`kafka://${broker.address}/cut,whole`] : ['kafka/cut,whole', '--address', service.address];
  const { code, error } = await winnow(['grep', 'n == -1', '--since', timeAt(2), ...input]);
  expect(code).toBe(2);
  expect(error).toContain(`taken records before ${timeAt(9)} from cut, in 2 of 2 partitions. Matches may be gone.`);
  expect(error.trim().split('\n')).toHaveLength(1);
  const codeOf = async (...words: string[]) => (await winnow(['grep', ...words, ...input])).code;
  expect(await codeOf('true', '--since', timeAt(2))).toBe(2);
  expect(await codeOf('n == -1', '-q', '--since', timeAt(2))).toBe(2);
  expect([await codeOf('n == -1'), await codeOf('true', '--since', timeAt(12))]).toEqual([1, 0]);
});

it("warns of a partition's folder that begins late, but not of compaction or of a single file", async () => {
  const records = [{ offset: 7, value: '{"n":1}', timestamp: START_MS }];
  writeUnder(folder, `cut-0/${fileNameOf(7)}`, kafkaBatch({ baseOffset: 7, records }));
  writeUnder(folder, `compacted-0/${fileNameOf(0)}`, kafkaBatch({ baseOffset: 7, records }));
  const errorOf = async (input: string) =>
    (await winnow(['grep', 'n == 2', '--since', timeAt(-5), input], '', folder)).error;
  expect(await errorOf('cut-0')).toContain(`records before ${timeAt(0)}`);
  expect(await errorOf('compacted-0')).toBe('');
  expect(await errorOf(`cut-0/${fileNameOf(7)}`)).toBe('');
});
