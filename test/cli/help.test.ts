/** What `--help` shows first, and how it groups commands and options. */
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { problemLines } from '../../src/cli/command-output.js';
import { HEADINGS, SHORT_LIST_MAX } from '../../src/cli/help.js';
import { newProgram } from '../../src/cli/program.js';

const program = await newProgram();

function commandsUnder(parent: Command, path: string): [string, Command][] {
  return parent.commands.flatMap((command): [string, Command][] => {
    const name = `${path} ${command.name()}`;
    return [[name, command], ...commandsUnder(command, name)];
  });
}

const COMMANDS = new Map(commandsUnder(program, 'winnow'));

test('the help opens with what Winnow is for, and three examples', () => {
  const [, purpose, examples] = program.helpInformation().split('\n\n');
  expect(purpose).toMatch(/^Winnow finds and filters records/);
  expect(examples!.match(/^ {2}winnow /gm)).toHaveLength(3);
});

test('the help leads to the HTTP service', () => {
  expect(program.helpInformation()).toMatch(/\nRun the service.*\n {2}serve .*HTTP/);
});

test('search and views come first, and groups and saved filters after all that most people need', () => {
  const names = program.commands.map((command) => command.name());
  expect(names.slice(0, 7)).toEqual(['grep', 'ui', 'topics', 'fields', 'mcp', 'serve', 'view']);
  expect(names.slice(-3)).toEqual(['group', 'filter', 'completion']);
});

test('every command stands under the heading of a task', () => {
  const headings = new Set(program.commands.map((command) => command.helpGroup()));
  expect(headings).not.toContain('');
  expect(headings.size).toBeGreaterThanOrEqual(4);
  for (const heading of headings) expect(program.helpInformation()).toContain(`\n${heading}\n`);
});

test.each([...COMMANDS])(
  '%s has headings if its list of options is long, and the common ones first',
  (_name, command) => {
    const lines = command.helpInformation().split('\n');
    const known: readonly string[] = Object.values(HEADINGS);
    const headings = lines.filter((line) => known.includes(line));
    expect(headings[0]).toBe(HEADINGS.common);
    expect(headings.length > 1).toBe(command.createHelp().visibleOptions(command).length > SHORT_LIST_MAX);
  },
);

test("a command's own options come before those that reach the service", () => {
  const help = COMMANDS.get('winnow view create')!.helpInformation();
  expect(help).toMatch(/\nOptions:\n {2}--topic /);
  expect(help).toMatch(/\nThe service:\n {2}--address /);
});

test.each([
  ['/offset', '--offset'],
  ['/policy_generation', '--policy-generation'],
  ['/filters/0/schema_refs/1', '--schema-ref'],
  ['/mismatch_policy', '--mismatch-policy'],
])('a refusal of %s names the flag %s', (field, flag) => {
  expect(problemLines({ code: 'invalid_request', detail: 'Wrong.', field })).toEqual(['Wrong.', `  at ${flag}`]);
});
