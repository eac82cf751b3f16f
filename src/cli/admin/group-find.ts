/**
 * `winnow group find GROUP` lists the views that a consumer group reads, and the topics for which Winnow's catalog has
 * the group. A view's groups come from data stored in Kafka, so they are found with no consumer running, and after a
 * restart.
 *
 * Exit codes: 0 found, 1 not found, 2 the service or the broker didn't tell everything.
 */
import type { Command } from 'commander';
import { commandText } from '../../core/shell-word.js';
import { nearestWord } from '../../engine/filter/dialect/nearest-word.js';
import type { GroupStatus } from '../../api/group-status.js';
import type { ViewList, ViewStatus } from '../../api/views.js';
import { EXIT_TROUBLE } from '../command-output.js';
import { shown } from '../terminal-text.js';
import { groupSubject, lagText, statusMembers } from './group-status.js';
import { EXIT_DONE, memberLines, serviceCommand, unless, withService } from './service-command.js';
import type { ServiceAccess, ServiceArguments } from './service-command.js';
import { readerLines } from './view-status.js';

const EXIT_NOT_FOUND = 1;

export function findCommand(parent: Command): void {
  serviceCommand(parent, 'find', 'find the views and topics that a group reads, with its lag and what stops it')
    .argument('<group>', "the group's name; for a Kafka consumer, its group.id")
    .action((group: string, options: ServiceArguments) =>
      withService('group find', options, (access) => find(access, group, options)),
    );
}

export function findHint(group = 'GROUP'): string {
  return shown(
    `To find a group by its name alone, also one that reads a view: ${commandText('winnow group find', [group])}`,
  );
}

/**
 * Suggests `winnow group find`, for commands that list only the catalog's groups and so miss those that read views.
 * Prints nothing if the caller can't see any view.
 */
export async function hintAtViews({ connection, output }: ServiceAccess, group: string | undefined): Promise<void> {
  const page = await unless(connection.sendWithRetries<ViewList>({ path: '/v1/views?page_size=1' }));
  if (page?.views.length) output.error(findHint(group));
}

async function find({ winnow, output }: ServiceAccess, name: string, { json }: ServiceArguments): Promise<number> {
  const listed = await unless(Array.fromAsync(winnow.views()), 'unsupported', 'forbidden');
  // If the views could be listed, tolerate a refusal to list the catalog's groups: Kafka allows group names that the
  // catalog rejects, and an API key may have access to views only.
  const ofCatalog = Array.fromAsync(winnow.groups({ group: name }));
  const groups = (await (listed ? unless(ofCatalog, 'invalid_request', 'forbidden') : ofCatalog)) ?? [];
  const all = listed ?? [];
  const views: ViewStatus[] = [];
  for (const view of all.filter((one) => one.groups.some(({ group }) => group === name))) {
    // The list of views omits the members of each group, so request this view's own status.
    const readers = [
      ...((await unless(winnow.view(view.name).status({ matchLag: true })))?.groups ?? []),
      ...view.groups,
    ];
    views.push({ ...view, groups: [readers.find(({ group }) => group === name)!] });
  }
  const lines =
    json === true
      ? [...views.map((view) => JSON.stringify({ view })), ...groups.map((group) => JSON.stringify({ group }))]
      : [...views.map(readerLines), ...groups.map(groupLines)].flatMap((block) => ['', ...block]).slice(1);
  for (const line of lines) output.out(line);
  const problem = all.find((view) => view.groups_problem !== undefined)?.groups_problem;
  if (problem !== undefined) {
    output.error(`winnow group find: Views that the group reads may be missing. ${shown(problem.detail)}`);
    return EXIT_TROUBLE;
  }
  if (lines.length > 0) return EXIT_DONE;
  output.error(`winnow group find: ${shown(notFoundText(name, all))}`);
  return EXIT_NOT_FOUND;
}

function groupLines(status: GroupStatus): string[] {
  const subject = groupSubject(status);
  return memberLines([
    ['topic', `${status.stream}/${status.topic}`],
    ['group', `${status.group}, lag ${lagText(status)}`],
    ['note', status.overtaken?.detail],
    ...statusMembers(status, subject),
    ['see', commandText('winnow group show', subject.names)],
  ]);
}

function notFoundText(name: string, views: readonly ViewStatus[]): string {
  const missing = `No view or topic that you may see has a group ${name}.`;
  if (views.length === 0) return missing;
  const known = views.flatMap(({ groups }) => groups.map(({ group }) => group));
  const near = nearestWord(name, known);
  return near === undefined
    ? `${missing} A view knows a group while it runs or has offsets, if Winnow's Kafka user may describe that group.`
    : `${missing} Did you mean ${near}?`;
}
