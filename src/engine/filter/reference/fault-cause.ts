/**
 * Says why a record couldn't be evaluated, for messages and explanations. No verdict depends on it.
 *
 * The cause is the first of these that the filter reads: a payload that doesn't decompress or decode, a key that
 * doesn't decode, an encrypted field, or a *packed* value, which is a compressed or embedded one that stayed undecoded.
 */
import type { SchemaName } from '../../codec/schema-source.js';
import type { Cause } from '../../../core/record/diagnosis.js';
import { UNKNOWN } from '../../../core/record/truth.js';
import { MALFORMED, MISSING_SCHEMA_FAULT, UNKNOWN_SCHEMA } from '../../../core/record/verdict.js';
import { forEachLeaf, type Predicate, readsPayload, sourcesOf } from '../ir.js';
import { packedCause } from '../term-packed.js';
import { readsBelow } from '../term-reads.js';
import type { Ciphertext, RecordValues } from './record-values.js';

export interface FaultCause {
  /** What is wrong with the payload or the key, if anything is and the decoder can say. */
  readonly detail: string | undefined;
  readonly cause?: Cause | undefined;
  /** The schema that the payload refers to, or the key's schema if the fault is in the key. */
  readonly schema: SchemaName | undefined;
}

/**
 * `values` is undefined if the header block is malformed, about which there is no more to say. `alsoRead` is a part of
 * the record that counts even if the filter doesn't read it.
 */
export function findFaultCause(values: RecordValues | undefined, alsoRead?: 'payload' | 'key' | 'headers'): FaultCause {
  if (values === undefined) return { detail: undefined, schema: undefined };
  const { root } = values.filter;
  const payload = readsPayload(root) || alsoRead === 'payload' ? values.datum : null;
  if (payload !== null && values.compression !== undefined) return compressedCause(values);
  if (payload?.decoded.ok === false) {
    const { reason, detail, cause } = payload.decoded;
    const mayBeOtherCodec = (reason === MALFORMED || reason === MISSING_SCHEMA_FAULT) && payload.name === undefined;
    const advice = mayBeOtherCodec ? values.payloadAdvice : undefined;
    if (advice === undefined) return { detail, cause, schema: payload.name };
    return { ...advice, ...(detail !== undefined && { detail: `${detail}; ${advice.detail}` }), schema: undefined };
  }
  const key = (readsKey(root) || alsoRead === 'key') && values.isKeyFault ? values.keyDatum : null;
  if (key?.decoded.ok === false) {
    const { reason, detail, cause } = key.decoded;
    // A binary key may look like a schema prefix by chance. That hint helps more than where the schema was looked up.
    const mayBeBinary = reason === UNKNOWN_SCHEMA && cause !== 'not_looked_up' && cause !== 'encrypted';
    return { detail: detail && `in the key, ${detail}`, cause: mayBeBinary ? 'key_schema' : cause, schema: key.name };
  }
  const ciphertext = values.ciphertextIn(readsBelow(root));
  if (ciphertext !== undefined)
    return { detail: ciphertextDetail(ciphertext), cause: 'encrypted', schema: ciphertext.datum.name };
  return { detail: packedDetail(values), schema: payload?.name };
}

function packedDetail(values: RecordValues): string | undefined {
  let detail: string | undefined;
  forEachLeaf(values.filter.root, (leaf) => {
    detail ??= packedCause(leaf, UNKNOWN, (part) => values.packedOf(part));
    // Only `search()` decompresses bytes fields. Running it sets `values.packedCause` if one can't be decompressed.
    for (const source of sourcesOf(leaf)) if (source.from === 'search') values.findInput(source);
  });
  return detail ?? values.packedCause;
}

function compressedCause({ unpacked, compression }: RecordValues): FaultCause {
  if (unpacked === undefined || 'detail' in unpacked) return { detail: undefined, ...unpacked, schema: undefined };
  const inner = findFaultCause(unpacked);
  if (inner.detail !== undefined) return { ...inner, detail: `after ${compression} is decompressed, ${inner.detail}` };
  const detail = `the payload is compressed with ${compression}, and the filter can't evaluate what it holds`;
  return { detail, cause: 'compressed', schema: inner.schema };
}

/** A search reads the key too. */
function readsKey(root: Predicate): boolean {
  let reads = false;
  forEachLeaf(root, (leaf) => (reads ||= sourcesOf(leaf).some(({ from }) => from === 'key' || from === 'search')));
  return reads;
}

function ciphertextDetail({ field, datum, isInKey }: Ciphertext): string {
  const messagePrefix = isInKey ? 'in the key, ' : '';
  return `${messagePrefix}the field ${field} is encrypted by a rule of schema ${datum.name ?? datum.writer?.id}`;
}
