/**
 * Keeps track of Protobuf fields that occur more than once. The elements of a repeated field may be scattered, and a
 * message may come in parts that merge.
 *
 * An *occurrence* is the address of a value, just after its tag, or 0 for a value that isn't written. A *chain* links
 * the occurrences of one field of one merged message, and is known by its first and last. Occurrences are at least two
 * bytes apart, so a table with a link for every two bytes has room for the chains of any payload.
 *
 * Invariant: an occurrence has only one possible successor, so linking a message again can't corrupt a chain.
 */
import { PROTOBUF_GROUPS_AT, PROTOBUF_LINKS_AT } from '../layout';
import { MESSAGE } from './protobuf-capture';
import { codeOf, ImageField, fieldOf, ImageMessage, OP_MASK, SINGULAR } from './protobuf-image';
import { afterVarint, lengthAt, OP_PACKED, skipField, varintAt } from './protobuf-wire';

/** Marks an occurrence that holds packed elements. No address has this bit. */
export const PACKED: usize = 0x80000000;
/** The occurrence of the root message, which has neither tag nor length. */
export const ROOT: usize = 1;

/** A field with its chain. Groups are on a stack, those of a nested message above those of its parent. */
@unmanaged
export class Group {
  field: ImageField;
  first: usize;
  last: usize;
  /** Free for the caller's use, as in `protobuf-tape.ts`. `gather` sets it to 0. */
  step: u32;
}
export const GROUP_BYTES: usize = offsetof<Group>();
export const NO_GROUPS: usize = PROTOBUF_GROUPS_AT;

let payloadStart: usize = 0;
let payloadEnd: usize = 0;

export function beginChains(start: usize, end: usize): void {
  payloadStart = start;
  payloadEnd = end;
}

export function link(occurrence: usize, next: usize): void {
  store<usize>(linkOf(occurrence), next);
}

/** Returns the next occurrence in the chain that ends with `last`, or 0. */
export function nextOf(occurrence: usize, last: usize): usize {
  return occurrence == last ? 0 : load<usize>(linkOf(occurrence));
}

function linkOf(occurrence: usize): usize {
  return PROTOBUF_LINKS_AT + ((((occurrence & ~PACKED) - payloadStart) >> 1) << 2);
}

/** Pushes a group on the stack that ends at `top`, and returns the new end. */
export function pushGroup(top: usize, field: ImageField, first: usize, last: usize, step: u32): usize {
  const group = changetype<Group>(top);
  group.field = field;
  group.first = first;
  group.last = last;
  group.step = step;
  return top + GROUP_BYTES;
}

/**
 * Merges the validated parts `first`…`last` of a message, one level deep. Pushes a group for each field that is set on
 * the stack that ends at `bottom`, and returns the new end. Scalars and oneof members that were replaced are left out.
 */
export function gather(message: ImageMessage, first: usize, last: usize, bottom: usize): usize {
  let top = bottom;
  // PERF: calls are inlined here and in the users of groups, since a field may be as short as two bytes.
  for (let part = first; part != 0; part = inline.always(nextOf(part, last))) {
    let p = part == ROOT ? payloadStart : inline.always(afterVarint(part));
    const end = part == ROOT ? payloadEnd : p + <usize>inline.always(lengthAt(part));
    while (p < end) {
      const tag = <u32>inline.always(varintAt(p));
      const from = inline.always(afterVarint(p));
      p = skipField(tag & 7, from);
      const code = inline.always(codeOf(message, tag));
      if (code != 0) top = addToGroup(fieldOf(code), (code & OP_MASK) == OP_PACKED ? from | PACKED : from, top);
    }
  }
  for (let at = bottom; at < top; at += GROUP_BYTES) store<usize>(changetype<Group>(at).field.groupAt, 0);
  return top;
}

function addToGroup(field: ImageField, occurrence: usize, top: usize): usize {
  const group = load<Group | null>(field.groupAt);
  if (group == null) {
    store<usize>(field.groupAt, top);
    return inline.always(pushGroup(top, field, occurrence, occurrence, 0));
  }
  if (group.field == field && (field.type == MESSAGE || field.shape != SINGULAR)) link(group.last, occurrence);
  else group.first = occurrence;
  group.field = field;
  group.last = occurrence;
  return top;
}
