/**
 * Checks a body against a schema and reports its faults as one problem (docs/contract/scan-protocol.md §3).
 *
 * The library interprets schemas and generates no code. For a union it reports a fault for every variant. We keep only
 * those of the variant that the caller meant: for `{"offset": -1}`, the variant that has `offset`.
 */
import type Type from 'typebox';
import { Settings } from 'typebox/system';
import { Value } from 'typebox/value';
import { type Problem, Refusal } from '../core/error-codes.js';
import { pointerToken } from '../core/json/json-pointer.js';
import { quickCheckOf } from './quick-check.js';

/** What an error message calls the root of the body, whose JSON pointer is empty. */
export const WHOLE_BODY = 'The body';

interface SchemaFault {
  readonly keyword: string;
  readonly schemaPath: string;
  readonly instancePath: string;
  readonly params: object;
  readonly message: string;
}

/** The most faults that one refusal lists. */
const ERRORS_REPORTED_MAX = 16;

// By default the library stops after 8 faults, which can be before it reaches the intended variant of a `start`. A
// union has up to a dozen variants, so we allow a dozen faults for each one that we report.
Settings.Set({ maxErrors: ERRORS_REPORTED_MAX * 12 });

/** A JSON Schema, and the type of the values that fit it. */
export type Schema = Type.TSchema;
export type Checked<T extends Schema> = Type.Static<T>;

/**
 * Returns `value` typed by `schema`, or throws a `Refusal` `invalid_request` whose `field` points at the first fault
 * and whose `errors` lists all (at most 16) when there are several.
 */
export function checked<T extends Schema>(schema: T, value: unknown): Checked<T> {
  if (quickCheckOf(schema)(value)) return value as Type.Static<T>;
  refuseOversized(schema, value, '');
  dropNullLists(schema, value);
  if (Value.Check(schema, value)) return value as Type.Static<T>;
  const faults = dropRedundantFaults(Value.Errors(schema, value) as SchemaFault[]).slice(0, ERRORS_REPORTED_MAX);
  const problems = faults.map((fault) => withAdvice(schema, problemFor(fault, value)));
  const first = problems[0] ?? {
    code: 'invalid_request' as const,
    detail: 'The body does not match its schema. See /docs for the format.',
  };
  throw new Refusal(problems.length > 1 ? { ...first, errors: problems } : first);
}

/** Appends the schema's `x-advice` for the invalid member, if it has any. The advice says what to send instead. */
function withAdvice(schema: Schema & { readonly 'x-advice'?: object }, problem: Problem): Problem {
  const advice = Object.entries(schema['x-advice'] ?? {}).find(([name]) => name === problem.field?.split('/')[1]);
  return advice === undefined ? problem : { ...problem, detail: `${problem.detail} ${advice[1]}` };
}

/** The schema keywords that {@link refuseOversized} and {@link dropNullLists} read. */
interface SizedSchema {
  readonly type?: unknown;
  readonly required?: readonly string[];
  readonly maxItems?: number;
  readonly items?: SizedSchema;
  readonly properties?: Readonly<Record<string, SizedSchema>>;
  readonly additionalProperties?: unknown;
}

/**
 * Refuses a list that is too long, or an object with more members than its schema has. The library would check every
 * item before the count, which blocks the main thread for seconds on a body of 8 MiB.
 */
function refuseOversized(schema: SizedSchema, value: unknown, field: string): void {
  if (typeof value !== 'object' || value === null) return;
  if (Array.isArray(value)) {
    const { maxItems: limit, items } = schema;
    if (limit !== undefined && value.length > limit) {
      const detail = `${field} has ${value.length} items. Send at most ${limit}.`;
      throw new Refusal({ code: 'invalid_request', field, detail, limit, given: value.length });
    }
    if (items !== undefined) value.forEach((item, i) => refuseOversized(items, item, `${field}/${i}`));
    return;
  }
  const { properties } = schema;
  if (properties === undefined) return;
  const names = Object.keys(value);
  if (schema.additionalProperties === false && names.length > Object.keys(properties).length) {
    const unknown = `${field}/${pointerToken(names.find((name) => !Object.hasOwn(properties, name))!)}`;
    throw new Refusal({
      code: 'invalid_request',
      field: unknown,
      detail: `${unknown} is not a known member. Check its spelling, or remove it.`,
    });
  }
  for (const [name, inner] of Object.entries(properties)) {
    if (Object.hasOwn(value, name)) {
      refuseOversized(inner, (value as Record<string, unknown>)[name], `${field}/${name}`);
    }
  }
}

/** An optional list that is null counts as absent. `http/openapi-schemas.ts` says why. */
function dropNullLists({ items, properties = {}, required = [] }: SizedSchema, value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  if (Array.isArray(value)) return items && value.forEach((item) => dropNullLists(items, item));
  const members = value as Record<string, unknown>;
  for (const [name, inner] of Object.entries(properties)) {
    if (members[name] === null && inner.type === 'array' && !required.includes(name)) delete members[name];
    else dropNullLists(inner, members[name]);
  }
}

/**
 * Drops redundant faults: those of union variants that the caller didn't mean, and summaries of unknown members.
 * `below` is the schema path of the variant that all `faults` belong to. It is empty at the top level.
 */
function dropRedundantFaults(faults: readonly SchemaFault[], below = ''): SchemaFault[] {
  const kept: SchemaFault[] = [];
  const unionsSeen = new Set<string>();
  for (const fault of faults) {
    if (fault.keyword === 'additionalProperties' || fault.keyword === 'anyOf') continue;
    const variant = /^(.*?\/anyOf)\/\d+/.exec(fault.schemaPath.slice(below.length));
    if (variant === null) {
      kept.push(fault);
      continue;
    }
    const union = below + variant[1]!;
    const at = unionPath(fault, below + variant[0]);
    if (unionsSeen.has(at + union)) continue;
    unionsSeen.add(at + union);
    const group = faults.filter(
      (other) => other.schemaPath.startsWith(`${union}/`) && isAtOrBelow(other.instancePath, at),
    );
    const meant = meantVariant(group, union, at);
    if (meant !== undefined) kept.push(...dropRedundantFaults(meant.faults, meant.path));
    else
      kept.push({
        keyword: 'anyOf',
        schemaPath: union,
        instancePath: at,
        params: {},
        message: describeNoVariant(group, at),
      });
  }
  return kept;
}

function isAtOrBelow(path: string, at: string): boolean {
  return path === at || path.startsWith(`${at}/`);
}

/** Returns the pointer to the union's value: the fault's pointer without the steps inside the variant. */
function unionPath(fault: SchemaFault, variant: string): string {
  const below =
    fault.schemaPath.slice(variant.length).match(/\/properties\/[^/]+|\/additionalProperties|\/items/g) ?? [];
  const steps = fault.instancePath.split('/');
  return steps.slice(0, steps.length - below.length).join('/');
}

/** If one of these keywords fails on the union's value itself, the caller didn't mean that variant. */
const OTHER_KIND: readonly string[] = ['type', 'enum', 'const', 'required'];

/** Returns the first variant that fits the value's type and fails only on a bound or inside a member. */
function meantVariant(
  group: readonly SchemaFault[],
  union: string,
  at: string,
): { readonly path: string; readonly faults: readonly SchemaFault[] } | undefined {
  const byVariant = Map.groupBy(
    group,
    ({ schemaPath }) => `${union}/${schemaPath.slice(union.length + 1).split('/')[0]!}`,
  );
  for (const [path, faults] of byVariant) {
    const own = faults.filter((fault) => fault.keyword !== 'additionalProperties');
    const isMeant = own.every(
      ({ keyword, instancePath }) => keyword !== 'required' && !(instancePath === at && OTHER_KIND.includes(keyword)),
    );
    if (isMeant) return { path, faults: own };
  }
  return undefined;
}

/** Describes a value that fits no variant. It lists the allowed types if only the type is wrong. */
function describeNoVariant(group: readonly SchemaFault[], at: string): string {
  const own = group.filter(({ keyword, instancePath }) => instancePath === at && keyword !== 'anyOf');
  const kinds = own.map(({ params }) => (params as Record<string, unknown>)['type']);
  return kinds.every((kind) => typeof kind === 'string')
    ? `must be ${[...new Set(kinds)].join(' or ')}`
    : 'does not match any allowed form. See /docs for the forms';
}

function problemFor(fault: SchemaFault, root: unknown): Problem {
  const params = fault.params as Record<string, unknown>;
  const field = fault.instancePath;
  const name = field === '' ? WHOLE_BODY : field;
  switch (fault.keyword) {
    case 'boolean':
      return {
        code: 'invalid_request',
        field,
        detail: `${name} is not a known member. Check its spelling, or remove it.`,
      };
    case 'required': {
      const missing = params['requiredProperties'] as string[];
      return {
        code: 'invalid_request',
        field,
        detail: `${name} is missing the required ${missing.length === 1 ? 'member' : 'members'} ${missing.join(', ')}.`,
      };
    }
    case 'enum': {
      const allowed = params['allowedValues'] as unknown[];
      return {
        code: 'invalid_request',
        field,
        detail: `${name} must be one of: ${allowed.map(String).join(', ')}.`,
        ...given(valueAt(root, field)),
      };
    }
    default: {
      const limit = params['limit'];
      return {
        code: 'invalid_request',
        field,
        detail: `${name} ${fault.message}.`,
        ...(typeof limit === 'number' ? { limit, ...given(measured(fault.keyword, valueAt(root, field))) } : {}),
      };
    }
  }
}

/** Returns the quantity that a limit applies to: the number itself, or the length of a text or list. */
function measured(keyword: string, value: unknown): unknown {
  if (typeof value === 'string' && keyword.endsWith('Length')) return [...value].length;
  return Array.isArray(value) ? value.length : value;
}

/** Returns the `given` member of a problem. Long texts are left out, so the reply doesn't echo the body. */
function given(value: unknown): { given?: string | number } {
  return typeof value === 'number' || (typeof value === 'string' && value.length <= 64) ? { given: value } : {};
}

function valueAt(root: unknown, pointer: string): unknown {
  let value = root;
  for (const step of pointer.split('/').slice(1)) {
    if (typeof value !== 'object' || value === null) return undefined;
    value = (value as Record<string, unknown>)[step.replaceAll('~1', '/').replaceAll('~0', '~')];
  }
  return value;
}
