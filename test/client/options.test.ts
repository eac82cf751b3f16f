/** Options that plain JavaScript can pass: `autoCommit`, as other clients have it, and those that this one lacks. */
import { beforeEach, expect, it, vi } from 'vitest';
import { Winnow } from '../../src/client/winnow.js';
import { type StagedGroup, stagedGroup } from '../support/client/simulated-group.js';

const address = 'http://simulated';
const fetch = async () => Response.json({ result: {} });
let warnings: string[];

beforeEach(() => {
  warnings = [];
  const warn = vi.spyOn(console, 'warn').mockImplementation((text: string) => void warnings.push(text));
  return () => warn.mockRestore();
});

it.each([
  [{ autoCommit: false }, undefined, []],
  [{ autoCommit: false, commit: 'disabled' }, undefined, []],
  [{ autoCommit: true }, 2, []],
  [{ autoCommit: false, commit: 'each' }, 2, ["ignores autoCommit, and uses the commit mode 'each'"]],
  [{ autoCommit: 'false' }, 2, ["ignores autoCommit, and uses the commit mode 'polling'"]],
])('a consumer with %j stores %s by itself', async (options, stored, warned) => {
  const { service, timer, group } = stagedGroup('mmm');
  const consumer = group.consumer({ partitions: [0], ...(options as object) });
  await timer.until(consumer.run(({ offset }) => void (offset === 2 && consumer.close())));
  expect(service.stored.get(0)).toBe(stored);
  expect(warnings).toEqual(warned.map((text) => expect.stringContaining(text)));
});

it.each<[string, (options: object, staged: StagedGroup) => unknown]>([
  ['new Winnow()', (options) => new Winnow({ address, ...options })],
  ['topic()', (options) => new Winnow({ address }).stream('s').topic('t', options)],
  ['consumer()', (options, { group }) => group.consumer(options)],
  ['reader()', (options, { group }) => Reflect.apply(group.reader, group, [options])],
  [
    "A reader's read",
    async (options, { reading }) => {
      const reader = reading().build();
      await reader.nextRecord(options);
      await reader.nextPage(options);
    },
  ],
  [
    "A group's create()",
    (options) => new Winnow({ address, fetch }).stream('s').topic('t').consumerGroup('g').create(options),
  ],
  ["A view's create()", (options) => new Winnow({ address, fetch }).view('v').create('t', {}, options)],
])('%s warns once of an unknown option that has a value', async (call, make) => {
  await make({ fromBeginning: true, groupId: undefined }, stagedGroup('mm'));
  expect(warnings).toEqual([expect.stringContaining(`${call} ignores the unknown option "fromBeginning".`)]);
});

it.each(['n > 1', { dialect: 'cel', filter_text: 'n > 1' }])(
  'says how to give a filter instead of %j',
  async (filter) => {
    const group = new Winnow({ address, fetch }).stream('s').topic('t').consumerGroup('g');
    await expect(group.create({ filter } as object)).rejects.toThrow('{ dialect, filter }');
  },
);
