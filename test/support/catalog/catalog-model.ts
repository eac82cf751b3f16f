/**
 * The catalog again, as plain maps and loops, written from the contract (docs/contract/catalog.md §1, §2, §4, §9,
 * docs/contract/logs.md §3) and not from `src/server/catalog`: what random mutations are compared with. It knows no callers,
 * no retries and no time.
 */
import { isDeepStrictEqual } from 'node:util';
import type {
  Acknowledgment,
  Definition,
  FilterUse,
  GroupIdentity,
  GroupKey,
  LogFinding,
  Mutation,
  Operation,
  StoredOffset,
} from '../../../src/server/catalog/catalog.js';
import type { CatalogLimits } from '../../../src/server/catalog/settings.js';
import type { StoredView } from '../../../src/server/catalog/views/view.js';
import type { ErrorCode } from '../../../src/core/error-codes.js';

export interface ModelFilter {
  id: number;
  name: string;
  description: string;
  state: 'active' | 'archived' | 'dropped';
  owner?: GroupKey;
  changed_at: number;
  revisions: { definition: Definition; enabled: boolean }[];
  /** How many there were: those of a dropped filter are gone. */
  revision: number;
}

export interface ModelGroup {
  key: GroupKey;
  identity: GroupIdentity;
  policy_generation: number;
  binding?: { filter_id: number; revision: number; digest: string };
  /** What it ran last. Only `replace` gives it another. */
  ran?: Definition;
  offsets: Map<number, StoredOffset>;
  changed_at: number;
}

/** The rest of a view is the group without a name on the view's topic. */
export type ModelView = Omit<StoredView, 'binding' | 'policy_generation' | 'changed_at'>;

/** What a mutation comes to, without operation and times. */
export type ModelOutcome =
  | { readonly status: 'applied'; readonly result: Readonly<Record<string, unknown>> }
  | { readonly status: 'rejected'; readonly code: ErrorCode; readonly limit?: number; readonly given?: number };

class Rejected extends Error {
  readonly code: ErrorCode;
  readonly limit: { limit: number; given: number } | undefined;

  constructor(code: ErrorCode, limit?: { limit: number; given: number }) {
    super(code);
    this.code = code;
    this.limit = limit;
  }
}

type Reset = Extract<Mutation, { kind: 'reset_offset' }>;

/** Kafka's names a topic, Iggy's the record at an offset: the same one looks the same for ever. */
function contradicts(stored: string | null, given: string | undefined): boolean {
  const [[, place, kind, seen] = [], [, otherPlace, otherKind, otherSeen] = []] = [stored, given].map(
    (identity) => /^((\w+)[^=]*)=(.*)$/.exec(identity ?? '') ?? [],
  );
  if (kind === undefined || otherKind === undefined) return false;
  return kind !== otherKind || (place === otherPlace && seen !== otherSeen);
}

function reject(code: ErrorCode): never {
  throw new Rejected(code);
}

export class CatalogModel {
  readonly limits: CatalogLimits;
  position = 0;
  filters = new Map<number, ModelFilter>();
  groups = new Map<string, ModelGroup>();
  /** By name. All are of one stream. */
  views = new Map<string, ModelView>();
  /** Every identity that any group had, by group. */
  identities: { readonly name: string; readonly identity: GroupIdentity }[] = [];
  lastFilterId = 0;
  lastGroupId = 0;
  /** When each filter was dropped, oldest first. */
  tombstones: number[] = [];

  constructor(limits: CatalogLimits) {
    this.limits = limits;
  }

  /** A copy that changes alone. */
  copy(): CatalogModel {
    const { limits, ...state } = this;
    return Object.assign(new CatalogModel(limits), structuredClone(state));
  }

  apply({ mutation, located }: Pick<Operation, 'mutation' | 'located'>): ModelOutcome {
    const { limits: _limits, ...state } = this;
    const before = structuredClone(state);
    try {
      const result = mutation.kind === 'reset_offset' ? this.#reset(mutation, located!) : this.#apply(mutation);
      return { status: 'applied', result: result as unknown as Record<string, unknown> };
    } catch (thrown) {
      if (!(thrown instanceof Rejected)) throw thrown;
      // A rejected mutation changes nothing, however far it got.
      Object.assign(this, before);
      return { status: 'rejected', code: thrown.code, ...thrown.limit };
    }
  }

  /** The offset that is stored afterwards, or the code of the refusal. */
  acknowledge(ack: Acknowledgment): number | ErrorCode {
    const group = this.groups.get(nameOf(ack.group));
    if (group === undefined) return 'not_found';
    if (group.identity.source_generation !== ack.generation) return 'source_changed';
    if (group.identity.group_id !== ack.group_id) return 'conflict';
    if (group.policy_generation !== ack.policy_generation) return 'conflict';
    if (ack.mode !== (group.binding ? 'filtered' : 'unfiltered')) return 'conflict';
    if (ack.digest !== undefined && ack.digest !== group.binding?.digest) return 'conflict';
    const stored = group.offsets.get(ack.partition_id) ?? { offset: -1, log_identity: null };
    if (contradicts(stored.log_identity, ack.log_identity)) return 'source_changed';
    if (ack.offset <= stored.offset) return stored.offset;
    group.offsets.set(ack.partition_id, { offset: ack.offset, log_identity: ack.log_identity ?? stored.log_identity });
    return ack.offset;
  }

  adoptIdentity({ group, partition_id, stored, log_identity }: LogFinding): void {
    const offsets = this.groups.get(nameOf(group))?.offsets;
    const now = offsets?.get(partition_id);
    if (now?.offset !== stored.offset || now.log_identity !== stored.log_identity) return;
    offsets!.set(partition_id, { ...now, log_identity });
  }

  #reset({ group: key, partition_id, to }: Reset, located: StoredOffset | null): object {
    const group = this.#group(key);
    const before = group.offsets.get(partition_id);
    const next = typeof to === 'object' && 'offset' in to ? to.offset : 0;
    const isTold = to === 'latest' || (typeof to === 'object' && 'timestamp' in to);
    const stored = isTold
      ? located
      : next > 0
        ? { offset: next - 1, log_identity: located?.log_identity ?? null }
        : null;
    if (stored === null) group.offsets.delete(partition_id);
    else group.offsets.set(partition_id, stored);
    group.policy_generation++;
    group.changed_at = ++this.position;
    const reset = { partition_id, stored_before: before?.offset, stored_offset: stored?.offset };
    return { ...groupObject(group), reset: JSON.parse(JSON.stringify(reset)) as object };
  }

  #apply(mutation: Exclude<Mutation, Reset>): object {
    switch (mutation.kind) {
      case 'register': {
        if ([...this.filters.values()].some(({ name }) => name === mutation.name)) reject('conflict');
        return filterObject(this.#newFilter(mutation.name, mutation.description, mutation.definition));
      }
      case 'revise': {
        const filter = this.#living(mutation.filter_id);
        if (filter.revision !== mutation.expected_revision) reject('conflict');
        return revisionObject(filter, this.#newRevision(filter, mutation.definition));
      }
      case 'describe': {
        const filter = this.#living(mutation.filter_id);
        if (filter.description !== mutation.description) {
          filter.description = mutation.description;
          filter.changed_at = ++this.position;
        }
        return filterObject(filter);
      }
      case 'set_revision_enabled': {
        const filter = this.filters.get(mutation.filter_id);
        const revision = filter?.revisions[mutation.revision - 1];
        if (filter === undefined || revision === undefined) reject('not_found');
        if (revision.enabled !== mutation.enabled) {
          revision.enabled = mutation.enabled;
          filter.changed_at = ++this.position;
        }
        return revisionObject(filter, mutation.revision);
      }
      case 'archive': {
        const filter = this.#living(mutation.filter_id);
        if (filter.state !== 'archived') {
          filter.state = 'archived';
          filter.changed_at = ++this.position;
        }
        return filterObject(filter);
      }
      case 'drop': {
        const filter = this.#living(mutation.filter_id);
        const groups = [...this.groups.values()]
          .filter(({ binding }) => binding?.filter_id === filter.id)
          .map(({ key }) => key);
        if (groups.some(({ group }) => group === '')) reject('conflict');
        if (mutation.unused !== false && groups.length > 0) reject('conflict');
        this.position++;
        this.#drop(filter);
        return { ...filterObject(filter), ...(groups.length > 0 && { groups, group_count: groups.length }) };
      }
      case 'create_group':
        return this.#createGroup(mutation);
      case 'delete_group': {
        const group = this.#group(mutation.group, mutation.expected_identity);
        this.position++;
        this.#dropOwn(group);
        this.groups.delete(nameOf(group.key));
        return groupObject(group);
      }
      case 'bind':
        return this.#configure(this.#group(mutation.group), { use: mutation }, true);
      case 'configure_group': {
        const { group, create, expected_identity } = mutation;
        if (expected_identity) this.#group(group, expected_identity);
        return this.#asOneChange(
          () => {
            if (create) this.#createGroup({ kind: 'create_group', group, ...create });
            this.#configure(this.#group(group), mutation);
          },
          () => groupObject(this.#group(group)),
        );
      }
      case 'put_view':
        return this.#asOneChange(
          () => this.#putView(mutation),
          () => this.viewObject(mutation.name),
        );
      case 'set_view_paused': {
        const view = this.views.get(mutation.name);
        if (view === undefined || view.state === 'deleted') reject('not_found');
        this.#setView({ ...view, state: mutation.paused ? 'paused' : 'active' });
        return this.viewObject(view.name);
      }
      case 'delete_view': {
        const view = this.views.get(mutation.name) ?? reject('not_found');
        if (view.state !== 'deleted') {
          this.#setView({ ...view, state: 'deleted' });
          this.#dropOwn(this.#group(keyOf(view)));
        } else if (mutation.forget) this.position++;
        const last = this.viewObject(view.name);
        if (mutation.forget) {
          this.views.delete(view.name);
          this.groups.delete(nameOf(keyOf(view)));
        }
        return last;
      }
      case 'unbind':
      case 'release': {
        const group = this.#group(
          mutation.group,
          'expected_identity' in mutation ? mutation.expected_identity : undefined,
        );
        if (group.binding === undefined) reject('not_found');
        if (mutation.kind === 'unbind' && mutation.expected_digest !== group.binding.digest) reject('conflict');
        this.position++;
        this.#release(group);
        return groupObject(group);
      }
      case 'delete_group_filter': {
        const group = this.#group(mutation.group);
        if (group.binding === undefined && this.#own(group) === undefined) reject('not_found');
        this.position++;
        this.#dropOwn(group);
        return groupObject(group);
      }
    }
  }

  viewObject(name: string): object {
    const view = this.views.get(name)!;
    const { binding, policy_generation, changed_at } = this.#group(keyOf(view));
    return { ...view, ...(binding && { binding: { ...binding } }), policy_generation, changed_at };
  }

  /** Runs steps that each count as a change, and gives all that they changed one position. */
  #asOneChange(steps: () => void, result: () => object): object {
    const next = this.position + 1;
    steps();
    for (const changed of [...this.groups.values(), ...this.filters.values()])
      changed.changed_at = Math.min(changed.changed_at, next);
    this.position = Math.min(this.position, next);
    return result();
  }

  #putView(mutation: Extract<Mutation, { kind: 'put_view' }>): void {
    const { stream, name, topic, base_id, topic_id, replace } = mutation;
    if (name === topic) reject('invalid_request');
    const before = this.views.get(name);
    const isLiving = before !== undefined && before.state !== 'deleted';
    if (replace && !isLiving) reject('not_found');
    const hasOffsets = isLiving || before?.topic_id === topic_id;
    if (hasOffsets && (before!.topic !== topic || before!.base_id !== base_id)) reject('conflict');
    if (isLiving && before.topic_id !== topic_id) reject('conflict');
    if (this.views.has(topic) || [...this.views.values()].some((view) => view.topic === name)) reject('conflict');
    // A missing filter is named before a full catalog, because more room would not help.
    this.#definitionOf(mutation.use);
    const group = keyOf(mutation);
    if (!isLiving) {
      this.groups.delete(nameOf(group));
      this.#createGroup({ kind: 'create_group', group, source_generation: '' });
    }
    this.#configure(this.#group(group), mutation);
    this.#setView({ stream, name, topic, base_id, topic_id, state: isLiving ? before.state : 'active' });
  }

  #setView(view: ModelView): void {
    if (isDeepStrictEqual(this.views.get(view.name), view)) return;
    this.views.set(view.name, view);
    this.#group(keyOf(view)).changed_at = ++this.position;
  }

  #createGroup(mutation: Extract<Mutation, { kind: 'create_group' }>): object {
    const { group: key, source_generation } = mutation;
    const name = nameOf(key);
    const there = this.groups.get(name);
    if (there?.identity.source_generation === source_generation) {
      if (mutation.group_id === undefined || mutation.group_id === there.identity.group_id) return groupObject(there);
    }
    let group_id = mutation.group_id;
    const isOld = this.identities.some(
      (one) =>
        one.name === name && one.identity.source_generation === source_generation && one.identity.group_id === group_id,
    );
    if (isOld) reject('conflict');
    if (there === undefined) this.#limit('group_identities', this.groups.size + 1);
    if (group_id === undefined) {
      do group_id = ++this.lastGroupId;
      while (this.identities.some(({ identity }) => identity.group_id === group_id));
    }
    const identity = { source_generation, group_id };
    this.identities.push({ name, identity });
    const group = { key, identity, policy_generation: 1, offsets: new Map(), changed_at: ++this.position };
    // The map keeps the oldest identity first.
    this.groups.delete(name);
    this.groups.set(name, group);
    return groupObject(group);
  }

  #definitionOf(use: FilterUse['use']): Definition {
    if ('definition' in use) return use.definition;
    return this.filters.get(use.filter_id)?.revisions[use.revision - 1]?.definition ?? reject('not_found');
  }

  #configure(group: ModelGroup, { use, replace }: FilterUse, isBind = false): object {
    const definition = this.#definitionOf(use);
    const { binding } = group;
    const isBound = !('definition' in use) && binding?.filter_id === use.filter_id && binding.revision === use.revision;
    const isAlike = group.ran === undefined || selectAlike(group.ran, definition);
    if (!isAlike && !replace) reject('conflict');
    const isOwn = 'definition' in use && binding?.filter_id === this.#own(group)?.id;
    if (binding !== undefined && isAlike && (isBound || isOwn || !(isBind || replace))) return groupObject(group);

    let filter: ModelFilter;
    let revision: number;
    if ('definition' in use) {
      const own = this.#own(group);
      if (own?.state === 'archived') reject('conflict');
      const known =
        own?.revisions.findLastIndex((one) => selectAlike(one.definition, definition) && (one.enabled || !replace)) ??
        -1;
      filter =
        own ??
        this.#newFilter(
          `${group.key.group === '' ? 'view' : 'group'}-filter-${this.lastFilterId + 1}`,
          '',
          definition,
          group.key,
        );
      if (own === undefined) revision = 1;
      else if (known >= 0) revision = known + 1;
      else revision = this.#newRevision(own, definition);
      // What was saved and bound is one change.
      if (own !== undefined && known >= 0) this.position++;
    } else {
      filter = this.filters.get(use.filter_id)!;
      revision = use.revision;
      if (filter.state === 'archived') reject('conflict');
      if (filter.owner !== undefined && nameOf(filter.owner) !== nameOf(group.key)) reject('conflict');
      this.position++;
    }
    group.binding = { filter_id: filter.id, revision, digest: definition.digest };
    group.ran = definition;
    group.policy_generation++;
    group.changed_at = this.position;
    return groupObject(group);
  }

  #newFilter(name: string, description: string, definition: Definition, owner?: GroupKey): ModelFilter {
    const living = [...this.filters.values()].filter(({ state }) => state !== 'dropped');
    this.#limit('definitions', living.length + 1);
    this.#limit('revision_bytes', this.#bytes() + bytesOf(definition));
    const filter: ModelFilter = {
      id: ++this.lastFilterId,
      name,
      description,
      state: 'active',
      ...(owner && { owner }),
      changed_at: ++this.position,
      revisions: [{ definition, enabled: true }],
      revision: 1,
    };
    this.filters.set(filter.id, filter);
    return filter;
  }

  #newRevision(filter: ModelFilter, definition: Definition): number {
    if (filter.state === 'archived') reject('conflict');
    this.#limit('revisions_per_filter', filter.revision + 1);
    this.#limit('revision_bytes', this.#bytes() + bytesOf(definition));
    filter.revisions.push({ definition, enabled: true });
    filter.changed_at = ++this.position;
    return ++filter.revision;
  }

  #drop(filter: ModelFilter): void {
    for (const group of this.groups.values()) if (group.binding?.filter_id === filter.id) this.#release(group);
    filter.state = 'dropped';
    filter.revisions = [];
    filter.changed_at = this.position;
    this.tombstones.push(filter.id);
    const kept = this.limits.tombstones === 0 ? Infinity : this.limits.tombstones;
    while (this.tombstones.length > kept) this.filters.delete(this.tombstones.shift()!);
  }

  #dropOwn(group: ModelGroup): void {
    if (group.binding !== undefined) this.#release(group);
    const own = this.#own(group);
    if (own !== undefined) this.#drop(own);
  }

  #release(group: ModelGroup): void {
    delete group.binding;
    group.policy_generation++;
    group.changed_at = this.position;
  }

  #own({ key }: ModelGroup): ModelFilter | undefined {
    return [...this.filters.values()].find(
      ({ owner, state }) => state !== 'dropped' && owner !== undefined && nameOf(owner) === nameOf(key),
    );
  }

  #living(id: number): ModelFilter {
    const filter = this.filters.get(id);
    return filter === undefined || filter.state === 'dropped' ? reject('not_found') : filter;
  }

  #group(key: GroupKey, expected?: GroupIdentity): ModelGroup {
    const group = this.groups.get(nameOf(key)) ?? reject('not_found');
    if (expected && expected.source_generation !== group.identity.source_generation) reject('source_changed');
    if (expected && expected.group_id !== group.identity.group_id) reject('conflict');
    return group;
  }

  #limit(name: keyof CatalogLimits, given: number): void {
    const limit = this.limits[name];
    if (limit !== 0 && given > limit) throw new Rejected('capacity_exhausted', { limit, given });
  }

  #bytes(): number {
    const revisions = [...this.filters.values()].flatMap((filter) => filter.revisions);
    return revisions.reduce((sum, { definition }) => sum + bytesOf(definition), 0);
  }
}

export function nameOf({ stream, topic, group }: GroupKey): string {
  return JSON.stringify([stream, topic, group]);
}

export function keyOf({ stream, name }: Pick<ModelView, 'stream' | 'name'>): GroupKey {
  return { stream, topic: name, group: '' };
}

function selectAlike(a: Definition, b: Definition): boolean {
  return a.dialect === b.dialect && a.digest === b.digest && a.options === b.options;
}

/** All texts of a saved definition, in UTF-8. */
export function bytesOf({ dialect, filter_text, digest, options, beside }: Definition): number {
  return Buffer.byteLength([dialect, filter_text, digest, options, JSON.stringify(beside)].join(''));
}

export function filterObject(filter: ModelFilter): object {
  const { revisions: _revisions, owner, ...object } = filter;
  if (owner?.group === '') return { ...object, owner_view: { stream: owner.stream, name: owner.topic } };
  return { ...object, ...(owner && { owner }) };
}

export function revisionObject(filter: ModelFilter, revision: number) {
  const { definition, enabled } = filter.revisions[revision - 1]!;
  return { filter_id: filter.id, revision, ...definition, enabled };
}

export function groupObject({ key, identity, policy_generation, binding, changed_at }: ModelGroup): object {
  return { ...key, identity, policy_generation, ...(binding && { binding: { ...binding } }), changed_at };
}
