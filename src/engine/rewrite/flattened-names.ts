/**
 * Matches the paths of `hide` and `hash` against a flattened name: a single field name with dots, such as "user.email".
 * Each part between dots takes one step of a path. After the first part, a path may also skip a part:
 *
 *   items.note         "items.0.note"            a number may be the index of a list
 *   users.*.password   "users.a@b.org.password"  the key may have dots of its own
 *   user               "user.email"              the rest is inside what the path names
 *
 * The matcher is a lazily built DFA. Once cached, a part costs one lookup and no allocation, however many paths match.
 */
import type { BoundedMemory } from './bounded-memory.js';
import { inLowerCase } from './listed-path.js';
import type { NameTable } from './name-table.js';
import { afterName, endsHere, keyOf, type PathNode } from './path-tree.js';

/** The DFA's inputs for a part that appears in no path: all digits, or anything else. */
export const OTHER_NUMBER = 0;
export const OTHER_WORD = 1;

export type NamePart = string | typeof OTHER_NUMBER | typeof OTHER_WORD;

const DOT = 0x2e;

/** A state of the DFA: the nodes of the path tries that are reached after some parts of a name. */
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

  /** Returns the state after a whole name, given as UTF-8. Undefined if the name has no dot or matches no path. */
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
