/** A list for `grep -f` with more than its ids gets a warning that names the line, and a plain one gets none. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { listOfFiles } from '../../src/cli/search/grep/texts.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';

afterAll(removeFolders);

const folder = newFolder();
const IDS = ['770001', '770002', '770016'];
const each = (form: (id: string) => string): string => IDS.map((id) => `${form(id)}\r\n`).join('');
const PLAIN = each((id) => id);

function listOf(...contents: string[]) {
  const paths = contents.map((_, at) => join(folder, `list-${at}`));
  paths.forEach((path, at) => writeFileSync(path, contents[at]!));
  return listOfFiles(paths, []);
}

/** Does what a warning says. The ids are in the first column. */
function follow(warning: string, lines: string[]): string[] {
  if (warning.includes('Remove each such line')) return lines.filter((_, at) => !warning.includes(`line ${at + 1},`));
  if (warning.includes('without brackets, quotes')) return lines.flatMap((line) => line.split(/[[\]", ]+/));
  if (warning.includes('Keep only the ids')) return lines.flatMap((line) => line.match(/\d{6}/g) ?? []);
  if (warning.includes('Remove the spaces')) return lines.map((line) => line.trim());
  if (warning.includes('Remove them and any commas')) return lines.map((line) => line.replaceAll(/[",]/g, ''));
  if (warning.includes('Remove the point')) return lines.map((line) => line.replace(/\.0+$/, ''));
  throw new Error(`No cure in: ${warning}`);
}

it.each([
  ['padding', each((id) => ` ${id}`), 'line 1, " 770001", and 2 more'],
  ['a header', `\ufeffid\r\n${PLAIN}`, 'line 1, "id"'],
  ['a header as long as an id', `number\n${PLAIN}`, 'line 1, "number"'],
  ['a dash after a blank line', `${PLAIN}\n-\n`, 'line 5, "-"'],
  ['a null', `${PLAIN}NULL`, 'line 4, "NULL"'],
  ['a far shorter line', `${PLAIN}0`, 'line 4, "0"'],
  ['a second column', each((id) => `${id},Ann Smith`), 'line 1, "770001,Ann Smith"'],
  ['a second column after a tab', each((id) => `${id}\tAnn`), 'line 1, "770001\\tAnn"'],
  ['a second column after a bar', each((id) => `${id}|Ann`), 'line 1, "770001|Ann"'],
  ['empty columns', each((id) => `${id};;`), 'line 1, "770001;;"'],
  ['commas on one line', IDS.join(','), 'line 1, "770001,770002,770016"'],
  ['commas and spaces on one line', IDS.join(', '), 'several ids on a line'],
  ['an array of numbers', `[${IDS}]`, 'is a JSON array'],
  ['an array of strings', JSON.stringify(IDS), 'is a JSON array'],
  ['an indented array', JSON.stringify(IDS, null, 2), 'line 1, "["'],
  ['quotes', each((id) => `"${id}",`), 'is in quotes'],
  ['fractions', `id\n${each((id) => `${id}.0`)}`, 'line 2, "770001.0"'],
])('warns of %s, and the cure leaves the plain list', async (_, content, message) => {
  const { warnings } = await listOf(content);
  expect(warnings.join('\n')).toContain(message);
  const cured = warnings.reduceRight((lines, warning) => follow(warning, lines), content.split(/\r?\n/));
  expect(await listOf(cured.join('\n'))).toEqual({ texts: IDS, warnings: [] });
});

it('warns of numbers that have lost digits', async () => {
  expect((await listOf('7,70001E+11\n7,70002E+11')).warnings).toEqual([expect.stringContaining('formatted as text')]);
});

it('names the file that has the header', async () => {
  expect((await listOf(PLAIN, 'name\nann\nbob')).warnings).toEqual([expect.stringMatching(/list-1 .*line 1, "name"/)]);
});

it.each([
  ['one word', 'id'],
  ['names', 'Smith, Ann\nJones, Bob\nLee'],
  ['addresses', 'ann@example.com\nbob7@example.com\ncy@example.org'],
  ['hex ids, one without a digit', '0a1b2c3d\ndeadbeef\n99aa00bb'],
  ['numbers of all lengths', Array.from({ length: 20_000 }, (_, at) => at).join('\n')],
  ['ids with a prefix', 'auth0|41\nauth0|42\nauth0|43'],
  ['distinguished names', 'cn=a1,dc=b\ncn=a2,dc=b'],
  ['versions', '1.0\n2.0'],
  ['levels in brackets', '[ERROR]\n[WARN]'],
])('says nothing about %s', async (_, content) => {
  expect((await listOf(content)).warnings).toEqual([]);
});
