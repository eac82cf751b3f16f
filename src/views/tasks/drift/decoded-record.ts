/** A sampled record, decoded as a filter sees it. Values are looked up by `place`, a field's path in the record. */
import { decodeJson } from '../../../engine/codec/json/decode.js';
import { childOf, plainOf, presenceAt, unwrapped, type Value } from '../../../engine/codec/value.js';
import { EMBEDDED_JSON_DEPTH_MAX } from '../../../core/limits/expression-limits.js';
import { ORDINARY_PAYLOAD_BYTES } from '../../../core/limits/limits.js';
import { EXPRESSIONS } from '../../../engine/filter/dialect/dialects.js';
import { isScaled } from '../../../engine/filter/term-decimals.js';
import { meantOf } from '../../../engine/filter/typed-values.js';
import { foundOf } from '../../../engine/scan/describe/describe-records.js';
import type { RecordDecoder } from '../../../engine/scan/describe/record-decoder.js';
import type { RecordFieldPath, SampledRecord, ValueType } from './drift-task.js';

const IN_TEXT = { maxPayloadBytes: ORDINARY_PAYLOAD_BYTES, maxDepth: EMBEDDED_JSON_DEPTH_MAX };

/** `OrderV2` is the same kind as `Order`. */
const VERSION = /[._-]?v\d+/gi;

/** `listPathsBelow` lists at most this many paths of one record. That takes under a millisecond. */
const PATHS_MAX = 1000;

const DATE_FORMATS: readonly (readonly [RegExp, string])[] = [
  [/^\d{4}-\d\d-\d\dT\d/, 'a time like 2026-01-31T08:00'],
  [/^\d{4}-\d\d-\d\d \d/, 'a time like 2026-01-31 08:00'],
  [/^\d{4}-\d\d-\d\d$/, 'a date like 2026-01-31'],
  [/^\d\d?[./]\d\d?[./]\d{4}\b/, 'a date with the year last'],
];
const UNITS = ['seconds', 'milliseconds', 'microseconds', 'nanoseconds'];

export class DecodedRecord {
  readonly offset: number;
  readonly timeMs: number;
  readonly isUnreadable: boolean;
  /** The name of the type in its writer's schema, without a version. Empty without a schema. */
  readonly typeName: string;
  readonly #root: Value;
  readonly #texts = new Map<string, Value | undefined>();
  readonly #bareNames = new Map<Value | undefined, ReadonlySet<string>>();

  constructor({ offset, frame }: SampledRecord, decoder: RecordDecoder, readsKey: boolean) {
    const found = foundOf({ partition: 0, offset, format: 'kafka', hasPayload: true, frame });
    const stored = decoder.readingOf(found);
    const reading = (stored.shown.payload?.length ?? 0) > ORDINARY_PAYLOAD_BYTES ? stored : stored.shown;
    const [payload, key] = [reading.decoded, readsKey ? reading.keyDatum?.decoded : undefined];
    const headers = reading.findInput({ from: 'headers' });
    this.offset = offset;
    this.timeMs = Math.max(Number(found.record.timestamp / 1000n), 0);
    this.isUnreadable = payload?.ok === false;
    this.typeName = withoutVersion(reading.datum?.writer?.typeName?.split('.').at(-1) ?? '');
    this.#root = new Map<string, Value>([
      ['payload', payload?.ok ? payload.value : null],
      ['headers', 'subject' in headers ? (headers.subject as Value) : null],
      ['key', key === undefined ? null : key.ok ? key.value : new Map()],
    ]);
  }

  /** Returns the value at a path, or undefined if the record has none there. */
  at(place: RecordFieldPath, from: Value = this.#root): Value | undefined {
    return place.reduce<Value | undefined>(
      (value, step) => (step === null ? this.#jsonIn(plainOf(value)) : storedChildOf(value, step)),
      from,
    );
  }

  /** The member names of the object at a path, normalized by `bareName`. */
  bareNamesAt(place: RecordFieldPath): ReadonlySet<string> {
    const value = this.at(place);
    return this.#bareNames.getOrInsertComputed(value, () => new Set(this.namesAt(place).map(bareName)));
  }

  namesAt(place: RecordFieldPath): string[] {
    const value = plainOf(unwrapped(this.at(place)));
    return value instanceof Map ? Array.from(value.keys(), String) : [];
  }

  /** Returns the paths up to `depth` steps below `outer` with their values, breadth first. */
  listPathsBelow(outer: RecordFieldPath, depth: number): { place: RecordFieldPath; value: Value | undefined }[] {
    const found = [{ place: outer, value: this.at(outer) }];
    for (const { place, value } of found) {
      if (place.length === outer.length + depth) break;
      const plain = plainOf(unwrapped(value));
      for (const step of plain instanceof Map ? plain.keys() : [Array.isArray(plain) ? 0 : null]) {
        const inner = found.length < PATHS_MAX ? this.at([step], value ?? null) : undefined;
        if (inner !== undefined) found.push({ place: [...place, step], value: inner });
      }
    }
    return found.slice(1);
  }

  #jsonIn(text: Value | undefined): Value | undefined {
    if (typeof text !== 'string' || !/^\s*[{[]/.test(text)) return undefined;
    if (!this.#texts.has(text)) {
      const decoded = decodeJson(Buffer.from(text), IN_TEXT);
      this.#texts.set(text, decoded.ok ? decoded.value : undefined);
    }
    return this.#texts.get(text);
  }
}

/** The watch compares what producers write, so an unset Protobuf field doesn't have its default here. */
function storedChildOf(value: Value | undefined, step: string | number): Value | undefined {
  return presenceAt(value, [step]) === 'default' ? undefined : childOf(value, step);
}

/** Normalizes a name, so that `orderId` and `order_id` are equal. */
export function bareName(step: RecordFieldPath[number] | undefined): string {
  return String(step).toLowerCase().replaceAll(/[._-]/g, '');
}

export function withoutVersion(name: string): string {
  return name.replace(VERSION, '');
}

/** False for a missing value, a null and an empty text. */
export function isFilled(value: Value | undefined): boolean {
  return (shownOf(value) ?? '') !== '';
}

function shownOf(value: Value | undefined): unknown {
  const inner = unwrapped(value);
  return meantOf(inner) ?? plainOf(inner);
}

/** Returns undefined for null, which fits every type. */
export function typeOf(value: Value | undefined): ValueType | undefined {
  const shown = shownOf(value);
  if (shown === undefined || shown === null) return undefined;
  if (typeof shown === 'string') return 'text';
  if (typeof shown === 'boolean') return 'a boolean';
  if (typeof shown !== 'object' || isScaled(shown)) return 'a number';
  if (shown instanceof Map) return 'an object';
  return Array.isArray(shown) ? 'a list' : shown instanceof Uint8Array ? 'binary' : 'a time';
}

/** A scalar as comparable text: the same for 7 and "7", and for 1 and true. Undefined for a list or an object. */
export function textOf(value: Value | undefined): string | undefined {
  const shown = shownOf(value);
  if (typeof shown === 'boolean') return shown ? '1' : '0';
  return typeof shown === 'string' || typeof shown === 'number' || typeof shown === 'bigint' ? `${shown}` : undefined;
}

/** Describes the format of a value that looks like a time. A number does if, as epoch time, it is in 2001 to 2096. */
export function formatOf(value: Value | undefined): string | undefined {
  const shown = shownOf(value);
  if (typeof shown === 'string') return DATE_FORMATS.find(([pattern]) => pattern.test(shown))?.[1];
  const count = typeof shown === 'bigint' || typeof shown === 'number' ? Number(shown) : 0;
  const unit = UNITS.find((_, at) => count >= 1e9 * 1000 ** at && count < 4e9 * 1000 ** at);
  return unit && `a time in ${unit}`;
}

export function formatFieldPath([part, ...steps]: RecordFieldPath): string {
  return steps.reduce<string>(
    (text, step) => (step === null ? `json(${text})` : EXPRESSIONS.writing!.fieldText([step], text)),
    part === 'key' ? 'record.key' : String(part),
  );
}
