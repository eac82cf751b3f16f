/**
 * Finds an Avro type's logical type, or `Meaning` (docs/contract/typed-values.md), from `logicalType` or from the
 * `connect.name` that Kafka Connect's converters write. An attribute counts only on the type that it is made for.
 */
import {
  CONNECT_DECIMAL,
  CONNECT_TIMES,
  DECIMAL_RECORD,
  decimalOf,
  VARIABLE_SCALE_DECIMAL,
} from '../../../core/record/connect-meanings.js';
import { Meaning, UUID_MEANING } from '../../../core/record/meaning.js';
import { UUID_BYTES } from '../../../core/record/uuid.js';
import type { AvroField, AvroType } from './type-tree.js';

/** What a type's definition says about its meaning. A scale is NaN if it is there but is no number. */
export interface TypeAttributes {
  readonly logicalType: string | undefined;
  readonly scale: number | undefined;
  readonly connectName: string | undefined;
  readonly connectScale: number | undefined;
}

/** The logical time types, keyed by the underlying type and the name. A time without a zone is taken as UTC. */
const LOGICAL_TIMES = new Map([
  ['int date', new Meaning('time')],
  ...Object.entries({ millis: 3, micros: 6, nanos: 9 }).flatMap(([unit, scale]) =>
    ['', 'local-'].map((zone) => [`long ${zone}timestamp-${unit}`, new Meaning('time', { scale })] as const),
  ),
]);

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

/** Returns `meaning` only if the record has exactly a decimal's fields, `scale` and `value`, which readers rely on. */
export function fittingFields(meaning: Meaning | undefined, fields: readonly AvroField[]): Meaning | undefined {
  const has = (name: string, kind: AvroType['kind']): boolean =>
    fields.some((field) => field.name === name && field.type.kind === kind);
  return fields.length === 2 && has('scale', 'int') && has('value', 'bytes') ? meaning : undefined;
}
