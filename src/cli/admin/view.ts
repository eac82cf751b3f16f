/**
 * `winnow view …` manages the views of a running service (docs/guides/views.md).
 *
 * Exit codes: 0 success, 2 the service refused or was unreachable. `preview` has its own (`preview-commands.ts`).
 */
import { type Command, Option } from 'commander';
import { checkFollowable, checkSameKind } from '../../server/catalog/views/fault-views.js';
import { checkSamePrivacy } from '../../server/catalog/views/privacy.js';
import type { Warned } from '../../client/change.js';
import type { View, ViewFaults, ViewFilter } from '../../client/view.js';
import { filterOfSaved } from '../../core/options/saved-filter.js';
import { actionGrant } from '../../core/access/advice.js';
import { refuse } from '../../core/error-codes.js';
import { viewKey } from '../../core/view-key.js';
import { withLevel } from '../../api/findings.js';
import type { ViewObject, ViewStatus } from '../../api/views.js';
import { sendChecked } from '../check/check-first.js';
import { aliasLines } from '../check/registry-alias.js';
import { countOf } from '../command-output.js';
import { filterOptions, hasFilter, hasOptions } from '../filter-options.js';
import { aligned } from '../terminal-text.js';
import { byteRateOf } from './byte-rate.js';
import { APPLIES_FROM_NOW, type ChoiceArguments, resetOption } from './chosen-filter.js';
import { skipText } from './group-status.js';
import { lostViewsIn, lostViewText, summaryOf } from './kafka-readers.js';
import { type PreviewArguments, previewView, viewPreviewOptions } from './preview-commands.js';
import {
  EXIT_DONE,
  type ServiceAccess,
  type ServiceArguments,
  serviceCommand,
  unless,
  withService,
} from './service-command.js';
import { grantLines } from './view-access.js';
import { type CopyArguments, copyOffsets, copyOptions } from './view-copy.js';
import { ACCEPT_DRIFT, type AcceptDriftArguments, acceptDriftOptions, acceptedLines } from './accept-drift.js';
import { type DeleteArguments, deleteOptions, deleteView } from './view-delete.js';
import { differenceMembers } from './view-difference.js';
import { chosenFaults, chosenViewFilter, newViewFilter, viewChoiceOptions } from './view-filter.js';
import { showHistory } from './view-history.js';
import { recoveryFromDrift } from './view-recovery.js';
import { rewind, type RewindArguments, rewindOptions } from './view-rewind.js';
import { refuseBareRevision, rethrowWithViews } from './view-slips.js';
import { definitionLines, isServed, unwatchedNotes, VIEW_HEADINGS, viewLines, viewRow } from './view-status.js';
import { undo, type UndoArguments, undoOptions } from './view-undo.js';
import { registerWhy } from './view-why.js';

const EXAMPLES = `
Examples:
  winnow view create eu-orders --topic orders --where 'region == "eu"'
  kcat -C -b 127.0.0.1:9192 -t eu-orders
  winnow view copy-offsets eu-orders --group billing
  winnow view create billing-orders --topic orders --where 'paid' --private
  winnow view create analytics --topic orders --keep id,total --hash user.email --private
  winnow view create eu --topic cdc --where 'after.eu' --as-table debezium
  winnow view create analytics-faults --faults-of analytics
  winnow view why eu-orders --where 'id == 42'
  winnow view preview eu-orders
  winnow view preview eu-orders --where 'region in ["eu", "uk"]'
  winnow view change eu-orders --where 'region in ["eu", "uk"]'
  winnow view change eu-orders --fault-policy drop
  winnow view change analytics --keep id,total,region --widen
  winnow view undo eu-orders
  winnow view rewind eu-orders --group billing --to-change 2 --dry-run
  winnow view skip eu-orders --partition 0 --offset 41`;

const LISTS_HELP = `
Each of --keep, --hide and --hash replaces its whole list, so repeat the paths
that stay. A list that you leave out is kept, and --hide '' removes one.`;

const BYTE_RATE = ['--byte-rate <size>', 'most bytes a second from each replica, such as 5MiB, or none'] as const;

/** The options of all these commands. Each has only those that it declares. */
interface ViewArguments
  extends ServiceArguments, ChoiceArguments, CopyArguments, DeleteArguments, UndoArguments, RewindArguments {
  readonly topic?: string;
  readonly private?: true;
  readonly leaveTenant?: true;
  readonly tenantCondition?: string;
  readonly byteRate?: string;
  readonly partition: string;
  readonly offset: string;
  readonly allViews?: true;
  readonly field: AcceptDriftArguments['field'];
}

interface ViewCall extends ServiceAccess {
  readonly name: string;
  readonly view: View;
  readonly file: string | undefined;
  readonly options: ViewArguments;
}

/** What `--json` prints, and the lines for a person. */
type Result = readonly [reply: object, lines: readonly string[]];

export function register(program: Command): void {
  const parent = program
    .command('view')
    .description(
      'create and manage views: Kafka clients read one like a topic, and get only the records that match its filter',
    )
    .addHelpText('afterAll', EXAMPLES);
  const command = (verb: string, description: string, work: (call: ViewCall) => Promise<Result>): Command =>
    serviceCommand(parent, verb, description)
      .argument('<name>', 'name of the view, which consumers use as the topic')
      .action(function (name: string) {
        const options = this.opts<ViewArguments>();
        return withService(`view ${verb}`, options, async (access) => {
          const [reply, lines] = await work({
            ...access,
            name,
            view: access.winnow.view(name),
            file: this.args[1],
            options,
          }).catch((thrown: unknown) =>
            verb === 'create' || options.base !== undefined
              ? Promise.reject(thrown)
              : rethrowWithViews(thrown, access, name),
          );
          for (const line of options.json === true ? [JSON.stringify(reply)] : lines) access.output.out(line);
          return EXIT_DONE;
        });
      });

  viewChoiceOptions(
    command('create', 'create a view, and an empty topic of its name on the broker', create)
      .option('--topic <name>', 'the topic whose records the view filters; required without --faults-of')
      .option('--private', 'let consumers read it with an ACL on the view alone, and no ACL on the source topic')
      .option('--tenant-condition <cel>', "make it a tenant's view, whose filter must always have this FIELD == VALUE")
      .option(...BYTE_RATE),
  );
  viewChoiceOptions(command('change', "replace a view's filter, or only some of its options", change))
    .option(...BYTE_RATE)
    .addOption(resetOption())
    // `view change` can't make a view private. It accepts the flag only to explain what to do instead.
    .addOption(new Option('--private').hideHelp())
    .addHelpText('after', LISTS_HELP);
  undoOptions(command('undo', 'give a view the definition that it had before', undo));
  rewindOptions(command('rewind', 'take stopped groups back to a change, or to a time', rewind));
  const about = "try a view's filter on the newest records; with a new filter, show which records would come and go";
  viewPreviewOptions(filterOptions(serviceCommand(parent, 'preview', about).argument('<name>', 'name of the view')))
    .option('--filter <file>', 'file with the new filter, - for standard input')
    .addOption(resetOption())
    .addHelpText('after', LISTS_HELP)
    .action((name: string, names: string[], options: PreviewArguments) =>
      withService('view preview', options, (access) =>
        previewView(access, name, names, options).catch((thrown: unknown) => rethrowWithViews(thrown, access, name)),
      ),
    );
  registerWhy(parent);
  serviceCommand(parent, 'list', 'list views with their filters and what stops them').action(list);
  command('show', 'show a view with its filter, counts, problems, and the lag of its groups', show);
  command('history', "list a view's changes, with its groups' offsets at each", showHistory);
  command('pause', 'stop a view from delivering records', async ({ view, name }) => [
    await view.pause(),
    [`View ${name} is paused. Its consumers wait, and keep their positions.`],
  ]);
  command('resume', 'let a paused view deliver again', async ({ view, name, options }) => [
    await view.resume({ widen: options.widen }),
    [`View ${name} is no longer paused. Its consumers go on from their positions.`],
  ]).option('--widen', 'confirm that a view that a restore has paused may show more than before the restore');
  command('skip', 'drop the one record at which a view is stuck, for all its consumers', skip)
    .requiredOption('--partition <id>', 'the partition')
    .requiredOption('--offset <offset>', 'the record to skip')
    .option('--all-views', 'also skip the record in all other views of the source topic that it stops, now or later');
  acceptDriftOptions(
    command(...ACCEPT_DRIFT, async ({ view, options }) => {
      const fields = await view.acceptDrift(options.field);
      return [{ fields }, acceptedLines(options.field, fields)];
    }),
  );
  copyOptions(command('copy-offsets', "copy a group's offsets from the source topic to a view, or back", copyOffsets));
  deleteOptions(command('delete', 'delete a view; its consumers wait', deleteView));
}

function list(options: ServiceArguments): Promise<void> {
  return withService('view list', options, async ({ winnow, output }) => {
    const views: ViewStatus[] = [];
    for await (const status of winnow.views({ matchLag: true })) {
      if (options.json === true) output.out(JSON.stringify(status));
      else views.push(status);
    }
    if (options.json === true) return EXIT_DONE;
    for (const line of aligned([VIEW_HEADINGS, ...views.map(viewRow)], [0, 1, 4, 5])) output.out(line);
    // Notes go to standard error, because scripts read each line of standard output as a view.
    for (const note of unwatchedNotes(views)) output.error(note);
    return EXIT_DONE;
  });
}

async function create(call: ViewCall): Promise<Result> {
  const { winnow, view, name, file, options } = call;
  const faults = chosenFaults(file, options);
  const topic = faults ? await baseOfFaults(call, faults) : options.topic;
  if (topic === undefined) refuse('invalid_request', "Name the view's base with --topic, or give --faults-of.");
  const filter = faults ?? (await newViewFilter(winnow.filters, file, options));
  const { widen, leaveTenant, tenantCondition } = options;
  const how = { private: options.private, widen, leaveTenant, tenantCondition };
  const byteRate = byteRateOf(options.byteRate, '--byte-rate');
  const target = { view: name, topic, ...how };
  const created = await sendChecked(call, { target, filter, file }, options, (consent) =>
    view.create(topic, filter, { ...how, ...consent, byteRate }),
  );
  const { registry_url, has_subject } = (!options.json && (await unless(winnow.filters.check({ view: name })))) || {};
  const alias =
    registry_url === undefined || has_subject === false ? [] : [...aliasLines(registry_url, name, topic), ''];
  return described(call, created, (status) => [
    ...alias,
    ...(status.access && status.access.missing_commands?.length !== 0 ? [...grantLines(status.access), ''] : []),
    ...unwatchedNotes([status]).flatMap((note) => [note, '']),
    whereToRead(status),
  ]);
}

async function baseOfFaults({ winnow, options }: ViewCall, { faults_of }: ViewFaults): Promise<string> {
  const other = await winnow.view(faults_of).status();
  checkFollowable({ topic: options.topic ?? other.topic, private: options.private }, other);
  return other.topic;
}

function whereToRead(status: ViewObject & Partial<ViewStatus>): string {
  const { name, address } = status;
  if (!isServed(status)) return `The view ${name} exists, but delivers nothing now.`;
  const how = status.private ? 'each with its own credentials.' : `for example: kcat -C -b ${address} -t ${name}`;
  return `Consumers read the topic ${name} ${address ? `at ${address}, ${how}` : 'from the Kafka listener.'}`;
}

async function change(call: ViewCall): Promise<Result> {
  const { winnow, view, file, options } = call;
  const { widen, leaveTenant } = options;
  const byteRate = byteRateOf(options.byteRate, '--byte-rate');
  if (options.private) {
    const present = await view.status();
    // If this view couldn't be recreated as a private view, let the service's check throw the reason.
    if (!present.private) await unless(view.check(present.topic, { private: true }), 'forbidden');
    checkSamePrivacy(present, true);
  }
  const faults = chosenFaults(file, options);
  const target = { view: call.name, widen, leaveTenant };
  if (faults) {
    const changed = await sendChecked(call, { target, filter: faults, file }, options, (consent) =>
      view.change(faults, { ...consent, widen, byteRate }),
    );
    return described(call, changed, () => [APPLIES_FROM_NOW]);
  }
  const isOwn = options.saved === undefined;
  const isSameFilter = isOwn && !hasFilter(file, options) && !hasOptions(options) && !options.resetOptions;
  if (isSameFilter && options.revision !== undefined) await refuseBareRevision(call, options.revision);
  if (byteRate !== undefined && isSameFilter && !leaveTenant)
    return described(call, await view.setByteRate(byteRate), () => ['Its filter is unchanged.']);
  const status = await view.status();
  if (status.state === 'deleted')
    refuse('not_found', `View ${call.name} is deleted. Run "winnow view create" instead.`);
  checkSameKind(status, undefined);
  if (isOwn && status.revision === undefined && options.resetOptions !== true)
    refuse(
      'forbidden',
      `Keeping the filter's options requires the grant ${actionGrant('filter:read', viewKey(status.stream, call.name))} on your key. Or give them all, with --reset-options.`,
    );
  const { filter_id, revision } = status.binding!;
  const filter: ViewFilter =
    leaveTenant && isSameFilter
      ? { filter_id, revision }
      : await chosenViewFilter(winnow.filters, file, options, status);
  const expectedReason = options.resetOptions && 'option_reset';
  const present = status.revision && filterOfSaved(status.revision);
  const changed = await sendChecked(call, { target, filter, file, expectedReason, present }, options, (consent) =>
    view.change(filter, { ...consent, ifChangedAt: status.changed_at, widen, leaveTenant, byteRate }),
  );
  const left =
    status.saved_filter === undefined || !isOwn
      ? ''
      : `The view no longer runs the saved filter ${status.saved_filter}. `;
  const reach = changed.private ? ['A reader that goes back also gets the old records that now match.'] : [];
  const isRekeyed = filter.hash?.length && status.problems.some(({ code }) => code === 'hash_secret');
  const hashes = isRekeyed ? ["The view now has this service's secret, so its hashes differ from earlier ones."] : [];
  const history = status.schema_drift && (await unless(view.history()));
  const recovery = history ? recoveryFromDrift(options, status, history.changes).lines : [];
  return described(call, changed, () => [left + APPLIES_FROM_NOW, ...reach, ...hashes, ...recovery], status);
}

/** Describes a view that was just created or changed. Succeeds even if the caller may not read the view's status. */
async function described(
  call: ViewCall,
  reply: Warned<ViewObject>,
  lastLines: (status: ViewObject & Partial<ViewStatus>) => readonly string[],
  before?: ViewStatus,
): Promise<Result> {
  const status: ViewObject & Partial<ViewStatus> = (await unless(call.view.status())) ?? (reply as ViewObject);
  const findings = (reply.warnings ?? []).map(withLevel);
  const difference = before && (await differenceMembers(call, before, status, findings));
  return [
    { ...reply, address: status.address, access: status.access, drift_not_watched: status.drift_not_watched },
    [...definitionLines(status, difference, findings), '', ...lastLines(status)],
  ];
}

async function skip({ view, options }: ViewCall): Promise<Result> {
  const [partition_id, offset] = [countOf(options.partition, '--partition'), countOf(options.offset, '--offset')];
  const done = skipText(partition_id, offset, (await unless(view.status()))?.partitions);
  if (options.allViews) {
    const views = await view.skipInAllViews(partition_id, offset);
    return [{ partition_id, offset, views }, [`${done} in ${views} ${views === 1 ? 'view' : 'views'}`]];
  }
  await view.skip(partition_id, offset);
  return [{ partition_id, offset }, [done]];
}

async function show(call: ViewCall): Promise<Result> {
  const status = await call.view.status({ matchLag: true }).catch(async (error: unknown) => {
    const isLost =
      (error as { code?: string }).code === 'not_found' && lostViewsIn(await summaryOf(call)).has(call.name);
    if (isLost) refuse('not_found', lostViewText(call.name));
    throw error;
  });
  return [status, viewLines(status)];
}
