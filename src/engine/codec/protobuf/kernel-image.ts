/**
 * Builds the image, the lookup tables with which the WebAssembly kernel parses Protobuf: the fields of each schema, and
 * a node for each path that filters read. `workers/kernel/protobuf/protobuf-image.ts` declares the structs.
 */
import { refuse } from '../../../core/error-codes.js';
import type { KernelExports } from '../../../core/kernel.js';
import { DEPTH_CEILING, PROTOBUF_PLAN_WORDS_MAX } from '../../../core/limits/limits.js';
import { MeaningTable } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import { SLOT_BYTES } from '../../../core/record/slots.js';
import { NameTable } from '../name-table.js';
import type { DecoderLimits } from '../walker.js';
import { ImageWords } from './image-words.js';
import { PathNode, PathNodeWriter } from './kernel-places.js';
import { MessageTables } from './kernel-tables.js';
import { storedPathOf } from './meanings.js';
import type { ProtobufSchema } from './message.js';
import { withMaps } from './written-maps.js';

const HEADER_WORDS = 8;
/** A group is a stack entry in which the kernel collects the occurrences of one field. It is not a Protobuf group. */
const GROUP_BYTES = 16;
/** Each level of nesting needs a group for each of its fields, and at most this many for work in progress. */
const SCRATCH_GROUPS = 8;

export interface ProtobufImage {
  readonly bytes: Uint8Array;
  /** The names of fields, to which tape cells refer. */
  readonly names: NameTable;
  /** For each schema and slot (the extracted value of one path), the address of the path's `ImagePathNode` node. */
  readonly places: readonly (readonly number[])[];
  /** For each schema, the duplicate paths. The kernel fills only the slot `filled`, which is then copied to `slot`. */
  readonly twins: readonly (readonly { readonly slot: number; readonly filled: number }[])[];
  readonly meanings: MeaningTable;
}

/**
 * Returns the image, or null if the program doesn't fit the kernel's regions. Refuses with `invalid_request` if the
 * tables exceed their limit.
 */
export function buildProtobufImage(
  regions: KernelExports,
  paths: readonly Path[],
  limits: DecoderLimits,
  schemas: readonly ProtobufSchema[],
): ProtobufImage | null {
  if (paths.length * SLOT_BYTES > regions.PROTOBUF_SLOTS_BYTES.value) return null;
  const image = new ImageWords(regions.PROTOBUF_IMAGE_AT.value);
  const { isTyped = false, celRules } = limits;
  const depthMax = Math.min(limits.maxDepth, DEPTH_CEILING);
  const header = image.reserve(HEADER_WORDS);
  const roots = image.reserve(schemas.length);
  const seed = crypto.getRandomValues(new Int32Array(2));
  image.put(header, [
    limits.maxPayloadBytes,
    depthMax,
    paths.length,
    roots,
    ...seed,
    Number(isTyped),
    Number(celRules !== undefined),
  ]);
  const meanings = new MeaningTable();
  const names = new NameTable();
  const spend = newBudget();
  const bySchema: (readonly number[])[] = [];
  const twins: ProtobufImage['twins'][number][] = [];
  for (const [index, { root }] of (isTyped
    ? schemas.map((schema) => withMaps(schema, limits.entryLists))
    : schemas
  ).entries()) {
    const tree = new PathNode();
    const slots = paths.map((path, slot) => ({
      slot,
      filled: tree.add(isTyped ? storedPathOf(root, path, celRules) : path, slot),
    }));
    const tables = new MessageTables(image, names, isTyped ? meanings : null, celRules, spend);
    const places = new PathNodeWriter(image, tables);
    image.put(roots + index * 4, [places.addRoot(root, tree)]);
    tables.finish();
    bySchema.push(slots.map(({ filled }) => places.bySlot[filled] ?? 0));
    twins.push(slots.filter(({ slot, filled }) => slot !== filled));
    if (places.needsDeclaredBytes || image.bytes.length > regions.PROTOBUF_IMAGE_BYTES.value) return null;
    if (stackBytes(depthMax + 1, tables.widest, limits) > regions.PROTOBUF_GROUPS_BYTES.value) return null;
  }
  return { bytes: image.bytes.slice(), names, places: bySchema, twins, meanings };
}

/** Returns the most bytes that the stack of groups needs. A field has a group only if it takes 2+ payload bytes. */
function stackBytes(levels: number, widest: number, { maxPayloadBytes }: DecoderLimits): number {
  return (Math.min(levels * widest, maxPayloadBytes / 2) + levels * SCRATCH_GROUPS) * GROUP_BYTES;
}

function newBudget(): (words: number) => void {
  let left = PROTOBUF_PLAN_WORDS_MAX;
  return (words) => {
    left -= words;
    if (left >= 0) return;
    refuse(
      'invalid_request',
      'The Protobuf schemas and the fields that the filters read are too complex for one scan. Use fewer or smaller schemas, or read fewer fields.',
      { limit: PROTOBUF_PLAN_WORDS_MAX },
    );
  };
}
