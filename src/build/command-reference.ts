/**
 * Derives the tables of commands and flags in the docs from the program, so they say what `--help` says.
 *
 * A flag that means the same in several commands is printed once, at the end.
 */
import { newProgram } from '../cli/program.js';
import { code, codeList, table } from './markdown.js';

const program = await newProgram();

// The types are derived from `program`, because only `src/cli` may import commander.
type Command = typeof program;
type Argument = Command['registeredArguments'][number];
type Option = Command['options'][number];

/** A flag that this many commands have goes into the table of shared flags. Others are listed with each command. */
const SHARED_FROM = 3;

interface Flag {
  readonly row: readonly [term: string, meaning: string];
  readonly commands: Command[];
}

export function commandTables(): string {
  const flags = allFlags();
  const shared = flags.filter(({ commands }) => commands.length >= SHARED_FROM);
  const own = flags.filter((flag) => !shared.includes(flag));

  const tasks = Map.groupBy(program.commands, (command) => command.helpGroup().replace(/:$/, ''));
  const taskTables = Array.from(tasks, ([task, commands]) => {
    const rows = commands
      .flatMap(leavesOf)
      .flatMap((leaf) => [
        commandRow(leaf),
        ...own.filter((flag) => flag.commands.includes(leaf)).map(({ row }) => row),
      ]);
    return `## ${task}\n\n${table(['Command or flag', 'Meaning'], rows)}`;
  });

  const byCommandNames = Map.groupBy(shared, ({ commands }) => codeList(namesOf(commands, program)));
  const sharedRows = [...byCommandNames].flatMap(([commandNames, sharedFlags]) =>
    sharedFlags.map(({ row }, index) => [...row, index === 0 ? commandNames : 'the same']),
  );
  return [...taskTables, `## Shared flags\n\n${table(['Flag', 'Meaning', 'Commands'], sharedRows)}`].join('\n');
}

/** Returns each distinct flag once, with the commands that have it. */
function allFlags(): Flag[] {
  const flags = new Map<string, Flag>();
  for (const command of leavesOf(program)) {
    const visible = command.createHelp().visibleOptions(command);
    for (const option of visible.filter(({ long }) => long !== '--help')) {
      const row = flagRow(option);
      const flag = flags.get(row.join()) ?? { row, commands: [] };
      flag.commands.push(command);
      flags.set(row.join(), flag);
    }
  }
  return [...flags.values()];
}

/** Returns the commands that do something: `view create`, but not `view`. */
function leavesOf(command: Command): Command[] {
  return command.commands.length === 0 ? [command] : command.commands.flatMap(leavesOf);
}

/** Names the given commands. `view` stands for all of its subcommands. */
function namesOf(given: readonly Command[], parent: Command): string[] {
  return parent.commands.flatMap((command) =>
    leavesOf(command).every((leaf) => given.includes(leaf)) ? [nameOf(command)] : namesOf(given, command),
  );
}

function nameOf(command: Command): string {
  return command.parent?.parent ? `${nameOf(command.parent)} ${command.name()}` : command.name();
}

function commandRow(command: Command): string[] {
  const usage = [nameOf(command), ...command.registeredArguments.map(argumentText)].join(' ');
  return [`**${code(usage)}**`, plainText(command.summary() || command.description())];
}

function argumentText(argument: Argument): string {
  const name = argument.name().toUpperCase() + (argument.variadic ? '…' : '');
  return argument.required ? name : `[${name}]`;
}

function flagRow({ flags, description, argChoices, defaultValue, envVar, mandatory }: Option): Flag['row'] {
  const hasDefault = typeof defaultValue === 'string' || typeof defaultValue === 'number';
  const parts = [
    plainText(description),
    ...(envVar === undefined ? [] : [`or set ${code(envVar)}`]),
    ...(hasDefault ? [`default: ${defaultValue}`] : []),
    ...(mandatory && !hasDefault ? ['required'] : []),
  ];
  return [code(argChoices === undefined ? flags : flags.replace(/<.*>/, argChoices.join('|'))), parts.join('; ')];
}

/** Escapes help text for Markdown, where `<` would begin an HTML tag. */
function plainText(help: string): string {
  return help.replaceAll('<', '&lt;');
}
