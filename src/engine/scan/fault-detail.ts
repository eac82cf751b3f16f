/**
 * Finds out what is wrong with a record that stopped a filter. The WebAssembly kernel only says "malformed", so the
 * reference decoder reads that one payload again. Records that are passed or dropped don't pay for this.
 */
import { fittingCodec, hasOtherShape } from '../codec/fitting-codec.js';
import type { SchemaName } from '../codec/schema-source.js';
import { Refusal } from '../../core/error-codes.js';
import type { Cause } from '../../core/record/diagnosis.js';
import { maySkip, schemaMembers } from '../../core/record/fault-advice.js';
import { MALFORMED } from '../../core/record/verdict.js';
import type { EvaluationLimits, LoweredFilter } from '../filter/ir.js';
import { findFaultCause } from '../filter/reference/fault-cause.js';
import { type EvaluatedRecord, type RecordValues, readRecord } from '../filter/reference/record-values.js';
import type { RecordPart } from '../rewrite/field-rule.js';
import type { Frame } from '../segment/frame.js';
import type { PageFault } from '../../api/page.js';
import type { SliceControl } from './control.js';
import { sharedDecoders } from './compile/payload-decoders.js';
import type { SeenSchemas } from './compile/schema-cache.js';
import { explainedRecord } from './preview/explained-record.js';

/** The largest payload whose fault gets a `detail` in a scan. Decoding it takes up to 40 ms, on every retry. */
const FAULT_DETAIL_BYTES_MAX = 128 * 1024;

/** How much of a larger payload is decoded, to find its schema id. No schema prefix is this long. */
const NAME_BYTES_MAX = 1024;

/** What is wrong with a record, and the schema that it names. */
export interface FaultFacts {
  readonly detail?: string | undefined;
  readonly cause?: Cause | undefined;
  readonly schema?: SchemaName | undefined;
}

/** Returns the facts as a reply carries them. */
export function faultMembers({
  detail,
  cause,
  schema,
}: FaultFacts): Pick<PageFault, 'detail' | 'cause' | 'schema_id' | 'schema_guid'> {
  return { ...(detail && { detail }), ...(cause && { cause }), ...schemaMembers(schema) };
}

/** `part` is set if the fault occurred while hiding fields: the part of the record, which the filter may not read. */
export type FactsOfFault = (filter: LoweredFilter, bytes: Uint8Array, frame: Frame, part?: RecordPart) => FaultFacts;

/** Finds the facts for one slice. Filters that stop at the same record share its decoding. */
export function faultFacts(
  schemas: SeenSchemas,
  limits: EvaluationLimits,
  control?: Pick<SliceControl, 'checkSoon'>,
): FactsOfFault {
  let decodersOf: ReturnType<typeof sharedDecoders> | undefined;
  let last: { readonly offset: number; readonly record: EvaluatedRecord } | undefined;
  return (filter, bytes, { offset, payloadStart, payloadEnd, headersStart, headersEnd, marks }, part) => {
    // The schema id is in the first bytes, so it is reported even for a large payload.
    const isLarge = payloadEnd - payloadStart > FAULT_DETAIL_BYTES_MAX;
    const end = isLarge ? payloadStart + NAME_BYTES_MAX : payloadEnd;
    if (last?.offset !== offset) {
      const ranges = [payloadStart, end, headersStart, headersEnd] as const;
      last = { offset, record: explainedRecord(limits.maxPayloadBytes, bytes, ...ranges, marks) };
    }
    control?.checkSoon();
    decodersOf ??= sharedDecoders(schemas);
    try {
      const reading = readRecord(filter, decodersOf(filter), last.record, limits);
      // The same limit holds for what a payload decompresses to.
      if (reading?.compression !== undefined && (isLarge || reading.shown.payload!.length > FAULT_DETAIL_BYTES_MAX))
        return { detail: `the payload is compressed with ${reading.compression}`, cause: 'compressed' };
      const found = findFaultCause(reading, part);
      const { detail, cause, schema } = found;
      if (detail === undefined) return { schema };
      const facts: FaultFacts = !isLarge || holdsForWhole(cause, reading!) ? found : { schema };
      const isUnexplained = schema === undefined && facts.cause === undefined && isMalformed(reading!);
      if (isUnexplained && hasOtherShape(bytes.subarray(payloadStart, payloadEnd), filter.codec))
        return withOtherFormat(facts);
      // For a small payload and a CEL filter, `detail` already says if another codec would fit.
      const lacksCodecHint = schema === undefined && (isLarge || filter.findsSchemas !== true);
      return lacksCodecHint && isOfOtherFormat(reading!, filter, last.record) ? withOtherFormat(facts) : facts;
    } catch (thrown) {
      // A payload with too many values for the reference decoder stays a fault without details.
      if (thrown instanceof Refusal) return {};
      throw thrown;
    }
  };
}

/** True if a detail that comes from the start of a payload is true of all of it. */
function holdsForWhole(cause: Cause | undefined, reading: RecordValues): boolean {
  return (
    cause === 'not_looked_up' ||
    cause === 'encrypted' ||
    cause === 'stricter_rules' ||
    (cause === 'no_registry' && isMalformed(reading))
  );
}

function isMalformed({ decoded }: RecordValues): boolean {
  return decoded?.ok === false && decoded.reason === MALFORMED;
}

function withOtherFormat({ detail, cause }: FaultFacts): FaultFacts {
  const guess = 'the payload seems to be in another format';
  return {
    detail: detail === undefined ? guess : `${detail}; ${guess}`,
    cause: cause === 'compressed' ? cause : 'other_format',
  };
}

/** True if a malformed payload seems to be in another codec. The error must then not advise to drop such records. */
function isOfOtherFormat(reading: RecordValues, { codec }: LoweredFilter, { payload }: EvaluatedRecord): boolean {
  if (payload === null || !isMalformed(reading)) return false;
  return !maySkip({ reason: 'malformed', cause: fittingCodec(payload, codec)?.cause });
}
