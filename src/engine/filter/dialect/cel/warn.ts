/** Warns about probable mistakes in a valid expression. Each warning has the position of the part that it is about. */
import { FILTER_WARNINGS_MAX, ORDINARY_PAYLOAD_BYTES } from '../../../../core/limits/limits.js';
import { DEBEZIUM } from '../../../../core/record/change-feeds.js';
import { byteOffset } from '../../../../core/text-place.js';
import { isHeavyLeaf } from '../../advice/cost.js';
import { exclusionOf } from '../../advice/leaf-overlap.js';
import type { WarningReason } from '../../advice/warning-reasons.js';
import { clauseCount } from '../../functions/format.js';
import { givesOnly, textTestOf } from '../../functions/table.js';
import { forEachLeaf, type Predicate, readsPayload, type ValueLeaf } from '../../ir.js';
import { subjectBytesMaxOf, regexesOf } from '../../text/pattern-bound.js';
import type { RegexEngine } from '../../text/regex.js';
import type { FilterWarning } from '../compiled-filter.js';
import { shown } from '../filter-reader.js';
import { longTextHint, RESERVED_KEYS } from '../laser/warn-leaf.js';
import { canonicalText } from './canonical.js';
import { clockAdvice, isNow } from './hints/clock.js';
import type { LoweredCel } from './lower.js';
import { shapeOf } from './made-values.js';
import {
  ARITHMETIC,
  type CelNode,
  childrenOf,
  equatedBy,
  isRecordKey,
  isRoot,
  type NodeOf,
  pathOf,
  RELATIONS,
  textOf,
} from './tree.js';

/**
 * The tests and list items that `validate` compares with each other to find contradictions. The work grows with their
 * square: five lists of 1,000 items would take seconds.
 */
const CONTRADICTION_ITEMS_MAX = 256;

export const DEBEZIUM_ROW_FIELDS: readonly unknown[] = [DEBEZIUM.row, DEBEZIUM.oldRow];

/** A warning at a UTF-16 index of the text. */
export interface CelWarning {
  readonly at: number;
  readonly reason: WarningReason;
  readonly hint: string;
}

/** Returns the first findings in written order, as warnings. */
export function warningsOf(text: string, findings: readonly CelWarning[]): readonly FilterWarning[] {
  return findings
    .toSorted((a, b) => a.at - b.at)
    .slice(0, FILTER_WARNINGS_MAX)
    .map(({ at, reason, hint }) => ({ pointer: '', position: byteOffset(text, at), reason, hint }));
}

export function findMistakes(tree: CelNode, lowered: LoweredCel, regex: RegexEngine): readonly CelWarning[] {
  const walk = new MistakeWalk(tree);
  walk.visit(tree, false);
  return [...walk.findings, ...contradictions(lowered, regex), ...costs(lowered)];
}

/** The fields whose presence the expression tests somewhere, as canonical texts. They need no warning about absence. */
export function soughtFields(node: CelNode): readonly string[] {
  const field = soughtBy(node);
  return [...(field === undefined ? [] : [canonicalText(field)]), ...childrenOf(node).flatMap(soughtFields)];
}

function soughtBy(node: CelNode): CelNode | undefined {
  if (node.kind !== 'call') return undefined;
  const [key, of] = node.args as [CelNode, CelNode];
  if (node.name === 'in' && textOf(key) !== undefined) return { ...node, kind: 'member', of, key };
  return node.name === 'has' ? key : undefined;
}

function quoted(node: CelNode): string {
  return shown(canonicalText(node));
}

/** True for a field or header that `has` can ask for. */
export function isNamed(node: CelNode): node is NodeOf<'member'> {
  return node.kind === 'member' && textOf(node.key) !== undefined && !isRoot(node.of, 'record');
}

/**
 * Writes the test that a field is missing, such as `!has(a) || !has(a.b)`. For a column of Debezium's `after` or
 * `before`, the row must exist: an event without it, such as a delete, may belong to any row, and must not match.
 */
export function absenceOf(field: CelNode, write: (node: CelNode) => string = quoted): string {
  const tests: string[] = [];
  for (let at = field; isNamed(at); at = at.of) {
    const isRow = at !== field && DEBEZIUM_ROW_FIELDS.includes(textOf(at.key));
    if (isRow) return `${write(at)} != null && ${tests.length > 1 ? `(${tests.join(' || ')})` : tests[0]}`;
    tests.unshift(`!has(${write(at)})`);
  }
  return tests.join(' || ');
}

/** The operands of a sum, however it is bracketed. */
function partsOf(node: CelNode): readonly CelNode[] {
  return node.kind === 'call' && node.name === '+' ? node.args.flatMap(partsOf) : [node];
}

function isDouble(node: CelNode): boolean {
  if (node.kind !== 'call') return node.kind === 'literal' && typeof node.value === 'number';
  return givesOnly(node.name, ['a double']) || (node.name in ARITHMETIC && node.args.some(isDouble));
}

class MistakeWalk {
  readonly findings: CelWarning[] = [];
  private readonly tree: CelNode;
  private readonly sought: ReadonlySet<string>;
  /** The header keys so far, by their lower-case form. */
  private readonly keys = new Map<string, string>(RESERVED_KEYS.map((key) => [key, key]));

  constructor(tree: CelNode) {
    this.tree = tree;
    this.sought = new Set(soughtFields(tree));
  }

  visit(node: CelNode, isNegated: boolean, followsNot = false): void {
    if (node.kind === 'member' && isRoot(node.of, 'headers') && isNamed(node)) this.header(node.key);
    if (node.kind === 'member') this.negativeIndex(node);
    if (isNow(node)) this.now(node);
    if (node.kind === 'call') this.call(node, isNegated, followsNot);
    if (node.kind === 'call') (node.name === '%' ? node.args : equatedBy(node)).forEach(this.division, this);
    const negates = node.kind === 'call' && node.name === '!';
    for (const child of childrenOf(node)) this.visit(child, isNegated !== negates, negates);
  }

  private call({ name, args }: NodeOf<'call'>, isNegated: boolean, followsNot: boolean): void {
    const [first, second] = args as [CelNode, CelNode];
    if (name === '&&' || name === '||') this.repeats(args, 'duplicate_child');
    if (name === 'in' && second.kind === 'list') this.repeats(second.items, 'in_repeated_item');
    if (name === 'format') this.lackingValues(first, second);
    if (name === 'size') this.sizeOfSum(first);
    if (name in RELATIONS || (name === 'in' && second.kind === 'list')) this.numericKey(args);
    if (name === 'has' && first.kind === 'member') this.nestedHas(first, isNegated, followsNot);
    const isTextTest = textTestOf(name) !== undefined || name === 'matches';
    const isTest = isTextTest || givesOnly(name, ['a condition']) || name in RELATIONS || name === 'in' || name === '!';
    // Nobody expects `a != null` to select a missing field.
    const isNullTest = args.some((arg) => arg.kind === 'literal' && arg.value === null);
    if (isTest && !isNullTest && isNegated !== name.startsWith('!')) this.negated(name, args);
    if (isTextTest && textOf(second) === '') this.warn(second, 'matches_any_text', 'Every string passes this test.');
    const digits = /^[<>]/.test(name) ? args.find((arg) => /^-?\d+(?:\.\d+)?$/.test(textOf(arg) ?? '')) : undefined;
    if (digits !== undefined) {
      const other = quoted(digits === first ? second : first);
      this.warn(
        digits,
        'number_against_text',
        `As strings, "10" is less than "9". Compare \`double(${other})\` with a number.`,
      );
    }
  }

  private now(node: CelNode): void {
    if (this.findings.some(({ reason }) => reason === 'now_is_a_field')) return;
    const hint = `\`now\` is read as a field; if you mean that, write \`payload.now\`. ${clockAdvice(canonicalText(this.tree))}`;
    this.warn(node, 'now_is_a_field', hint);
  }

  /** A field may be a map with negative keys, as in SenML, so only a value that is certainly a list gets this warning. */
  private negativeIndex({ of, key }: NodeOf<'member'>): void {
    if (key.kind !== 'literal' || typeof key.value !== 'bigint' || key.value >= 0n) return;
    if (shapeOf(of) !== 'list') return;
    const hint = `A negative index finds nothing. To count from the end of a list, write the index as \`size(${quoted(of)}) - ${-key.value}\`.`;
    this.warn(key, 'path_never_there', hint);
  }

  private lackingValues(template: CelNode, values: CelNode): void {
    const clauses = clauseCount(textOf(template) ?? '');
    if (values.kind !== 'list' || values.items.length >= clauses) return;
    const hint = `\`format\` always fails here: it needs a value for each clause, and has ${values.items.length} of ${clauses}. Write %% for a percent sign.`;
    this.warn(values, 'type_never_compares', hint);
  }

  private sizeOfSum(sum: CelNode): void {
    const parts = partsOf(sum);
    if (parts.length === 1 || parts.some((part) => pathOf(part) === undefined)) return;
    const sizes = parts.map((part) => `size(${quoted(part)})`).join(' + ');
    const hint = `Between two fields, \`+\` joins strings but not lists. To count both, write \`(${sizes})\`.`;
    this.warn(sum, 'type_never_compares', hint);
  }

  private numericKey(args: readonly CelNode[]): void {
    if (!args.some(isRecordKey)) return;
    for (const arg of args.flatMap((one) => (one.kind === 'list' ? one.items : [one]))) {
      if (arg.kind !== 'literal' || (typeof arg.value !== 'bigint' && typeof arg.value !== 'number')) continue;
      const hint = `A key is never a number. Write \`bigEndian(record.key)\` for a binary integer or \`decoded(record.key)\` for one with a schema, or compare with the string \`"${arg.value}"\`.`;
      return this.warn(arg, 'number_against_text', hint);
    }
  }

  /** Warns that `/` keeps the fraction. It is called only below `%` and an equality, where a fraction is seldom meant. */
  private division(node: CelNode): void {
    if (node.kind !== 'call' || node.name !== '/' || node.args.some(isDouble)) return;
    const [left, right] = node.args.map(quoted);
    const hint = `Here 5 / 2 is 2.5, but in other CEL engines it is 2. Write \`int(${quoted(node)})\` to drop the fraction, or \`double(${left}) / double(${right})\` to keep it.`;
    this.warn(node, 'exact_division', hint);
  }

  private negated(operator: string, args: readonly CelNode[]): void {
    const field = args.find((arg) => isNamed(arg) && !this.sought.has(canonicalText(arg)));
    if (field === undefined) return;
    const name = quoted(field);
    const ifMissing = `A record that lacks \`${name}\` isn't selected. To select it, put this test in \`(${absenceOf(field)} || …)\`.`;
    const ifNull = ` One where it is null is selected, unlike in SQL. To leave that out, add \`${name} != null && …\`.`;
    const passesNull =
      !this.isNullTested(field) && (/^[=!]=$/.test(operator) || (operator === 'in' && field === args[0]));
    this.warn(field, 'not_over_missing', ifMissing + (passesNull ? ifNull : ''));
  }

  private isNullTested(field: CelNode): boolean {
    return canonicalText(this.tree).includes(`${canonicalText(field)} != null`);
  }

  /** A plain `has(a.b)` does what people expect, so only a negated or deeper one gets a warning. */
  private nestedHas(field: NodeOf<'member'>, isNegated: boolean, followsNot: boolean): void {
    const { of } = field;
    if (!isNamed(of) || this.sought.has(canonicalText(of)) || (!isNegated && of.of.kind !== 'member')) return;
    if (DEBEZIUM_ROW_FIELDS.includes(textOf(of.key)) && this.isNullTested(of)) return;
    const advice = followsNot
      ? `Write \`(${absenceOf(field)})\` in place of \`!has(${quoted(field)})\`.`
      : `Write \`has(${quoted(of)}) && has(${quoted(field)})\`.`;
    const hint = `Without \`${quoted(of)}\`, neither this \`has\` nor its negation selects the record. ${advice}`;
    this.warn(field, 'not_over_missing', hint);
  }

  private repeats(nodes: readonly CelNode[], reason: WarningReason): void {
    const seen = new Set<string>();
    for (const node of nodes) {
      const text = canonicalText(node);
      if (seen.has(text)) this.warn(node, reason, `\`${shown(text)}\` is written twice. Remove one of them.`);
      seen.add(text);
    }
  }

  private header(node: CelNode): void {
    const key = textOf(node)!;
    const known = this.keys.getOrInsert(key.toLowerCase(), key);
    if (known !== key)
      this.warn(
        node,
        'header_key_case',
        `Header keys are case-sensitive, and this one differs from \`${shown(known)}\` only by case.`,
      );
  }

  private warn({ start }: CelNode, reason: WarningReason, hint: string): void {
    this.findings.push({ at: start, reason, hint });
  }
}

function contradictions({ origins }: LoweredCel, regex: RegexEngine): readonly CelWarning[] {
  let itemsLeft = CONTRADICTION_ITEMS_MAX;
  const admit = (leaf: ValueLeaf): boolean => {
    const items = leaf.node === 'compare' ? leaf.literals.length : 1;
    if (items > itemsLeft) return false;
    itemsLeft -= items;
    return true;
  };
  return [...origins.keys()].flatMap((group) => {
    const leaves = group.node === 'all' ? group.children.filter((child) => 'source' in child).filter(admit) : [];
    return leaves.flatMap((leaf, index): CelWarning[] => {
      const other = leaves.slice(0, index).find((earlier) => exclusionOf(earlier, leaf, regex) !== undefined);
      if (other === undefined) return [];
      const hint = `This test and \`${quoted(origins.get(other)!)}\` are never both true. Use \`||\` if either is enough.`;
      return [{ at: origins.get(leaf)!.start, reason: 'never_true', hint }];
    });
  });
}

function costs({ root, origins }: LoweredCel): readonly CelWarning[] {
  const findings: CelWarning[] = [];
  const warn = (leaf: Predicate, reason: WarningReason, hint: string): number =>
    findings.push({ at: origins.get(leaf)!.start, reason, hint });
  const isHeavy = (predicate: Predicate): boolean => {
    let hasHeavyLeaf = false;
    forEachLeaf(predicate, (leaf) => void (hasHeavyLeaf ||= isHeavyLeaf(leaf)));
    return hasHeavyLeaf;
  };
  for (const group of origins.keys()) {
    const tests = 'children' in group ? group.children.filter(readsPayload) : [];
    const lastCheap = tests.findLastIndex((test) => !isHeavy(test));
    for (const test of tests.filter((one, at) => at < lastCheap && isHeavy(one)))
      warn(
        test,
        'heavy',
        'This test costs more as the value grows. Payload tests run in written order, so put cheaper ones first.',
      );
  }
  forEachLeaf(root, (leaf) => {
    if (!readsPayload(leaf)) return;
    const large = regexesOf(leaf).find(({ pattern }) => subjectBytesMaxOf(pattern) < ORDINARY_PAYLOAD_BYTES)?.pattern;
    if (large !== undefined) warn(leaf, 'shorter_texts', `This pattern is large. ${longTextHint(large)}`);
  });
  return findings;
}
