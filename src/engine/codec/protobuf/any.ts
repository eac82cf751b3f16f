/**
 * Unpacks each `google.protobuf.Any` of a payload whose type the schema knows
 * (docs/contract/typed-values.md "Protobuf's Any").
 *
 * Such an `Any` becomes a wrapper: its first member is the message that it holds, and its own fields follow. An `Any`
 * of an unknown type stays as it is, and its path is recorded.
 *
 * Invariants: the content of an `Any` never makes the payload unreadable, nor the `Any` null. Nested `Any`s share one
 * depth limit and one small memory budget.
 */
import { ANY_BYTES, TYPE_MEMBER } from '../../../core/record/any.js';
import { Meaning } from '../../../core/record/meaning.js';
import { TOO_DEEP } from '../../../core/record/verdict.js';
import { withinSmallHeap } from '../heap-budget.js';
import type { PackedParts, ValueRead } from '../schema-source.js';
import { type Decoded, type PayloadDecoder, plainOf, Typed, unwrapped, type Value } from '../value.js';
import type { DecoderLimits } from '../walker.js';
import { hasAny, findAnyAccessAt, findAnyAccessIn } from './any-places.js';
import { protobufDecoder } from './decode.js';
import type { ProtobufMessage, ProtobufSchema } from './message.js';
import { compileProtoText } from './proto-text.js';
import { withMaps } from './written-maps.js';

const WITH_BYTES = new Meaning('wrapper', { names: ['type_url', 'value'] });
const WITHOUT_BYTES = new Meaning('wrapper', { names: ['type_url'] });

/** Like `protobufDecoder`, but unpacks each `Any` if `limits.isTyped` is set. */
export function unpackingDecoder(schema: ProtobufSchema): PayloadDecoder {
  const decode = protobufDecoder(schema);
  return (payload, limits) => {
    if (limits.isTyped !== true || !hasAny(schema.root, payload, 0, payload.length, limits.maxDepth))
      return decode(payload, limits);
    const unpacked = decodeUnpacked(schema, payload, limits);
    const decoded = unpacked ?? decode(payload, limits);
    return decoded.ok && unpacked === undefined ? { ...decoded, packed: allPacked(schema, limits) } : decoded;
  };
}

/** Decodes a payload and unpacks each `Any`. Returns undefined if the payload has too many values for that. */
export function decodeUnpacked(
  schema: ProtobufSchema,
  payload: Uint8Array,
  limits: DecoderLimits,
): Decoded | undefined {
  return withinSmallHeap(payload.length, () => {
    const decoded = protobufDecoder(schema)(payload, limits);
    if (!decoded.ok) return decoded;
    const { value, left } = new Unpacker(limits).message(decoded.value, withMaps(schema, limits.entryLists).root, 0);
    return { ...decoded, value, packed: left === undefined ? undefined : (read) => findIn(left, read, 0, limits) };
  });
}

/** The packed parts of a payload that has too many values to unpack. */
export function allPacked({ root }: ProtobufSchema, { entryLists }: DecoderLimits): PackedParts {
  const detail = 'the payload has too many values to unpack its google.protobuf.Any';
  return (read) => {
    const access = findAnyAccessIn(root, read, entryLists);
    return access && { detail, isInside: access === 'inside' };
  };
}

/** A tree of the paths in a value where an `Any` stayed packed. Each leaf is a text that says why. */
type StillPacked = string | Map<string | number, StillPacked>;

interface Unpacked {
  readonly value: Value;
  readonly left?: StillPacked | undefined;
}

class Unpacker {
  private readonly limits: DecoderLimits;

  constructor(limits: DecoderLimits) {
    this.limits = limits;
  }

  /** Changes the decoded message, which is `depth` levels below the root. */
  message(value: Value, type: ProtobufMessage, depth: number): Unpacked {
    if (type.anyTypes !== undefined) return this.any(value as Map<string, Value>, type.anyTypes, depth);
    const members = plainOf(value) as Map<string, Value>;
    const left = new Map<string, StillPacked>();
    for (const { name, shape, message } of type.fields) {
      const member = members.get(name);
      if (member === undefined || message?.mayHaveAny !== true) continue;
      const inner =
        shape === 'singular'
          ? this.message(member, message, depth + 1)
          : shape === 'map'
            ? this.entries(member, message.byNumber.get(2)!.message!, depth + 2)
            : this.entries(member, message, depth + 1);
      members.set(name, inner.value);
      if (inner.left !== undefined) left.set(name, inner.left);
    }
    return { value, left: left.size > 0 ? left : undefined };
  }

  private entries(value: Value, type: ProtobufMessage, depth: number): Unpacked {
    const entries = value as Value[] | Map<string, Value>;
    const left = new Map<string | number, StillPacked>();
    for (const [step, entry] of entries.entries()) {
      const inner = this.message(entry, type, depth);
      if (Array.isArray(entries)) entries[step as number] = inner.value;
      else entries.set(step as string, inner.value);
      if (inner.left !== undefined) left.set(step, inner.left);
    }
    return { value, left: left.size > 0 ? left : undefined };
  }

  private any(own: Map<string, Value>, types: ReadonlyMap<string, ProtobufSchema>, depth: number): Unpacked {
    const { limits } = this;
    const url = own.get('type_url') as string;
    const bytes = plainOf(own.get('value')) as bigint[];
    if (url === '' && bytes.length === 0) return { value: own };
    const name = url.slice(url.lastIndexOf('/') + 1);
    const schema = types.get(name) ?? wellKnownType(name);
    // A detail may end up in a log, so it shows nothing but a name.
    const what = `a google.protobuf.Any holds ${/^[\w.]{1,200}$/.test(name) ? name : 'a type without a valid name'}`;
    if (schema === undefined) return { value: own, left: `${what}, which is in none of the schema's files at hand` };
    const maxDepth = limits.maxDepth - depth - 1;
    const decoded = protobufDecoder(schema)(new Uint8Array(bytes.map(Number)), { ...limits, maxDepth });
    if (!decoded.ok)
      return {
        value: own,
        left: `${what}, which is ${decoded.reason === TOO_DEEP ? 'nested too deeply' : 'malformed'}`,
      };
    const { value: held, left } = this.message(decoded.value, withMaps(schema, limits.entryLists).root, depth + 1);
    // Protobuf's JSON writes a null in this form too.
    const isNull = unwrapped(held) === null;
    const value = isNull ? new Map([['value', null]]) : held;
    const isMessage =
      schema.root.anyTypes === undefined && !(value instanceof Typed && value.meaning.kind !== 'message');
    const hasValue = isNull || (isMessage && schema.root.fields.some((field) => field.name === 'value'));
    const hidesBytes = hasValue && !limits.entryLists?.includes(ANY_BYTES);
    if (hidesBytes) own.delete('value');
    const members = new Map([['', isMessage ? withType(value, url) : value], ...own]);
    return { value: new Typed(members, hidesBytes ? WITHOUT_BYTES : WITH_BYTES), left };
  }
}

function withType(message: Value, url: string): Value {
  const members = new Map([[TYPE_MEMBER, url], ...(plainOf(message) as Map<string, Value>)]);
  return message instanceof Typed ? new Typed(members, message.meaning) : members;
}

function findIn(left: StillPacked, read: ValueRead, at: number, limits: DecoderLimits): ReturnType<PackedParts> {
  const step = read.path[at];
  if (typeof left === 'string') {
    const access = findAnyAccessAt(read, at, limits.entryLists);
    return access && { detail: left, isInside: access === 'inside' };
  }
  const isObject = typeof left.keys().next().value === 'string';
  if (step === undefined && (!read.isDeep || (isObject && read.member !== undefined))) return undefined;
  for (const inner of step === undefined || step === null ? left.values() : [left.get(step)]) {
    const found = inner === undefined ? undefined : findIn(inner, read, at + 1, limits);
    if (found !== undefined) return found;
  }
  return undefined;
}

const WELL_KNOWN_FILES = ['any', 'duration', 'empty', 'field_mask', 'struct', 'timestamp', 'wrappers'];

let wellKnownTypes: ProtobufMessage['anyTypes'];

/** Looks up one of Protobuf's well-known types, which an `Any` may hold even if the schema doesn't import it. */
function wellKnownType(name: string): ProtobufSchema | undefined {
  if (!name.startsWith('google.protobuf.')) return undefined;
  const imports = WELL_KNOWN_FILES.map((file) => `import "google/protobuf/${file}.proto";`);
  wellKnownTypes ??= compileProtoText(`syntax = "proto3"; ${imports.join(' ')}`, 'google.protobuf.Any').root.anyTypes!;
  return wellKnownTypes.get(name);
}
