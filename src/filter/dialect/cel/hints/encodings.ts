/**
 * Notices that a text is missed because records store it in another encoding, and writes the test that finds it.
 *
 * For example, the key `"o-1"` has its quotes, so `record.key == "o-1"` needs `decoded(record.key)`.
 */
import { isUtf8 } from 'node:buffer';
import { plainOf, unwrapped } from '../../../../codec/value.js';
import { Fault } from '../../../../core/record/verdict.js';
import type { Fix, Specimen, Suspect } from '../../../advice/hints.js';
import type { SearchInput } from '../../../term.js';
import { SoughtText } from '../../../text/sought-text.js';
import type { TermValue } from '../../../typed-values.js';
import { fieldText, literalText } from '../canonical.js';
import { type CelNode, isRecordKey, textOf } from '../tree.js';
import { edited, type Site, whole } from './fixes.js';
import { FIX_LENGTH_MAX } from './habits.js';

type Sighting = ReturnType<Suspect['symptomIn']>;

/** Returns the value of an expression such as `record.key`. Throws a `Fault` if it can't tell. */
type Read = (text: string) => TermValue | undefined;

/** A value, and how an expression names it. */
type Part = readonly [field: string, value: TermValue];

/** Shorter texts than `{"id":1}` in base64 are mostly words. */
const BASE64 = /^[A-Za-z\d+/]{6,}={0,2}$/;
/** Fewer digits are in many bytes by chance. */
const HEX = /^(?:[\da-f]{2}){4,}$/i;
const INTEGER = /^-?\d+$/;
/** A sink writes at most a key, a value, an offset, a time and headers. */
const CELLS_MAX = 8;
/** Each level is a call, and a deeper field makes too long a fix. */
const DEPTH_MAX = 16;

/** Says how a key that is UTF-8 differs from the plain texts that it is compared with, if it does. */
export function keyEncodingOf(key: string, { node, parent }: Site, literals: readonly CelNode[]): string | undefined {
  const encodingOf = (text: string): string | undefined =>
    text.startsWith('\0')
      ? 'binary'
      : /^".*"$/s.test(text)
        ? 'in JSON quotes'
        : /^\{.*\}$/s.test(text)
          ? 'JSON'
          : undefined;
  // `contains` finds a text in any of them.
  const isFromStart = parent?.kind === 'call' && /^(?:==|in|startsWith)$/.test(parent.name);
  const arePlain = literals.length > 0 && literals.every((one) => /^[^"{\0]/.test(textOf(one) ?? ''));
  return isRecordKey(node) && isFromStart && arePlain ? encodingOf(key) : undefined;
}

/** Fixes a test of `record.key` against texts. */
export function* keyFixes(record: Specimen, site: Site, key: TermValue, literals: readonly CelNode[]): Generator<Fix> {
  if (!isRecordKey(site.node)) return;
  const write = (field: string): Fix[] => whole(edited(site, [site.node, field]));
  const bytes = bytesOf(key);
  const areIntegers = literals.every((one) => INTEGER.test(textOf(one) ?? ''));
  const decoded = unlessFault(() => site.valuesOf(record, 'decoded(record.key)')[0]);
  if (decoded === undefined) {
    if (integerIn(bytes) !== undefined && areIntegers) yield* write('string(bigEndian(record.key))');
    // Without its schema, this fix can't be tried.
    else if (hasFrame(bytes)) yield* write('decoded(record.key)').map((fix) => ({ ...fix, condition: undefined }));
    return;
  }
  const isObject = plainOf(unwrapped(decoded)) instanceof Map;
  if (isObject && !record.mayQuote) return;
  const parts = [...partsIn(record, [isObject ? 'record.key' : 'decoded(record.key)', decoded])];
  const rankOf = ([field, value]: Part): number =>
    field.startsWith('record.key.schema.') ? 2 : Number(INTEGER.test(bytesOf(value).toString()) !== areIntegers);
  for (const [field, value] of parts.toSorted((a, b) => rankOf(a) - rankOf(b)))
    yield* write(typeof value === 'string' ? field : `string(${field})`);
}

/** Looks at a record in which `search` has found nothing. `holds` tells whether a fix selects it. */
export function ofSearch(record: Specimen, input: SearchInput, read: Read, holds: (test: string) => boolean): Sighting {
  let guess: Sighting;
  const [payload, key, headers] = ['payload', 'record.key', 'headers'].map((root) => unlessFault(() => read(root)));
  const line = payload === undefined || record.isText ? record.payload : null;
  const roots = Object.entries({ payload: line ? undefined : payload, 'record.key': key, headers });
  const parts = roots.flatMap(([root, value]) => (value === undefined ? [] : [...partsIn(record, [root, value])]));
  const inJson = parts
    .filter(([, value]) => typeof value === 'string' && value.startsWith('{'))
    .slice(0, CELLS_MAX)
    .flatMap(([field]) => [...partsIn(record, [`json(${field})`, unlessFault(() => read(`json(${field})`)) ?? null])]);
  if (line && hiddenIn(['payload', line], input)?.isFound === true) return ofBinaryPayload(read);
  const cells = line ? cellsIn(line) : [];
  for (const part of [...cells, ...parts, ...inJson]) {
    const { what, test, isFound } = hiddenIn(part, input) ?? {};
    if (test === undefined || test.length > FIX_LENGTH_MAX) continue;
    const codec = cells.includes(part) && !record.isText ? ' with --codec text' : '';
    const others = input.texts.length > 1 ? ', and likewise for the other texts,' : '';
    const advice = `${what}, so search for \`${test}\`${others}${codec}`.replace(/,$/, '');
    const isWhole = isFound && codec === '' && others === '' && holds(test);
    const fixes = [{ text: test, advice, condition: isWhole ? test : undefined }];
    if (isFound) return { symptom: { stage: 1, start: 'a record has this text in another encoding' }, fixes };
    guess ??= { symptom: { stage: 0, start: 'the text may be in another encoding', isGuess: true }, fixes };
  }
  return guess ?? { symptom: { stage: -1 } };
}

/** No expression reads the bytes of a payload, so only the record's place finds it. */
function ofBinaryPayload(read: Read): Sighting {
  const places = ['record.partition', 'record.offset'].map((field) => [field, read(field)] as const);
  const test = places
    .flatMap(([field, value]) => (value === undefined ? [] : `${field} == ${bytesOf(value).toString()}`))
    .join(' && ');
  const advice = `no filter reads such a payload, so search for \`${test}\``;
  return {
    symptom: { stage: 1, start: 'a payload is this value in binary' },
    fixes: [{ text: test, advice, condition: undefined }],
  };
}

/** Returns a test if the value has one of the texts in an encoding, or if others like it may. */
function hiddenIn(
  [field, value]: Part,
  input: SearchInput,
): { what: string; test: string; isFound: boolean } | undefined {
  if (typeof value !== 'string' && !(value instanceof Uint8Array)) return undefined;
  const { texts, ignoresCase } = input;
  if (typeof value === 'string' && BASE64.test(value)) {
    const bytes = Buffer.from(value, 'base64');
    const isFound = SoughtText.of(input).isIn(bytes);
    const [inner, isText] = [bytes.toString(), isUtf8(bytes) && !hasFrame(bytes)];
    // Ids and hex digits are valid base64 too, but don't decode to these.
    if (!(isText ? isFound || /^(?:\{"|\[\{).*[}\]]$/s.test(inner) : hasFrame(bytes))) return undefined;
    const folded = (text: string): string =>
      ignoresCase ? text.replaceAll(/[A-Z]+/g, (one) => one.toLowerCase()) : text;
    const foldedInner = folded(inner);
    const text = (isFound ? texts.find((one) => foldedInner.includes(folded(one))) : undefined) ?? texts[0]!;
    const test = isText
      ? `string(base64.decode(${field}))${ignoresCase ? '.lowerAscii()' : ''}.contains(${literalText(folded(text))})`
      : `hex(base64.decode(${field})).contains("${Buffer.from(text).toString('hex')}")`;
    return { what: `\`${field}\` is base64`, test, isFound };
  }
  if (typeof value === 'string' && !value.startsWith('\0')) return undefined;
  const bytes = bytesOf(value);
  const integer = integerIn(bytes);
  const isFound = integer !== undefined && texts.includes(integer);
  // Many topics have a counter in a header, so only a key is worth a guess.
  const mayBeId = integer !== undefined && field === 'record.key' && bytes[0] === 0 && /^\d{1,18}$/.test(texts[0]!);
  if (isFound || mayBeId)
    return {
      what: `\`${field}\` is a binary integer`,
      test: `bigEndian(${field}) == ${isFound ? integer : texts[0]}`,
      isFound,
    };
  // A UUID is often stored as its 16 bytes.
  const digits = texts[0]!.replaceAll('-', '').toLowerCase();
  if (!HEX.test(digits) || !bytes.includes(Buffer.from(digits, 'hex'))) return undefined;
  return { what: `\`${field}\` is binary`, test: `hex(${field}).contains("${digits}")`, isFound: true };
}

/** The values in a value, other than lists and objects. */
function* partsIn(record: Specimen, [field, typed]: Part, depth = 0): Generator<Part> {
  const value = plainOf(unwrapped(typed));
  if (!(value instanceof Map)) {
    if (value !== null && value !== undefined && !Array.isArray(value)) yield [field, value];
  } else if (depth < DEPTH_MAX && field.length < FIX_LENGTH_MAX && (record.keysLeft -= value.size) >= 0) {
    for (const [name, child] of value) yield* partsIn(record, [fieldText([name], field), child], depth + 1);
  }
}

/** A line, or its cells if it is CSV. */
function cellsIn(line: Uint8Array): Part[] {
  const cells = isUtf8(line) ? Buffer.from(line).toString().split(',', CELLS_MAX) : [];
  return cells.map((cell, at) => [cells.length === 1 ? 'payload' : `payload.split(",")[${at}]`, cell]);
}

function bytesOf(value: TermValue): Buffer {
  return Buffer.from(value instanceof Uint8Array ? value : typeof value === 'object' ? '' : String(value));
}

/** What Kafka's `IntegerSerializer` or `LongSerializer` has written. */
function integerIn(bytes: Buffer): string | undefined {
  return bytes.length === 8
    ? String(bytes.readBigInt64BE())
    : bytes.length === 4
      ? String(bytes.readInt32BE())
      : undefined;
}

/** A zero byte and a schema's id, which is small but not 0. */
function hasFrame(bytes: Buffer): boolean {
  return bytes.length > 5 && bytes.readUInt16BE() === 0 && bytes.readUInt32BE(1) > 0;
}

function unlessFault<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (thrown) {
    if (thrown instanceof Fault) return undefined;
    throw thrown;
  }
}
