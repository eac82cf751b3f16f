/** What follows from the table of filter options: flags, members of requests, keys of `apply` and what is saved. */
import { afterAll, describe, expect, test } from 'vitest';
import { definitionOf } from '../../src/cli/apply/entry.js';
import { newProgram } from '../../src/cli/program.js';
import { FILTER_OPTION_LIST } from '../../src/core/options/filter-options.js';
import { ValidateRequestSchema } from '../../src/api/filter-request.js';
import { PutViewRequestSchema } from '../../src/api/views.js';
import { winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const PROGRAM = await newProgram();

afterAll(removeFolders);

function flagsOf(...path: string[]): (string | undefined)[] {
  let command = PROGRAM;
  for (const name of path) command = command.commands.find((inner) => inner.name() === name)!;
  return command.options.map((option) => option.long);
}

describe.each(FILTER_OPTION_LIST)('the option $name', ({ name, flag, saved, scope }) => {
  if (scope === 'view') {
    test('is only for views', () => {
      expect(PutViewRequestSchema.properties).toHaveProperty(name);
      expect(flagsOf('view', 'create')).toContain(flag);
      expect(ValidateRequestSchema.properties).not.toHaveProperty(name);
      for (const path of [['scan'], ['group', 'configure']]) expect(flagsOf(...path)).not.toContain(flag);
    });
    return;
  }

  test('is a member and a flag of validate', () => {
    expect(ValidateRequestSchema.properties).toHaveProperty(name);
    expect(flagsOf('validate')).toContain(flag);
  });

  if (saved === 'never') return;

  test('is a flag of the commands that run or save a filter', () => {
    for (const path of [['scan'], ['preview'], ['test'], ['diff'], ['view', 'create']]) {
      expect(flagsOf(...path)).toContain(flag);
    }
  });
});

test.each([
  ['laser', { validate: 'all' }, '{"validate":"all"}'],
  [
    'cel',
    { reader_schema: 0, schema_refs: [2, 1], validate: 'all' },
    '{"codec":"auto","schema_refs":[1,2],"reader_schema":0,"fault_policy":"stop","foreign_policy":"reject","mismatch_policy":"reject","validate":"all"}',
  ],
  [
    'net',
    { schema_refs: [] },
    '{"codec":"json","fault_policy":"drop","foreign_policy":"reject","mismatch_policy":"reject","net_compat":false}',
  ],
  [
    'iii',
    { portable: true, mismatch_policy: 'pass' },
    '{"codec":"json","fault_policy":"stop","foreign_policy":"reject","mismatch_policy":"pass","document":"payload"}',
  ],
])('a filter in %s with %j is saved with the options that release 0.3.0 saves', (language, given, expected) => {
  const { dialect: _dialect, filter: _filter, ...options } = definitionOf(language, '{}', given);
  expect(JSON.stringify(options)).toBe(expected);
});

test('--mismatch-policy pass also selects a record whose field has another type', async () => {
  const folder = newFolder();
  writeUnder(folder, 'lines', '{"a":1}\n{"a":"two"}\n{"a":3}\n');
  const count = async (policy: string) =>
    (await winnow(['scan', 'lines', '--where', 'a > 2', '--count', '--mismatch-policy', policy], '', folder)).out;
  expect(await count('reject')).toBe('1\n');
  expect(await count('pass')).toBe('2\n');
});

test.each(['--schema-ref', '--reader-schema'])('%s refuses a number beyond its declared limit', async (flag) => {
  expect(await winnow(['validate', '--where', 'a > 2', flag, '4294967296'])).toMatchObject({
    code: 2,
    error: expect.stringContaining(`${flag} takes an integer from 0 to 4294967295`),
  });
});
