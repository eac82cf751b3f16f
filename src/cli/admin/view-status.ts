/** Formats a view's status for `winnow view` and `winnow kafka check`. */
import { listsIn, withoutLists } from '../../server/catalog/views/hiding.js';
import { savedOptionsOf } from '../../core/options/saved-filter.js';
import { hidesFields, tableFormOf } from '../../core/options/filter-options.js';
import { deliveryIn } from '../../core/options/view-options.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import { shortList } from '../../core/short-list.js';
import { shownLag } from '../../api/shown-lag.js';
import { conditionsOf } from '../../api/view-health.js';
import { TOPIC_ACTIONS } from '../../connectors/kafka/rights-kind.js';
import type { Finding } from '../../api/filter-request.js';
import { hasCode } from '../../api/findings.js';
import type { ViewReader } from '../../api/group-status.js';
import type { ViewObject, ViewStatus } from '../../api/views.js';
import type { Warning } from '../../api/warnings.js';
import { setOptionsOf } from '../filter-options.js';
import { cut, figure, shown } from '../terminal-text.js';
import { labelOf } from '../warnings.js';
import { knownLag, lagText, membershipLines, statusMembers, type GroupOrView } from './group-status.js';
import { type PrintedMember, memberLines, timeText } from './service-command.js';
import { aclMembers, grantLines } from './view-access.js';

export const VIEW_HEADINGS = ['view', 'topic', 'groups', 'records to scan', 'state', 'filter'];

/** With the columns before it, a filter of this length fits a wide terminal. */
const FILTER_CHARACTERS_SHOWN = 60;

const NOTE_SENTENCES_SHOWN = 2;

const UNWATCHED_NAMES_SHOWN = 3;

/** Matches the findings that say that the filter can't be evaluated on records, as when a registry is missing. */
const isUnjudged = hasCode('registry_missing', 'records_unreadable', 'some_records_unreadable');

export function viewRow(status: ViewStatus): string[] {
  const { name, topic, groups, groups_problem, revision, faults_of } = status;
  const form = revision && tableFormOf(revision.beside);
  return [
    name,
    topic,
    groups_problem === undefined ? String(groups.length) : '-',
    groups_problem === undefined ? highestLagText(groups) : '-',
    stateText(status) +
      (status.private ? ', private' : '') +
      (form ? `, ${form} table` : '') +
      (status.byte_rate ? `, at most ${figure(status.byte_rate)} B/s` : '') +
      (revision && hidesFields(revision.beside) ? ', hides fields' : ''),
    cut(shown(faults_of ? `faults of ${faults_of}` : (revision?.filter_text ?? '-')), FILTER_CHARACTERS_SHOWN),
  ];
}

/** Says which of these views aren't watched for schema drift, in one line for each reason. */
export function unwatchedNotes(views: readonly Pick<ViewStatus, 'name' | 'drift_not_watched'>[]): string[] {
  const reasons = new Set(views.flatMap((view) => view.drift_not_watched ?? []));
  return Array.from(reasons, (reason) => {
    const names = views.filter((view) => view.drift_not_watched === reason).map(({ name }) => name);
    const subject = `${shortList(names, UNWATCHED_NAMES_SHOWN)} ${names.length === 1 ? "isn't" : "aren't"}`;
    return `note: ${subject} watched for schema drift, such as a renamed field. ${reason}`;
  });
}

/**
 * Returns the groups' highest *match lag*: the records from the first unread match on. Where that isn't measured, the
 * ordinary lag is an upper bound, shown as `<=N`. Returns `-` if that lag is unknown or 0 for such a group.
 */
function highestLagText(groups: readonly ViewReader[]): string {
  const lags = groups.map((reader) => shownLag(reader) ?? (knownLag(reader) || NaN));
  if (lags.length === 0 || lags.includes(NaN)) return '-';
  const highest = lags.reduce((a, b) => Math.max(a, b));
  return groups.some((reader) => shownLag(reader) === highest) ? String(highest) : `<=${highest}`;
}

/** For example `0 (all records: 104)`. */
function matchLagText(reader: ViewReader): string {
  const [matches, all] = [String(shownLag(reader) ?? 'not measured'), lagText(reader)];
  return matches === all || knownLag(reader) === undefined ? all : `${matches} (all records: ${all})`;
}

function stateText(view: ViewObject & Partial<ViewStatus>, findings: readonly Finding[] = []): string {
  const labels = new Set(conditionsOf(view).map(({ label }) => label));
  if (findings.some(isUnjudged)) labels.add("can't evaluate some recent records");
  return [...labels].join(', ') || 'ok';
}

/**
 * Formats a view's definition and problems, followed by the rows in `more`. `findings` come from checking the filter,
 * and reveal problems that the status shows only after a consumer has read.
 */
export function definitionLines(
  view: ViewObject & Partial<ViewStatus>,
  more: readonly PrintedMember[] = [],
  findings: readonly Finding[] = [],
): string[] {
  const { name, topic, faults_of, saved_filter, validate, problems = [] } = view;
  const revision = faults_of === undefined ? view.revision : undefined;
  const resume = resumeHint(view);
  const isKept = view.state === 'deleted' && view.taken_over === true;
  const giveBack = commandText('winnow view delete', [name], '--give-back');
  const options = setOptionsOf(
    { ...withoutLists(revision ? savedOptionsOf(revision) : {}), validate },
    revision?.dialect,
  ).map(([option, value]) => `${option}=${String(value)}`);
  const readRight = view.access?.policies === undefined ? 'Read' : TOPIC_ACTIONS.Read;
  return memberLines([
    ['view', name],
    ['topic', topic],
    ['private', view.private && `yes: consumers need ${readRight} on ${name}, and no ACL on ${topic}`],
    [
      'tenant',
      view.tenant && `${view.tenant.name}: if the view is in a file, the next "winnow apply" undoes other changes`,
    ],
    ['filter', revision?.filter_text],
    ['faults of', faults_of && `${faults_of}: as they are stored, with nothing hidden`],
    ...Object.entries(deliveryIn(revision?.beside)).map(([option, value]): PrintedMember => [option, String(value)]),
    ['saved as', saved_filter && `${saved_filter}, revision ${revision?.revision}`],
    ['options', options.join(' ')],
    [
      'byte rate',
      view.byte_rate === undefined ? undefined : `${figure(view.byte_rate)} bytes a second from each replica`,
    ],
    ['state', stateText(view, findings) + (resume === undefined ? '' : `. ${resume}`)],
    ['locked', isKept ? `Its topic existed before the view. To give it back: ${giveBack}` : undefined],
    ...problems.map(({ detail }): PrintedMember => ['problem', detail]),
    ...aclMembers(view.access),
    ...more,
  ]);
}

export function viewLines(status: ViewStatus): string[] {
  const groups = groupMembers(status);
  const shared = status.topic_warning?.reason === 'other_winnow' ? [status.topic_warning] : [];
  const warnings = [
    ...(status.warnings ?? []),
    ...shared,
    ...(status.access?.warnings ?? []),
    ...(status.access?.notes ?? []),
  ];
  const lines = definitionLines(status, [
    ...warnings.map((one): PrintedMember => [labelOf(one), `${one.reason}. ${briefHint(one)}`]),
    ['revision', revisionText(status)],
    ['in use', inUseText(status)],
    ['address', status.address],
    ...faultMembers(status),
    ...fetchingMembers(status),
    ['no match', noMatchHint(status)],
    ...groups,
    ...matchLagMembers(status),
    [
      'groups',
      status.groups_problem
        ? `some may be missing: ${status.groups_problem.detail}`
        : groups.length === 0
          ? 'none runs or has committed an offset'
          : undefined,
    ],
  ]);
  return status.access === undefined ? lines : [...lines, '', ...grantLines(status.access)];
}

/** Shortens a long note to its first sentences, the fact and its consequence, since every `view show` prints it. */
function briefHint({ level, hint }: Warning): string {
  const sentences = hint.split(/(?<=\.) (?=[A-Z])/);
  if (level !== 'note' || sentences.length <= NOTE_SENTENCES_SHOWN + 1) return hint;
  return `${sentences.slice(0, NOTE_SENTENCES_SHOWN).join(' ')} For the rest, add --json.`;
}

function revisionText({ revision }: ViewStatus): string | undefined {
  if (revision === undefined) return undefined;
  const { revision: number, created_at_micros, created_by, filter_id } = revision;
  const made = `${number}, made ${timeText(created_at_micros)}${created_by ? ` by ${created_by}` : ''}`;
  return number === 1 ? made : `${made}. For the others: winnow filter show ${filter_id}`;
}

/** Says since when the view uses its revision. After a return to an old revision, that is later than its creation. */
function inUseText({ name, binding }: ViewStatus): string | undefined {
  const history = commandText('winnow view history', [name]);
  return binding && `since ${timeText(binding.bound_at_micros)}. For all changes: ${history}`;
}

/** The part of {@link viewLines} that tells why a group is behind. */
export function readerLines(status: ViewStatus): string[] {
  const { listener: _counts, ...withoutCounts } = status;
  return definitionLines(status, [
    ...groupMembers(status),
    ...faultMembers(withoutCounts),
    ['see', commandText('winnow view show', [status.name])],
  ]);
}

function groupMembers(status: ViewStatus): PrintedMember[] {
  return status.groups.flatMap((reader): PrintedMember[] => [
    ['group', `${reader.group}, lag ${matchLagText(reader)}`],
    ['note', reader.overtaken?.detail],
    ['warning', reader.fell_to_zero?.detail],
    ['command', reader.fell_to_zero?.command],
    ...membershipLines(reader),
  ]);
}

/** Says what the lag means, or why it is missing. Most causes are the same for all groups. */
function matchLagMembers({ groups }: ViewStatus): PrintedMember[] {
  const details = groups.flatMap(
    (reader) => (shownLag(reader) === undefined && reader.match_lag_problem?.detail) || [],
  );
  const meaning = 'counts the records to scan from the first waiting match on, also those that will be rejected';
  return [
    ['lag', groups.some((reader) => shownLag(reader)) ? meaning : undefined],
    ...Array.from(new Set(details), (detail): PrintedMember => ['no lag', detail]),
  ];
}

function faultMembers(status: ViewStatus): PrintedMember[] {
  return statusMembers(status, subjectOf(status), ({ reason }, skip) =>
    reason === 'not_rewritable' ? rewriteAdvice(status, skip) : undefined,
  );
}

function fetchingMembers({ topic, fetching, private: isPrivate }: ViewStatus): PrintedMember[] {
  if (fetching === undefined) return [];
  const { mode, detail, bytes_fetched: fetched, bytes_spared: spared } = fetching;
  const how = {
    once: `once for all ${isPrivate ? 'private ' : ''}views of ${topic}, with Winnow's principal${detail === undefined ? '' : `. ${detail}`}`,
    off: "through each consumer's own connection, because kafka.fetch_once is off",
    fallback: `through each consumer's own connection. ${detail}`,
  };
  const bytes = `sent ${fetched} bytes of ${topic} to this replica's principal, and saved ${spared}`;
  return [
    ['fetched', how[mode]],
    ['broker', fetched ? bytes : undefined],
  ];
}

/**
 * Advice for a record whose fields can't be hidden or hashed, with the least drastic remedy first. `--hide` replaces
 * the whole list, so the suggested command repeats the fields that are already hidden.
 */
function rewriteAdvice({ name, revision }: ViewStatus, skip: string): string[] {
  const change = (flag: string): string => commandText('winnow view change', [name], flag);
  const faults = commandText('winnow view create', [`${name}-faults`], `--faults-of ${shellWord(name)}`);
  const { hide: hidden = [], hash } = listsIn(revision?.beside);
  const flags = `--hide ${shellWord([...hidden, 'PATH'].join(','))}${hash ? ' --overrule hash_hidden' : ''}`;
  const hide = revision ? ` If no consumer needs it: ${change(flags)}` : '';
  return [
    `If the record is wrong, fix its producer. ${skip}`,
    `To leave out all such records: ${change('--fault-policy drop')}`,
    `To still see them: ${faults}`,
    `Hiding the field PATH takes it from all records, so nobody can join on it.${hide}`,
  ];
}

/** Suggests a preview if no record has matched yet. A misspelt field causes no error, but a preview finds it. */
function noMatchHint({ name, revision, listener, faults_of }: ViewStatus): string | undefined {
  if (faults_of !== undefined) return undefined;
  if (!listener?.records_examined || listener.records_matched > 0 || revision === undefined) return undefined;
  return `To see why: ${commandText('winnow view preview', [name])}`;
}

export function isServed(view: ViewObject & Partial<ViewStatus>): boolean {
  return !conditionsOf(view).some(({ stops }) => stops);
}

/** Says how to resume a paused view, or to enable its disabled filter revision. Otherwise returns undefined. */
export function resumeHint({
  name,
  state,
  pause_reason,
  revision,
}: ViewObject & Partial<ViewStatus>): string | undefined {
  if (pause_reason === 'restore')
    return `It may show more since a restore. Check it, and then: ${commandText('winnow view resume', [name], '--widen')}`;
  if (pause_reason === 'tenant_removed')
    return 'Its tenant has left the list. To resume it, list the tenant and apply.';
  if (state === 'paused') return `To resume it: ${commandText('winnow view resume', [name])}`;
  if (revision?.enabled !== false) return undefined;
  return `To resume its filter: winnow filter enable ${revision.filter_id} ${revision.revision}`;
}

export function subjectOf({ name, topic, faults_of, private: isPrivate, revision }: ViewStatus): GroupOrView {
  const mayPass =
    !isPrivate && faults_of === undefined && revision?.beside !== undefined && !hidesFields(revision.beside);
  return { kind: 'view', title: `View ${name}`, topic, names: [name], faultsOf: faults_of, mayPass };
}
