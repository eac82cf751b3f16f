/** The types of a compiled Avro schema. They are shared by reference, so a recursive type is a cycle. */
import { BYTES_MEANING, FLOAT_MEANING, type Meaning } from '../../../core/record/meaning.js';

export const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const;

/** A type whose attributes may give it a logical type, called its meaning (`meanings.ts`). */
interface Logical {
  readonly meaning?: Meaning;
}

/** Attributes that make a consumer's deserializer convert a string or bytes, and so perhaps reject some values. */
export interface Conversion {
  readonly logicalType: string | undefined;
  readonly javaClass: string | undefined;
  /** What Kafka Connect's converter wrote: the type's name, an enum's parameter `allowed`, and whether it has a default. */
  readonly connectName: string | undefined;
  readonly connectAllowed: string | undefined;
  readonly hasConnectDefault: boolean;
}

interface Converted {
  readonly conversion?: Conversion;
}

export interface AvroPrimitive extends Logical, Converted {
  readonly kind: (typeof PRIMITIVES)[number];
}

/** Earlier names, as written. Like defaults, they affect filters only in a reader schema. */
export interface Aliased {
  readonly aliases?: ReadonlySet<string>;
}

/** A byte string of fixed length. `size` is 0…2^53−1. */
export interface AvroFixed extends Aliased, Logical, Converted {
  readonly kind: 'fixed';
  readonly name: string;
  readonly size: number;
}

/** The symbols are distinct, unless a reader schema has replaced some. The list may be empty. */
export interface AvroEnum extends Aliased {
  readonly kind: 'enum';
  readonly name: string;
  readonly symbols: readonly string[];
  readonly defaultSymbol?: string;
}

export interface AvroArray {
  readonly kind: 'array';
  readonly items: AvroType;
}

export interface AvroMap {
  readonly kind: 'map';
  readonly values: AvroType;
}

/** No branch is itself a union. The list may be empty. */
export interface AvroUnion {
  readonly kind: 'union';
  readonly branches: readonly AvroType[];
}

export interface AvroField extends Aliased {
  readonly name: string;
  readonly type: AvroType;
  /** The default as JSON. It is only checked if it is needed. */
  readonly defaultText?: string;
  /** Its `confluent:tags`. */
  readonly tags?: readonly string[];
  /** Its full name in the writer's schema, if a reader schema calls it otherwise. */
  readonly writtenName?: string;
}

/** The fields have distinct names and are listed in the order they are encoded. */
export interface AvroRecord extends Aliased, Logical {
  readonly kind: 'record';
  /** Full name. */
  readonly name: string;
  readonly fields: readonly AvroField[];
}

/** A scalar in a default. It takes no bytes. */
export interface AvroConstant extends Logical {
  readonly kind: 'constant';
  readonly value: boolean | bigint | number | string;
}

/** An array in a default. It takes no bytes. */
export interface AvroTuple extends Logical {
  readonly kind: 'tuple';
  readonly items: readonly AvroType[];
}

/** An integer that the reader sees as a floating-point number. */
interface AvroPromoted {
  readonly kind: 'promoted';
  readonly from: 'int' | 'long';
  readonly to: 'float' | 'double';
}

/** The type of a field that the reader lacks. Its value is validated, and then left out. */
interface AvroHidden {
  readonly kind: 'hidden';
  readonly type: AvroType;
}

/** No schema declares these. They come from combining a writer schema with a reader schema (`resolve.ts`). */
type AvroResolved = AvroConstant | AvroTuple | AvroPromoted | AvroHidden;

export type AvroNamed = AvroFixed | AvroEnum | AvroRecord;
export type AvroType = AvroPrimitive | AvroNamed | AvroArray | AvroMap | AvroUnion | AvroResolved;

const MEANINGS_OF_KINDS: Partial<Record<AvroType['kind'], Meaning>> = {
  bytes: BYTES_MEANING,
  fixed: BYTES_MEANING,
  float: FLOAT_MEANING,
};

export function meaningOf(type: AvroType): Meaning | undefined {
  return declaredMeaningOf(type) ?? MEANINGS_OF_KINDS[type.kind];
}

/** Like `meaningOf`, but without the meanings that all bytes, fixed and float types have. */
export function declaredMeaningOf(type: AvroType): Meaning | undefined {
  return 'meaning' in type ? type.meaning : undefined;
}

/** Returns a copy of a type with the meaning, or the type itself if there is none. */
export function withMeaning<Type extends AvroType>(type: Type, meaning: Meaning | undefined): Type {
  return meaning === undefined ? type : { ...type, meaning };
}

/** Like `withMeaning`. The property isn't enumerable, so types that differ only in it still compare as deep-equal. */
export function withConversion<Type extends AvroType>(type: Type, conversion: Conversion): Type {
  if (Object.values(conversion).every((value) => value === undefined || value === false)) return type;
  return Object.defineProperty({ ...type }, 'conversion', { value: conversion });
}

/** Sets a record's meaning without copying it, because its own fields may already refer to it. */
export function setMeaning(record: AvroRecord, meaning: Meaning | undefined): AvroRecord {
  return meaning === undefined ? record : Object.assign(record, { meaning });
}

/** A compiled writer schema. */
export interface AvroSchema {
  readonly family: 'avro';
  readonly root: AvroType;
}
