/**
 * Rewrites CEL's optional fields to `has` and `? :` while the expression is parsed. For example,
 * `user.?name.orValue("")` becomes `has(user.name) ? user.name : ""`. So no later stage sees an optional:
 * not the checker, the canonical text or an evaluator.
 */
import { CEL_LIMITS } from '../../../../core/limits/expression-limits.js';
import type { RefuseAt } from '../../../../core/text-place.js';
import { isMade } from './made-values.js';
import {
  type CelNode,
  chainedBy,
  childrenOf,
  isRecordKey,
  isRoot,
  type NodeOf,
  refuseOver,
  textOf,
  type TextSpan,
} from './tree.js';

/** A value that may be missing. It is there if all `tests` are true. */
export interface Optional extends TextSpan {
  readonly kind: 'optional';
  readonly tests: readonly CelNode[];
  readonly value: CelNode;
}

const WRITTEN_OUT = 'once its optional fields are written out with `has`';

/** Rewrites the optionals of one expression, and limits their total size. */
export class OptionalRewriter {
  private readonly refuseAt: RefuseAt;
  /** About the bytes of all rewritten text. A rewrite repeats its operands, so nested ones would grow exponentially. */
  private size = 0;
  private readonly isVersion1: boolean;

  constructor(refuseAt: RefuseAt, isVersion1: boolean) {
    this.isVersion1 = isVersion1;
    this.refuseAt = refuseAt;
  }

  /** Makes a field or an element optional. The steps before the first `?` stay required, except in version 1. */
  select(owner: CelNode | Optional, member: NodeOf<'member'>): Optional {
    const before = owner.kind === 'optional' ? owner.tests : this.testsOnPath(owner);
    return {
      ...spanOf(member),
      kind: 'optional',
      tests: [...before, ...testsOfStep(member, this.isVersion1)],
      value: member,
    };
  }

  or(first: Optional, second: Optional, span: TextSpan, depth: number): Optional {
    // `||` would absorb an unknown first optional, such as `a.?b` without `a`.
    const either =
      this.isVersion1 || isAlwaysKnown(allOf(first))
        ? call(span, '||', [...chainedBy('||', allOf(first)), ...chainedBy('||', allOf(second))])
        : call(span, '?:', [allOf(first), { ...span, kind: 'literal', value: true }, allOf(second)]);
    const value = this.orValue(first, second.value, span, depth);
    return { ...span, kind: 'optional', tests: [this.bounded(either, depth)], value };
  }

  orValue(optional: Optional, fallback: CelNode, span: TextSpan, depth: number): CelNode {
    return this.bounded(call(span, '?:', [allOf(optional), optional.value, fallback]), depth);
  }

  /**
   * The result is `TESTS ? true : false`, which is lowered to one condition. With a bare `&&`, each test would be a
   * condition of its own, and hints and explanations would need a written text for each.
   */
  hasValue(optional: Optional, span: TextSpan, depth: number): CelNode {
    const flag: Optional = { ...optional, value: { ...span, kind: 'literal', value: true } };
    return this.orValue(flag, { ...span, kind: 'literal', value: false }, span, depth);
  }

  /** An unset Protobuf field has a default, so the plain path wouldn't be unknown. A member of an empty map is. */
  value(optional: Optional, span: TextSpan, depth: number): CelNode {
    if (this.isVersion1) return { ...optional.value, ...span };
    const key: CelNode = { ...span, kind: 'literal', value: 'none' };
    const none: CelNode = { ...span, kind: 'member', of: { ...span, kind: 'map', entries: [] }, key };
    return this.orValue(optional, none, span, depth);
  }

  /** For `a.b`, version 1 tests `has(a)` and `has(a.b)`. */
  private testsOnPath(node: CelNode): CelNode[] {
    return this.isVersion1 && node.kind === 'member' ? [...this.testsOnPath(node.of), ...testsOfStep(node, true)] : [];
  }

  /** Refuses a rewrite that is too large or too deep. The canonical text must stay within the limits of any text. */
  private bounded(node: CelNode, depth: number, at: number = node.at): CelNode {
    this.size += node.kind === 'literal' ? node.end - node.start : 1;
    refuseOver(this.refuseAt, at, this.size, CEL_LIMITS.source_bytes_max, `bytes ${WRITTEN_OUT}`);
    refuseOver(this.refuseAt, at, depth, CEL_LIMITS.depth_max, `levels of nesting ${WRITTEN_OUT}`);
    for (const child of childrenOf(node)) this.bounded(child, depth + 1, at);
    return node;
  }
}

/** The conditions under which the last step of a path finds a value. `has` takes only names, so an index needs others. */
function testsOfStep(member: NodeOf<'member'>, isVersion1: boolean): CelNode[] {
  const { key } = member;
  const span = spanOf(member);
  const make = (name: string, ...args: CelNode[]): CelNode => call(span, name, args);
  if (textOf(key) !== undefined) return [make('has', member)];
  // A key that is null or a list is in no map, but as an index it is an error. So is comparing it with itself.
  const isKeyOf = (map: CelNode): CelNode =>
    key.kind === 'literal' || isVersion1
      ? make('in', key, map)
      : make('||', make('in', key, map), make('<', make('dyn', key), make('dyn', key)));
  if (member.of.kind === 'map' || isRoot(member.of, 'headers')) return [isKeyOf(member.of)];
  const of = isRecordKey(member.of) ? make('decoded', member.of) : member.of;
  const isOfType = (value: string): CelNode =>
    make('==', make('type', of), { ...span, kind: 'literal', value, isType: true });
  const isIndex = key.kind === 'literal' && typeof key.value === 'bigint' && key.value >= 0n;
  if (isIndex && !isMade(of) && isVersion1) return [isOfType('list'), make('>', make('size', of), key)];
  const isInMap = make('&&', isOfType('map'), isKeyOf(of));
  if (isIndex && !isMade(of)) return [make('?:', isOfType('list'), make('>', make('size', of), key), isInMap)];
  // The key may be a name or an index, and without `dyn` the checker would refuse a name beside `<`.
  const index = make('dyn', key);
  const isNotNegative = make('>=', index, { ...span, kind: 'literal', value: 0n });
  const isInList = make('&&', isNotNegative, make('<', index, make('size', of)));
  return [make('?:', isOfType('list'), isInList, isInMap)];
}

/** True for tests such as `has(a) && has(a.b)`, which begin at the top level and take only names. */
function isAlwaysKnown(tests: CelNode): boolean {
  return chainedBy('||', tests).every((path) => {
    const fields = chainedBy('&&', path).map((test) =>
      test.kind === 'call' && test.name === 'has' ? test.args[0]! : test,
    );
    return fields.every((field, at) => field.kind === 'member' && (at > 0 || field.of.kind === 'root'));
  });
}

function allOf(optional: Optional): CelNode {
  return optional.tests.length === 1 ? optional.tests[0]! : call(spanOf(optional), '&&', optional.tests);
}

function call(span: TextSpan, name: string, args: readonly CelNode[]): CelNode {
  return { ...span, kind: 'call', name, args };
}

function spanOf({ start, end, at }: TextSpan): TextSpan {
  return { start, end, at };
}
