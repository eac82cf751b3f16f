/**
 * Explains, for each consumer group of a view, what became of one record (docs/guides/on-call.md).
 *
 * Invariant: nothing is read unless the caller may search the view's base (its source topic).
 */
import type { Revision } from '../../../server/catalog/catalog.js';
import type { StoredView } from '../../../server/catalog/views/view.js';
import { topicAccess } from '../../../core/access/scan-access.js';
import { asRefusal, refuse } from '../../../core/error-codes.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import { viewKey } from '../../../core/view-key.js';
import type { KafkaOffsetLookup } from '../../../connectors/kafka/client/offset-lookup.js';
import { candidatesOf, type GroupResumeState } from '../../positions/candidates.js';
import { positionsOnView } from '../../positions/read.js';
import type { Candidate } from '../../positions/timeline.js';
import { formatGroupList } from '../../topics/topic-groups.js';
import type { HistoryEntry } from '../../../api/view-history.js';
import type { WhyGroup, WhyReply, WhyRequest, WhyVerdict } from '../../../api/view-why.js';
import type { ViewStatus } from '../../../api/views.js';
import type { RouteCall } from '../../../server/http/route.js';
import { kafkaOf, livingView } from '../routes/view-call.js';
import { statusesOf } from '../routes/view-status.js';
import { type AskedRecord, findRecord, type StoredRecord, tryRevision } from './base-record.js';
import { answerOf, answerWithoutRecord, type GroupFacts } from './group-answer.js';

const LOST: WhyVerdict = { verdict: 'unknown', detail: "The history doesn't tell which filter ran, if any." };

/** Errors that a retry wouldn't fix, as when a revision's hash secret was changed or its schema deleted. */
const LASTING_CODES: ReadonlySet<string> = new Set(['conflict', 'unsupported', 'invalid_request', 'not_found']);

export async function explainRecord(call: RouteCall, { partition_id, offset, group }: WhyRequest): Promise<WhyReply> {
  const view = await livingView(call);
  const { stream, topic, name } = view;
  const subject = { stream, topic, broker: stream, view: name, filter_digest: view.binding?.digest };
  call.trace.audit.setSubjects([subject]);
  // A denial reveals the base's name. That is no leak, because `filter:read` on the view shows the name anyway.
  topicAccess(call.trace, { source: { stream, topic }, broker: stream });
  const asked = { call, view, partition: partition_id, offset };
  const { stored, ...found } = await findRecord(asked);
  const kafkaGroups = kafkaOf(call).admin.offsetLookup();
  const status = (await statusesOf(call, kafkaOf(call), [view], { kafkaGroups }))[0]!;
  const places = await readGroupOffsets(asked, status, kafkaGroups, group);
  const notes = status.groups_problem ? [`Groups may be missing. ${status.groups_problem.detail}`] : [];
  const head = { topic, partition_id, offset, ...found };
  if (stored === undefined) {
    call.trace.audit.note(subject, 0, 0);
    const groups = places.map((place) => ({ ...named(place), ...answerWithoutRecord(offset, place.commit) }));
    return { ...head, groups, notes };
  }
  // The history is read after the commits, so it has every filter that led to them.
  const history = await historyOf(call, view);
  const verdictsOf = await verdictLookup(stored, history);
  const now = (await verdictsOf(history.slice(-1)))[0]!;
  const groups: WhyGroup[] = [];
  for (const place of places) {
    const { all, latest, ...seen } = candidatesOf(history, place, stored);
    const facts = { ...place, ...seen, all: await verdictsOf(all), latest: await verdictsOf(latest) };
    groups.push({ ...named(place), ...answerOf({ ...head, status, now }, facts) });
  }
  const said = [now, ...groups.flatMap(({ verdicts }) => verdicts)];
  const isQuoted = said.some(({ fields }) => fields?.some(({ value }) => value !== undefined));
  call.trace.audit.note(subject, Number(isQuoted), Number(!isQuoted));
  return { ...head, now, groups, notes };
}

function named({ group, commit }: GroupResumeState): Pick<WhyGroup, 'group' | 'commit'> {
  return { group, ...(commit !== undefined && { commit }) };
}

async function readGroupOffsets(
  { call, view, partition }: AskedRecord,
  status: ViewStatus,
  lookup: KafkaOffsetLookup,
  only: string | undefined,
): Promise<(GroupResumeState & Pick<GroupFacts, 'began'>)[]> {
  const readers = status.groups.filter(({ group }) => only === undefined || group === only);
  if (only !== undefined && readers.length === 0) refuseGroup(status, only);
  const names = readers.map(({ group }) => group);
  const positions =
    names.length === 0 ? [] : await positionsOnView(call.catalog(), view, names, await lookup.readers());
  return readers.map(({ group, partitions, problem }, at) => {
    if (!partitions.some(({ partition_id }) => partition_id === partition))
      refuse('unavailable', `The commit of the group ${group} isn't known. ${problem?.detail ?? 'Try again.'}`);
    const { commit, trail } = positions[at]!(partition);
    return {
      group,
      commit,
      began: commit === undefined ? undefined : trail?.began,
      resets: trail?.resets ?? [],
    };
  });
}

function refuseGroup({ name, groups, groups_problem }: ViewStatus, group: string): never {
  if (groups_problem) refuse('unavailable', `The view's groups aren't known. ${groups_problem.detail}`);
  const others = groups.length === 0 ? '' : ` It is read by ${formatGroupList(groups.map((one) => one.group))}.`;
  const detail = `Winnow sees no offset and no member of the group ${JSON.stringify(group)} on the view ${name}.`;
  refuse('not_found', detail + others, { field: '/group' });
}

/**
 * Returns the view's history. A view of faults (`faults_of`) runs another view's filter, whose changes aren't in its
 * own history. So its result starts at the last filter change of either view, and uses the other view's current filter.
 */
async function historyOf(call: RouteCall, view: StoredView): Promise<readonly HistoryEntry[]> {
  const { history } = call.catalog();
  const own = await history.of(view);
  if (view.faults_of === undefined) return own;
  const followed = await history.of({ stream: view.stream, name: view.faults_of });
  const lastChange = (entries: typeof own): HistoryEntry =>
    entries.findLast(({ rewind, keeps_filter }) => !rewind && !keeps_filter) ?? entries[0]!;
  const [ours, theirs] = [lastChange(own), lastChange(followed)];
  const { number, filter_id, revision } = ours;
  const { at_micros, definition } = theirs;
  const first: HistoryEntry =
    at_micros <= ours.at_micros ? ours : { number, kind: 'change', at_micros, filter_id, revision };
  const since = own.filter((entry) => entry.at_micros > first.at_micros);
  // SAFETY: the other view runs this revision now, so it isn't dropped.
  return [first, ...since].map((entry) => ({ ...entry, definition: definition! }));
}

/** Returns a function that gives the verdicts of history entries. Each filter runs on demand, and at most once. */
async function verdictLookup(
  record: StoredRecord,
  history: readonly HistoryEntry[],
): Promise<(some: readonly Candidate[]) => Promise<WhyVerdict[]>> {
  const { call, view, partition, offset } = record;
  const { skips } = await call.catalog().progress.proxyStops(viewKey(view.stream, view.name));
  const isSkipped = skips.get(partition)?.includes(offset) === true;
  // SAFETY: the caller may read hidden fields in the base, but may forward the answer to the view's readers, who may
  // not.
  const mayQuote = !hidesFields(history.at(-1)?.definition?.beside ?? {});
  const known = new Map<number, WhyVerdict>();
  const verdictOf = async (entry: HistoryEntry): Promise<WhyVerdict> => {
    const { filter_id, revision, definition } = entry;
    const change = changeThatSet(entry, history);
    if (!known.has(change)) {
      const found: WhyVerdict = definition
        ? await tryRevision(record, await aged(record, definition), { isSkipped, mayQuote }).catch(unknownIfLasting)
        : { verdict: 'unknown', detail: 'has a filter that was dropped.' };
      known.set(change, { ...found, change, filter_id, revision, detail: `Change ${change} ${found.detail}` });
    }
    return known.get(change)!;
  };
  return async (candidates) => {
    const verdicts = new Set<WhyVerdict>();
    for (const one of candidates) verdicts.add(one === null ? LOST : await verdictOf(one));
    return [...verdicts];
  };
}

/**
 * Returns the number of the change that introduced this entry's filter. That can be an earlier entry, because a rewind,
 * or a change of only the tenant or the byte rate, keeps the filter.
 */
function changeThatSet({ number, filter_id, revision }: HistoryEntry, history: readonly HistoryEntry[]): number {
  const isOther = (entry: HistoryEntry): boolean => entry.filter_id !== filter_id || entry.revision !== revision;
  const upTo = history.filter((entry) => entry.number <= number);
  return upTo.findLast((entry, at) => at === 0 || entry.after_gap || isOther(upTo[at - 1]!))?.number ?? number;
}

function unknownIfLasting(thrown: unknown): WhyVerdict {
  const { code, problem } = asRefusal(thrown);
  if (!LASTING_CODES.has(code)) throw thrown;
  return { verdict: 'unknown', detail: `can't run now. ${problem.detail}` };
}

/** Gives a revision the creation time of revision 1, as is done for the view's consumers (`TableTerms.sinceMicros`). */
async function aged({ call }: StoredRecord, revision: Revision): Promise<Revision> {
  const { created_at_micros } = await call.catalog().revision(revision.filter_id, 1);
  return { ...revision, created_at_micros };
}
