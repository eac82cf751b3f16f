/**
 * Writes and recognises the filter of a tenant, `FIELD == VALUE && (FILTER)` (docs/guides/multi-tenancy.md).
 *
 * Invariant: the field and the filter are each parsed alone, and joined as trees. So no text, such as `true) || (true`
 * or an open comment, can reach the tenant's condition.
 */
import { refuse } from '../../../../core/error-codes.js';
import { refuseIn } from '../../../../core/text-place.js';
import { textTestOf } from '../../functions/table.js';
import { INT_MAX, INT_MIN } from '../../term-values.js';
import type { Tenancy, TenantValue } from '../compiled-filter.js';
import { canonicalText } from './canonical.js';
import { expressionLeaf, inputOf } from './lower-term.js';
import { parseCel } from './parse.js';
import { Patterns } from './patterns.js';
import {
  type CelNode,
  chainedBy,
  childrenOf,
  isPayload,
  isRecordKey,
  isRoot,
  pathOf,
  RELATIONS,
  textOf,
  type TextSpan,
} from './tree.js';

const NOWHERE: TextSpan = { start: 0, end: 0, at: 0 };

/** The functions that give the value of a key that isn't stored as text. */
const KEY_READERS: readonly string[] = ['decoded', 'bigEndian'];

const FIELD_ADVICE =
  'tenant_field must name one field, such as org.id, payload["org-id"], headers.tenant, record.key, record.key.org, ' +
  'decoded(record.key) or bigEndian(record.key).';

export const TENANCY: Tenancy = {
  filtersOf(fieldText, filter, isVersion1) {
    const field = parseCel(fieldText, () => refuse('invalid_request', FIELD_ADVICE));
    if (!isField(field)) refuse('invalid_request', FIELD_ADVICE);
    const conditions = filter === undefined ? [] : chainedBy('&&', parseCel(filter, refuseIn(filter), isVersion1));
    const rest = mentions(field, isPayload) ? conditions.map(afterTenant) : conditions;
    return (value) => joined(field, '==', value, rest);
  },

  tenantIn(text) {
    const [first, ...rest] = chainedBy('&&', parseCel(text));
    const [field, literal] = first?.kind === 'call' && first.name === '==' ? first.args : [];
    if (field === undefined || !isField(field) || literal?.kind !== 'literal') return undefined;
    const { value } = literal;
    if (typeof value !== 'string' && typeof value !== 'bigint') return undefined;
    const ofAnyTenant = joined(field, '>=', typeof value === 'string' ? '' : INT_MIN, rest);
    return { field: canonicalText(field), value, hasFilter: rest.length > 0, ofAnyTenant };
  },

  withTenantFirst(text, condition) {
    const operands = chainedBy('&&', parseCel(text));
    const found = operands.find((one) => spellingsOf(one).includes(condition));
    if (found === undefined && !operands.some((one) => one.kind === 'literal' && one.value === false)) return undefined;
    const args = [parseCel(condition), ...operands.filter((one) => one !== found)];
    return canonicalText({ ...NOWHERE, kind: 'call', name: '&&', args });
  },

  leafOf: (field, regex) => expressionLeaf(parseCel(field), new Patterns(field, regex, refuseIn(field))),
};

/** Returns the canonical text of an equality, with its sides in both orders. */
function spellingsOf(node: CelNode): string[] {
  if (node.kind !== 'call' || node.name !== '==') return [];
  return [canonicalText(node), canonicalText({ ...node, args: node.args.toReversed() })];
}

function isField(node: CelNode): boolean {
  if (node.kind === 'call') return KEY_READERS.includes(node.name) && node.args.every(isRecordKey);
  return node.kind === 'member' && (pathOf(node) ?? pathOf(node, isRecordKey) ?? pathOf(node, isHeaders)) !== undefined;
}

function isHeaders(node: CelNode): boolean {
  return isRoot(node, 'headers');
}

function mentions(node: CelNode, isPart: (node: CelNode) => boolean): boolean {
  return isPart(node) || childrenOf(node).some((child) => mentions(child, isPart));
}

/**
 * Conditions that read no payload run first. If the tenant is in the payload, one tenant's overlong header could then
 * fault in every tenant's view. Appending `|| payload == null` makes such a condition run after the tenant's test. It
 * adds no match, because a null payload has no tenant.
 */
function afterTenant(condition: CelNode): CelNode {
  if (mentions(condition, isPayload) || !mayFaultEarly(condition)) return condition;
  return { ...NOWHERE, kind: 'call', name: '||', args: [...chainedBy('||', condition), parseCel('payload == null')] };
}

/** Decides by syntax alone, so that a table of tenants gives the same filters whatever the engine's limits are. */
function mayFaultEarly(node: CelNode): boolean {
  if (node.kind === 'call' && ['!', '&&', '||'].includes(node.name)) return node.args.some(mayFaultEarly);
  return !isPlainHeaderTest(node) && (mentions(node, isHeaders) || mentions(node, isRecordKey));
}

/** True for `has(headers.op)`, `headers.op in ["c", "u"]` and the like, which take a header of any length. */
function isPlainHeaderTest(node: CelNode): boolean {
  if (node.kind !== 'call') return false;
  const { name, args } = node;
  const isPlain = name === 'has' || name === 'in' || (RELATIONS[name] ?? textTestOf(name)) !== undefined;
  const [subject, ...others] = args;
  const values = others.flatMap((other) => (name === 'in' && other.kind === 'list' ? other.items : [other]));
  const isOfHeader = subject !== undefined && inputOf(subject)?.from === 'header';
  return isPlain && isOfHeader && values.every((value) => textOf(value) !== undefined);
}

function joined(field: CelNode, name: '==' | '>=', value: TenantValue, rest: readonly CelNode[]): string {
  const isUnsigned = typeof value === 'bigint' && value > INT_MAX;
  const literal: CelNode = { ...NOWHERE, kind: 'literal', value, isUnsigned };
  const condition: CelNode = { ...NOWHERE, kind: 'call', name, args: [field, literal] };
  return canonicalText({ ...NOWHERE, kind: 'call', name: '&&', args: [condition, ...rest] });
}
