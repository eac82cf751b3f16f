/**
 * `winnow group preview` and `winnow view preview` try the filter of a group or view, with the exit codes of `winnow
 * preview`, or of `winnow diff` if a new filter is given.
 *
 * The service previews the group's or view's own topic, with the service's schemas. Inputs on the command line are out
 * of its reach, so the command reads them with a copy of the filter. One exception: for a group, a single small segment
 * file is uploaded to the service.
 */
import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { listsIn, namesList, withoutLists } from '../../server/catalog/views/hiding.js';
import type { FilterDefinition } from '../../client/change.js';
import { WinnowError } from '../../client/errors.js';
import type { GroupFilter, GroupPreview } from '../../client/group-filter.js';
import type { ViewDefinition } from '../../client/view.js';
import { filterOfSaved } from '../../core/options/saved-filter.js';
import { askForAction } from '../../core/access/advice.js';
import { refuse } from '../../core/error-codes.js';
import { DELIVERY_OPTIONS } from '../../core/options/view-options.js';
import { viewKey } from '../../core/view-key.js';
import { JSON_BODY_BYTES_MAX } from '../../core/limits/service-limits.js';
import { rewritesRecords, tableFormOf } from '../../core/options/filter-options.js';
import { groupAdvice } from '../../core/record/fault-advice.js';
import { checkSegmentFormat, recogniseFormat } from '../../engine/segment/formats.js';
import type { CheckSample } from '../../api/filter-request.js';
import { hasCode } from '../../api/findings.js';
import { deliveryOf, previewFaults, printDelivery } from '../check/delivered-records.js';
import { type CommandOutput, countOf, EXIT_TROUBLE, readWhole } from '../command-output.js';
import { CHANGE_TITLES, printDiff, runDiff } from '../explain/diff.js';
import { printPreview, runPreview, shownOf, type ShownArguments, shownOptions } from '../explain/preview.js';
import { boundsOf, checkStandardInput, type RangeArguments, rangeOptions } from '../explain/range.js';
import { type Adviser, GROUP_ADVISER } from '../faults.js';
import { type GivenFilter, hasFilter, hasOptions } from '../filter-options.js';
import { bytesOf } from '../input/bytes.js';
import { refuseEach } from '../input/each-path.js';
import { segmentOf } from '../input/segment-argument.js';
import { headOfFile, wrappingOf } from '../input/segment-format.js';
import { optionFlags } from '../option-flags.js';
import { registryOptionsOf } from '../schemas-option.js';
import { shown } from '../terminal-text.js';
import { printWarnings } from '../warnings.js';
import { changedFilter, type ChoiceArguments, withoutHidingFlags } from './chosen-filter.js';
import { sentSchemasOf } from './saved-filter.js';
import { type ServiceAccess, type ServiceArguments, unless } from './service-command.js';

/** Largest file that fits in a request. Base64 adds a third, and 4 KiB are kept for the other members. */
const SENT_BYTES_MAX = Math.floor((JSON_BODY_BYTES_MAX * 3) / 4) - 4096;

/** The default of `--records` for a view that hides fields, or that was created with `--faults-of`. */
const RECORDS_SHOWN = '5';

export interface PreviewArguments extends ServiceArguments, RangeArguments, ShownArguments, ChoiceArguments {
  readonly partition?: string;
  /** Only for a group. */
  readonly store?: string;
  /** Only for a view. */
  readonly filter?: string;
}

/** Adds the inputs and options that both commands have. */
export function previewOptions(command: Command): Command {
  for (const option of registryOptionsOf(command)) option.description = `only with inputs: ${option.description}`;
  return shownOptions(rangeOptions(command, 'its own topic')).option(
    '--partition <id>',
    'only this partition of its own topic',
  );
}

export function viewPreviewOptions(command: Command): Command {
  return previewOptions(optionFlags(command, (option) => DELIVERY_OPTIONS.includes(option)));
}

export async function previewGroup(
  filter: GroupFilter,
  names: readonly string[],
  options: PreviewArguments,
  output: CommandOutput,
): Promise<number> {
  const range = rangeOf(names, options);
  const place =
    names.length === 0 ? options.store !== undefined && { store: options.store } : await segmentSent(names, options);
  if (place === undefined)
    return runPreview(names, givenOf(filterOfSaved((await filter.get()).revision)), options, output);
  const asked = filter.preview({ ...place, ...range, ...shownOf(options), schemas: sentSchemasOf(options) });
  const reply = await asked.catch((thrown: unknown) => rethrowWithFormatHint(thrown, names, options));
  return printPreview({ reply }, options, output, GROUP_ADVISER);
}

export async function previewView(
  { winnow, output }: ServiceAccess,
  name: string,
  names: readonly string[],
  options: PreviewArguments,
): Promise<number> {
  checkStandardInput(names.length === 0 ? [name] : names, options.filter);
  const view = await winnow.view(name).status();
  const { stream, topic, state, revision, faults_of } = view;
  if (state === 'deleted') refuse('not_found', `View ${name} is deleted.`);
  // The options about schemas say how to read the records, and don't change the filter.
  const { schemas: _folder, schemaRegistry: _registry, schemaIdBytes: _bytes, ...change } = options;
  const changes = (flags: ChoiceArguments): boolean =>
    hasFilter(options.filter, flags) || hasOptions(flags) || flags.resetOptions === true;
  const range = rangeOf(names, options);
  const sample = { ...range, max_records: shownOf({ records: RECORDS_SHOWN, ...options }).max_records };
  if (faults_of !== undefined) {
    if (changes(change) || names.length > 0 || options.explain)
      refuse('invalid_request', `A view of faults has no filter of its own to try. Preview ${faults_of} instead.`);
    return previewFaults({ winnow, output }, view, sample, options.json === true);
  }
  if (revision === undefined)
    refuse(
      'forbidden',
      `Previewing a view's filter requires filter:read. ${askForAction(['filter:read'], viewKey(view.stream, view.name))}`,
    );
  const present: ViewDefinition = filterOfSaved(revision);
  const next = changes(change) ? changedFilter(revision, options.filter, change) : present;
  const isHiding = rewritesRecords(present) || rewritesRecords(next);
  const [a, b] = [withoutLists(present), changes(withoutHidingFlags(change)) && withoutLists(next)];
  if (isHiding) checkShowsNoStored(names, options);
  else if (b && shownOf(options).max_records > 0)
    refuse('invalid_request', 'A comparison shows offsets, not records. Leave out --records, or the new filter.');
  const print = isHiding ? printWithoutHints : printPreview;
  if (names.length > 0) {
    if (b) return runDiff(names, { a: givenOf(a), b: givenOf(b) }, options, output, CHANGE_TITLES);
    return runPreview(names, givenOf(a), options, output, print);
  }

  const advise: Adviser = (fault) => groupAdvice([fault], undefined, { kind: 'view', names: [name] }).join(' ');
  const asked = { source: { stream, topic }, broker: stream, ...range, schemas: sentSchemasOf(options) };
  const delivery = isHiding ? await deliveryOf(winnow, view, next, sample, next === present) : undefined;
  const reply = await (b
    ? winnow.filters.diff(a, b, asked)
    : winnow.filters.preview(a, { ...asked, ...shownOf(isHiding ? {} : options) }));
  const code =
    'funnel' in reply
      ? print({ reply: { ...reply, ...delivery } }, options, output, advise)
      : printDiff({ reply: { ...reply, ...delivery } }, options, output, () => advise, CHANGE_TITLES);
  if (delivery === undefined) {
    const check = await unless(winnow.filters.check({ view: view.name }, next));
    printWarnings(output, check?.findings.filter(isAboutTable) ?? []);
    return code;
  }
  if (tableFormOf(next) !== undefined && options.json !== true)
    output.out("These counts are the filter's alone. With as_table, readers also get deletes.");
  const told = 'funnel' in reply ? reply.warnings : reply.warnings?.b;
  printDelivery(output, view, delivery, told, options.json === true);
  const fails = delivery.findings.some(({ level, reason }) => level === 'mistake' && reason === 'not_rewritable');
  return fails ? EXIT_TROUBLE : code;
}

/** A preview can't show these mistakes, and a topic may have become a table since the view was checked. */
const isAboutTable = hasCode('as_table_missing', 'before_shows_rejected', 'after_shows_rejected', 'key_headers');

function checkShowsNoStored(names: readonly string[], options: PreviewArguments): void {
  if (options.explain) {
    const advice = 'Give the filter to "winnow preview" instead.';
    refuse('invalid_request', `--explain shows stored records, but this view hides fields or has as_table. ${advice}`);
  }
  if (names.length > 0 && (shownOf(options).max_records > 0 || namesList(listsIn(options)))) {
    const advice = 'To see them rewritten, run "winnow grep EXPRESSION INPUT" with --keep, --hide or --hash.';
    refuse('invalid_request', `With inputs, a preview of a view that hides fields only counts records. ${advice}`);
  }
}

/** Prints a preview without its hints, which can quote a hidden value. The view's check gives them without values. */
const printWithoutHints: typeof printPreview = (sampled, ...rest) => {
  const {
    hints: _hints,
    fixes: _fixes,
    optional_hints: _optional,
    mismatch_hints: _types,
    advisory_hints: _advisory,
    ...reply
  } = sampled.reply;
  return printPreview({ ...sampled, reply }, ...rest);
};

function rangeOf(names: readonly string[], options: PreviewArguments): Omit<CheckSample, 'max_records'> {
  const { partition, from } = options;
  if (names.length === 0) refuseEach(options);
  if (options.commandConfig !== undefined && (names.length === 0 || options.store !== undefined))
    refuse('invalid_request', '--command-config goes with a topic as the input. The service has its own settings.');
  if (partition !== undefined && names.length > 0)
    refuse('invalid_request', 'Give either --partition or an input, such as kafka://HOST:PORT/TOPIC/PARTITION.');
  if (partition === undefined && from !== undefined && names.length === 0)
    refuse('invalid_request', '--from goes with one partition. Add --partition.');
  return { ...boundsOf(options), ...(partition !== undefined && { partition_id: countOf(partition, '--partition') }) };
}

function givenOf({ filter, ...options }: FilterDefinition): GivenFilter {
  return { ...options, filter_text: filter as string };
}

/** Returns a path in one of the service's stores, or the bytes of a local segment. Undefined for other inputs. */
async function segmentSent(
  [file, ...others]: readonly string[],
  options: PreviewArguments,
): Promise<GroupPreview | undefined> {
  if (options.store !== undefined) {
    if (options.each !== undefined)
      refuse('invalid_request', "--each goes with the command's own files, not with --store.");
    if (others.length > 0) refuse('invalid_request', '--store goes with one file, or with none for the whole topic.');
    const format = checkSegmentFormat(options.format ?? 'iggy', '--format');
    const base = format === 'ndjson' ? { base_offset: countOf(options.baseOffset ?? '0', '--base-offset') } : {};
    const read = {
      sealed: options.unsealed !== true,
      ...(options.verify !== undefined && { verify_checksums: options.verify }),
    };
    return { segments: [{ format, store: options.store, path: file!, ...read, ...base }] };
  }
  const isForService =
    others.length === 0 && (options.schemaRegistry ?? options.schemaIdBytes ?? options.commandConfig) === undefined;
  const stats = isForService && statSync(file!, { throwIfNoEntry: false });
  if (!stats || !stats.isFile() || stats.size > SENT_BYTES_MAX) return undefined;
  const head = headOfFile(file!);
  const format = options.format ?? recogniseFormat(head);
  if (format === undefined || options.skipPrefix === true || options.each !== undefined || wrappingOf(head))
    return undefined;
  if (format === 'ndjson' && (head.bytes[0] === 0 || !(await hasLinesAsRecords(file!, options)))) return undefined;
  const { partitionId, segment } = segmentOf(file!, options);
  const { store: _store, path: _path, ...read } = segment;
  return { partition_id: partitionId, segments: [{ ...read, bytes: readWhole(file!) }] };
}

/**
 * False if the command wouldn't read the file as one record per line, as the service does: a JSON array, say, or a
 * Docker log.
 */
async function hasLinesAsRecords(file: string, options: PreviewArguments): Promise<boolean> {
  const { chunksOf } = await import('../input/open.js');
  for await (const { next } of chunksOf(bytesOf(file, new AbortController().signal), options, {}))
    if (next === undefined) return false;
  return true;
}

/**
 * Adds a hint about `--format` to a `source_corrupt` error. The command can't open a file in the service's store to
 * detect its format, and a file that is read in the wrong format looks corrupt.
 */
function rethrowWithFormatHint(thrown: unknown, names: readonly string[], { store, format }: PreviewArguments): never {
  const isDamage = thrown instanceof WinnowError && thrown.code === 'source_corrupt';
  if (!isDamage || names.length === 0 || store === undefined || format !== undefined) throw thrown;
  return refuse(
    thrown.code,
    `${shown(thrown.message)}\nA file in a store is read as iggy. For a Kafka segment, give --format kafka.`,
  );
}
