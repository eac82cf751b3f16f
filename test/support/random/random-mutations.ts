/**
 * Makes random catalog mutations and acknowledgments. There are only a few names, groups and definitions, so they often
 * collide. Most are valid in the current state; some are late or wrong.
 */
import type {
  Acknowledgment,
  Definition,
  GroupKey,
  LogFinding,
  Mutation,
  ResetTarget,
  StoredOffset,
} from '../../../src/server/catalog/catalog.js';
import { type CatalogModel, nameOf } from '../catalog/catalog-model.js';
import type { Seeded } from './seeded.js';

const GROUPS: readonly GroupKey[] = ['a', 'b', 'c', 'é/"d'].map((group) => ({ stream: 's', topic: 't', group }));

const GENERATIONS = ['', 'g1', 'g2'];

/** Two filters, one of them under two codecs: the same digest that selects other records. */
const DEFINITIONS: readonly Definition[] = [
  ['1', 'json'],
  ['1', 'cbor'],
  ['2', 'json'],
].map(([digest, codec]) => ({
  dialect: 'laser',
  filter_text: `{"v":1,"expr":{"present":"ü${digest}"}}`,
  digest: digest!.repeat(64),
  options: `{"codec":"${codec}"}`,
  beside: { codec },
}));

const KINDS: readonly Mutation['kind'][] = [
  'register',
  'register',
  'revise',
  'revise',
  'describe',
  'set_revision_enabled',
  'archive',
  'drop',
  'create_group',
  'create_group',
  'create_group',
  'delete_group',
  'bind',
  'bind',
  'unbind',
  'configure_group',
  'configure_group',
  'configure_group',
  'release',
  'delete_group_filter',
  'reset_offset',
  'reset_offset',
  'put_view',
  'put_view',
  'put_view',
  'set_view_paused',
  'delete_view',
];

/** `v` is now a view's name, now a base. */
const VIEW_NAMES = ['v', 'w'];
const BASES = ['t', 't', 't', 'u', 'v'];
const TOPIC_IDS = ['a', 'a', 'a', 'b'].map((digit) => digit.repeat(32));

const PARTITIONS = 3;
const OFFSETS = 1000;

/** Of two topics, and of three records, one of which was two. */
const LOG_IDENTITIES = ['kafka=one', 'kafka=one', 'kafka=two', 'iggy@5=a', 'iggy@5=b', 'iggy@9=a'];

export function randomMutation(random: Seeded, model: CatalogModel): Mutation {
  const kind = random.pick(KINDS);
  const group = random.chance(0.7) ? somewhere(random, model) : random.pick(GROUPS);
  const definition = random.pick(DEFINITIONS);
  const living = [...model.filters.values()].filter(({ state }) => state !== 'dropped');
  const filter = random.chance(0.9) && living.length > 0 ? random.pick(living) : undefined;
  // One that was dropped, or will be there soon.
  const filter_id = filter?.id ?? 1 + random.below(model.lastFilterId + 1);
  const revision = 1 + random.below((filter?.revision ?? 1) + (random.chance(0.1) ? 1 : 0));
  const known = model.groups.get(nameOf(group));
  const stale = { source_generation: random.pick(GENERATIONS), group_id: 1 + random.below(model.lastGroupId + 1) };
  const expected = random.chance(0.5)
    ? {}
    : { expected_identity: random.chance(0.8) && known ? known.identity : stale };
  const use = random.chance(0.7) ? { definition } : { filter_id, revision };
  const replace = random.chance(0.4) && ({ replace: true } as const);
  const view = { stream: 's', name: random.pick(VIEW_NAMES) };
  switch (kind) {
    case 'register':
      return { kind, name: `n${random.below(12)}`, description: '', definition };
    case 'revise':
      return {
        kind,
        filter_id,
        expected_revision: random.chance(0.9) ? (filter?.revision ?? 1) : revision,
        definition,
      };
    case 'describe':
      return { kind, filter_id, description: random.pick(['', 'orders', 'ß']) };
    case 'set_revision_enabled':
      return { kind, filter_id, revision, enabled: random.chance(0.6) };
    case 'archive':
    case 'drop':
      // Rarely enough for filters to live a while.
      if (!random.chance(0.5)) return { kind: 'describe', filter_id, description: 'kept' };
      return kind === 'drop' && filter_id % 3 !== 0 ? { kind, filter_id, unused: false } : { kind, filter_id };
    case 'create_group': {
      const source_generation = random.chance(0.7)
        ? (known?.identity.source_generation ?? '')
        : random.pick(GENERATIONS);
      return { kind, group, source_generation, ...(random.chance(0.2) ? { group_id: random.below(12) } : {}) };
    }
    case 'delete_group':
      return { kind, group, ...expected };
    case 'bind':
      return { kind, group, filter_id, revision };
    case 'unbind':
      return { kind, group, expected_digest: known?.binding?.digest ?? definition.digest, ...expected };
    case 'configure_group': {
      const create = random.chance(0.3) && { create: { source_generation: random.pick(GENERATIONS) } };
      return { kind, group, use, ...expected, ...replace, ...create };
    }
    case 'put_view': {
      const topics = { topic: random.pick(BASES), base_id: random.pick(TOPIC_IDS), topic_id: random.pick(TOPIC_IDS) };
      return { kind, ...view, ...topics, use, ...replace };
    }
    case 'set_view_paused':
      return { kind, ...view, paused: random.chance(0.5) };
    case 'delete_view':
      return { kind, ...view, ...(random.chance(0.5) && { forget: true }) };
    case 'release':
    case 'delete_group_filter':
      return { kind, group };
    case 'reset_offset':
      return { kind, group, partition_id: random.below(PARTITIONS), to: randomTarget(random) };
  }
}

function randomTarget(random: Seeded): ResetTarget {
  return random.pick(['earliest', 'latest', { offset: 0 }, { offset: random.below(OFFSETS) }, { timestamp: '1' }]);
}

/** What a look into the log would find. */
export function randomLocated(random: Seeded): StoredOffset | null {
  if (random.chance(0.2)) return null;
  return { offset: random.below(OFFSETS), log_identity: random.chance(0.5) ? null : random.pick(LOG_IDENTITIES) };
}

/** Of a read that saw the offset as it is, or as it was once. */
export function randomFinding(random: Seeded, model: CatalogModel): LogFinding {
  const group = somewhere(random, model);
  const partition_id = random.below(PARTITIONS);
  const now = model.groups.get(nameOf(group))?.offsets.get(partition_id);
  const stored = now === undefined || random.chance(0.3) ? { offset: 1, log_identity: null } : now;
  return { group, partition_id, stored, log_identity: random.pick(LOG_IDENTITIES) };
}

/** Of a page as it would be read now, sometimes of one that was read before something changed. */
export function randomAcknowledgment(random: Seeded, model: CatalogModel): Acknowledgment {
  const group = somewhere(random, model);
  const known = model.groups.get(nameOf(group));
  const isLate = random.chance(0.3);
  const digest = isLate ? random.pick(DEFINITIONS).digest : known?.binding?.digest;
  return {
    group,
    partition_id: random.below(PARTITIONS),
    offset: random.below(OFFSETS),
    generation: isLate ? random.pick(GENERATIONS) : (known?.identity.source_generation ?? ''),
    group_id: isLate && random.chance(0.3) ? random.below(10) : (known?.identity.group_id ?? 1),
    policy_generation: (known?.policy_generation ?? 1) - (isLate && random.chance(0.5) ? 1 : 0),
    mode: (known?.binding === undefined) === (isLate && random.chance(0.3)) ? 'filtered' : 'unfiltered',
    ...(digest === undefined || random.chance(0.3) ? {} : { digest }),
    ...(random.chance(0.5) ? {} : { log_identity: random.pick(LOG_IDENTITIES) }),
  };
}

/** A group that is there, if any is. */
function somewhere(random: Seeded, model: CatalogModel): GroupKey {
  const known = [...model.groups.values()].filter(({ key }) => key.group !== '');
  return known.length > 0 && random.chance(0.95) ? random.pick(known).key : random.pick(GROUPS);
}
