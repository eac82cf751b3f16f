/**
 * Checks the fields of an expression against its schemas, as for `laser`. A field that no schema has is refused, with a
 * suggestion. It is only a warning if some schema has it, if the expression asks whether it is there, or if records may
 * have other schemas than these. A filter that lists no schema is checked against the topic's latest.
 */
import type { PathShape, ShapeType } from '../../../codec/schema-shape.js';
import { takesSchemas } from '../../../../core/codecs.js';
import type { Meaning } from '../../../../core/record/meaning.js';
import type { Path } from '../../../../core/record/path.js';
import { uuidBytes } from '../../../../core/record/uuid.js';
import type { RefuseAt } from '../../../../core/text-place.js';
import { textTestOf } from '../../functions/table.js';
import type { LoweredFilter } from '../../ir.js';
import { shown } from '../filter-reader.js';
import type { KnownSchemas } from '../known-schemas.js';
import { missingDetail } from '../laser/check-schemas.js';
import { nearKey } from '../nearest-word.js';
import type { NamedSchema } from '../schema-ids.js';
import { canonicalText, fieldText } from './canonical.js';
import { entryMistakes } from './entry-lists.js';
import { withOtherName } from './hints/other-names.js';
import { roundingHint } from './long-literal.js';
import { type CelNode, childrenOf, isRoot, type NodeOf, RELATIONS, textOf, unfiltered } from './tree.js';
import { type CelWarning, soughtFields } from './warn.js';

/** The types of a schema with which a literal can be compared, by the literal's `typeof`. */
const COMPARABLE: Readonly<Record<string, readonly ShapeType[]>> = {
  string: ['string'],
  boolean: ['bool'],
  bigint: ['integer', 'double'],
  number: ['integer', 'double'],
};

/** The extra type that each logical type can be compared with. For example, an enum also compares with a string. */
const LOGICAL_TYPES: Partial<Record<Meaning['kind'], ShapeType>> = {
  decimal: 'double',
  Decimal: 'double',
  enum: 'string',
  uuid: 'string',
};

/** For each function, the logical types that can be compared with its result. */
const TEMPORAL: Readonly<Record<string, readonly Meaning['kind'][]>> = {
  timestamp: ['time', 'timeText', 'Timestamp'],
  duration: ['span', 'clock', 'Duration'],
};

/** An id or a hash of 8 to 64 bytes in hexadecimal, such as a trace id. */
const HEX_ID = /^(?:0x)?((?:[\da-f]{2}){8,64})$/i;

/** The path of the first element of each enclosing loop, if it has one. */
export type Elements = readonly (Path | undefined)[];

/** Returns the schemas that the filter is checked against, or undefined if it can't be checked. */
export function schemasOf(filter: LoweredFilter, known: KnownSchemas): readonly NamedSchema[] | undefined {
  if (!takesSchemas(filter.codec)) return undefined;
  const ids = filter.readerSchema === undefined ? filter.schemaRefs : [filter.readerSchema];
  const named: NamedSchema[] = ids.length === 0 && known.latest !== undefined ? [known.latest] : [];
  for (const id of ids) {
    const schema = known.find(id);
    // An unknown schema might have any field.
    if (schema === undefined) return undefined;
    named.push({ id, schema });
  }
  return named.filter(({ schema }) => filter.codec === 'auto' || schema.family === filter.codec);
}

export function checkSchemas(
  text: string,
  tree: CelNode,
  filter: LoweredFilter,
  known: KnownSchemas,
  refuseAt: RefuseAt,
): readonly CelWarning[] {
  const schemas = schemasOf(filter, known);
  if (schemas === undefined) return [];
  // Under `auto`, or without a list, records of other shapes may come too.
  const areAll = (filter.readerSchema !== undefined || filter.schemaRefs.length > 0) && filter.codec !== 'auto';
  const check = new SchemaCheck(text, schemas, new Set(soughtFields(tree)), areAll ? refuseAt : null);
  check.visit(tree, []);
  for (const { id } of schemas.filter(({ schema }) => schema.isEncrypted === true)) {
    const hint = `Schema ${id} has an ENCRYPT rule. Its tagged fields hold ciphertext, and a test of one is a fault. Test only other fields.`;
    check.findings.push({ at: 0, reason: 'encrypted_fields', hint });
  }
  return [...check.findings, ...entryMistakes(tree, filter.entryLists ?? [], schemas)];
}

class SchemaCheck {
  readonly findings: CelWarning[] = [];
  private readonly text: string;
  private readonly schemas: readonly NamedSchema[];
  private readonly sought: ReadonlySet<string>;
  /** Null if a field that no schema has is only worth a warning. */
  private readonly refuseAt: RefuseAt | null;

  constructor(text: string, schemas: readonly NamedSchema[], sought: ReadonlySet<string>, refuseAt: RefuseAt | null) {
    this.text = text;
    this.schemas = schemas;
    this.sought = sought;
    this.refuseAt = refuseAt;
  }

  visit(node: CelNode, elements: Elements): void {
    if (node.kind === 'loop') {
      this.visit(node.of, elements);
      const path = pathIn(unfiltered(node.of), elements);
      // A loop over an object tests its keys, which have no path.
      this.visit(node.where, [
        ...elements,
        path === undefined || this.mayBe(path, ['object']) ? undefined : [...path, 0],
      ]);
      return;
    }
    for (const child of childrenOf(node)) this.visit(child, elements);
    if (node.kind === 'member') this.lastStep(node, elements);
    if (node.kind !== 'call') return;
    const [first, second] = node.args as [CelNode, CelNode];
    if (node.name === 'in' && second.kind === 'list')
      for (const item of second.items) {
        if (!this.digits(first, item, elements)) this.symbol(first, item, elements);
        this.rounding(first, '==', item, elements);
      }
    if (textTestOf(node.name) !== undefined || node.name === 'matches') this.digits(first, second, elements, node.name);
    if (!(node.name in RELATIONS)) return;
    for (const [field, other] of [
      [first, second],
      [second, first],
    ] as const) {
      this.comparison(field, other, elements);
      this.time(field, other, elements, node.name === '==' || node.name === '!=');
      this.rounding(field, node.name, other, elements);
      if (!this.digits(field, other, elements) && (node.name === '==' || node.name === '!='))
        this.symbol(field, other, elements);
    }
  }

  private lastStep(node: NodeOf<'member'>, elements: Elements): void {
    const path = pathIn(node, elements);
    if (path === undefined) return;
    const missing = this.schemas.flatMap(({ id, schema }) => {
      const shape = schema.describe(path, true);
      return shape.kind === 'closed-missing' ? [{ id, shape }] : [];
    });
    const here = missing.find(({ shape }) => shape.step === path.length - 1);
    if (here === undefined) return;
    const detail = missingDetail(path, here, path.length === 1 ? (key) => fieldText([key]) : undefined);
    const hint = withOtherName(detail, path);
    const at = node.key.start;
    const isInSomeMessage = this.schemas.some(({ schema }) => schema.hasInSomeMessage?.(path, true));
    const isMissingInAll = missing.length === this.schemas.length;
    // A registry's schema is a whole file, and doesn't say which of its messages the records have.
    if (isMissingInAll && isInSomeMessage && this.refuseAt === null) return;
    if (isMissingInAll && !isInSomeMessage && !this.sought.has(canonicalText(node))) this.refuseAt?.(at, hint);
    this.findings.push({ at, reason: 'path_not_in_schema', hint });
  }

  private comparison(field: CelNode, literal: CelNode, elements: Elements): void {
    const path = pathIn(field, elements);
    const types = literal.kind === 'literal' ? COMPARABLE[typeof literal.value] : undefined;
    if (path === undefined || types === undefined || this.mayBe(path, types)) return;
    const actual = new Set(this.shapesAt(path).flatMap((shape) => (shape.kind === 'value' ? [...shape.types] : [])));
    if (actual.size === 0) return;
    const name = shown(canonicalText(field));
    const text = textOf(literal);
    const hint =
      text !== undefined && this.meaningsAt(path).some(({ kind }) => kind === 'bytes')
        ? bytesHint(name, text)
        : `\`${name}\` has the type ${[...actual].join(' or ')}, and this value has another.`;
    this.findings.push({ at: literal.start, reason: 'type_never_compares', hint });
  }

  /** Warns about a number that is rounded before it is compared with what may be a decimal. */
  private rounding(subject: CelNode, operator: string, literal: CelNode, elements: Elements): void {
    const mayBeDecimal = operandsOf(subject, ['+', '-', '*', 'negate']).some((operand) => {
      const path = pathIn(operand, elements);
      if (path === undefined) return false;
      return (
        this.schemas.length === 0 ||
        this.shapesAt(path).some(({ kind }) => kind === 'open') ||
        this.meaningsAt(path).some(({ kind }) => kind === 'decimal' || kind === 'Decimal')
      );
    });
    const hint = mayBeDecimal ? roundingHint(this.text, subject, operator, literal) : undefined;
    if (hint !== undefined) this.findings.push({ at: literal.start, reason: 'type_never_compares', hint });
  }

  /** Warns about `string(status) == "2"` for an enum, where `string` gives the name. True if the test is like that. */
  private digits(subject: CelNode, literal: CelNode, elements: Elements, textTest?: string): boolean {
    const text = textOf(literal) ?? '';
    if (!/\d/.test(text)) return false;
    for (const part of operandsOf(subject, ['+'])) {
      if (part.kind !== 'call' || part.name !== 'string') continue;
      const path = pathIn(part.args[0]!, elements);
      const symbols = path === undefined ? [] : this.meaningsAt(path).flatMap(({ symbols: all }) => [...(all ?? [])]);
      const isName = symbols.some(
        ([, { names }]) => text.includes(names[0]!) || (names[0]!.includes(text) && /\D/.test(text)),
      );
      const isWhole = part === subject && textTest === undefined;
      if (symbols.length === 0 || isName || (isWhole && !/^-?\d+$/.test(text))) continue;
      // `string` gives the digits of a number that has no name.
      if (isWhole && !symbols.some(([number]) => String(number) === text)) return true;
      const field = shown(canonicalText(part.args[0]!));
      const hint = `\`string(${field})\` gives the enum's name. For its number, write \`string(int(${field}))\`.`;
      this.findings.push({ at: part.start, reason: 'type_never_compares', hint });
      return true;
    }
    return false;
  }

  /** Warns about a text that names no value of the enum that it is compared with. */
  private symbol(subject: CelNode, literal: CelNode, elements: Elements): void {
    const isPrinted = subject.kind === 'call' && subject.name === 'string';
    const field = isPrinted ? subject.args[0]! : subject;
    const path = pathIn(field, elements);
    const text = textOf(literal);
    if (path === undefined || text === undefined) return;
    const shapes = this.shapesAt(path);
    const mayBeAnyText = (shape: PathShape): boolean =>
      shape.kind === 'value' ? shape.types.has('string') && shape.symbols === undefined : shape.kind === 'open';
    if (shapes.some(mayBeAnyText)) return;
    if (this.meaningsAt(path).some(({ kind }) => kind === 'uuid')) return this.uuid(subject, literal, text);
    const symbols = this.meaningsAt(path).flatMap((meaning) => [...(meaning.symbols?.values() ?? [])]);
    // `string` gives only the first name of a number.
    const ofProtobuf = symbols.flatMap((symbol) => (isPrinted ? symbol.names.slice(0, 1) : symbol.names));
    // An Avro enum may share a union with a number, which `string` prints too.
    const ofAvro = shapes.flatMap((shape) => (shape.kind === 'value' && !isPrinted ? (shape.symbols ?? []) : []));
    const names = [...new Set([...ofProtobuf, ...ofAvro])];
    if (names.length === 0 || names.includes(text)) return;
    const hint = `\`${shown(canonicalText(subject))}\` is never \`${shown(text)}\`; ${nearKey(text, names)}`;
    this.findings.push({ at: literal.start, reason: 'type_never_compares', hint });
  }

  /** Warns about a text that no UUID of 16 bytes is printed as. */
  private uuid(subject: CelNode, literal: CelNode, text: string): void {
    const isUuid = uuidBytes(text) !== undefined;
    if (isUuid && text === text.toLowerCase()) return;
    const advice = isUuid ? `Write "${text.toLowerCase()}".` : 'Write all 32 digits, in groups of 8-4-4-4-12.';
    const hint = `\`${shown(canonicalText(subject))}\` is a UUID in lower case. ${advice}`;
    this.findings.push({ at: literal.start, reason: 'type_never_compares', hint });
  }

  /**
   * Warns about a time or duration that is compared with a field that isn't one. Without schemas it warns only about
   * equality, because a failed `<` is counted as a mismatch anyway.
   */
  private time(field: CelNode, other: CelNode, elements: Elements, isEquality: boolean): void {
    const path = pathIn(field, elements);
    const name = temporalOf(other);
    if (path === undefined || name === undefined) return;
    const shapes = this.shapesAt(path);
    const mayFit =
      shapes.length === 0
        ? !isEquality
        : shapes.some(({ kind }) => kind === 'open') ||
          shapes.every(({ kind }) => kind === 'closed-missing') ||
          this.meaningsAt(path).some(({ kind }) => TEMPORAL[name]!.includes(kind));
    if (mayFit) return;
    const text = shown(canonicalText(field));
    const forNumber = name === 'timestamp' ? `, and for milliseconds \`timestamp(${text}, "ms")\`` : '';
    const hint = `\`${text}\` is a ${name} only if its schema says so. For a string, write \`${name}(${text})\`${forNumber}.`;
    this.findings.push({ at: field.start, reason: 'type_never_compares', hint });
  }

  private mayBe(path: Path, types: readonly ShapeType[]): boolean {
    if (this.meaningsAt(path).some(({ kind }) => types.some((type) => type === LOGICAL_TYPES[kind]))) return true;
    return this.shapesAt(path).some((shape) =>
      shape.kind === 'value' ? types.some((type) => shape.types.has(type)) : shape.kind === 'open',
    );
  }

  private meaningsAt(path: Path): readonly Meaning[] {
    return this.shapesAt(path).flatMap((shape) => (shape.kind === 'value' ? (shape.meanings ?? []) : []));
  }

  private shapesAt(path: Path): readonly PathShape[] {
    return this.schemas.map(({ schema }) => schema.describe(path, true));
  }
}

/** Says how to compare a field of bytes with a text. */
function bytesHint(field: string, text: string): string {
  const uuid = uuidBytes(text);
  const digits = uuid === undefined ? HEX_ID.exec(text)?.[1]!.toLowerCase() : Buffer.from(uuid).toString('hex');
  const forText = `For their text, write \`string(${field})\`.`;
  const forId = digits && `For an id in ${digits.length / 2} bytes, write \`hex(${field}) == "${digits}"\`. `;
  return `\`${field}\` holds bytes. ${forId ?? ''}${forText}`;
}

/** Returns `timestamp` or `duration` if the node is a call of that function, or the record's time. */
function temporalOf(node: CelNode): string | undefined {
  if (node.kind === 'member' && isRoot(node.of, 'record') && textOf(node.key) === 'time') return 'timestamp';
  return node.kind === 'call' && node.name in TEMPORAL ? node.name : undefined;
}

/** Flattens nested calls of these operators: `a + b + c` gives `a`, `b` and `c`. Any other node gives itself. */
function operandsOf(node: CelNode, operators: readonly string[]): readonly CelNode[] {
  const isCombined = node.kind === 'call' && operators.includes(node.name);
  return isCombined ? node.args.flatMap((arg) => operandsOf(arg, operators)) : [node];
}

export function pathIn(node: CelNode, elements: Elements): Path | undefined {
  if (node.kind === 'variable') return elements[node.level];
  if (node.kind !== 'member') return isRoot(node, 'payload') ? [] : undefined;
  const { key } = node;
  const step = key.kind === 'literal' && typeof key.value === 'bigint' ? Number(key.value) : textOf(key);
  const above = pathIn(node.of, elements);
  return above === undefined || step === undefined ? undefined : [...above, step];
}
