/**
 * Warns about probable mistakes in a valid `laser` filter (`warnings` in docs/contract/scan-protocol.md §2). The
 * reasons are listed in `warning-reasons.ts`.
 *
 * The walk tracks two things about each node: which leaves of the enclosing `all` groups must match too, and which
 * missing fields a sibling already handles. Pointers are relative to the filter document. The filter's node
 * count bounds the number of warnings, and they never change what it selects.
 */
import type { FilterWarning } from '../compiled-filter.js';
import { filterClass, isHeavyLeaf } from '../../advice/cost.js';
import { type ValueLeaf, readsPayload } from '../../ir.js';
import {
  ALL_KINDS,
  exclusionOf,
  isAlwaysDecided,
  KIND_NUMBER,
  KIND_TEXT,
  kindsMatched,
} from '../../advice/leaf-overlap.js';
import type { RegexEngine } from '../../text/regex.js';
import { nodeText } from './canonical.js';
import { lowerLeaf, lowerNode } from './lower.js';
import { shown } from '../filter-reader.js';
import { isLeaf, type LaserFilter, type ParsedLaserNode, type LeafNode } from './tree.js';
import { longTextHint, RESERVED_KEYS, warnOfLeaf } from './warn-leaf.js';
import { missingHint, settledBy, sourceKey, sourceName } from './warn-missing.js';

/** The warnings of a validated filter, in written order. `regex` compiles the patterns, which have been checked. */
export function warnLaser(filter: LaserFilter, regex: RegexEngine): readonly FilterWarning[] {
  const walk = new WarningWalk(regex, filterClass(lowerNode(filter.expr)) === 'heavy');
  if (filter.codec !== 'headers_only' && !readsPayload(lowerNode(filter.expr))) {
    walk.warnings.push({
      pointer: filter.codecSpot.pointer,
      reason: 'headers_only_possible',
      hint: 'The filter reads only headers. Set `codec` to `headers_only` so that no payload test is added by mistake.',
    });
  }
  walk.visit(filter.expr, { required: [], settled: new Set(), isNegated: false });
  return walk.warnings;
}

/** A lowered leaf and its pointer in the filter. */
interface LocatedLeaf {
  readonly pointer: string;
  readonly leaf: ValueLeaf;
}

/** What the enclosing groups tell us about a node. */
interface Surroundings {
  /** Leaves that must also match for the filter to select a record through this node. */
  readonly required: readonly LocatedLeaf[];
  /** Sources for which an enclosing group says what happens if they are missing or null. */
  readonly settled: ReadonlySet<string>;
  /** True below a `not`. The warning about missing fields is then given once for the `not`, and not for each leaf. */
  readonly isNegated: boolean;
}

type Group = ParsedLaserNode & { readonly node: 'all' | 'any' };

class WarningWalk {
  readonly warnings: FilterWarning[] = [];
  private readonly regex: RegexEngine;
  private readonly isHeavy: boolean;
  /** The header keys seen so far, keyed by their lower-case form. */
  private readonly keys = new Map<string, string>(RESERVED_KEYS.map((key) => [key.toLowerCase(), key]));

  constructor(regex: RegexEngine, isHeavy: boolean) {
    this.regex = regex;
    this.isHeavy = isHeavy;
  }

  visit(node: ParsedLaserNode, around: Surroundings): void {
    switch (node.node) {
      case 'all':
      case 'any':
        this.visitGroup(node, around);
        return;
      case 'not':
        this.visitNot(node, around);
        return;
      default:
        this.visitLeaf(node, around);
    }
  }

  private warn(pointer: string, reason: FilterWarning['reason'], hint: string): void {
    this.warnings.push({ pointer, reason, hint });
  }

  private visitGroup(group: Group, around: Surroundings): void {
    const { children } = group;
    if (children.length === 1) {
      this.warn(
        group.spot.pointer,
        'redundant_group',
        `This \`${group.node}\` has only one child. Use the child directly.`,
      );
    }
    this.warnOfRepeats(group);
    if (group.node === 'any') this.warnOfAlways(group);
    else this.warnOfHeavyFirst(group);
    const settled = new Set([...around.settled, ...settledBy(group)]);
    // A leaf is checked against the sibling leaves before it, and a group against all its sibling leaves.
    const siblings = group.node === 'all' ? children.filter(isLeaf).map(locateLeaf) : [];
    let before = 0;
    for (const child of children) {
      if (child.node === group.node) {
        const hint = `This \`${group.node}\` is inside another \`${group.node}\`. Move its children up.`;
        this.warn(child.spot.pointer, 'redundant_group', hint);
      }
      const required = [...around.required, ...siblings.slice(0, isLeaf(child) ? before : siblings.length)];
      this.visit(child, { ...around, required, settled });
      if (isLeaf(child)) before += 1;
    }
  }

  private warnOfRepeats(group: Group): void {
    const seen = new Map<string, string>();
    for (const child of group.children) {
      const text = nodeText(child);
      const earlier = seen.get(text);
      if (earlier === undefined) seen.set(text, child.spot.pointer);
      else this.warn(child.spot.pointer, 'duplicate_child', `This repeats ${earlier}. Remove one of them.`);
    }
    if (group.node !== 'all') return;
    for (const child of group.children) {
      const denied = child.node === 'not' ? seen.get(nodeText(child.child)) : undefined;
      if (denied !== undefined)
        this.warn(child.spot.pointer, 'never_true', `This negates ${denied}, so the \`all\` can never match.`);
    }
  }

  /** Warns if alternatives that are never unknown cover every kind of value, like `present` and `absent` together. */
  private warnOfAlways(group: Group): void {
    const covered = new Map<string, number>();
    for (const child of group.children) {
      const inner = child.node === 'not' ? child.child : child;
      if (!isLeaf(inner)) continue;
      const { leaf } = locateLeaf(inner);
      if (!isAlwaysDecided(leaf)) continue;
      const kinds = child.node === 'not' ? ALL_KINDS & ~kindsMatched(leaf) : kindsMatched(leaf);
      const before = covered.get(sourceKey(leaf)) ?? 0;
      covered.set(sourceKey(leaf), before | kinds);
      if (before === ALL_KINDS || (before | kinds) !== ALL_KINDS) continue;
      const hint = `This and the alternatives before it match every record, whatever the value of ${sourceName(leaf)}.`;
      this.warn(child.spot.pointer, 'always_true', hint);
    }
  }

  /** Payload tests run in written order. Warns if an expensive test comes before a cheap one that could spare it. */
  private warnOfHeavyFirst(group: Group): void {
    for (const [index, child] of group.children.entries()) {
      if (!isLeaf(child)) continue;
      const { leaf, pointer } = locateLeaf(child);
      if (leaf.source.from !== 'payload' || !isHeavyLeaf(leaf)) continue;
      const cheaper = group.children
        .slice(index + 1)
        .find((later) => isLeaf(later) && isCheapPayload(locateLeaf(later)));
      if (cheaper === undefined) continue;
      const hint = `Payload tests in an \`all\` run in written order. Move this after ${cheaper.spot.pointer}, which is cheaper.`;
      this.warn(pointer, 'heavy_first', hint);
    }
  }

  private visitNot(node: ParsedLaserNode & { readonly node: 'not' }, around: Surroundings): void {
    const { child } = node;
    if (child.node === 'not') {
      this.warn(
        node.spot.pointer,
        'redundant_group',
        'A double negation has no effect, even on unknown. Remove both `not` nodes.',
      );
    } else {
      this.warnOfMissing(node, around);
    }
    this.visit(child, { ...around, isNegated: true });
  }

  private warnOfMissing(node: ParsedLaserNode, { settled }: Surroundings): void {
    const hint = missingHint(node, settled);
    if (hint !== undefined) this.warn(node.spot.pointer, 'not_over_missing', hint);
  }

  private visitLeaf(node: LeafNode, around: Surroundings): void {
    const { leaf, pointer } = locateLeaf(node);
    if (leaf.source.from === 'header') this.warnOfKeyCase(node, leaf.source.key);
    this.warnOfNever(pointer, leaf, around);
    if (!around.isNegated) this.warnOfMissing(node, around);
    warnOfLeaf(node, this.regex, (warning) => this.warnings.push(warning));
    if (this.isHeavy && isHeavyLeaf(leaf) && leaf.source.from === 'payload') {
      const why =
        leaf.node === 'text' && leaf.kind === 'regex'
          ? 'A regex costs more per byte than any other test. Put cheaper tests first, or use a simpler kind. ' +
            longTextHint(leaf.pattern)
          : 'To ignore case, non-ASCII text is decoded, lowercased and encoded for each record. Put cheaper tests first.';
      this.warn(pointer, 'heavy', why);
    }
  }

  private warnOfNever(pointer: string, leaf: ValueLeaf, { required }: Surroundings): void {
    for (const other of required) {
      const exclusion = exclusionOf(other.leaf, leaf, this.regex);
      if (exclusion === undefined) continue;
      if (exclusion === 'kinds' && areNumberAndText(other.leaf, leaf)) {
        const hint =
          `This test and ${other.pointer} never both match: one needs a number and the other a string. ` +
          'Use `pred_as` with `coerce: number` to compare numbers stored as strings.';
        this.warn(pointer, 'number_against_text', hint);
      } else {
        this.warn(
          pointer,
          'never_true',
          `This test and ${other.pointer} never both match. Use \`any\` if either is enough.`,
        );
      }
      return;
    }
  }

  private warnOfKeyCase(node: LeafNode, key: string): void {
    const known = this.keys.get(key.toLowerCase());
    if (known === undefined) this.keys.set(key.toLowerCase(), key);
    if (known === undefined || known === key) return;
    const member = node.node === 'header' ? 'header/key' : 'header_text/field';
    const what = RESERVED_KEYS.includes(known) ? 'the reserved key' : 'the key';
    const hint = `Header keys are case-sensitive, and this one differs from ${what} \`${shown(known)}\` only by case.`;
    this.warn(`${node.spot.pointer}/${member}`, 'header_key_case', hint);
  }
}

function locateLeaf(node: LeafNode): LocatedLeaf {
  return { pointer: node.spot.pointer, leaf: lowerLeaf(node) };
}

function isCheapPayload({ leaf }: LocatedLeaf): boolean {
  return leaf.source.from === 'payload' && !isHeavyLeaf(leaf);
}

function areNumberAndText(a: ValueLeaf, b: ValueLeaf): boolean {
  const kinds = kindsMatched(a) | kindsMatched(b);
  return kinds === (KIND_NUMBER | KIND_TEXT);
}
