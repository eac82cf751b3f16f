/**
 * Finds out what is wrong with one record, for a message. The engine only gives a reason, such as `malformed`.
 * Decoding the record again gives the detail, such as `byte 21: expected , or }`.
 */
import { hidesFields } from '../../../core/options/filter-options.js';
import type { Diagnosis } from '../../../core/record/diagnosis.js';
import type { NamedFault } from '../../../core/record/fault-advice.js';
import { schemaText } from '../../faults.js';
import type { InputReport } from './report.js';
import type { GrepMatch } from './search.js';
import type { GrepRun } from './shared.js';

/** If fields are hidden, no message may come from a stored record. The engine then sends a diagnosis as the payload. */
export async function faultOf({ question, payloads }: GrepRun, found: GrepMatch, reason: string): Promise<NamedFault> {
  if (!hidesFields(question.filter)) return payloads.faultOf(found, reason);
  return found.payload?.length ? { reason, ...(JSON.parse(found.payload.toString()) as Diagnosis) } : { reason };
}

/** Says so if a match is printed as bytes only because its schema is missing. */
export async function noteMissingSchema(run: GrepRun, found: GrepMatch, report: InputReport): Promise<void> {
  const { options, payloads, advise } = run;
  const fault = options.codec === undefined && !payloads.isPlain(found) && (await payloads.decodingFault(found));
  if (fault && schemaText(fault) !== '' && payloads.trouble === undefined)
    await report.say(`${report.describeLocation(found)} is printed undecoded${schemaText(fault)}. ${advise(fault)}`);
}
