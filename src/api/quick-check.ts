/**
 * A fast path for validating request bodies: compiles a schema, once, into closures. TypeBox's own check interprets the
 * schema again for every body, and its compiler would generate code from strings.
 *
 * Invariant: a check returns true only if TypeBox would. False means "validate with TypeBox", which writes all error
 * messages. So a keyword that isn't known here makes validation slower, but never accepts an invalid body.
 */
export type QuickCheck = (value: unknown) => boolean;

interface Schema {
  readonly type?: string;
  readonly anyOf?: readonly Schema[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly pattern?: string;
  readonly items?: Schema;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

interface Kind {
  readonly keywords: readonly string[];
  build(schema: Schema): QuickCheck;
}

/** Keywords that don't constrain a value. Those with a tilde are internal to TypeBox. */
const ANNOTATION_KEYWORDS = [
  '$id',
  'description',
  'title',
  'default',
  'examples',
  'x-advice',
  'x-published',
  '~kind',
  '~optional',
  '~unsafe',
];
const ON_ANY_TYPE = new Set([...ANNOTATION_KEYWORDS, 'type', 'enum', 'const']);

const KINDS = new Map<string | undefined, Kind>([
  [undefined, { keywords: ['anyOf'], build: unionCheck }],
  ['null', { keywords: [], build: () => (value) => value === null }],
  ['boolean', { keywords: [], build: () => (value) => typeof value === 'boolean' }],
  ['integer', { keywords: ['minimum', 'maximum'], build: (schema) => numberCheck(schema, Number.isInteger) }],
  ['number', { keywords: ['minimum', 'maximum'], build: (schema) => numberCheck(schema, Number.isFinite) }],
  ['string', { keywords: ['minLength', 'maxLength', 'pattern'], build: textCheck }],
  ['array', { keywords: ['items', 'minItems', 'maxItems'], build: listCheck }],
  ['object', { keywords: ['properties', 'required', 'additionalProperties'], build: objectCheck }],
]);

const UNSURE: QuickCheck = () => false;
const built = new WeakMap<object, QuickCheck>();

export function quickCheckOf(schema: object): QuickCheck {
  let check = built.get(schema);
  if (check === undefined) built.set(schema, (check = build(schema)));
  return check;
}

function build(schema: Schema): QuickCheck {
  const kind = typeof schema === 'object' ? KINDS.get(schema.type) : undefined;
  if (kind === undefined) return UNSURE;
  if (!Object.getOwnPropertyNames(schema).every((key) => ON_ANY_TYPE.has(key) || kind.keywords.includes(key))) {
    return UNSURE;
  }
  return among(schema.enum, among('const' in schema ? [schema.const] : undefined, kind.build(schema)));
}

function among(allowed: readonly unknown[] | undefined, check: QuickCheck): QuickCheck {
  return allowed === undefined ? check : (value) => allowed.includes(value) && check(value);
}

function unionCheck({ anyOf }: Schema): QuickCheck {
  if (anyOf === undefined) return () => true;
  const variants = anyOf.map(build);
  return (value) => variants.some((check) => check(value));
}

function numberCheck({ minimum = -Infinity, maximum = Infinity }: Schema, isOfType: QuickCheck): QuickCheck {
  return (value) => typeof value === 'number' && isOfType(value) && value >= minimum && value <= maximum;
}

/** TypeBox counts characters, not UTF-16 units. `length` is an upper bound, but proves a minimum of at most 1. */
function textCheck({ minLength = 0, maxLength = Infinity, pattern }: Schema): QuickCheck {
  if (minLength > 1) return UNSURE;
  const regex = pattern === undefined ? undefined : new RegExp(pattern, 'u');
  return (value) =>
    typeof value === 'string' && value.length >= minLength && value.length <= maxLength && (regex?.test(value) ?? true);
}

function listCheck({ items = {}, minItems = 0, maxItems = Infinity }: Schema): QuickCheck {
  const check = build(items);
  // A frozen list comes from the cache of filter lists (`http/known-filters.ts`), so it needs validating only once.
  const validLists = new WeakSet<unknown[]>();
  return (value) => {
    if (!Array.isArray(value) || value.length < minItems || value.length > maxItems) return false;
    if (validLists.has(value)) return true;
    if (!value.every(check)) return false;
    if (Object.isFrozen(value)) validLists.add(value);
    return true;
  };
}

/** Leaves an object with unknown members to the library, whether or not the schema allows them. */
function objectCheck({ properties = {}, required = [] }: Schema): QuickCheck {
  const members = new Map(Object.entries(properties).map(([name, schema]) => [name, build(schema)]));
  return (value) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value) || ArrayBuffer.isView(value)) return false;
    for (const name in value) if (members.get(name)?.((value as Record<string, unknown>)[name]) !== true) return false;
    return required.every((name) => Object.hasOwn(value, name));
  };
}
