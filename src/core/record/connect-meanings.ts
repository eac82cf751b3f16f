/**
 * Maps the logical type names of Kafka Connect and Debezium to Winnow's logical types (`Meaning`). In Avro, filters see
 * such a value as a time or a decimal. In Connect's JSON they see the raw value, and the types serve only hints.
 */
import { DECIMAL_SCALE_MAX, Meaning } from './meaning.js';

/** A time type that is stored as an integer. Other tools print that integer, so `search` also matches it. */
function integerTime(kind: Meaning['kind'], scale: number): Meaning {
  return new Meaning(kind, { scale, searchesRawInteger: true });
}

const TIME_TEXT = new Meaning('timeText');

/** The time types of Debezium and Kafka Connect, keyed by the underlying Avro type and the name. */
export const CONNECT_TIMES = new Map([
  ['int io.debezium.time.Date', integerTime('time', 0)],
  ['long io.debezium.time.Timestamp', integerTime('time', 3)],
  ['long io.debezium.time.MicroTimestamp', integerTime('time', 6)],
  ['long io.debezium.time.NanoTimestamp', integerTime('time', 9)],
  ['string io.debezium.time.ZonedTimestamp', TIME_TEXT],
  ['string io.debezium.time.IsoTimestamp', TIME_TEXT],
  ['int io.debezium.time.Time', integerTime('clock', 3)],
  ['long io.debezium.time.MicroTime', integerTime('clock', 6)],
  ['long io.debezium.time.NanoTime', integerTime('clock', 9)],
  ['long io.debezium.time.MicroDuration', integerTime('span', 6)],
  ['long io.debezium.time.NanoDuration', integerTime('span', 9)],
  ['int org.apache.kafka.connect.data.Date', integerTime('time', 0)],
  ['long org.apache.kafka.connect.data.Timestamp', integerTime('time', 3)],
  ['int org.apache.kafka.connect.data.Time', integerTime('clock', 3)],
]);

export const CONNECT_DECIMAL = 'org.apache.kafka.connect.data.Decimal';
export const VARIABLE_SCALE_DECIMAL = 'io.debezium.data.VariableScaleDecimal';
export const DECIMAL_RECORD = new Meaning('Decimal');

/** Returns the logical type for the `type`, `name` and scale of a schema in Connect's JSON. */
export function meaningInConnect(type: unknown, name: unknown, scale: number): Meaning | undefined {
  if (name === VARIABLE_SCALE_DECIMAL) return DECIMAL_RECORD;
  if (name === CONNECT_DECIMAL) return decimalOf(scale);
  return CONNECT_TIMES.get(`${type === 'int32' ? 'int' : type === 'int64' ? 'long' : type} ${name}`);
}

export function decimalOf(scale: number): Meaning | undefined {
  const isValid = Number.isInteger(scale) && scale >= 0 && scale <= DECIMAL_SCALE_MAX;
  return isValid ? new Meaning('decimal', { scale }) : undefined;
}
