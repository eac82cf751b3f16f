/**
 * Finds out what is wrong with a record that stopped a filter. The kernel only says "malformed", so the plain decoder
 * reads that one payload again. Records that are passed or dropped don't pay for this.
 */
import { fittingCodec } from '../codec/fitting-codec.js';
import type { SchemaName } from '../codec/schema-source.js';
import { Refusal } from '../core/error-codes.js';
import { CAUSE_WORDS, maySkip, MISREAD_WORDS } from '../core/record/fault-advice.js';
import { wasNotLookedUp } from '../core/record/not-looked-up.js';
import { MALFORMED } from '../core/record/verdict.js';
import type { EvaluationLimits, LoweredFilter } from '../filter/ir.js';
import { faultCauseOf } from '../filter/oracle/fault-cause.js';
import { type EvaluatedRecord, type RecordValues, readRecord } from '../filter/oracle/record-values.js';
import type { RecordPart } from '../rewrite/field-rule.js';
import type { Frame } from '../segment/frame.js';
import type { SliceControl } from './control.js';
import { sharedDecoders } from './compile/payload-decoders.js';
import type { SeenSchemas } from './compile/schema-cache.js';
import { explainedRecord } from './preview/explained-record.js';

/** The largest payload whose fault gets a `detail` in a scan. Decoding it takes up to 40 ms, on every retry. */
const FAULT_DETAIL_BYTES_MAX = 128 * 1024;

/** More than any prefix takes. */
const NAME_BYTES_MAX = 1024;

/** What is wrong with a record, and the schema that it names. */
export interface FaultFacts {
  readonly detail?: string;
  readonly schema?: SchemaName;
}

/** `part` is where the fault is, if the filter's rewriter has found it. The filter itself may not read that. */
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
    // The name of a schema is in the first bytes, so a large payload still gets it.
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
      const { detail: found, schema } = faultCauseOf(reading, part);
      const details = found !== undefined && (!isLarge || holdsForWhole(found)) ? [found] : [];
      // Only the detail of a small payload under CEL has said so already.
      const isUntold = found !== undefined && schema === undefined && (isLarge || filter.findsSchemas !== true);
      if (isUntold && isOfOtherFormat(reading!, filter, last.record)) details.push(MISREAD_WORDS.otherFormat);
      return { ...(details.length > 0 && { detail: details.join('; ') }), ...(schema !== undefined && { schema }) };
    } catch (thrown) {
      // A payload with too many values for the plain decoder is still just a fault.
      if (thrown instanceof Refusal) return {};
      throw thrown;
    }
  };
}

/** True if a detail that comes from the start of a payload is true of all of it. */
function holdsForWhole(detail: string): boolean {
  return (
    wasNotLookedUp({ detail }) ||
    [CAUSE_WORDS.encrypted, MISREAD_WORDS.noRegistry].some((words) => detail.includes(words))
  );
}

/** True if a malformed payload looks like one of another codec. Nobody must be told to drop such records. */
function isOfOtherFormat({ datum }: RecordValues, { codec }: LoweredFilter, { payload }: EvaluatedRecord): boolean {
  if (payload === null || datum?.decoded.ok !== false || datum.decoded.reason !== MALFORMED) return false;
  return !maySkip({ reason: 'malformed', detail: fittingCodec(payload, codec) });
}
