/**
 * Checks the limits of an expression, and refuses operations that fail for every record, such as `size(a) > "3"`
 * (docs/contract/expressions.md).
 *
 * Each node gets the list of types that it can have. A function declares what it takes and gives. For an operator, we
 * try the evaluators' own rules on a sample of each type, so there is no second table of them.
 */
import { type CodecName, takesSchemas } from '../../../../core/codecs.js';
import { CEL_LIMITS } from '../../../../core/limits/expression-limits.js';
import { FILTER_HEADER_KEY_BYTES_MAX } from '../../../../core/limits/limits.js';
import type { RefuseAt } from '../../../../core/text-place.js';
import { countBeforeWords, overloadsFor, parametersAt } from '../../functions/call.js';
import { NEGATE } from '../../functions/conversions.js';
import type { Callee, Macro, Signature } from '../../functions/declaration.js';
import { IP_NOTATIONS } from '../../functions/ip-addresses.js';
import { type IpNotation, parseIpNetwork } from '../../functions/ip-network.js';
import { FUNCTIONS } from '../../functions/table.js';
import { TYPE_NAMES } from '../../functions/type-names.js';
import {
  ALL_TYPES,
  FIELD_TYPES,
  HEADER_TYPES,
  TYPED_FIELD_TYPES,
  type Types,
  type ValueType,
} from '../../functions/value-types.js';
import { type Atom, calculate, isNanos, orderAtoms } from '../../term-values.js';
import { shown } from '../filter-reader.js';
import { isByteIndex, isBytes, isMade, shapeOf } from './made-values.js';
import {
  ARITHMETIC,
  type CelNode,
  equatedBy,
  isRecordKey,
  isRoot,
  isTypeCall,
  type NodeOf,
  pathOf,
  refuseOver,
  RELATIONS,
  textOf,
} from './tree.js';

const SAMPLES: Readonly<Record<ValueType, readonly Atom[]>> = {
  null: [],
  'a condition': [true],
  'an integer': [1n, 2n],
  'a double': [0.5],
  'a string': ['0', '2026-01-31T08:00:00Z'],
  bytes: [new Uint8Array(0)],
  'a list or an object': [],
  'a time': [{ kind: 'time', nanos: 0n }],
  'a duration': [{ kind: 'duration', nanos: 0n }],
};

const CONDITION: Types = ['a condition'];
const TEXT: Types = ['a string'];
const CONTAINER: Types = ['a list or an object'];
const KEY: Types = ['a string', 'an integer', 'a condition'];
const INDEX: Types = ['a string', 'an integer', 'a double', 'a condition'];
const JOINED: Types = ['bytes', 'a list or an object'];
const RECORD_FIELDS = new Map<string, Types>([
  ['key', TEXT],
  ['offset', ['an integer']],
  ['time', ['a time']],
  ['topic', TEXT],
  ['partition', ['an integer']],
  ['size', ['an integer']],
  ['schema', TEXT],
  ['schema_id', ['an integer']],
]);

const ROOT_USES: Readonly<Record<string, string>> = {
  headers: 'Name one header, as in `headers["region"]`, `has(headers.region)` or `"region" in headers`.',
  record: `A record has ${[...RECORD_FIELDS.keys()].map((name) => `\`record.${name}\``).join(', ')}.`,
};

const TYPE_USE = `A type is compared with one of ${TYPE_NAMES.join(', ')}.`;
const RANGE_USE = 'Test a range, as in `cidr("10.0.0.0/8").containsIP(ip)`.';
const SEARCH_USE =
  '`search` takes a string in quotes, as in `search("42")`, and then "i" to ignore case. For one field, write `name.contains("a")`.';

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
    this.field = takesSchemas(codec) || codec === 'msgpack' ? TYPED_FIELD_TYPES : FIELD_TYPES;
    this.refuseAt = refuseAt;
  }

  /** Returns the node's types, of which at least one is wanted. */
  expect(node: CelNode, wanted: Types, operationName: string): Types {
    const types = this.typesOf(node);
    if (types.some((type) => wanted.includes(type))) return types;
    const example = wanted === CONDITION ? ' such as `mode == "safe"`' : '';
    const hint = isBytes(node) && wanted.includes('a string') ? ' Read their text with `string(…)`.' : '';
    const detail = `${operationName} needs ${wanted.join(', ')}${example}, but this is ${nameOf(types)}.${hint}`;
    return this.refuseAt(node.start, detail);
  }

  private typesOf(node: CelNode): Types {
    if (node.kind !== 'root') this.nodes += 1;
    refuseOver(this.refuseAt, node.at, this.nodes, CEL_LIMITS.nodes_max, 'names, literals and operations');
    switch (node.kind) {
      case 'literal':
        return [typeOf(node.value)];
      case 'root':
        return this.root(node);
      case 'variable':
        return isMade(node) ? ALL_TYPES : this.field;
      case 'member':
        return isByteIndex(node) ? this.byteAt(node) : this.member(node.of, node.key);
      case 'list':
        this.itemsOf(node, node.items);
        return CONTAINER;
      case 'map':
        this.entries(node);
        return CONTAINER;
      case 'call':
        return this.call(node);
      case 'loop':
        this.countLoop(node);
        this.expectContainer(node.of, `\`${node.quantifier}\``);
        this.expect(node.where, node.quantifier === 'map' ? ALL_TYPES : CONDITION, `\`${node.quantifier}\``);
        return shapeOf(node) === 'list' ? CONTAINER : CONDITION;
    }
  }

  private root(node: NodeOf<'root'>): Types {
    if (node.name === 'record') this.refuseRoot(node.name, node.at);
    if (node.name === 'payload') this.readPayload(node);
    // Making the map of all headers is a loop too.
    else this.countLoop(node);
    return node.name === 'payload' ? this.field : CONTAINER;
  }

  private countLoop({ at }: CelNode): void {
    this.loops += 1;
    refuseOver(this.refuseAt, at, this.loops, CEL_LIMITS.loops_max, 'loops, such as `exists` and `filter`');
  }

  /** The literals of a list or a map don't count as nodes. */
  private itemsOf({ kind, at }: CelNode, items: readonly CelNode[]): Types[] {
    refuseOver(this.refuseAt, at, items.length, CEL_LIMITS.in_items_max, `items in a ${kind}`);
    return items.map((item) => (item.kind === 'literal' ? [typeOf(item.value)] : this.typesOf(item)));
  }

  private entries(node: NodeOf<'map'>): void {
    for (const [key] of node.entries) this.expect(key, KEY, 'The key of a map');
    this.itemsOf(
      node,
      node.entries.map(([, value]) => value),
    );
  }

  private readPayload({ at }: CelNode): void {
    if (this.isHeadersOnly)
      this.refuseAt(at, 'Codec `headers_only` reads no payload. Name the codec of the payload, or test `headers`.');
  }

  /** Like `typesOf`, for one side of a comparison, where a bytes literal doesn't count as a node. */
  private compared(node: CelNode): Types {
    return node.kind === 'literal' && isBytes(node) ? ['bytes'] : this.typesOf(node);
  }

  /** `record.key` is typed as a text, but it is allowed here too, as in `record.key.id`. */
  private expectContainer(node: CelNode, operationName: string): void {
    this.expect(node, isRecordKey(node) ? TEXT : CONTAINER, operationName);
  }

  private byteAt({ of, key }: NodeOf<'member'>): Types {
    this.typesOf(of);
    this.expect(key, ['an integer'], 'An index into bytes');
    return ['an integer'];
  }

  private member(of: CelNode, key: CelNode): Types {
    const name = textOf(key);
    if (isRoot(of, 'record') && name?.startsWith('schema') === true) this.readPayload(key);
    if (isRoot(of, 'record')) return RECORD_FIELDS.get(name ?? '') ?? this.refuseRoot('record', key.start);
    if (isRoot(of, 'headers')) {
      if (key.kind !== 'literal') {
        this.typesOf(of);
        this.expect(key, TEXT, 'The name of a header');
        return HEADER_TYPES;
      }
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
    if (name === undefined) this.expect(key, INDEX, 'An index');
    return isMade(of) ? ALL_TYPES : this.field;
  }

  private call(node: NodeOf<'call'>): Types {
    const { name, args } = node;
    const [first, second, third] = args as [CelNode, CelNode, CelNode];
    const operationName = `\`${name}\``;
    this.typeNames(equatedBy(node));
    this.ipComparison(node);
    if (name in RELATIONS) return this.comparison(node, this.compared(first), this.compared(second));
    if (name in ARITHMETIC) return this.arithmetic(node, this.typesOf(first), this.typesOf(second));
    switch (name) {
      case '&&':
      case '||':
      case '!':
        for (const arg of args) this.expect(arg, CONDITION, operationName);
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

  /** Refuses what no type equals, as in `type(a) == number`. */
  private typeNames(equated: readonly CelNode[]): void {
    if (!equated.some(isTypeCall)) return;
    const wrong = equated.find((one) =>
      one.kind === 'literal' ? !TYPE_NAMES.includes(textOf(one) ?? '') : pathOf(one) !== undefined,
    );
    if (wrong !== undefined) this.refuseAt(wrong.start, TYPE_USE);
  }

  /** An IP address or a range is its canonical text. This refuses the comparisons in which that would mislead. */
  private ipComparison(node: NodeOf<'call'>): void {
    const { name, args } = node;
    const isOrdering = /^[<>]/.test(name);
    const compared = isOrdering ? args : equatedBy(node);
    const notations = new Set(compared.flatMap((one) => ipNotationOf(one) ?? []));
    const [notation] = notations;
    const range = name === 'in' ? args[1] : name === 'contains' ? args[0] : undefined;
    const isRangeTest = notations.size > 1 || (range !== undefined && ipNotationOf(range) === 'range');
    if (isRangeTest) this.refuseAt(node.at, `\`${name}\` does not test whether a range has an address. ${RANGE_USE}`);
    if (notation === undefined) return;
    if (isOrdering) this.refuseAt(node.at, `IP addresses have no order. ${RANGE_USE}`);
    for (const one of compared) {
      const text = textOf(one);
      if (text === undefined || parseIpNetwork(notation, text)?.format(notation) === text) continue;
      const advice = `Write a valid one inside \`${notation === 'range' ? 'cidr' : 'ip'}(…)\`.`;
      this.refuseAt(
        one.start,
        `This string is not the canonical text of an IP ${notation}, so it equals none. ${advice}`,
      );
    }
  }

  private arithmetic(node: NodeOf<'call'>, left: Types, right: Types): Types {
    const rule = (a: Atom, b: Atom): Atom | undefined => calculate(ARITHMETIC[node.name]!, a, b);
    if (node.joins !== true) return this.inferResultTypes(node, left, right, rule);
    // When joined with bytes, a text is taken as bytes.
    if (isBytes(node))
      return this.inferResultTypes(node, asText(left), asText(right), rule).map((type) =>
        type === 'a string' ? 'bytes' : type,
      );
    const areMaps = node.args.some((arg) => shapeOf(arg) === 'map');
    const joined = JOINED.filter((type) => !areMaps && left.includes(type) && right.includes(type));
    return this.inferResultTypes(node, left, right, rule, joined);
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

  /** Refuses a call whose keyword arguments from `first` on, such as "ms" in `timestamp(a, "ms")`, fit no overload. */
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
    this.refuseAt(arg.start, `\`${name}\` cannot read this string. ${rule.says}, as in \`${call}\`.`);
  }

  private membership(node: NodeOf<'call'>, item: CelNode, of: CelNode): void {
    if (isRoot(of, 'headers') && item.kind !== 'literal') return void this.member(of, item);
    const types = this.typesOf(item);
    if (isRoot(of, 'headers')) this.member(of, item);
    else if (of.kind === 'list') for (const other of this.itemsOf(of, of.items)) this.relation(node, types, other);
    else {
      this.expectContainer(of, '`in`');
      this.relation(node, types, isMade(of) ? ALL_TYPES : this.field);
    }
  }

  /** Refuses comparing a list or map with a type that never equals it, as in `headers != null`, which is constant. */
  private comparison(node: NodeOf<'call'>, left: Types, right: Types): Types {
    const shapes = node.args.map((arg, at) => ([left, right][at]!.length === 1 ? shapeOf(arg) : undefined));
    const at = shapes.findIndex((shape) => shape === 'list' || shape === 'map');
    const [other, otherShape = shapes[at]] = [at === 0 ? right : left, shapes[1 - at]];
    if (at < 0 || (other.includes('a list or an object') && otherShape === shapes[at]))
      return this.relation(node, left, right);
    const otherName = other.includes('a list or an object') ? `a ${otherShape}` : nameOf(other);
    const hint = 'To ask whether it has entries, write `size(…) > 0`.';
    return this.refuseAt(node.at, `\`${node.name}\` does not take a ${shapes[at]} and ${otherName}. ${hint}`);
  }

  /** Values of different types are simply unequal. But a time against a text or a plain field is always a mistake. */
  private relation(node: NodeOf<'call'>, left: Types, right: Types): Types {
    if (/^[<>]/.test(node.name) || isTemporal(left) || isTemporal(right))
      this.inferResultTypes(node, asText(left), asText(right), orderAtoms);
    return CONDITION;
  }

  /** Returns the types that an operator's rule gives for samples of these types, and `more`. Refuses if there are none. */
  private inferResultTypes(
    node: NodeOf<'call'>,
    left: Types,
    right: Types,
    rule: (a: Atom, b: Atom) => Atom | undefined,
    more: Types = [],
  ): Types {
    const results = samplesOf(left).flatMap((a) => samplesOf(right).flatMap((b) => rule(a, b) ?? []));
    if (results.length + more.length > 0) return [...new Set([...results.map(typeOf), ...more])];
    const hint = isTemporal(left) === isTemporal(right) ? '' : ' Convert with `timestamp(…)` or `duration(…)`.';
    return this.refuseAt(node.at, doesNotTake(node.name, [left, right]) + hint);
  }

  private refuseRoot(name: string, index: number): never {
    return this.refuseAt(index, `${ROOT_USES[name]} Write \`payload.${name}\` for a field of the payload.`);
  }
}

function ipNotationOf(node: CelNode): IpNotation | undefined {
  return node.kind === 'call' ? IP_NOTATIONS.get(node.name) : undefined;
}

function doesNotTake(name: string, operands: readonly Types[]): string {
  return `\`${name}\` does not take ${operands.map(nameOf).join(' and ')}.`;
}

/** Returns a single list unchanged, because `nameOf` recognizes a field's types by the list's identity. */
function unionOf(lists: readonly Types[]): Types {
  return lists.length === 1 ? lists[0]! : [...new Set(lists.flat())];
}

/** Bytes are compared with a text's bytes, so they count as a text there. */
function asText(types: Types): Types {
  return types.includes('bytes') ? [...new Set(types.map((type) => (type === 'bytes' ? 'a string' : type)))] : types;
}

function samplesOf(types: Types): Atom[] {
  return types.flatMap((type) => SAMPLES[type]);
}

function typeOf(value: Atom | null): ValueType {
  if (value === null) return 'null';
  if (isNanos(value)) return `a ${value.kind}`;
  if (value instanceof Uint8Array) return 'bytes';
  if (typeof value === 'boolean') return 'a condition';
  return typeof value === 'bigint' ? 'an integer' : typeof value === 'number' ? 'a double' : 'a string';
}

function isTemporal(types: Types): boolean {
  return types.every((type) => type === 'a time' || type === 'a duration');
}

function nameOf(types: Types): string {
  return types === FIELD_TYPES || types === TYPED_FIELD_TYPES || types === ALL_TYPES
    ? 'a field'
    : types === HEADER_TYPES
      ? 'a header'
      : types.join(' or ');
}
