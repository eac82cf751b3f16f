/** The files that `npm run generate` writes are current, and their tables leave nothing out. */
import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { GENERATED_FILES } from '../../src/build/generated-files.js';
import { table, withGenerated } from '../../src/build/markdown.js';
import { newProgram } from '../../src/cli/program.js';
import { METRICS } from '../../src/server/metrics/table.js';
import { filesIn } from '../suites.js';
import { read } from './pages.js';

const PROGRAM = await newProgram();

it.each(Object.entries(GENERATED_FILES))('%s is up to date (if not, run "npm run generate")', (path, update) => {
  expect(read(path)).toBe(update(read(path)));
});

it('fills every page that has a place for generated text', () => {
  const pages = filesIn('docs').filter((file) => file.endsWith('.md') && /^<!-- generated -->$/m.test(read(file)));
  expect(pages).toContain('docs/reference/filters.md');
  expect(Object.keys(GENERATED_FILES)).toEqual(expect.arrayContaining(pages));
});

it('replaces what stands between the two comments, and keeps the rest of the page', () => {
  const page = 'Before\n<!-- generated -->\nold\n<!-- end -->\nAfter\n';
  expect(withGenerated(page, table(['Flag'], [['`a|b` $&']]))).toBe(
    'Before\n<!-- generated -->\n\n| Flag |\n|---|\n| `a\\|b` $& |\n\n<!-- end -->\nAfter\n',
  );
});

it('fills several places of a page in order, and refuses a page with more places than texts', () => {
  const place = (text: string): string => `<!-- generated -->\n${text}<!-- end -->\n`;
  const page = `${place('old\n')}Between\n${place('old\n')}`;
  expect(withGenerated(page, 'one\n', 'two\n')).toBe(`${place('\none\n\n')}Between\n${place('\ntwo\n\n')}`);
  expect(() => withGenerated(page, 'one\n')).toThrow('<!-- generated -->');
});

it('refuses a page that has lost those comments, whose table would go stale unnoticed', () => {
  expect(() => withGenerated('| Flag |\n', 'new')).toThrow('<!-- generated -->');
});

it('gives each command exactly the flags of its help', () => {
  const [own, shared] = read('docs/reference/commands-and-flags.md').split('## Shared flags') as [string, string];
  const told = new Map<string, string[]>();
  for (const part of own.split('| **`').slice(1)) {
    const flags = [...part.matchAll(/^\| `(?:-\w, )?(--[\w-]+)/gm)].map(([, flag]) => flag!);
    told.set(/^[a-z -]+/.exec(part)![0].trim(), flags);
  }
  let takers = '';
  for (const [, flag, cell] of shared.matchAll(/^\| `(?:-\w, )?(--[\w-]+).* \| (.*) \|$/gm)) {
    if (cell !== 'the same') takers = cell!;
    for (const [name, flags] of told) {
      if (takers.includes(`\`${name}\``) || takers.includes(`\`${name.split(' ')[0]}\``)) flags.push(flag!);
    }
  }

  const helped = new Map<string, string[]>();
  const visit = (command: Command, name: string): void => {
    for (const child of command.commands) visit(child, `${name} ${child.name()}`.trim());
    if (command.commands.length > 0) return;
    const flags = [...command.helpInformation().matchAll(/^ {2}(?:-\w, )?(--[\w-]+)/gm)].map(([, flag]) => flag!);
    helped.set(name, flags.filter((flag) => flag !== '--help').sort());
  };
  visit(PROGRAM, '');
  expect(new Map(Array.from(told, ([name, flags]) => [name, flags.sort()]))).toEqual(helped);
});

it('lists every metric once', () => {
  const cells = read('docs/reference/metrics.md')
    .match(/^\| `.*?\|/gm)!
    .join('');
  const names = [...cells.matchAll(/[|,] `(\w+)/g)].map(([, name]) => name!);
  expect(names.sort()).toEqual(Object.keys(METRICS).sort());
});
