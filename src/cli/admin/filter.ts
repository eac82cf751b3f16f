/**
 * `winnow filter …` manages the saved filters of a running service (docs/contract/catalog.md §2).
 *
 * Exit codes: 0 success, 2 the service refused or was unreachable, or a drop was not confirmed.
 */
import { type Command, Option } from 'commander';
import type { FilterObject, Revision, Warned } from '../../client/change.js';
import type { SavedFilters } from '../../client/filters.js';
import { refuse } from '../../core/error-codes.js';
import { type CheckArguments, checkFirst } from '../check/check-first.js';
import { confirm, keyboardFor } from '../check/question.js';
import { countOf } from '../command-output.js';
import type { FilterArguments } from '../filter-options.js';
import { definitionOf, definitionOptions, everyFilter, everyRevision, filterIdOf } from './saved-filter.js';
import {
  EXIT_DONE,
  type PrintedMember,
  memberLines,
  type ServiceAccess,
  type ServiceArguments,
  serviceCommand,
  timeText,
  unless,
  withService,
} from './service-command.js';
import { rethrowWithViewAdvice } from './view-slips.js';
import { aligned, cut, shown } from '../terminal-text.js';

const DESCRIPTION_WIDTH = 48;
/** Digits of a digest that a table shows; `--json` has all. */
const DIGEST_SHOWN = 12;

interface ListArguments extends ServiceArguments {
  readonly name?: string;
  readonly state?: FilterObject['state'];
}

interface SaveArguments extends ServiceArguments, FilterArguments, CheckArguments {
  readonly topic?: string;
}

interface RegisterArguments extends SaveArguments {
  readonly description?: string;
}

interface ReviseArguments extends SaveArguments {
  readonly after?: string;
}

interface ShowArguments extends ServiceArguments {
  readonly revision?: string;
}

interface DropArguments extends ServiceArguments {
  readonly unused?: boolean;
  readonly yes?: boolean;
}

export function register(program: Command): void {
  const filter = program.command('filter').description('manage the saved filters of a running service');
  const command = (name: string, description: string): Command => serviceCommand(filter, name, description);
  const named = (name: string, description: string): Command =>
    command(name, description).argument('<filter>', 'name or id of a saved filter');

  command('list', 'list filters, newest first')
    .option('--name <part>', 'only those whose name contains this')
    .addOption(new Option('--state <state>', 'only those in this state').choices(['active', 'archived', 'dropped']))
    .action((options: ListArguments) => withService('filter list', options, (access) => list(access, options)));
  named('show', 'show a filter with its groups and revisions, or one revision with its text')
    .option('--revision <number>', 'show only this revision, with its text')
    .action((name: string, options: ShowArguments) =>
      withService('filter show', options, (access) => show(access, name, options)),
    );
  saveOptions(command('register', 'save a filter under a name'))
    .argument('<name>', 'name of the filter; it can never be used for another one')
    .argument('[file]', 'filter file, - for standard input')
    .option('--description <text>', 'what the filter is for')
    .action((name: string, file: string | undefined, options: RegisterArguments) =>
      withService('filter register', options, async (access) => {
        const about = options.description === undefined ? { name } : { name, description: options.description };
        const definition = definitionOf(file, options);
        const proposal = { target: { saved: name, topic: options.topic }, filter: definition, file };
        const save = (): Promise<Warned<FilterObject>> => access.winnow.filters.register({ ...about, ...definition });
        return printFilter(access, options, await checkFirst(access, proposal, options, save));
      }),
    );
  saveOptions(named('revise', 'add a revision; groups keep the revision that they use'))
    .argument('[file]', 'filter file, - for standard input')
    .option('--after <revision>', 'fail unless this is still the latest revision')
    .action((name: string, file: string | undefined, options: ReviseArguments) =>
      withService('filter revise', options, async (access) => {
        const { filters } = access.winnow;
        const definition = definitionOf(file, options);
        const id = await filterIdOf(filters, name);
        const given = options.after === undefined ? undefined : countOf(options.after, '--after');
        // With --after and an id, a key may revise a filter that it may not read.
        const latest = await (given === undefined ? filters.one(id) : unless(filters.one(id), 'forbidden'));
        const proposal = { target: { saved: latest?.name ?? name, topic: options.topic }, filter: definition, file };
        const revise = (): Promise<Warned<Revision>> => filters.revise(id, given ?? latest!.revision, definition);
        return printRevision(access, options, await checkFirst(access, proposal, options, revise));
      }),
    );
  named('describe', "change a filter's description")
    .argument('<text>', 'the new description')
    .action((name: string, text: string, options: ServiceArguments) =>
      changeFilter('describe', name, options, (filters, id) => filters.describe(id, text)),
    );
  for (const [word, description] of [
    ['enable', 'let a disabled revision run again'],
    ['disable', 'pause a revision: groups that run it are refused, never read unfiltered'],
  ] as const) {
    named(word, description)
      .argument('<revision>', 'revision number')
      .action((name: string, revision: string, options: ServiceArguments) =>
        withService(`filter ${word}`, options, async (access) => {
          const { filters } = access.winnow;
          const number = countOf(revision, 'A revision');
          const id = await filterIdOf(filters, name);
          return printRevision(access, options, await filters.setRevisionEnabled(id, number, word === 'enable'));
        }),
      );
  }
  named('archive', 'hide a filter from new bindings; groups that use it keep it').action(
    (name: string, options: ServiceArguments) =>
      changeFilter('archive', name, options, (filters, id) => filters.archive(id)),
  );
  named('drop', 'drop a filter that no group or view uses')
    .option('--unused', "fail if any group runs the filter, and don't ask")
    .option('-y, --yes', 'release the groups that run the filter, which then get every record')
    .action((name: string, options: DropArguments) =>
      withService('filter drop', options, async (access) => {
        const id = await filterIdOf(access.winnow.filters, name);
        return printFilter(access, options, await dropFilter(access, id, options));
      }),
    );
}

/**
 * Adds the options for saving a filter, including those of the check before saving. The check is needed because the
 * clients in `kafka.clients` always use the latest revision of their saved filter.
 */
function saveOptions(command: Command): Command {
  const registry = definitionOptions(command).options.find(({ long }) => long === '--schema-registry')!;
  registry.flags = '--schema-registry <name>';
  registry.description = "the service's broker or store whose registry has the filter's schemas";
  registry.hideHelp(false);
  return command.option(
    '--topic <name>',
    'check the filter against this topic of the Kafka proxy; default: the topics that its kafka.clients read',
  );
}

function changeFilter(
  command: string,
  name: string,
  options: ServiceArguments,
  change: (filters: SavedFilters, id: number) => Promise<FilterObject>,
): Promise<void> {
  return withService(`filter ${command}`, options, async (access) => {
    const { filters } = access.winnow;
    return printFilter(access, options, await change(filters, await filterIdOf(filters, name)));
  });
}

async function list({ winnow, output }: ServiceAccess, { name, state, json }: ListArguments): Promise<number> {
  const wanted = { ...(name === undefined ? {} : { name_contains: name }), ...(state === undefined ? {} : { state }) };
  const rows = [['id', 'name', 'state', 'revision', 'group', 'description']];
  for await (const filter of everyFilter(winnow.filters, wanted)) {
    if (json === true) output.out(JSON.stringify(filter));
    const description = cut(shown(filter.description), DESCRIPTION_WIDTH);
    rows.push([String(filter.id), filter.name, filter.state, String(filter.revision), ownerText(filter), description]);
  }
  if (json !== true) for (const line of aligned(rows, [1, 2, 4, 5])) output.out(line);
  return EXIT_DONE;
}

async function show(access: ServiceAccess, name: string, options: ShowArguments): Promise<number> {
  const { filters } = access.winnow;
  const { output } = access;
  const id = await filterIdOf(filters, name).catch((thrown: unknown) =>
    rethrowWithViewAdvice(thrown, { ...access, name, options }),
  );
  if (options.revision !== undefined) {
    const number = countOf(options.revision, '--revision');
    const [found] = await filters.revisions(id, { page_size: 1, before_id: number + 1 });
    if (found?.revision !== number)
      refuse('not_found', `Filter ${id} has no revision ${number}. List its revisions with: winnow filter show ${id}`);
    return printRevision(access, options, found);
  }
  const filter = await filters.one(id);
  const revisions = await Array.fromAsync(everyRevision(filters, id));
  if (options.json === true) {
    output.out(JSON.stringify({ ...filter, revisions }));
    return EXIT_DONE;
  }
  printFilter(access, options, filter);
  const rows = revisions.map((one) => [
    String(one.revision),
    timeText(one.created_at_micros),
    stateOf(one),
    one.dialect,
    one.digest.slice(0, DIGEST_SHOWN),
    shown(one.created_by ?? '-'),
  ]);
  output.out('');
  for (const line of aligned(
    [['revision', 'created', 'state', 'language', 'digest', 'by'], ...rows],
    [1, 2, 3, 4, 5],
  )) {
    output.out(line);
  }
  return EXIT_DONE;
}

function printFilter({ output }: ServiceAccess, { json }: ServiceArguments, filter: FilterObject): number {
  const lines = memberLines([
    ['id', filter.id],
    ['name', filter.name],
    ['state', filter.state],
    ['description', filter.description],
    ['group', ownerText(filter)],
    ['created', timeText(filter.created_at_micros)],
    ['revision', filter.revision],
    ...groupMembers(filter),
  ]);
  for (const line of json === true ? [JSON.stringify(filter)] : lines) output.out(line);
  return EXIT_DONE;
}

function printRevision({ output }: ServiceAccess, { json }: ServiceArguments, revision: Revision): number {
  const lines = memberLines([
    ['filter', revision.filter_id],
    ['revision', revision.revision],
    ['state', stateOf(revision)],
    ['created', timeText(revision.created_at_micros)],
    ['by', revision.created_by],
    ['language', revision.dialect],
    ['cel_version', revision.cel_version],
    ['digest', revision.digest],
    ['beside', JSON.stringify(revision.beside)],
    ['text', revision.filter_text],
  ]);
  for (const line of json === true ? [JSON.stringify(revision)] : lines) output.out(line);
  return EXIT_DONE;
}

function stateOf({ enabled }: Revision): string {
  return enabled ? 'enabled' : 'disabled';
}

/** Returns the group or view that owns the filter, or an empty string. */
function ownerText({ owner, owner_view }: FilterObject): string {
  if (owner_view !== undefined) return `view ${owner_view.name}`;
  return owner === undefined ? '' : shown(`${owner.stream}/${owner.topic}/${owner.group}`);
}

/** Drops a filter. If groups use it, they will receive every record, so the user must confirm that. */
async function dropFilter(
  { winnow: { filters }, output }: ServiceAccess,
  id: number,
  { unused = false, yes = false }: DropArguments,
): Promise<FilterObject> {
  const keyboard = keyboardFor();
  if (unused || yes || keyboard === undefined) return filters.drop(id, { unused: unused || !yes });
  // Try to drop it only if unused. A separate check would miss a group that starts to use the filter in between.
  const dropped = await unless(filters.drop(id), 'conflict');
  if (dropped !== undefined) return dropped;
  // A key may be allowed to drop filters but not to read them.
  const filter = await unless(filters.one(id), 'forbidden');
  // The service refuses to drop a filter that a view uses. So don't ask the user, and let the service explain.
  if (filter?.view_count !== undefined) return filters.drop(id);
  if (filter !== undefined) for (const line of memberLines(groupMembers(filter))) output.error(line);
  if (await confirm(`The groups that run filter ${id} will receive every record. Drop it?`, keyboard))
    return filters.drop(id, { unused: false });
  return refuse('conflict', `Filter ${id} was not dropped.`);
}

/** One row for each group or view that uses the filter. For a dropped filter, the groups that lost it. */
function groupMembers({
  state,
  groups = [],
  group_count = 0,
  views = [],
  view_count = 0,
}: FilterObject): PrintedMember[] {
  const names = groups.map(({ stream, topic, group }) => `${stream}/${topic}/${group}`);
  for (const { name } of views) names.push(`view ${name}`);
  if (group_count + view_count > names.length) names.push(`${group_count + view_count - names.length} not listed`);
  return names.map((name) => [state === 'dropped' ? 'released' : 'used by', name]);
}
