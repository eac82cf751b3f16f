/**
 * Plans the steps that make a catalog equal to a file (docs/guides/multi-tenancy.md "Filters in git"). Planning only
 * reads, and refuses a file up front if it can tell that a step would fail.
 *
 * Invariants:
 * - A group gets its filter in the change that creates it, and loses one only with `prune`.
 * - A view is resumed only if its tenant is in a list again, and nobody but `apply` has paused the view.
 * - A step fails with `conflict` if its object has changed since it was read.
 * - If a run stops after any step, planning again yields the remaining steps.
 */
import { checkFollowable, checkSameKind } from '../../server/catalog/views/fault-views.js';
import * as hiding from '../../server/catalog/views/hiding.js';
import { checkSamePrivacy } from '../../server/catalog/views/privacy.js';
import { checkSameForm } from '../../server/catalog/views/table-form.js';
import { change, definitionBody, type FilterObject, type GroupObject, type Warned } from '../../client/change.js';
import type { Connection } from '../../client/connection.js';
import { ServiceError } from '../../client/errors.js';
import { pathNamed } from '../../client/group-address.js';
import { wideningMembers } from '../../client/view.js';
import { refuse } from '../../core/error-codes.js';
import { hasCelVersion1, withNamedCelVersion } from '../../core/options/cel-version.js';
import { commandText } from '../../core/shell-word.js';
import { withTenantFirst } from '../../engine/scan/plan/expression-entry.js';
import type { Warning } from '../../api/warnings.js';
import { everyFilter, everyRevision } from '../admin/saved-filter.js';
import type { ServiceAccess } from '../admin/service-command.js';
import { EXPRESSION_DIALECT } from '../filter-options.js';
import { remainingAcls } from './acl-advice.js';
import { inOrder, withEntryLocation } from './catalog-file.js';
import {
  type AppliedFilter,
  type ApplyEntry,
  type ApplyStep,
  headingOf,
  isSame,
  isSavedAs,
  needsSchemas,
  describeEntryLocation,
  filterToSend,
  withCelVersionOf,
} from './entry.js';
import { type CurrentEntry, type CurrentCatalog } from './read-catalog.js';

export interface ApplyAccess extends ServiceAccess {
  /**
   * The connection for requests about tenants' views. Its headers mark them as such and carry this run's sample id, so
   * that the service samples their source topic only once.
   */
  readonly sampling: Connection;
}

export interface Plan {
  /** The stream (Kafka cluster) that all views are in. Undefined if the file has no view. */
  readonly stream?: string | undefined;
  readonly steps: readonly ApplyStep[];
  /** The catalog's entries that aren't in the file but are kept, each with the reason. */
  readonly left: readonly { readonly heading: string; readonly note: string }[];
}

const REMOVAL_NOTES = {
  filters: "Its name can't be used again.",
  groups: 'Its stored offsets go. Its Kafka consumers get every record, unless kafka.require_filter is set.',
  views: "Its consumers wait. Its empty topic stays, with the groups' offsets.",
};

const PAUSE_NOTE = "Its tenant isn't in the list, so its consumers wait. --prune deletes it.";

const RESUME_NOTE = 'Its tenant is in the list again, so its consumers go on from their positions.';

const GIVEN_BACK_NOTE = 'Its consumers get no more matches. Its topic is given back, unless groups have offsets there.';

export class Planner {
  readonly #access: ApplyAccess;
  readonly #held: CurrentCatalog;
  readonly #mayPrune: boolean;
  /** The entries of the file. Those that have been checked have their definition, as canonical text. */
  readonly #wanted: Map<string, ApplyEntry>;
  readonly #warnings = new Map<string, readonly Warning[]>();
  /** Revision ids, keyed by the JSON of a saved filter's name and a definition. Steps add the revisions they create. */
  readonly #revisions = new Map<string, { filter_id: number; revision: number }>();
  /** By saved filter: the definitions that groups and views are to move to. */
  readonly #needed = new Map<string, Map<string, AppliedFilter>>();
  /** By the JSON of a stream and a topic: the heading of one of its groups. */
  readonly #topicsWithGroups = new Map<string, string>();
  /** Tables with `tenants` whose filter was validated. Their texts are canonical, and `checkPlan` checks each view. */
  readonly #validTables = new Set<string | undefined>();
  /** Tables with `tenants` in which a view keeps `cel_version` 1. A new tenant's filter must mean the same. */
  readonly #tablesOfVersion1 = new Set<string | undefined>();
  /** The stream that all views are in, known once the first view has been planned. */
  #stream: string | undefined;

  constructor(access: ApplyAccess, held: CurrentCatalog, wanted: ReadonlyMap<string, ApplyEntry>, mayPrune: boolean) {
    this.#access = access;
    this.#held = held;
    this.#mayPrune = mayPrune;
    this.#wanted = new Map(inOrder(wanted));
    for (const [heading, { section, names }] of [...held.entries, ...wanted])
      if (section === 'groups') this.#topicsWithGroups.set(JSON.stringify(names.slice(0, 2)), heading);
    for (const [heading, entry] of wanted) {
      if (entry.tenant && hasCelVersion1(withCelVersionOf(entry, held.entries.get(heading)?.definition).definition))
        this.#tablesOfVersion1.add(entry.tenant.pattern);
    }
  }

  /** `former` has the views of the tenants that the file no longer lists. */
  async plan(former: ReadonlyMap<string, ApplyEntry>): Promise<Plan> {
    const dropped = await Array.fromAsync(everyFilter(this.#access.winnow.filters, { state: 'dropped' }));
    const each = async (
      plan: (heading: string, entry: ApplyEntry, held?: CurrentEntry) => Promise<ApplyStep | void> | ApplyStep | void,
    ) => {
      const steps: ApplyStep[] = [];
      for (const [heading, entry] of this.#wanted) {
        try {
          const step = await plan(heading, entry, this.#held.entries.get(heading));
          if (step) steps.push({ warnings: this.#warnings.get(heading), ...step });
        } catch (thrown) {
          throw withEntryLocation(describeEntryLocation(entry), thrown);
        }
      }
      return steps;
    };
    await each((heading, entry, held) => this.#check(heading, entry, held));
    const users = await each((heading, entry, held) => this.#planGroupOrView(heading, entry, held));
    const filters = await each((heading, entry, held) => this.#planSavedFilter(heading, entry, held, dropped));
    // No group can be bound to an archived filter, so archiving comes after the groups and views.
    const archived = await each((heading, entry, held) => this.#archiving(heading, entry, held));
    // Pauses come first, so that a former tenant stops reading even if a later step fails.
    const pauses = this.#mayPrune ? [] : inOrder(former).flatMap(([heading, view]) => this.#planPause(heading, view));
    const { steps: removals, left } = this.#removals(new Set(pauses.map(({ heading }) => heading)));
    return { steps: [...pauses, ...filters, ...users, ...archived, ...removals], left, stream: this.#stream };
  }

  #planPause(heading: string, view: ApplyEntry): ApplyStep[] {
    const { state, changed_at } = this.#held.views.get(view.names[0]!)!;
    const run = () => this.#send('PATCH', pathOf(view), changed_at, { paused: true, pause_reason: 'tenant_removed' });
    return state === 'paused' ? [] : [{ heading, before: view, after: view, action: 'pause', note: PAUSE_NOTE, run }];
  }

  /** Has the service validate an entry. Saved filters come first, so groups and views get their canonical text. */
  async #check(heading: string, given: ApplyEntry, held: CurrentEntry | undefined): Promise<void> {
    const entry = given.section === 'views' ? this.#checkedView(given, held) : given;
    const { section, names, saved, jsonSchemas, tenant } = entry;
    const source = section === 'groups' ? { stream: names[0]!, topic: names[1]! } : await this.#baseOf(entry, held);
    const latest = saved === undefined ? undefined : this.#wanted.get(headingOf('filters', saved))?.definition;
    if (saved !== undefined && latest === undefined)
      refuse('not_found', `The file has no ${headingOf('filters', saved)}. Add it, or correct the name in saved.`);
    const isLikeSiblings = held === undefined && this.#tablesOfVersion1.has(tenant?.pattern);
    const sibling = isLikeSiblings ? { ...entry.definition!, cel_version: 1 } : undefined;
    let { definition } = withCelVersionOf(entry, held?.definition, latest, sibling);
    const registry = await this.#registryOf(entry);
    // A JSON Schema may have changed although its filter hasn't.
    const isChecked = (one: AppliedFilter): boolean =>
      this.#validTables.has(tenant?.pattern) || (jsonSchemas === undefined && isSavedAs(one, held?.revision));
    if (definition !== undefined && definition.faults_of === undefined && !isChecked(definition)) {
      const { filters } = this.#access.winnow;
      // Send the filter without its lists of hidden fields, which `checkPlan` checks.
      const sent = { ...hiding.withoutLists(definition), ...(registry && { registry }) };
      const { canonical, warnings } = await filters.validate({ ...sent, ...jsonSchemas, strict: true }, source);
      this.#warnings.set(heading, warnings);
      definition = { ...definition, filter: canonical };
      // `validate` only warns about a missing schema. `test` refuses it, as saving would.
      await filters.test({ ...sent, ...(source && { stream: source.stream }) }, { payload: null });
      if (tenant) this.#validTables.add(tenant.pattern);
    }
    const checked = { ...entry, registry, definition: definition ?? latest };
    const stored = section === 'views' && tenant === undefined ? this.#withTenantCondition(checked) : checked;
    // Only now is the text canonical. An entry without a text follows its saved filter, also to another version.
    this.#wanted.set(heading, definition === undefined ? stored : withCelVersionOf(stored, held?.definition, latest));
  }

  /** Returns a view's entry with the text that the service will store, so that the next run finds no difference. */
  #withTenantCondition(entry: ApplyEntry): ApplyEntry {
    const { names, saved, definition, tenantCondition } = entry;
    const present = this.#held.views.get(names[0]!)?.tenant?.condition;
    const condition = tenantCondition ?? present;
    if (present !== undefined && condition !== present) {
      const leave = commandText('winnow view change', names, '--leave-tenant');
      refuse('conflict', `The view's tenant has the condition ${present}. To give it another, first run \`${leave}\`.`);
    }
    if (condition === undefined || saved !== undefined) return entry;
    const planSavedFilter = withTenantFirst(
      { dialect: definition!.dialect, filter_text: definition!.filter },
      condition,
    );
    return { ...entry, definition: { ...definition!, filter: planSavedFilter } };
  }

  /** Picks the registry for a saved filter's schemas: the one it names, or that of the first group or view using it. */
  async #registryOf({ section, names, definition, registry }: ApplyEntry): Promise<string | undefined> {
    if (section !== 'filters' || registry !== undefined || !needsSchemas(definition!)) return registry;
    const [heading, planGroupOrView] = [...this.#wanted].find(([, { saved }]) => saved === names[0]) ?? [];
    if (planGroupOrView === undefined) return undefined;
    const stream =
      (await this.#baseOf(planGroupOrView, this.#held.entries.get(heading!)))?.stream ?? planGroupOrView.names[0]!;
    try {
      await this.#access.winnow.filters.validate({ dialect: EXPRESSION_DIALECT, filter: 'true', registry: stream });
      return stream;
    } catch (thrown) {
      // No broker or store has the stream's name, or the service is from before `[registries]`.
      if (thrown instanceof ServiceError && thrown.problem.field === '/registry') return undefined;
      throw thrown;
    }
  }

  /** Checks a view's entry and fills in its source topic. With `faults_of`, that is the topic of the named view. */
  #checkedView(entry: ApplyEntry, held: CurrentEntry | undefined): ApplyEntry {
    const { names, lists = {}, definition } = entry;
    const followed = definition?.faults_of;
    if (held !== undefined) {
      checkSameKind(this.#held.views.get(names[0]!)!, followed);
      if (held.private && entry.private === undefined) refuseLostPrivacy(names[0]!);
      if (!hiding.namesList(lists)) hiding.checkListsNamed(names[0]!, held.definition!, lists);
      if (lists.as_table === undefined) checkSameForm(names[0]!, held.definition!, lists);
    }
    if (followed === undefined) return entry;
    const heading = headingOf('views', followed);
    const [wanted, present] = [this.#wanted.get(heading), this.#held.entries.get(heading)];
    const other = wanted ?? (this.#mayPrune ? undefined : present);
    // An exported file must stay applicable, even if its `faults_of` names a view that has been deleted.
    if (!wanted && !present && held?.definition?.faults_of === followed)
      return { ...entry, topic: entry.topic ?? held.topic };
    if (other === undefined)
      refuse('not_found', `The file has no ${heading}. Add it, correct faults_of, or remove this view too.`);
    const view = { ...entry, topic: entry.topic ?? other.topic! };
    checkFollowable(view, { name: followed, topic: other.topic!, faults_of: other.definition?.faults_of });
    return view;
  }

  async #baseOf(
    { names: [name], topic, private: isPrivate = false, tenant }: ApplyEntry,
    held: CurrentEntry | undefined,
  ): Promise<Record<'stream' | 'topic', string> | undefined> {
    if (topic === undefined) return undefined;
    if (this.#wanted.has(headingOf('views', topic))) refuse('conflict', `${topic} is a view, so it can't be a base.`);
    const present = held && this.#held.views.get(name!)!;
    // Before advising to replace the view with a private one, ask the service whether a private view is possible.
    if (present && isPrivate && !present.private) await this.#access.winnow.view(name!).check(topic, { private: true });
    if (present) checkSamePrivacy(present, isPrivate);
    // `checkPlan` checks the name of each new tenant.
    const ofNewTenant = tenant && !held ? this.#stream : undefined;
    const known = held?.topic === topic ? present!.stream : ofNewTenant;
    const stream = known ?? (await this.#access.winnow.view(name!).check(topic, { private: isPrivate })).stream;
    this.#stream = stream;
    const group = this.#topicsWithGroups.get(JSON.stringify([stream, name]));
    if (group !== undefined)
      refuse('conflict', `A view gives every group the same records, so it can't have ${group}.`);
    return { stream, topic };
  }

  /** Plans a group or a view. */
  #planGroupOrView(heading: string, entry: ApplyEntry, held: CurrentEntry | undefined): ApplyStep | undefined {
    const { section, names, topic, generation, saved, definition, description = '' } = entry;
    if (section === 'filters') return undefined;
    if (held !== undefined && generation !== undefined && generation !== held.generation)
      refuse('conflict', 'The group has another generation, and would lose its offsets. Leave generation out.');
    // A view keeps its tenant if the file names none, so that is no difference.
    const before = held && { ...held, tenantCondition: entry.tenantCondition && held.tenantCondition };
    const tenantCondition = before?.tenantCondition ? undefined : entry.tenantCondition;
    const isBound = definition
      ? saved === held?.saved && isSavedAs(definition, held?.revision) && tenantCondition === undefined
      : held && !held.revision;
    const isOwn = definition !== undefined && saved === undefined;
    const isDescribed = !isOwn || description === (held?.filter?.description ?? '');
    const rate = entry.byteRate === held?.byteRate ? undefined : { byte_rate: entry.byteRate ?? null };
    const view = section === 'views' ? this.#held.views.get(names[0]!) : undefined;
    // Only a list of tenants resumes a view. An export has a table for every view, also for that of a former tenant.
    const resumes = entry.tenant !== undefined && view?.pause_reason === 'tenant_removed';
    const isUnchanged = isBound && isDescribed && !rate;
    if (isUnchanged && !resumes) return undefined;
    const step = { heading, before, after: { ...entry, generation: generation ?? held?.generation } };
    const path = pathOf(entry);
    if (section === 'groups' && this.#held.views.get(names[1]!)?.stream === names[0])
      refuse('conflict', `${names[1]} is a view, and gives every group the same records.`);
    const changedAt = held?.changedAt ?? view?.changed_at ?? 0;
    const source_generation = generation ?? '';
    if (definition === undefined) {
      if (held === undefined)
        return { ...step, givesFilter: true, run: () => this.#send('PUT', path, 0, { source_generation }) };
      if (!this.#mayPrune)
        refuse('conflict', 'The group has a filter, and the file gives it none. Add one, or remove it with --prune.');
      const run = () => this.#send('DELETE', `${path}/filter?release=true`, changedAt);
      return { ...step, note: 'The group then gets every record.', run };
    }
    const key = JSON.stringify([saved, definition]);
    if (!isBound && isOwn) refuseArchived(held?.filter);
    if (saved !== undefined) this.#needed.set(saved, (this.#needed.get(saved) ?? new Map()).set(key, definition));
    const target = `${path}${section === 'groups' ? '/filter' : ''}`;
    const [query, more] = held
      ? ['?replace=true', {}]
      : topic
        ? ['', { topic, ...(entry.private && { private: true }) }]
        : ['?create=true', { source_generation }];
    const run: ApplyStep['run'] = async ({ widen, overrule, strict: strict_check }) => {
      const own = held?.filter;
      if (!isDescribed && own) await this.#send('PATCH', `/v1/filters/${own.id}`, own.changed_at, { description });
      let changed: Pick<GroupObject, 'changed_at' | 'binding'> | undefined = view;
      if (isBound && rate) changed = await this.#send('PATCH', path, view!.changed_at, rate);
      if (!isBound) {
        const use = isOwn ? bodyOf(filterToSend(entry, held)) : this.#revisions.get(key);
        const ofView = section === 'views' ? wideningMembers({ widen, tenantCondition }) : {};
        const body = { ...entry.lists, ...use, ...more, ...rate, ...ofView, overrule, strict_check };
        changed = await this.#send('PUT', target + query, changedAt, body, entry.tenant && this.#access.sampling);
        if (!isDescribed && !own) await this.#access.winnow.filters.describe(changed.binding!.filter_id, description);
      }
      if (resumes) await this.#send('PATCH', path, changed!.changed_at, { paused: false });
    };
    const endsPause = !isBound && held?.revision?.enabled === false;
    const notes = [
      ...(resumes ? [RESUME_NOTE] : []),
      ...(endsPause ? ['Its filter is paused. Another filter ends that pause.'] : []),
    ];
    const action = isUnchanged ? 'resume' : undefined;
    return { ...step, action, note: notes.join(' ') || undefined, givesFilter: !isBound, run };
  }

  /** Plans a saved filter: first the revisions that groups and views need, then the file's text as the latest. */
  async #planSavedFilter(
    heading: string,
    entry: ApplyEntry,
    held: CurrentEntry | undefined,
    dropped: FilterObject[],
  ): Promise<ApplyStep | void> {
    if (entry.section !== 'filters') return;
    const { filters } = this.#access.winnow;
    const { description = '', registry } = entry;
    const [name, latest] = [entry.names[0]!, entry.definition!];
    if (held === undefined && dropped.some((planSavedFilter) => planSavedFilter.name === name))
      refuse('conflict', 'A dropped filter had this name, so it stays reserved. Choose another name.');
    const needed = [...(this.#needed.get(name)?.values() ?? [])];
    const revisions = held && needed.length > 0 ? await Array.fromAsync(everyRevision(filters, held.filter!.id)) : [];
    const keep = (definition: AppliedFilter, filter_id: number, revision: number) =>
      this.#revisions.set(JSON.stringify([name, definition]), { filter_id, revision });
    const missing = needed.filter((definition) => {
      const found = revisions.find((revision) => isSavedAs(definition, revision));
      if (found !== undefined) keep(definition, found.filter_id, found.revision);
      return found === undefined && !isSame(definition, latest);
    });
    const added = missing.length > 0 || !isSavedAs(latest, held?.revision) ? [...missing, latest] : [];
    if (added.length > 0 || needed.length > 0 || !entry.archived) refuseArchived(held?.filter);
    const isDescribed = held === undefined || held.description === description;
    if (added.length === 0 && isDescribed) return;
    const run = async (): Promise<void> => {
      let [id, revision] = [held?.filter!.id, held?.filter!.revision];
      if (!isDescribed) await this.#send('PATCH', `/v1/filters/${id}`, held.changedAt, { description });
      for (const [at, definition] of added.entries()) {
        const sent = {
          ...withNamedCelVersion(definition, added[at - 1] ?? held?.definition),
          ...(registry && { registry }),
        };
        if (id === undefined) ({ id, revision } = await filters.register({ name, description, ...sent }));
        else ({ revision } = await filters.revise(id, revision!, sent));
        keep(definition, id, revision);
      }
    };
    const note = missing.length > 0 ? 'It also gets a revision for each other text that its users have.' : undefined;
    return {
      heading,
      before: held,
      after: { ...entry, archived: held?.archived },
      note,
      givesFilter: added.length > 0,
      run,
    };
  }

  #archiving(heading: string, entry: ApplyEntry, held: CurrentEntry | undefined): ApplyStep | undefined {
    if (!entry.archived || held?.archived) return undefined;
    const made = JSON.stringify([entry.names[0], entry.definition]);
    const run = async (): Promise<void> =>
      void (await this.#access.winnow.filters.archive(held?.filter!.id ?? this.#revisions.get(made)!.filter_id));
    return { heading, before: { ...entry, archived: false }, after: entry, note: "This can't be undone.", run };
  }

  /** Plans the deletions. Saved filters are deleted last, when no group or view uses them any more. */
  #removals(paused: ReadonlySet<string>): Plan {
    const steps: ApplyStep[] = [];
    const left: Plan['left'][number][] = [];
    for (const [heading, before] of inOrder(this.#held.entries)) {
      if (this.#wanted.has(heading) || paused.has(heading)) continue;
      const { section, hasOffsets, revision, changedAt, filter: planSavedFilter } = before;
      if (hasOffsets && revision === undefined) {
        left.push({ heading, note: "It holds only its consumers' offsets, so --prune leaves it too." });
      } else if (!this.#mayPrune) {
        left.push({ heading, note: '--prune deletes it.' });
      } else {
        const path = section === 'filters' ? `/v1/filters/${planSavedFilter!.id}?unused=true` : pathOf(before);
        const run = () => this.#send('DELETE', path, changedAt);
        const view = section === 'views' ? this.#held.views.get(before.names[0]!) : undefined;
        const fate = view?.taken_over ? GIVEN_BACK_NOTE : REMOVAL_NOTES[section];
        const note = [fate, view && remainingAcls(view)].filter(Boolean).join(' ');
        steps.push({ heading, before, after: undefined, note: revision && note, run });
      }
    }
    if (steps.length > 0 && this.#wanted.size === 0)
      refuse('invalid_request', 'The file is empty, so --prune would delete everything. Check the file.');
    const isFilter = ({ before }: ApplyStep): number => Number(before!.section === 'filters');
    return { steps: steps.sort((a, b) => isFilter(a) - isFilter(b)), left };
  }

  /** `changedAt` is 0 for an object that must not exist. */
  #send(
    method: 'PUT' | 'PATCH' | 'DELETE',
    path: string,
    changedAt: number,
    body = {},
    connection = this.#access.connection,
  ): Promise<Warned<GroupObject>> {
    return change(connection, { method, path, body }, { ifChangedAt: changedAt });
  }
}

function bodyOf(definition: AppliedFilter): object {
  const { faults_of } = definition;
  return faults_of === undefined ? definitionBody(definition) : { faults_of };
}

/** Returns the path of a group's or a view's routes. */
function pathOf({ section, names }: ApplyEntry): string {
  const [name = '', topic = '', group = ''] = names;
  if (names.some((one) => /^\.\.?$/.test(one))) refuse('invalid_request', 'A name cannot be "." or "..".');
  return section === 'views' ? `/v1/views/${name}` : pathNamed({ stream: name, topic }, group);
}

function refuseLostPrivacy(view: string): never {
  const detail =
    'The view is private, but its entry lacks the line private = true. Put that line back. Or, to make it an ordinary ' +
    `view, let its readers read the base, run \`${commandText('winnow view delete', [view])}\` and apply again.`;
  refuse('conflict', detail);
}

function refuseArchived(planSavedFilter: FilterObject | undefined): void {
  if (planSavedFilter?.state !== 'archived') return;
  const advice = 'Keep it as `winnow export` writes it, and save a filter with another name.';
  refuse(
    'conflict',
    `The filter ${planSavedFilter.name} is archived for good, and takes no new text or user. ${advice}`,
  );
}
