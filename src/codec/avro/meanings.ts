/**
 * Finds what the attributes of an Avro type say that its values mean (docs/contract/typed-values.md): `logicalType`, or
 * the `connect.name` that Kafka Connect's converters write. An attribute counts only on the type that it is made for.
 */
import { DECIMAL_SCALE_MAX, Meaning, UUID_MEANING } from '../../core/record/meaning.js';
import { UUID_BYTES } from '../../core/record/uuid.js';
import type { AvroField, AvroType } from './type-tree.js';

/** What a type's definition says about its meaning. A scale is NaN if it is there but is no number. */
export interface TypeAttributes {
  readonly logicalType: string | undefined;
  readonly scale: number | undefined;
  readonly connectName: string | undefined;
  readonly connectScale: number | undefined;
}

/** The logical types of times, each after the type that it needs. A time without a zone is taken as UTC. */
const LOGICAL_TIMES = new Map([
  ['int date', new Meaning('time')],
  ...Object.entries({ millis: 3, micros: 6, nanos: 9 }).flatMap(([unit, scale]) =>
    ['', 'local-'].map((zone) => [`long ${zone}timestamp-${unit}`, new Meaning('time', { scale })] as const),
  ),
]);

/** Other tools print these as integers, and so did earlier releases. So people search for the integer too. */
function count(kind: Meaning['kind'], scale: number): Meaning {
  return new Meaning(kind, { scale, isCountSought: true });
}

const TIME_TEXT = new Meaning('timeText');

/** The times of Debezium and of Kafka Connect, each after the type that it needs. */
const CONNECT_TIMES = new Map([
  ['int io.debezium.time.Date', count('time', 0)],
  ['long io.debezium.time.Timestamp', count('time', 3)],
  ['long io.debezium.time.MicroTimestamp', count('time', 6)],
  ['long io.debezium.time.NanoTimestamp', count('time', 9)],
  ['string io.debezium.time.ZonedTimestamp', TIME_TEXT],
  ['string io.debezium.time.IsoTimestamp', TIME_TEXT],
  ['int io.debezium.time.Time', count('clock', 3)],
  ['long io.debezium.time.MicroTime', count('clock', 6)],
  ['long io.debezium.time.NanoTime', count('clock', 9)],
  ['long io.debezium.time.MicroDuration', count('span', 6)],
  ['long io.debezium.time.NanoDuration', count('span', 9)],
  ['int org.apache.kafka.connect.data.Date', count('time', 0)],
  ['long org.apache.kafka.connect.data.Timestamp', count('time', 3)],
  ['int org.apache.kafka.connect.data.Time', count('clock', 3)],
]);

const CONNECT_DECIMAL = 'org.apache.kafka.connect.data.Decimal';
const VARIABLE_SCALE_DECIMAL = 'io.debezium.data.VariableScaleDecimal';
const DECIMAL_RECORD = new Meaning('Decimal');

/** Returns the meaning that the attributes give a type, if any. A `logicalType` that fits goes first. */
export function meaningByAttributes(type: AvroType, attributes: TypeAttributes): Meaning | undefined {
  const { logicalType, connectName } = attributes;
  if (type.kind === 'record')
    return connectName === VARIABLE_SCALE_DECIMAL ? fittingFields(DECIMAL_RECORD, type.fields) : undefined;
  if (type.kind !== 'bytes' && type.kind !== 'fixed')
    return LOGICAL_TIMES.get(`${type.kind} ${logicalType}`) ?? CONNECT_TIMES.get(`${type.kind} ${connectName}`);
  if (logicalType === 'uuid') return type.kind === 'fixed' && type.size === UUID_BYTES ? UUID_MEANING : undefined;
  if (logicalType === 'decimal') return decimalOf(attributes.scale ?? 0);
  return connectName === CONNECT_DECIMAL ? decimalOf(attributes.connectScale ?? NaN) : undefined;
}

/** The same for the `type` and `name` of a schema in Connect's JSON. Only hints ask: to a filter, JSON stays plain. */
export function meaningInConnect(type: unknown, name: unknown, scale: number): Meaning | undefined {
  if (name === VARIABLE_SCALE_DECIMAL) return DECIMAL_RECORD;
  if (name === CONNECT_DECIMAL) return decimalOf(scale);
  return CONNECT_TIMES.get(`${type === 'int32' ? 'int' : type === 'int64' ? 'long' : type} ${name}`);
}

function decimalOf(scale: number): Meaning | undefined {
  const isValid = Number.isInteger(scale) && scale >= 0 && scale <= DECIMAL_SCALE_MAX;
  return isValid ? new Meaning('decimal', { scale }) : undefined;
}

/** Returns the meaning of a record if it has the fields of a decimal, on which whoever reads its value relies. */
export function fittingFields(meaning: Meaning | undefined, fields: readonly AvroField[]): Meaning | undefined {
  const has = (name: string, kind: AvroType['kind']): boolean =>
    fields.some((field) => field.name === name && field.type.kind === kind);
  return fields.length === 2 && has('scale', 'int') && has('value', 'bytes') ? meaning : undefined;
}
