/**
 * Follows the paths of `hide` and `hash` through a name such as "user.email", with a step for each part. After the first
 * part, a path may also stay where it is:
 *
 *   items.note         "items.0.note"            a number may be the index of a list
 *   users.*.password   "users.a@b.org.password"  the key may have dots of its own
 *   user               "user.email"              the rest is inside what the path names
 *
 * It is a lazy DFA over the parts. So a part costs one lookup and allocates nothing, however many paths are under way.
 */
import type { BoundedMemory } from './bounded-memory.js';
import { inLowerCase } from './listed-path.js';
import type { NameTable } from './name-table.js';
import { afterName, endsHere, keyOf, type PathNode } from './path-tree.js';

/** These stand for the parts that no path names. */
export const OTHER_NUMBER = 0;
export const OTHER_WORD = 1;

export type NamePart = string | typeof OTHER_NUMBER | typeof OTHER_WORD;

const DOT = 0x2e;

/** How far the paths have come after some parts of a name. */
export class NameState {
  readonly nodes: readonly PathNode[];
  /** True before the first part. */
  readonly isStart: boolean;
  readonly next = new Map<NamePart, NameState>();

  constructor(nodes: readonly PathNode[], isStart: boolean) {
    this.nodes = nodes;
    this.isStart = isStart;
  }
}

export class FlattenedNames {
  private readonly names: NameTable;
  private readonly memory: BoundedMemory;
  private readonly states = new Map<string, NameState>();

  constructor(names: NameTable, memory: BoundedMemory) {
    this.names = names;
    this.memory = memory;
  }

  /** Takes the UTF-8 of a whole name. Returns undefined if it has no dot, or if no path gets through it. */
  afterName(from: NameState, bytes: Uint8Array, start: number, end: number): NameState | undefined {
    let state = from;
    let at = start;
    while (state.nodes.length > 0) {
      if (at > end) return state;
      const partStart = at;
      while (at < end && bytes[at] !== DOT) at++;
      if (at === end && partStart === start) break;
      state = this.afterPart(state, this.names.find(bytes, partStart, at)?.name ?? otherPart(bytes, partStart, at));
      at++;
    }
    return undefined;
  }

  afterPart(state: NameState, part: NamePart): NameState {
    return state.next.get(part) ?? this.memory.put(state.next, part, this.stateAfter(state, part));
  }

  private stateAfter({ nodes, isStart }: NameState, part: NamePart): NameState {
    const isListed = typeof part === 'string';
    const mayBeIndex = isListed ? /^\d+$/.test(part) : part === OTHER_NUMBER;
    const staying = isStart ? [] : nodes.filter((node) => mayBeIndex || node.isWildcard || endsHere(node));
    const reached = afterName(nodes, isListed ? [inLowerCase(part)] : [], staying);
    const key = keyOf(reached);
    return this.states.get(key) ?? this.memory.put(this.states, key, new NameState(reached, false), reached.length);
  }
}

function otherPart(bytes: Uint8Array, start: number, end: number): NamePart {
  for (let at = start; at < end; at++) if (bytes[at]! < 0x30 || bytes[at]! > 0x39) return OTHER_WORD;
  return start < end ? OTHER_NUMBER : OTHER_WORD;
}
