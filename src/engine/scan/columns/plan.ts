/**
 * Plans a scan's use of the column cache (`block.ts`): finds the columns that its filters need, and rewrites each
 * filter as a tree of conditions on columns.
 *
 * A column's name is a hash of everything that its values depend on, and nothing else. So `mode == "safe"` and
 * `mode != "idle"` share a column, but filters with different size limits or schemas don't. The registry's schemas that
 * only records name aren't known here, so the column itself lists them (`column-schemas.ts`).
 */
import { BLOCK_COLUMNS_MAX, UNRANKED_CONDITIONS_MAX } from './limits.js';
import { NO_REGISTRY, type SchemaOptions } from '../../codec/schema-source.js';
import { takesSchemas } from '../../../core/codecs.js';
import { domainDigest } from '../../../core/digest.js';
import { CONTENT_TYPE_KEY } from '../../../core/record/header-value.js';
import type { ReadSource } from '../../filter/compiled/value-reader.js';
import { needsTape } from '../../filter/compiled/tape-tests.js';
import {
  type EvaluationLimits,
  followsSchemas,
  headerFirst,
  type Leaf,
  limitsFor,
  type LoweredFilter,
  type Predicate,
  readsHeaders,
  readsTypedHeaders,
  schemaIdsOf,
  sourcesOf,
} from '../../filter/ir.js';
import { forEachTerm } from '../../filter/term.js';
import { type Boundary, findBoundaries, type Scale, scaleOf } from './ranked-rows.js';
import type { Detail } from './value-bytes.js';

export interface PlannedColumn {
  readonly name: string;
  readonly filter: LoweredFilter;
  readonly source: ReadSource;
  readonly detail: Detail;
}

/** One distinct leaf, as a filter whose whole payload is a value of `column`. */
export interface ColumnCondition {
  readonly column: number;
  readonly filter: LoweredFilter;
  /** The only values at which the result can change, as 5 for `n < 5`. Undefined if every value must be evaluated. */
  readonly boundaries: readonly Boundary[] | undefined;
}

/** Children are in the order of evaluation. `opaque` is a leaf that no single column can answer. */
export type ConditionTree =
  | { readonly node: 'all' | 'any'; readonly children: readonly ConditionTree[] }
  | { readonly node: 'not'; readonly child: ConditionTree }
  | { readonly node: 'condition'; readonly index: number }
  | { readonly node: 'opaque' };

export interface ColumnPlan {
  readonly columns: readonly PlannedColumn[];
  /** One for each column. */
  readonly scales: readonly Scale[];
  readonly columnsKey: string;
  readonly conditions: readonly ColumnCondition[];
  readonly trees: readonly ConditionTree[];
}

/** Identifies where a scan finds its schemas. */
export interface SchemaSources {
  readonly options: SchemaOptions;
  /** Identifies the schemas of the request and the folder, also across restarts. */
  readonly localKey: string;
}

/**
 * Returns null if columns can't help: the filters need too many or too costly ones, or one of them has to see every
 * record.
 */
export function planColumns(
  filters: readonly LoweredFilter[],
  limits: EvaluationLimits,
  schemaHash: (id: number) => string | undefined,
  { options, localKey }: SchemaSources = { options: NO_REGISTRY, localKey: '' },
): ColumnPlan | null {
  // A column holds a payload's text, and that only after decompression.
  if (filters.some(({ readsRawBytes }) => readsRawBytes)) return null;
  const columns = new Distinct<PlannedColumn>();
  const conditions = new Distinct<ColumnCondition>();

  function schemasOf(filter: LoweredFilter): unknown {
    const listed = [filter.schemaRefs, schemaIdsOf(filter).map((id) => schemaHash(id))];
    if (filter.findsSchemas !== true || !takesSchemas(filter.codec)) return listed;
    return [listed, options.hasRegistry, options.isGlue, options.idBytes, followsSchemas(filter) && localKey];
  }

  function columnOf(filter: LoweredFilter, source: ReadSource, detail: Detail): number {
    const what =
      source?.from === 'header'
        ? [source.key, detail !== 'presence' && readsTypedHeaders(filter)]
        : [source?.path, filter.codec, limitsFor(filter, limits), filter.heedsHeaders, schemasOf(filter)];
    const name = domainDigest('winnow.column', JSON.stringify([what, detail])).slice(0, 32);
    return columns.indexOf(name, { name, filter, source, detail });
  }

  function buildTree(filter: LoweredFilter, node: Predicate): ConditionTree {
    if (node.node === 'not') return { node: 'not', child: buildTree(filter, node.child) };
    if (node.node === 'all' || node.node === 'any') {
      return { node: node.node, children: headerFirst(node.children).map((child) => buildTree(filter, child)) };
    }
    const source = sourceToRead(node);
    if (source === undefined) {
      // If the leaf reads headers, a malformed header block is always a fault. Any header column reveals such records.
      if (readsHeaders(node)) columnOf(filter, { from: 'header', key: CONTENT_TYPE_KEY }, 'presence');
      return { node: 'opaque' };
    }
    const column = columnOf(filter, source, detailOf(node));
    const root = onWholePayload(node);
    const key = JSON.stringify([column, root], asJson);
    const { readerSchema: _applied, ...rest } = filter;
    return {
      node: 'condition',
      index: conditions.indexOf(key, {
        column,
        filter: { ...rest, ...OVER_KEPT_VALUES, root },
        boundaries: findBoundaries(root),
      }),
    };
  }

  const trees = filters.map((filter) => buildTree(filter, filter.root));
  const unranked = conditions.items.filter(({ boundaries }) => boundaries === undefined);
  const isSmall = columns.items.length <= BLOCK_COLUMNS_MAX && unranked.length <= UNRANKED_CONDITIONS_MAX;
  if (!isSmall || !trees.every(startsWithCondition)) return null;
  return {
    columns: columns.items,
    scales: columns.items.map((_, at) =>
      scaleOf(conditions.items.flatMap(({ column, boundaries = [] }) => (column === at ? boundaries : []))),
    ),
    columnsKey: columns.items
      .map(({ name }) => name)
      .toSorted()
      .join(''),
    conditions: conditions.items,
    trees,
  };
}

/** Settings for running a filter on cached values, to which headers, schemas and limits were already applied. */
const OVER_KEPT_VALUES = {
  codec: 'json',
  schemaRefs: [],
  findsSchemas: false,
  heedsHeaders: false,
  payloadBytesMax: Infinity,
  depthMax: 1,
} as const;

/** Returns the one value that decides the leaf, or undefined if there is no such value. */
function sourceToRead(leaf: Leaf): ReadSource | undefined {
  const [source, second] = sourcesOf(leaf);
  if (source === undefined || second !== undefined) return undefined;
  if (source.from === 'header') return source;
  if (source.from !== 'payload' && source.from !== 'within') return undefined;
  return leaf.node === 'constant' ? null : { from: 'payload', path: source.path };
}

function detailOf(leaf: Leaf): Detail {
  if (leaf.node === 'constant') return 'presence';
  let asksPresence = false;
  if (leaf.node === 'expression') forEachTerm(leaf.term, ({ term }) => (asksPresence ||= term === 'present'));
  if (needsTape(leaf)) return asksPresence ? 'whole_if_set' : 'whole';
  return leaf.node === 'presence' && leaf.countsZero !== true ? 'presence' : 'scalar';
}

function onWholePayload(leaf: Leaf): Leaf {
  if (leaf.node === 'expression') return { ...leaf, inputs: [{ from: 'payload', path: [] }] };
  return {
    ...leaf,
    source: leaf.source.from === 'within' ? { ...leaf.source, path: [] } : { from: 'payload', path: [] },
  };
}

function startsWithCondition(tree: ConditionTree): boolean {
  if ('children' in tree) return tree.children.length > 0 && startsWithCondition(tree.children[0]!);
  return tree.node === 'not' ? startsWithCondition(tree.child) : tree.node === 'condition';
}

function asJson(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value instanceof Map ? [...value] : value;
}

/** A list that keeps the first item of each key. */
class Distinct<Item> {
  readonly items: Item[] = [];
  private readonly indexes = new Map<string, number>();

  indexOf(key: string, item: Item): number {
    return this.indexes.getOrInsertComputed(key, () => this.items.push(item) - 1);
  }
}
