/**
 * Warns about tests that are valid, but often select other records than their author means: `a == null` on a missing
 * field, times compared as text, and an escape such as `\b`. No record is needed for that.
 *
 * Each hint has a replacement for the test or the string that it points at. Such a test can also be right, so none of
 * these warnings counts as a mistake in the check of a view.
 */
import type { PathShape } from '../../../codec/schema-shape.js';
import type { WarningReason } from '../../advice/warning-reasons.js';
import { parseTime } from '../../term-times.js';
import { shown } from '../filter-reader.js';
import type { NamedSchema } from '../schema-ids.js';
import { canonicalText } from './canonical.js';
import { type Elements, pathIn } from './check-schemas.js';
import { FIX_LENGTH_MAX } from './hints/habits.js';
import { type CelNode, childrenOf, equatedBy, type NodeOf, textOf, unfiltered } from './tree.js';
import { absenceOf, type CelWarning, isNamed, DEBEZIUM_ROW_FIELDS, soughtFields } from './warn.js';

const DATE_AND_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:[.,]\d+)?)?(Z|[+-]\d\d:?\d\d)?$/i;

/** The control character that each letter's escape writes. */
const ESCAPED: Readonly<Record<string, string>> = {
  a: 'a bell',
  b: 'a backspace',
  f: 'a form feed',
  n: 'a line feed',
  r: 'a carriage return',
  t: 'a tab',
  v: 'a vertical tab',
};

/** Windows names, in which even `\n`, `\r` and `\t` aren't meant as escapes: `C:\temp`, `logs\new.txt`, `CORP\tom`. */
const WINDOWS_PATH = /^\^?[A-Za-z]:\\|\\[a-z][\w-]{1,64}\.[a-z]{2,4}$/;
const WINDOWS_ACCOUNT = /^[A-Z][A-Z\d-]+\\[a-z]{2}[\w.$-]*$/;

/** What surrounds a node. `variables` and `elements` have one entry for each loop. */
interface Scope {
  readonly parent: CelNode | undefined;
  readonly isNegated: boolean;
  readonly variables: readonly string[];
  readonly elements: Elements;
}

export function findOtherMeanings(text: string, tree: CelNode, schemas: readonly NamedSchema[]): CelWarning[] {
  const findings: CelWarning[] = [];
  const sought = new Set(soughtFields(tree));
  const warn = ({ start }: CelNode, reason: WarningReason, advice: string | undefined): void => {
    if (advice !== undefined) findings.push({ at: start, reason, hint: advice });
  };
  const visit = (node: CelNode, scope: Scope): void => {
    const { parent, isNegated, variables, elements } = scope;
    if (textOf(node) !== undefined) warn(node, 'control_character', escapeHint(text, node, parent));
    if (node.kind === 'member' || node.kind === 'variable') {
      const path = pathIn(node, elements);
      const shapes = path === undefined ? [] : schemas.map(({ schema }) => schema.describe(path, true));
      const test = testOf(node, parent);
      if (test !== undefined) warn(test, 'time_as_text', timeHint(node, test, shapes, variables));
      if (test !== undefined && !isNegated && isNamed(node) && !sought.has(canonicalText(node)))
        warn(test, 'null_not_missing', nullHint(node, test, shapes, variables));
    }
    const inner = { ...scope, parent: node, isNegated: isNegated !== (node.kind === 'call' && node.name === '!') };
    if (node.kind !== 'loop') return childrenOf(node).forEach((child) => visit(child, inner));
    visit(node.of, inner);
    const list = pathIn(unfiltered(node.of), elements);
    visit(node.where, {
      ...inner,
      variables: [...variables, node.variable],
      elements: [...elements, list && [...list, 0]],
    });
  };
  visit(tree, { parent: undefined, isNegated: false, variables: [], elements: [] });
  return findings;
}

/** Returns the call that is given the field, or the field itself if it stands as a condition, as in `paid && total > 5`. */
function testOf(field: CelNode, parent: CelNode | undefined): CelNode | undefined {
  if (parent === undefined) return field;
  if (parent.kind === 'loop') return parent.where === field && parent.quantifier !== 'map' ? field : undefined;
  if (parent.kind !== 'call') return undefined;
  const isCondition = ['&&', '||'].includes(parent.name) || (parent.name === '?:' && parent.args[0] === field);
  return isCondition ? field : parent;
}

function replaceWith(replacement: string, part = 'test'): string {
  return `write \`${replacement.length > FIX_LENGTH_MAX ? shown(replacement) : replacement}\` in place of this ${part}.`;
}

/** Returns the field and the fields that contain it, the outermost first: `a`, `a.b` and `a.b.c`. */
export function levelsOf(field: CelNode): NodeOf<'member'>[] {
  return isNamed(field) ? [...levelsOf(field.of), field] : [];
}

function nullHint(
  field: CelNode,
  test: CelNode,
  shapes: PathShape[],
  variables: readonly string[],
): string | undefined {
  if (test.kind !== 'call' || test.name === '!=') return undefined;
  if (!equatedBy(test).some((other) => other.kind === 'literal' && other.value === null)) return undefined;
  // Debezium writes both rows and all of their columns, even those that are null.
  if (levelsOf(field).some(({ key }) => DEBEZIUM_ROW_FIELDS.includes(textOf(key)))) return undefined;
  if (shapes.length > 0 && shapes.every((shape) => shape.kind !== 'closed-missing' && shape.isNeverMissing))
    return undefined;
  const write = (node: CelNode): string => canonicalText(node, variables);
  const replacement = `(${absenceOf(field, write)} || ${write(test)})`;
  return `A missing field isn't null, so a record that lacks \`${shown(write(field))}\` isn't selected. To select it too, ${replaceWith(replacement)}`;
}

function timeHint(
  field: CelNode,
  test: CelNode,
  shapes: PathShape[],
  variables: readonly string[],
): string | undefined {
  // A field that is no string gets `type_never_compares`.
  if (shapes.length > 0 && shapes.every((shape) => shape.kind === 'value' && !shape.types.has('string')))
    return undefined;
  const meant = timeTestFor(field, test, variables);
  if (meant === undefined) return undefined;
  return (
    'This compares text, which goes wrong if the times differ in their zone, their fraction of a second, or the `T`. ' +
    `If the field has ISO 8601 times, ${replaceWith(meant)} A time without a zone then counts as UTC.`
  );
}

/**
 * Rewrites a test such as `at >= "2026-03-02 20:00"` so that it compares times. Returns undefined for any other test, and
 * for a date alone: `day >= "2026-03-02"` is right as text, and `timestamp` reads no such field.
 */
export function timeTestFor(field: CelNode, test: CelNode, variables: readonly string[]): string | undefined {
  if (test.kind !== 'call' || !/^[<>]/.test(test.name)) return undefined;
  const literal = textOf(test.args.find((arg) => arg !== field)!) ?? '';
  const [, day, minute, second = ':00', zone = 'Z'] = DATE_AND_TIME.exec(literal) ?? [];
  const time = `${day}T${minute}${second.replace(',', '.')}${zone.toUpperCase()}`;
  if (parseTime(time) === undefined) return undefined;
  const sides = test.args.map((arg) =>
    arg === field ? `timestamp(${canonicalText(field, variables)}, "UTC")` : `timestamp("${time}")`,
  );
  return sides.join(` ${test.name} `);
}

/** `text` is the whole expression. A string that has nothing but escapes, such as `"\f"`, is meant as it is. */
function escapeHint(text: string, literal: CelNode, parent: CelNode | undefined): string | undefined {
  const [, quote, typed = ''] = /^("""|'''|"|')(.*)\1$/s.exec(text.slice(literal.start, literal.end)) ?? [];
  if (/^(?:\\.)*$/.test(typed)) return undefined;
  const call = parent?.kind === 'call' ? parent.name : '';
  const isEquated = parent?.kind === 'list' || call === '==' || call === '!=';
  const isPath = WINDOWS_PATH.test(typed) || (isEquated && WINDOWS_ACCOUNT.test(typed));
  // In a pattern, only `\b` means something else than it does in a string.
  const suspects = isPath ? 'abfnrtv' : call === 'matches' ? 'b' : 'abfv';
  const letter = Array.from(typed.matchAll(/\\(.)/g), (escape) => escape[1]!).find((one) => suspects.includes(one));
  if (letter === undefined) return undefined;
  // A pattern needs two backslashes to match one. Between two letters, as in `CORP\bob`, `\b` can't be a word boundary.
  const isEscapedTwice = call === 'matches' && (isPath || /(?<!\\)\w\\b\w/.test(typed));
  const doubled = call === 'matches' ? suspects : 'abfnrtv';
  const meant = typed.replaceAll(/\\(.)/g, (escape, next: string) =>
    doubled.includes(next) ? '\\'.repeat(isEscapedTwice ? 3 : 1) + escape : escape,
  );
  return `In this string, \`\\${letter}\` is ${ESCAPED[letter]}. To keep the backslash, ${replaceWith(quote + meant + quote, 'string')}`;
}
