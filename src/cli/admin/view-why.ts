/**
 * `winnow view why`: says for each group of a view what became of a record (docs/guides/on-call.md).
 *
 * Exit codes: 0 answered, 1 no record matches, 2 refused, or an incomplete search found nothing.
 */
import type { Command } from 'commander';
import { refuse } from '../../core/error-codes.js';
import { whyAnswersOf } from '../../api/why-answers.js';
import type { WhyGroup, WhyReply } from '../../api/view-why.js';
import { countOf } from '../command-output.js';
import { microsOf } from '../search/time-options.js';
import { shown } from '../terminal-text.js';
import {
  EXIT_DONE,
  type ServiceAccess,
  type ServiceArguments,
  serviceCommand,
  withService,
} from './service-command.js';
import { rethrowWithViews } from './view-slips.js';
import { askWhy, NOTHING_FOUND } from './why-records.js';

const EXIT_NO_RECORD = 1;

type WhyArguments = ServiceArguments & Partial<Record<'partition' | 'offset' | 'where' | 'since' | 'group', string>>;

const HEADLINES: Readonly<Record<WhyGroup['answer'], string>> = {
  rejected: 'rejected',
  left_out: 'left out',
  aborted: 'aborted',
  stuck: 'behind a stuck record',
  not_read: 'not read yet',
  before_start: "before the group's start",
  selected: 'selected and committed past',
  uncertain: 'uncertain',
  no_record: 'no record',
};

export function registerWhy(parent: Command): void {
  serviceCommand(parent, 'why', "say why each group of a view did or didn't get a record")
    .argument('<name>', 'name of the view')
    .option('--where <expression>', 'find the record in the source topic with this filter')
    .option('--since <time>', 'with --where: search from this time on, such as 2h')
    .option('--partition <id>', "the record's partition")
    .option('--offset <offset>', "the record's offset, in place of --where")
    .option('--group <id>', 'answer only for this Kafka group')
    .action((name: string, options: WhyArguments) =>
      withService('view why', options, (access) =>
        why(access, name, options).catch((thrown: unknown) => rethrowWithViews(thrown, access, name)),
      ),
    );
}

async function why({ winnow, output }: ServiceAccess, view: string, options: WhyArguments): Promise<number> {
  const { partition, offset, where, since, group } = options;
  if (where === undefined && (partition === undefined || offset === undefined))
    refuse('invalid_request', `Name the record, with --where 'id == 42' or with --partition and --offset.`);
  const { replies, doubts } = await askWhy(winnow, {
    view,
    group,
    filter: where,
    partition: partition === undefined ? undefined : countOf(partition, '--partition'),
    offset: offset === undefined ? undefined : countOf(offset, '--offset'),
    since: since === undefined ? undefined : new Date(Number(microsOf(since, '--since') / 1000n)),
  });
  if (replies.length === 0 && doubts.length > 0)
    refuse('unavailable', `The record wasn't found, but may exist. ${doubts.join(' ')}`);
  const lines = options.json ? replies.map((one) => JSON.stringify(one)) : replies.flatMap(linesOf).slice(1);
  for (const line of lines) output.out(line);
  const notes = replies.length === 0 ? [NOTHING_FOUND] : [...replies.flatMap((one) => one.notes), ...doubts];
  for (const note of new Set(notes)) output.error(`note: ${shown(note)}`);
  return replies.length === 0 ? EXIT_NO_RECORD : EXIT_DONE;
}

function linesOf(reply: WhyReply): string[] {
  const { alike, now } = whyAnswersOf(reply.groups, reply.now);
  return [
    '',
    `${reply.topic}, partition ${reply.partition_id}, offset ${reply.offset}: ${reply.detail}`,
    ...alike.flatMap(({ groups, reasons }) => ['', ...groups.map(headlineOf), ...reasons.map((one) => `  ${one}`)]),
    ...(alike.length === 0 ? ['Winnow sees no group on this view.'] : []),
    ...(now ? ['', `Now: ${now}`] : []),
  ].map((line) => shown(line));
}

function headlineOf({ group, answer, commit }: WhyGroup): string {
  return `${group} (${commit === undefined ? 'no commit' : `commit ${commit}`}): ${HEADLINES[answer]}`;
}
