/**
 * Notices that a text is missed because records store it in another encoding, and writes the test that finds it.
 *
 * For example, the key `"o-1"` has its quotes, so `record.key == "o-1"` needs `decoded(record.key)`.
 */
import { isUtf8 } from 'node:buffer';
import { plainOf, unwrapped } from '../../../../codec/value.js';
import { keyEncodingOf } from '../../../../../core/record/key-encoding.js';
import { Fault } from '../../../../../core/record/verdict.js';
import { unlessThrown } from '../../../../../core/unless-thrown.js';
import type { Fix, SampledRecord, Suspect, Symptom } from '../../../advice/hints.js';
import type { SearchInput } from '../../../term.js';
import { SoughtText } from '../../../text/sought-text.js';
import type { TermValue } from '../../../typed-values.js';
import { fieldText, literalText } from '../canonical.js';
import { type CelNode, isRecordKey, textOf } from '../tree.js';
import { edited, type Site, wholeConditionFix } from './fixes.js';
import { FIX_LENGTH_MAX } from './habits.js';

type Finding = ReturnType<Suspect['symptomIn']>;

/** Returns the value of an expression such as `record.key`. Throws a `Fault` if it can't tell. */
type Read = (text: string) => TermValue | undefined;

/** A value, and how an expression names it. */
type Part = readonly [field: string, value: TermValue];

/** A test that finds the sought text in an encoded value. Unless `evidence` is `found`, it is a guess. */
interface EncodedMatch {
  readonly part: Part;
  readonly what: string;
  readonly test: string;
  readonly evidence: 'found' | 'likely' | 'possible';
}

/** In a file from a Kafka sink, the encoded value is over a third of the line. An ordinary token or cursor is less. */
const GUESSED_SHARE_MIN = 1 / 3;
/** The most fields that one guess names: enough for a key, a value and a header. */
const GUESSED_FIELDS_MAX = 3;
/** A text of this length is unlikely to occur in random bytes by chance. */
const UNLIKELY_LENGTH = 6;
/** Shorter texts than `{"id":1}` in base64 are mostly words. */
const BASE64 = /^[A-Za-z\d+/]{6,}={0,2}$/;
/** Fewer digits are in many bytes by chance. */
const HEX = /^(?:[\da-f]{2}){4,}$/i;
const INTEGER = /^-?\d+$/;
/** The most CSV cells or JSON strings examined. A Kafka sink writes only a key, value, offset, time and headers. */
const CELLS_MAX = 8;
/** Limits the recursion. A deeper field would also make the fix too long. */
const DEPTH_MAX = 16;

/** Says how a key that is UTF-8 differs from the plain texts that it is compared with, if it does. */
export function otherEncodingOf(key: string, { node, parent }: Site, literals: readonly CelNode[]): string | undefined {
  // `contains` is left out, because it finds the text in each of these encodings.
  const isFromStart = parent?.kind === 'call' && /^(?:==|in|startsWith)$/.test(parent.name);
  const arePlain = literals.length > 0 && literals.every((one) => /^[^"{\0]/.test(textOf(one) ?? ''));
  return isRecordKey(node) && isFromStart && arePlain ? keyEncodingOf(Buffer.from(key)) : undefined;
}

/** Fixes a test of `record.key` against texts. */
export function* keyFixes(
  record: SampledRecord,
  site: Site,
  key: TermValue,
  literals: readonly CelNode[],
): Generator<Fix> {
  if (!isRecordKey(site.node)) return;
  const write = (field: string): Fix[] => wholeConditionFix(edited(site, [site.node, field]));
  const bytes = bytesOf(key);
  const areIntegers = literals.every((one) => INTEGER.test(textOf(one) ?? ''));
  const decoded = unlessFault(() => site.valuesOf(record, 'decoded(record.key)')[0]);
  if (decoded === undefined) {
    if (integerIn(bytes) !== undefined && areIntegers) yield* write('string(bigEndian(record.key))');
    // Without its schema, this fix can't be tried.
    else if (hasRegistryPrefix(bytes))
      yield* write('decoded(record.key)').map((fix) => ({ ...fix, condition: undefined }));
    return;
  }
  const isObject = plainOf(unwrapped(decoded)) instanceof Map;
  if (isObject && !record.mayQuote) return;
  const parts = [...partsIn(record, [isObject ? 'record.key' : 'decoded(record.key)', decoded])];
  // The sample seldom has the wanted key, so rank by shape: `ORD-7` looks more like `ORD-1400` than `acme` does.
  const shapeOf = (text: string): string => text.replaceAll(/\d+/g, '0');
  const wanted = textOf(literals[0]!) ?? '';
  const rankOf = ([field, value]: Part): number => {
    const text = bytesOf(value).toString();
    if (field.startsWith('record.key.schema.')) return 4;
    if (INTEGER.test(text) !== areIntegers) return 3;
    return shapeOf(text) === shapeOf(wanted) ? 0 : text.length === wanted.length ? 1 : 2;
  };
  for (const [field, value] of parts.toSorted((a, b) => rankOf(a) - rankOf(b)))
    yield* write(typeof value === 'string' ? field : `string(${field})`);
}

/** Looks at a record in which `search` has found nothing. `holds` tells whether a fix selects it. */
export function diagnoseSearch(
  record: SampledRecord,
  input: SearchInput,
  read: Read,
  holds: (test: string) => boolean,
): Finding {
  const [payload, key, headers] = ['payload', 'record.key', 'headers'].map((root) => unlessFault(() => read(root)));
  const line = payload === undefined || record.isText ? record.payload : null;
  const roots = Object.entries({ payload: line ? undefined : payload, 'record.key': key, headers });
  const parts = roots.flatMap(([root, value]) => (value === undefined ? [] : [...partsIn(record, [root, value])]));
  const inJson = parts
    .filter(([, value]) => typeof value === 'string' && value.startsWith('{'))
    .slice(0, CELLS_MAX)
    .flatMap(([field]) => [...partsIn(record, [`json(${field})`, unlessFault(() => read(`json(${field})`)) ?? null])]);
  const cells: Part[] = line ? [['payload', line], ...cellsIn(line)] : [];
  const findingOf = (hidden: readonly EncodedMatch[], symptom: Symptom): Finding => {
    const test = hidden.map((one) => one.test).join(' || ');
    const codec = cells.includes(hidden[0]!.part) && !record.isText ? ' with --codec text' : '';
    const others = input.texts.length > 1 ? ', and likewise for the other texts,' : '';
    const advice = `${hidden[0]!.what}, so search for \`${test}\`${others}${codec}`.replace(/,$/, '');
    const isWhole = !symptom.isGuess && codec === '' && others === '' && holds(test);
    return { symptom, fixes: [{ text: test, advice, condition: isWhole ? test : undefined }] };
  };
  const hidden = [...cells, ...parts, ...inJson]
    .flatMap((part) => findEncoded(part, input) ?? [])
    .filter(({ test }) => test.length <= FIX_LENGTH_MAX);
  const found = hidden.find(({ evidence }) => evidence === 'found');
  if (found) return findingOf([found], { stage: 1, start: 'a record has this text in another encoding' });
  const lengthOf = ({ part: [, value] }: EncodedMatch): number => bytesOf(value).length;
  const longest = hidden.toSorted((a, b) => lengthOf(b) - lengthOf(a)).slice(0, GUESSED_FIELDS_MAX);
  const isLikely = (one: EncodedMatch): boolean =>
    one.evidence === 'likely' &&
    (one.part[0] === 'record.key' || lengthOf(one) >= GUESSED_SHARE_MIN * (record.payload?.length ?? 0));
  if (!longest.some(isLikely)) return { symptom: { stage: -1 } };
  return findingOf(longest, { stage: 0, start: 'the text may be in another encoding', isGuess: true });
}

/** Returns a test if the value has one of the texts in an encoding, or if others like it may. */
function findEncoded(part: Part, input: SearchInput): EncodedMatch | undefined {
  const [field, value] = part;
  if (typeof value === 'string' && BASE64.test(value)) return inBase64(part, input);
  if (!(value instanceof Uint8Array) && !(typeof value === 'string' && value.startsWith('\0'))) return undefined;
  const { texts } = input;
  const bytes = bytesOf(value);
  const integer = integerIn(bytes);
  const isFound = integer !== undefined && texts.includes(integer);
  // Many topics have a counter in a header, so only a key is worth a guess.
  const mayBeId = integer !== undefined && field === 'record.key' && bytes[0] === 0 && /^\d{1,18}$/.test(texts[0]!);
  if (isFound || mayBeId) {
    const test = `bigEndian(${field}) == ${isFound ? integer : texts[0]}`;
    return { part, what: `\`${field}\` is a binary integer`, test, evidence: isFound ? 'found' : 'likely' };
  }
  // A UUID is often stored as its 16 bytes.
  const digits = texts[0]!.replaceAll('-', '').toLowerCase();
  if (!HEX.test(digits) || !bytes.includes(Buffer.from(digits, 'hex'))) return undefined;
  return { part, what: `\`${field}\` is binary`, test: `hex(${field}).contains("${digits}")`, evidence: 'found' };
}

function inBase64(part: Part, input: SearchInput): EncodedMatch | undefined {
  const [field, value] = part;
  const bytes = Buffer.from(value as string, 'base64');
  const inner = bytes.toString();
  const isText = isUtf8(bytes) && !hasRegistryPrefix(bytes);
  const patternOf = (text: string): string => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  const spellingOf = (text: string): string | undefined =>
    new RegExp(patternOf(text), input.ignoresCase ? 'iu' : 'u').exec(inner)?.[0];
  const own = SoughtText.of(input).isIn(bytes) ? input.texts.find(spellingOf) : undefined;
  // Ids and hex digits are valid base64 too, but don't decode to any of these.
  const isFound = own !== undefined && (isText || own.length >= UNLIKELY_LENGTH);
  const isLikely = isText ? /^(?:\{"|\[\{).*[}\]]$/s.test(inner) : hasRegistryPrefix(bytes);
  if (!isFound && !isLikely && !/^[ -~]+$/.test(inner)) return undefined;
  const text = own ?? input.texts[0]!;
  const ofText = input.ignoresCase
    ? `matches(${literalText(`(?i)${patternOf(text)}`)})`
    : `contains(${literalText(text)})`;
  const test = isText
    ? `string(base64.decode(${field})).${ofText}`
    : `hex(base64.decode(${field})).contains("${Buffer.from(spellingOf(text) ?? text).toString('hex')}")`;
  const evidence = isFound || (own !== undefined && isLikely) ? 'found' : isLikely ? 'likely' : 'possible';
  return { part, what: `\`${field}\` is base64`, test, evidence };
}

/** Yields the scalar values in nested objects, each with its path. Lists are skipped. */
function* partsIn(record: SampledRecord, [field, typed]: Part, depth = 0): Generator<Part> {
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

/** True if the bytes begin like Confluent's prefix: a zero byte, then a schema id that is small but not 0. */
function hasRegistryPrefix(bytes: Buffer): boolean {
  return bytes.length > 5 && bytes.readUInt16BE() === 0 && bytes.readUInt32BE(1) > 0;
}

function unlessFault<Result>(read: () => Result): Result | undefined {
  return unlessThrown(read, Fault);
}
