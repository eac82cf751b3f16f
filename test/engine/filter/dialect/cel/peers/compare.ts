/**
 * Compares Winnow's evaluators with a *peer*, which is another implementation of CEL.
 *
 * A filter is a condition, so any other value is compared inside a filter: if the peer says that `size(s)` is 2, then
 * `size(s) == 2` must select the record. If the peer reports an error, neither a filter nor its negation may select it.
 */
import { Refusal } from '../../../../../../src/core/error-codes.js';
import type { LoweredFilter } from '../../../../../../src/engine/filter/ir.js';
import { loweredIn } from '../../../../../support/filter/languages.js';
import { agreedVerdicts } from '../../../../../support/filter/schema-verdicts.js';
import type { Sources } from '../../../../../support/filter/schemas.js';
import { DESCRIPTOR_SET, FORMATS, messageTypeOf, type PeerRecord } from './records.js';

export interface Question {
  readonly text: string;
  readonly record: PeerRecord;
}

export interface PeerValue {
  /** CEL's name of the type, or `error`. */
  readonly type: string;
  /** The value as a CEL expression, or empty if it has none. For an error, its message. */
  readonly text: string;
}

/** `other` is a value where the peer has an error or another value. `unknown` is no value where the peer has one. */
export type Comparison = 'same' | 'refused' | 'other' | 'unknown';

/** The id of a format's schema is the format's index. */
const SOURCES: Sources = new Map(
  FORMATS.flatMap((format, id) =>
    format === 'json'
      ? []
      : [[id, { kind: 'protobuf', descriptorSet: DESCRIPTOR_SET, messageType: messageTypeOf(format) }]],
  ),
);

/** Throws if Winnow's evaluators differ from each other, or if the record is a fault. */
export function compareWithPeer({ text, record }: Question, wanted: PeerValue): Comparison {
  if (wanted.type === 'error') {
    // The first is how a condition is used, and the second is true for a value of any type.
    const truths = [text, `size([${text}]) == 1`].map((filter) => truthOf(filter, record));
    if (truths.some((truth) => typeof truth === 'boolean')) return 'other';
    return truths.includes('unknown') ? 'same' : 'refused';
  }
  const isCondition = wanted.type === 'bool';
  const truth = truthOf(isCondition ? text : equalityWith(text, wanted), record);
  if (typeof truth !== 'boolean') return truth;
  return truth === (!isCondition || wanted.text === 'true') ? 'same' : 'other';
}

export function describeQuestion({ text, record: { format, json, headers } }: Question): string {
  return `${text} on ${format} ${json} with the headers ${JSON.stringify(headers)}`;
}

/** Returns a condition that is true if `text` has this value. Only `type(…)` in `text` itself tests for `uint`. */
function equalityWith(text: string, { type, text: literal }: PeerValue): string {
  if (literal === 'double("NaN")') return `string(${text}) == "NaN"`;
  if (literal === '' || literal.includes('double("NaN")')) return `size([${text}]) == 1`;
  const types = type.endsWith('int') ? 'int, uint' : type.startsWith('net.') ? 'string' : type;
  return `dyn(${text}) == dyn(${literal}) && type(${text}) in [${types}]`;
}

function truthOf(filter: string, { format, payload, headers }: PeerRecord): boolean | 'unknown' | 'refused' {
  let filters: LoweredFilter[];
  try {
    filters = [filter, `!(${filter})`].map((text) => loweredIn('cel', text));
  } catch (thrown) {
    if (thrown instanceof Refusal) return 'refused';
    throw thrown;
  }
  const entries = Object.entries(headers).map(([key, value]) => ({
    key,
    value:
      typeof value === 'string'
        ? ({ kind: 'string', value } as const)
        : ({ kind: 'i64', value: BigInt(value) } as const),
  }));
  // Confluent's prefix has a zero, the schema's id, and the index of the file's first message.
  const prefix = format === 'json' ? '' : `00 0000000${FORMATS.indexOf(format)} 00`;
  let verdicts: string[];
  try {
    verdicts = agreedVerdicts(filters, SOURCES, [[prefix + Buffer.from(payload).toString('hex'), undefined, entries]]);
  } catch (cause) {
    throw new Error(`the evaluators differ on ${filter}`, { cause });
  }
  const [isTrue, isFalse] = verdicts.map((verdict) => verdict === 'selected');
  if ((isTrue && isFalse) || verdicts.some((verdict) => verdict.startsWith('fault')))
    throw new Error(`${filter} and its negation are ${verdicts.join(' and ')}`);
  return isTrue ? true : isFalse ? false : 'unknown';
}
