/**
 * Checks the limits of an expression, and refuses operations that fail for every record, such as `size(a) > "3"`
 * (docs/contract/expressions.md).
 *
 * Each node gets the list of types that it can have. A function declares what it takes and gives. For an operator, we
 * try the evaluators' own rules on a sample of each type, so there is no second table of them.
 */
import { type CodecName, takesSchemas } from '../../../core/codecs.js';
import { CEL_LIMITS } from '../../../core/limits/expression-limits.js';
import { FILTER_HEADER_KEY_BYTES_MAX } from '../../../core/limits/limits.js';
import type { RefuseAt } from '../../../core/text-place.js';
import { countBeforeWords, overloadsFor, parametersAt } from '../../functions/call.js';
import { NEGATE } from '../../functions/conversions.js';
import type { Callee, Macro, Signature } from '../../functions/declaration.js';
import { FUNCTIONS } from '../../functions/table.js';
import {
  FIELD_TYPES,
  HEADER_TYPES,
  TYPED_FIELD_TYPES,
  type Types,
  type ValueType,
} from '../../functions/value-types.js';
import { type Atom, calculate, isNanos, orderAtoms } from '../../term-values.js';
import { shown } from '../filter-reader.js';
import {
  ARITHMETIC,
  type CelNode,
  isBytes,
  isRecordKey,
  isRoot,
  type NodeOf,
  refuseOver,
  RELATIONS,
  textOf,
} from './tree.js';

const SAMPLES: Readonly<Record<ValueType, readonly Atom[]>> = {
  null: [],
  'a condition': [true],
  'an integer': [1n, 2n],
  'a double': [0.5],
  'a text': ['0', '2026-01-31T08:00:00Z'],
  'a list or an object': [],
  'a time': [{ kind: 'time', nanos: 0n }],
  'a duration': [{ kind: 'duration', nanos: 0n }],
};

const CONDITION: Types = ['a condition'];
const TEXT: Types = ['a text'];
const CONTAINER: Types = ['a list or an object'];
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
    this.field = takesSchemas(codec) ? TYPED_FIELD_TYPES : FIELD_TYPES;
    this.refuseAt = refuseAt;
  }

  /** Returns the node's types, of which at least one is wanted. */
  expect(node: CelNode, wanted: Types, user: string): Types {
    const types = this.typesOf(node);
    if (types.some((type) => wanted.includes(type))) return types;
    const example = wanted === CONDITION ? ' such as `mode == "safe"`' : '';
    return this.refuseAt(node.start, `${user} needs ${wanted.join(', ')}${example}, but this is ${nameOf(types)}.`);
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
      return HEADER_TYPES;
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
      return this.tried(node, this.typesOf(first), this.typesOf(second), (a, b) => calculate(ARITHMETIC[name]!, a, b));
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
      case 'decoded':
        if (!isRecordKey(first)) this.refuseAt(first.start, '`decoded` takes only `record.key`.');
        return this.field;
      case 'search':
        if (textOf(first) === undefined || (args.length > 1 && textOf(second) !== 'i'))
          this.refuseAt((textOf(first) === undefined ? first : second).start, SEARCH_USE);
        this.readPayload(node);
        return CONDITION;
      case 'dyn':
        return [...new Set([...FIELD_TYPES, ...this.typesOf(first)])];
      default:
        return this.declared(node, name === 'negate' ? NEGATE : FUNCTIONS.get(name)!);
    }
  }

  /** Checks a call against the overloads of its function, and returns what those that fit it give. */
  private declared(node: NodeOf<'call'>, callee: Callee | Macro): Types {
    const count = countBeforeWords(callee.overloads, node.args.length);
    const args = node.args.slice(0, count);
    let fitting = overloadsFor<Signature>(callee.overloads, count, node.args.slice(count).map(textOf));
    if (fitting.length === 0) this.refuseWords(node, count);
    args.forEach((arg, at) => this.literalRule(node, arg, fitting, at));
    const isConversion = 'isConversion' in callee && callee.isConversion;
    const given: Types[] = [];
    for (const [at, arg] of args.entries()) {
      const wanted = unionOf(parametersAt(fitting, at).map(({ types }) => types));
      const types = isConversion ? this.typesOf(arg) : this.expect(arg, wanted, `\`${callee.name}\``);
      fitting = fitting.filter(({ takes }) => takes[at]!.types.some((type) => types.includes(type)));
      given.push(types);
    }
    if (fitting.length === 0) this.refuseAt(node.at, doesNotTake(callee.name, given));
    return unionOf(fitting.map(({ gives }) => gives));
  }

  /** The arguments from `first` on are words, and no overload has them. */
  private refuseWords({ name, args }: NodeOf<'call'>, first: number): never {
    const { overloads, wrongWord, example } = FUNCTIONS.get(name)!;
    const wordsAt = (at: number): string[] => parametersAt(overloads, at).flatMap(({ words = [] }) => words);
    const wrong = args.findIndex((arg, at) => at >= first && !wordsAt(at).some((word) => word === textOf(arg)));
    const at = Math.max(wrong, first);
    const words = [...new Set(wordsAt(at))].map((word) => `"${word}"`).join(' or ');
    return this.refuseAt(args[at]!.start, wrongWord ?? `\`${name}\` takes ${words} here, as in \`${example.call}\`.`);
  }

  /** Refuses a text in quotes that the function can't read, such as `duration("1d")`. */
  private literalRule({ name }: NodeOf<'call'>, arg: CelNode, overloads: readonly Signature[], at: number): void {
    const text = textOf(arg);
    const rule = parametersAt(overloads, at).find(({ literalRule }) => literalRule !== undefined)?.literalRule;
    if (text === undefined || rule === undefined || rule.holds(text)) return;
    const { call } = FUNCTIONS.get(name)!.example;
    this.refuseAt(arg.start, `\`${name}\` cannot read this text. ${rule.says}, as in \`${call}\`.`);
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
    if (/^[<>]/.test(node.name) || isTemporal(left) || isTemporal(right)) this.tried(node, left, right, orderAtoms);
    return CONDITION;
  }

  /** Returns the types that an operator's rule gives, and refuses if it takes no samples of these types. */
  private tried(node: NodeOf<'call'>, left: Types, right: Types, rule: (a: Atom, b: Atom) => Atom | undefined): Types {
    const results = samplesOf(left).flatMap((a) => samplesOf(right).flatMap((b) => rule(a, b) ?? []));
    if (results.length > 0) return [...new Set(results.map(typeOf))];
    const hint = isTemporal(left) === isTemporal(right) ? '' : ' Convert with `timestamp(…)` or `duration(…)`.';
    return this.refuseAt(node.at, doesNotTake(node.name, [left, right]) + hint);
  }

  private refuseRoot(name: string, index: number): never {
    return this.refuseAt(index, `${ROOT_USES[name]} Write \`payload.${name}\` for a field of the payload.`);
  }
}

function doesNotTake(name: string, operands: readonly Types[]): string {
  return `\`${name}\` does not take ${operands.map(nameOf).join(' and ')}.`;
}

/** A lone list stays the same object, by which `nameOf` knows a field. */
function unionOf(lists: readonly Types[]): Types {
  return lists.length === 1 ? lists[0]! : [...new Set(lists.flat())];
}

function samplesOf(types: Types): Atom[] {
  return types.flatMap((type) => SAMPLES[type]);
}

function typeOf(value: Atom | null): ValueType {
  if (value === null) return 'null';
  if (isNanos(value)) return `a ${value.kind}`;
  if (typeof value === 'boolean') return 'a condition';
  return typeof value === 'bigint' ? 'an integer' : typeof value === 'number' ? 'a double' : 'a text';
}

function isTemporal(types: Types): boolean {
  return types.every((type) => type === 'a time' || type === 'a duration');
}

function nameOf(types: Types): string {
  return types === FIELD_TYPES || types === TYPED_FIELD_TYPES
    ? 'a field'
    : types === HEADER_TYPES
      ? 'a header'
      : types.join(' or ');
}
