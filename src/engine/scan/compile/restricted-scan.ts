/**
 * Keeps a caller that may only read through a group from changing what the group's filter sees
 * (docs/operating/access-control.md "Reading only through a group").
 *
 * A request can state things that the service can't check: a schema, the partition of a file, the offset of its first
 * line. Each is refused only if a filter depends on it. For example, a wrong `partition_id` is harmless until a filter
 * tests `record.partition`.
 *
 * Invariant: a refusal says no more about a filter than that it depends on the member.
 */
import { refuse } from '../../../core/error-codes.js';
import { followsSchemas, forEachLeaf, type LoweredFilter, readsPayload, schemaIdsOf } from '../../filter/ir.js';
import type { RecordField, TermInput } from '../../filter/term.js';
import { SEGMENT_FORMATS } from '../../segment/formats.js';
import { distrustsSchemas } from '../plan/plan-schemas.js';
import type { OpenedSegment } from '../task.js';
import type { CompiledScan } from './compile.js';

/** In every layout, the name of a partition's folder ends with its number: `orders-3/` or `3/`. */
const PARTITION_IN_PATH = /(?:^|[-/])(\d+)\/[^/]+$/;
const OFFSET_IN_PATH = /(?:^|\/)(\d+)\.[^/]*$/;

/** Throws `forbidden`. `opened` has null for a segment that the scan won't read. */
export function checkRestricted(
  { spec, entries, schemas }: CompiledScan,
  opened: readonly (OpenedSegment | null)[],
): void {
  const filters = entries.map(({ lowered }) => lowered);
  const id = schemas.brought.find((one) => filters.some((filter) => mayUseUnlisted(filter, one)));
  if (id !== undefined && distrustsSchemas(spec)) {
    refuseMember(
      '/schemas',
      `schema ${id}`,
      "Put it in the service's schema folder or registry, or list it in the filter's `schema_refs`.",
    );
  }
  const reads = (field: RecordField): boolean =>
    filters.some((filter) => hasInput(filter, (input) => input.from === 'record' && input.field === field));
  for (const [index, { place, isListed, baseOffset }] of spec.segments.entries()) {
    const format = opened[index]?.format;
    if (!('path' in place) || isListed === true || format === undefined) continue;
    if (Number(PARTITION_IN_PATH.exec(place.path)?.[1]) !== spec.partitionId && reads('partition'))
      refuseMember('/partition_id', 'the partition of a file', "It must be the number of the file's folder.");
    const firstOffset = Number(OFFSET_IN_PATH.exec(place.path)?.[1] ?? 0);
    if (SEGMENT_FORMATS[format].countsOffsets === true && baseOffset !== firstOffset && reads('offset'))
      refuseMember(`/segments/${index}/base_offset`, 'the offsets of a file', `Set \`base_offset\` to ${firstOffset}.`);
  }
}

/**
 * True if the filter might decode with schema `id` without listing it. A listed schema is safe, because its hash was
 * saved with the filter. Record keys are decoded with whichever schema they name.
 */
function mayUseUnlisted(filter: LoweredFilter, id: number): boolean {
  if (schemaIdsOf(filter).includes(id)) return false;
  if (followsSchemas(filter) && readsPayload(filter.root)) return true;
  return hasInput(filter, ({ from }) => from === 'key' || from === 'search');
}

function hasInput({ root }: LoweredFilter, isWanted: (input: TermInput) => boolean): boolean {
  let isFound = false;
  forEachLeaf(root, (leaf) => (isFound ||= leaf.node === 'expression' && leaf.inputs.some(isWanted)));
  return isFound;
}

function refuseMember(field: string, what: string, remedy: string): never {
  refuse(
    'forbidden',
    `Your API key or token may only read through the group's filter, so it can't choose ${what}. ${remedy}`,
    { field },
  );
}
