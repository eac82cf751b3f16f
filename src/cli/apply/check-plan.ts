/**
 * Checks a plan of `winnow apply` before any step runs: the filters that consumers would get, and deletions that a typo
 * may have caused. A view's "lists" are its lists of hidden fields, and its "base" is its source topic.
 */
import { droppedLists, EVERY_RECORD } from '../../server/catalog/views/hiding.js';
import { type CheckTarget, SavedFilters } from '../../client/filters.js';
import type { ViewDefinition, ViewFaults } from '../../client/view.js';
import { refuse } from '../../core/error-codes.js';
import type { FilterCheck, Finding } from '../../api/filter-request.js';
import { findingAt, hasCode, mistake, note } from '../../api/findings.js';
import { type CheckArguments, refusedByService } from '../check/check-first.js';
import { withEntryLocation } from './catalog-file.js';
import { type ApplyEntry, type ApplyStep, headingOf, describeEntryLocation, filterToSend } from './entry.js';
import type { ApplyAccess } from './plan.js';
import { printProgress } from './printer.js';
import { tenantFilterOf } from './tenants.js';

type WrittenFilter = ViewDefinition | ViewFaults;

/** The findings of each entry, by its TOML heading. */
export type PlanFindings = Map<string, readonly Finding[]>;

export interface PlanCheck {
  readonly findings: PlanFindings;
  /** The findings for which a service with `views.strict` would refuse a step. */
  readonly refused: readonly Finding[];
}

/**
 * Checks the steps. Also checks the topic of each group in the file that has the same name as a group or view that the
 * plan deletes.
 */
export async function checkPlan(
  { winnow, sampling, output }: ApplyAccess,
  steps: readonly ApplyStep[],
  wanted: ReadonlyMap<string, ApplyEntry>,
  { widen }: CheckArguments,
): Promise<PlanCheck> {
  const findings = new Map<string, readonly Finding[]>();
  const refused: Finding[] = [];
  const known = new Map<string, FilterCheck>();
  const downByStream = new Map<string, FilterCheck>();
  const check = async (heading: string, target: CheckTarget, definition?: WrittenFilter): Promise<void> => {
    // Groups of one topic and filter share a check, and a broker that is down is waited for once.
    const key = JSON.stringify([{ ...target, group: undefined }, definition]);
    const stream = 'stream' in target ? target.stream : undefined;
    const entry = wanted.get(heading)!;
    const filters = entry.tenant ? new SavedFilters(sampling) : winnow.filters;
    const found =
      known.get(key) ??
      (stream === undefined ? undefined : downByStream.get(stream)) ??
      (await filters.check('view' in target ? { ...target, widen } : target, definition).catch((thrown: unknown) => {
        throw withEntryLocation(describeEntryLocation(entry), thrown);
      }));
    known.set(key, found);
    // For other new views the planner has already required the check of the name. For a tenant's, require it here.
    const ofName = entry.tenant && found.findings.find(({ reason }) => reason === 'name_not_checked');
    if (ofName) refuse('conflict', `${describeEntryLocation(entry)}: ${ofName.hint}`);
    const failures = found.findings.filter(({ reason }) => reason === 'topic_not_checked');
    if (stream !== undefined && failures.length > 0) downByStream.set(stream, { findings: failures });
    findings.set(heading, found.findings);
    for (const finding of refusedByService(target, found)) refused.push(finding);
  };
  const giving = steps.flatMap(({ after, ...step }) => (after && step.givesFilter ? [{ ...step, after }] : []));
  for (const [done, { heading, before, after }] of giving.entries()) {
    printProgress(output, 'Checking', done, giving.length);
    const target = targetOf(after, before === undefined);
    const tenantCondition = before?.tenantCondition ? undefined : after.tenantCondition;
    await check(
      heading,
      { ...target, ...(tenantCondition && { tenantCondition }) },
      writtenFilterOf(after, before, steps),
    );
  }
  // An earlier run may have created a group under a misspelt topic. That group needs no step now, but the real one is
  // about to be pruned, so check it too.
  const deleted = deletedByName(steps);
  for (const [heading, entry] of wanted) {
    if (entry.section === 'groups' && deleted.has(entry.names.at(-1)!) && !findings.has(heading))
      await check(heading, targetOf(entry, false));
  }
  const ofFile = [
    ...renamings(steps, findings),
    ...findWiderReplacements(steps, widen ? 'note' : 'mistake'),
    ...findDuplicateViews(steps, findings),
  ];
  for (const [heading, finding] of ofFile) findings.set(heading, [...(findings.get(heading) ?? []), finding]);
  return { findings, refused };
}

/** Finds private views that get the same base and filter in this run. The service compares only existing views. */
function* findDuplicateViews(steps: readonly ApplyStep[], known: PlanFindings): Generator<[heading: string, Finding]> {
  const firsts = new Map<string | undefined, string>();
  for (const { heading, before, after } of steps) {
    // Views that only hide fields are meant to have the same records.
    if (!after?.private || after.definition!.filter === EVERY_RECORD) continue;
    if (before && selectionOf(before) === selectionOf(after)) continue;
    const twin = firsts.get(selectionOf(after));
    if (twin === undefined) firsts.set(selectionOf(after), after.names[0]!);
    if (twin === undefined || known.get(heading)?.some(({ reason }) => reason === 'same_filter')) continue;
    const hint =
      `The private view ${twin} has the same base and filter, so the readers of both get the same records. If this ` +
      'entry is a copy, correct its filter.';
    yield [heading, note('same_filter', hint)];
  }
}

/** Returns the filter as the step will send it, with the schemas to check it against. */
function writtenFilterOf(
  entry: ApplyEntry,
  before: ApplyEntry | undefined,
  steps: readonly ApplyStep[],
): WrittenFilter | undefined {
  const { definition, lists, jsonSchemas, registry } = entry;
  if (definition === undefined) return undefined;
  const { faults_of } = definition;
  if (faults_of !== undefined) {
    // If the view named in `faults_of` doesn't exist yet, only the name of this view can be checked.
    const followed = steps.find(({ heading }) => heading === headingOf('views', faults_of));
    return followed !== undefined && followed.before === undefined ? undefined : { faults_of };
  }
  return { ...lists, ...jsonSchemas, ...filterToSend(entry, before), ...(registry && { registry }) };
}

/**
 * Finds new private views that lack the filter or a field list of a deleted view of the same base. If this is a rename,
 * the old view's readers would see more. The service can't notice that, because it compares only views of one name.
 */
function* findWiderReplacements(
  steps: readonly ApplyStep[],
  level: Finding['level'],
): Generator<[heading: string, Finding]> {
  const deleted = steps.filter(({ before, after }) => after === undefined && before!.private);
  const tenants = new Map(deleted.map((step) => [step, tenantFilterOf(step.before!)]));
  for (const { heading, before, after } of steps) {
    if (before !== undefined || !after!.private) continue;
    for (const old of deleted.filter((step) => step.before!.topic === after!.topic)) {
      // A new tenant doesn't take the place of another that leaves.
      if (after!.tenant && ![undefined, after!.tenant.value].includes(tenants.get(old)?.value)) continue;
      const had = old.before!.definition!;
      const lacksFilter =
        (after!.lacksFilter && had.filter !== EVERY_RECORD) ||
        (after!.tenant?.hasFilter === false && tenants.get(old)?.hasFilter);
      const lacking = [...(lacksFilter ? ['filter'] : []), ...droppedLists(had, after!.lists!)];
      if (lacking.length === 0) continue;
      const hint =
        `--prune deletes ${old.heading}, a private view of the same base. This new entry lacks its ` +
        `${lacking.join(' and ')}. If it takes that view's place, its readers may get more. Repeat what it lacks.`;
      yield [heading, findingAt(level, 'shows_more', hint)];
    }
  }
}

/**
 * Finds the new groups and views that may replace a deleted one by a typo. They have its topic and filter, or they have
 * its name and a topic that couldn't be checked.
 */
function* renamings(steps: readonly ApplyStep[], known: PlanFindings): Generator<[heading: string, Finding]> {
  const namesakes = deletedByName(steps);
  const deleted = new Map(
    steps.flatMap(({ heading, before, after }) => (after ? [] : [[selectionOf(before!), heading]])),
  );
  for (const { heading, before, after } of steps) {
    if (before !== undefined || after!.section === 'filters') continue;
    const namesake = namesakes.get(after!.names.at(-1)!);
    if (namesake !== undefined && known.get(heading)?.some(hasCode('topic_not_checked', 'filter_not_checked'))) {
      const hint = `--prune deletes ${namesake}, and this namesake's topic couldn't be checked. If it is misspelt, correct it.`;
      yield [heading, mistake('name_changed', hint)];
    }
    const selection = selectionOf(after!);
    const old = selection && deleted.get(selection);
    if (old === undefined) continue;
    const fate = after!.section === 'views' ? 'would wait' : 'would lose their filter';
    const hint =
      `--prune deletes ${old}, which has the same topic and filter as this new entry. Consumers that use the old ` +
      `name ${fate}, and the new name has none of their offsets. If the name is misspelt, correct it.`;
    yield [heading, mistake('name_changed', hint)];
  }
}

/** Returns a key that is equal for entries with the same topic and filter. Undefined if the entry binds no filter. */
function selectionOf({ section, names, topic, definition }: ApplyEntry): string | undefined {
  if (section === 'filters' || definition === undefined) return undefined;
  return JSON.stringify([
    section,
    topic ?? names.slice(0, 2),
    definition.dialect,
    definition.filter,
    definition.faults_of,
  ]);
}

function targetOf({ section, names, topic: base, private: isPrivate }: ApplyEntry, namesBase: boolean): CheckTarget {
  const [name = '', topic = '', group = ''] = names;
  if (section === 'groups') return { stream: name, topic, group };
  if (section === 'filters') return { saved: name };
  return namesBase ? { view: name, topic: base, ...(isPrivate && { private: true }) } : { view: name };
}

/** The headings of the groups and views that the steps delete, by their own name. */
function deletedByName(steps: readonly ApplyStep[]): Map<string, string> {
  const deletions = steps.filter(({ before, after }) => after === undefined && before!.section !== 'filters');
  return new Map(deletions.map(({ heading, before }) => [before!.names.at(-1)!, heading]));
}
