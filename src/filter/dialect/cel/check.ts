/**
 * Checks the limits of an expression, and refuses operations that fail for every record, such as `size(a) > "3"`
 * (docs/contract/expressions.md).
 *
 * Each node gets the list of types that it can have. To learn what an operation takes and gives, we try the evaluators'
 * own rules on a sample of each type, so there is no second table of them.
 */
import { type CodecName, takesSchemas } from '../../../core/codecs.js';
import { CEL_LIMITS } from '../../../core/limits/expression-limits.js';
import { FILTER_HEADER_KEY_BYTES_MAX } from '../../../core/limits/limits.js';
import type { RefuseAt } from '../../../core/text-place.js';
import { type Atom, calculate, convert, isNanos, orderAtoms } from '../../term-values.js';
import { shown } from '../filter-reader.js';
import {
  ARITHMETIC,
  type CelNode,
  conversionOf,
  FUNCTIONS,
  isBytes,
  isRecordKey,
  isRoot,
  type NodeOf,
  refuseOver,
  RELATIONS,
  TEXT_TESTS,
  textOf,
  TIME_FORMS,
} from './tree.js';

/** The types under the names that messages use. */
const SAMPLES = {
  null: [],
  'a condition': [true],
  'an integer': [1n, 2n],
  'a double': [0.5],
  'a text': ['0', '2026-01-31T08:00:00Z'],
  'a list or an object': [],
  'a time': [{ kind: 'time', nanos: 0n }],
  'a duration': [{ kind: 'duration', nanos: 0n }],
} as const satisfies Record<string, readonly Atom[]>;

type Type = keyof typeof SAMPLES;
type Types = readonly Type[];

const CONDITION: Types = ['a condition'];
const TEXT: Types = ['a text'];
const CONTAINER: Types = ['a list or an object'];
const HEADER: Types = ['null', 'a condition', 'an integer', 'a double', 'a text'];
const FIELD: Types = [...HEADER, ...CONTAINER];
/** Only a schema can say that a field is a time. */
const TYPED_FIELD: Types = [...FIELD, 'a time', 'a duration'];
const RECORD_FIELDS = new Map<string, Types>([
  ['key', TEXT],
  ['offset', ['an integer']],
  ['time', ['a time']],
  ['partition', ['an integer']],
  ['schema', TEXT],
  ['schema_id', ['an integer']],
]);

const ROOT_USES: Readonly<Record<string, string>> = {
  headers: 'Name one header, as in `headers["region"]`, `has(headers.region)` or `"region" in headers`.',
  record: `A record has ${[...RECORD_FIELDS.keys()].map((name) => `\`record.${name}\``).join(', ')}.`,
};

const BYTES_USE = 'Bytes are only compared, as in `headers.x == b"\\x00\\xc8"`. For other tests, use `hex(headers.x)`.';
const SEARCH_USE =
  '`search` takes a text in quotes, as in `search("42")`, and then "i" to ignore case. For one field, write `name.contains("a")`.';
const FORM_USE =
  'The second argument of `timestamp` is "s", "ms", "us" or "ns" for a number, or "UTC" for a text without a zone.';

/** What the conversions to times need of a text. */
const TEXT_RULES: Readonly<Record<string, string>> = {
  timestamp: 'It needs a date, a time and a zone',
  'timestamp UTC': 'It needs a date and a time',
  duration: 'It takes up to 292 years in h, m, s, ms, us and ns',
};

/** Refuses the expression at its first mistake. */
export function checkCel(root: CelNode, codec: CodecName, refuseAt: RefuseAt): void {
  new Check(codec, refuseAt).expect(root, CONDITION, 'A filter');
}

class Check {
  private readonly isHeadersOnly: boolean;
  private readonly field: Types;
  private readonly refuseAt: RefuseAt;
  private nodes = 0;
  private loops = 0;

  constructor(codec: CodecName, refuseAt: RefuseAt) {
    this.isHeadersOnly = codec === 'headers_only';
    this.field = takesSchemas(codec) ? TYPED_FIELD : FIELD;
    this.refuseAt = refuseAt;
  }

  expect(node: CelNode, wanted: Types, user: string): void {
    const types = this.typesOf(node);
    if (types.some((type) => wanted.includes(type))) return;
    const example = wanted === CONDITION ? ' such as `mode == "safe"`' : '';
    this.refuseAt(node.start, `${user} needs ${wanted.join(', ')}${example}, but this is ${nameOf(types)}.`);
  }

  private typesOf(node: CelNode): Types {
    if (node.kind !== 'root') this.nodes += 1;
    refuseOver(this.refuseAt, node.at, this.nodes, CEL_LIMITS.nodes_max, 'names, literals and operations');
    switch (node.kind) {
      case 'literal':
        if (isBytes(node)) this.refuseAt(node.at, BYTES_USE);
        return [typeOf(node.value)];
      case 'root':
        if (node.name !== 'payload') this.refuseRoot(node.name, node.at);
        this.readPayload(node);
        return this.field;
      case 'variable':
        return this.field;
      case 'member':
        return this.member(node.of, node.key);
      case 'list':
        return this.refuseAt(node.at, 'A list is written only to the right of `in`, as in `mode in ["safe", "idle"]`.');
      case 'call':
        return this.call(node);
      case 'loop':
        this.loops += 1;
        refuseOver(
          this.refuseAt,
          node.at,
          this.loops,
          CEL_LIMITS.loops_max,
          'calls of `exists`, `all` and `exists_one`',
        );
        this.expectContainer(node.of, `\`${node.quantifier}\``);
        this.expect(node.where, CONDITION, `\`${node.quantifier}\``);
        return CONDITION;
    }
  }

  private readPayload({ at }: CelNode): void {
    if (this.isHeadersOnly)
      this.refuseAt(at, 'Codec `headers_only` reads no payload. Name the codec of the payload, or test `headers`.');
  }

  /** Like `typesOf`, for one side of a comparison. Bytes are compared with a text's bytes, so they count as a text. */
  private compared(node: CelNode): Types {
    return isBytes(node) ? TEXT : this.typesOf(node);
  }

  /** `record.key` is typed as a text, but it is allowed here too, as in `record.key.id`. */
  private expectContainer(node: CelNode, user: string): void {
    this.expect(node, isRecordKey(node) ? TEXT : CONTAINER, user);
  }

  private member(of: CelNode, key: CelNode): Types {
    const name = textOf(key);
    if (isRoot(of, 'record') && name?.startsWith('schema') === true) this.readPayload(key);
    if (isRoot(of, 'record')) return RECORD_FIELDS.get(name ?? '') ?? this.refuseRoot('record', key.start);
    if (isRoot(of, 'headers')) {
      if (name === undefined || name === '') this.refuseRoot('headers', key.start);
      refuseOver(
        this.refuseAt,
        key.start,
        Buffer.byteLength(name),
        FILTER_HEADER_KEY_BYTES_MAX,
        'bytes in a header key',
      );
      return HEADER;
    }
    this.expectContainer(of, name === undefined ? 'An index' : `The field \`${shown(name)}\``);
    if (name === undefined) this.expect(key, ['a text', 'an integer', 'a double'], 'An index');
    return this.field;
  }

  private call(node: NodeOf<'call'>): Types {
    const { name, args } = node;
    const [first, second, third] = args as [CelNode, CelNode, CelNode];
    const user = `\`${name}\``;
    if (name in RELATIONS) return this.relation(node, this.compared(first), this.compared(second));
    if (name in ARITHMETIC) {
      return this.tried(node, [this.typesOf(first), this.typesOf(second)], (a, b) =>
        calculate(ARITHMETIC[name]!, a, b),
      );
    }
    if (name in TEXT_TESTS || name === 'matches') {
      for (const arg of args) this.expect(arg, TEXT, user);
      return CONDITION;
    }
    switch (name) {
      case '&&':
      case '||':
      case '!':
        for (const arg of args) this.expect(arg, CONDITION, user);
        return CONDITION;
      case '?:':
        this.expect(first, CONDITION, '`?`');
        return [...new Set([...this.typesOf(second), ...this.typesOf(third)])];
      case 'in':
        this.membership(node, first, second);
        return CONDITION;
      case 'has':
        if (first.kind !== 'member' || textOf(first.key) === undefined) {
          this.refuseAt(
            first.start,
            '`has` needs a field, as in `has(order.refund)`. For an element, test `size(items)`.',
          );
        }
        this.typesOf(first);
        return CONDITION;
      case 'size':
        this.expect(first, [...TEXT, ...CONTAINER], user);
        return ['an integer'];
      case 'json':
        this.expect(first, TEXT, user);
        return FIELD;
      case 'hex':
      case 'bigEndian':
        this.expect(first, [...TEXT, ...CONTAINER], user);
        return name === 'hex' ? TEXT : ['an integer'];
      case 'decoded':
        if (!isRecordKey(first)) this.refuseAt(first.start, '`decoded` takes only `record.key`.');
        return this.field;
      case 'search':
        if (textOf(first) === undefined || (args.length > 1 && textOf(second) !== 'i'))
          this.refuseAt((textOf(first) === undefined ? first : second).start, SEARCH_USE);
        this.readPayload(node);
        return CONDITION;
      case 'dyn':
        return [...new Set([...FIELD, ...this.typesOf(first)])];
      default:
        return this.conversion(node);
    }
  }

  private conversion(node: NodeOf<'call'>): Types {
    const { name } = node;
    const [of, form] = node.args as [CelNode, CelNode?];
    if (form !== undefined && !TIME_FORMS.some((known) => known === textOf(form))) this.refuseAt(form.start, FORM_USE);
    const to = conversionOf(node);
    const text = textOf(of);
    const rule = TEXT_RULES[to];
    if (rule !== undefined && text !== undefined && convert(to, text) === undefined) {
      this.refuseAt(of.start, `\`${name}\` cannot read this text. ${rule}, as in \`${FUNCTIONS.get(name)!.example}\`.`);
    }
    return this.tried(node, [this.typesOf(of)], (value) => convert(to, value));
  }

  private membership(node: NodeOf<'call'>, item: CelNode, of: CelNode): void {
    const types = this.typesOf(item);
    if (isRoot(of, 'headers')) this.member(of, item);
    else if (of.kind === 'list') {
      refuseOver(this.refuseAt, of.at, of.items.length, CEL_LIMITS.in_items_max, 'items in a list');
      for (const one of of.items)
        this.relation(node, types, one.kind === 'literal' ? [typeOf(one.value)] : this.typesOf(one));
    } else {
      this.expectContainer(of, '`in`');
      this.relation(node, types, this.field);
    }
  }

  /** Values of different types are simply unequal. But a time against a text or a plain field is always a mistake. */
  private relation(node: NodeOf<'call'>, left: Types, right: Types): Types {
    if (/^[<>]/.test(node.name) || isTemporal(left) || isTemporal(right)) this.tried(node, [left, right], orderAtoms);
    return CONDITION;
  }

  /** Returns the types that a rule gives for one or two operands, and refuses if it takes none of their samples. */
  private tried(node: NodeOf<'call'>, operands: readonly Types[], rule: (a: Atom, b: Atom) => Atom | undefined): Types {
    const [left, right] = operands.map((types) => types.flatMap((type): readonly Atom[] => SAMPLES[type]));
    const results = left!.flatMap((a) => (right ?? [a]).flatMap((b) => rule(a, b) ?? []));
    if (results.length > 0) return [...new Set(results.map(typeOf))];
    const hint =
      operands.filter(isTemporal).length === 1 && right !== undefined
        ? ' Convert with `timestamp(…)` or `duration(…)`.'
        : '';
    const name = node.name === 'negate' ? '-' : node.name;
    return this.refuseAt(node.at, `\`${name}\` does not take ${operands.map(nameOf).join(' and ')}.${hint}`);
  }

  private refuseRoot(name: string, index: number): never {
    return this.refuseAt(index, `${ROOT_USES[name]} Write \`payload.${name}\` for a field of the payload.`);
  }
}

function typeOf(value: Atom | null): Type {
  if (value === null) return 'null';
  if (isNanos(value)) return `a ${value.kind}`;
  if (typeof value === 'boolean') return 'a condition';
  return typeof value === 'bigint' ? 'an integer' : typeof value === 'number' ? 'a double' : 'a text';
}

function isTemporal(types: Types): boolean {
  return types.every((type) => type === 'a time' || type === 'a duration');
}

function nameOf(types: Types): string {
  return types === FIELD || types === TYPED_FIELD ? 'a field' : types === HEADER ? 'a header' : types.join(' or ');
}
