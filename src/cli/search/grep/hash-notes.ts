/** Warns if `--hash` is applied to values, such as bytes or ciphertext, whose hashes wouldn't match in a join. */
import { GLUE_HEAD_BYTES, isGlueFrame } from '../../../core/record/glue-frame.js';
import type { Undecoded } from '../../../engine/scan/describe/record-decoder.js';
import { pathsOf, rulesOf } from '../../../engine/scan/plan/field-lists.js';
import { fieldsOf } from '../../../views/tasks/trial/field-tree.js';
import { type HashTraps, noteHashed, trapFindings } from '../../../views/tasks/trial/hash-traps.js';
import { recordTree } from '../../../views/tasks/trial/record-tree.js';
import type { GrepRun } from './shared.js';

/** The records to check per schema. A few suffice, as they share the cause. All 1,000 take a fifth of a short run. */
const RECORDS_OF_A_SCHEMA_MAX = 32;

/** The length of Confluent's wire prefix: a zero byte and the schema id. */
const PREFIX_BYTES = 5;

export async function hashNotes({ question, sample, payloads }: GrepRun): Promise<string[]> {
  const paths = pathsOf(question.filter);
  const rules = rulesOf(paths);
  const hashed = new Set(paths.filter(({ list }) => list === 'hash').map(({ part }) => part));
  const traps: HashTraps = new Map();
  // Plain JSON has neither bytes nor ciphertext, so most inputs cost nothing here.
  const readsPayload = (found: Undecoded): boolean => hashed.has('payload') && !payloads.isPlain(found);
  const readsOthers = (found: Undecoded): boolean => 'record' in found && (hashed.has('key') || hashed.has('headers'));
  const wanted = new Set(firstOfEachSchema(sample.records).filter((one) => readsPayload(one) || readsOthers(one)));
  for await (const { found, reading } of sample.readings(payloads, (one) => wanted.has(one))) {
    // This fetches the key's schema.
    if (hashed.has('key')) await payloads.decodedKey(found);
    const [payload, key] = [readsPayload(found) ? reading.datum : null, hashed.has('key') ? reading.keyDatum : null];
    const tree = recordTree('record' in found ? found.record : { timestamp: 0n }, payload, key);
    noteHashed(traps, fieldsOf(tree, rules).fields, tree.encrypted ?? {});
  }
  return trapFindings(traps).map(({ hint }) => hint);
}

function prefixBytesOf(payload: Uint8Array): number {
  if (isGlueFrame(payload, 0, payload.length)) return GLUE_HEAD_BYTES;
  return payload[0] === 0 ? PREFIX_BYTES : 0;
}

/** The records without a registry's prefix count as one schema. */
function firstOfEachSchema<Found extends Undecoded>(records: readonly Found[]): Found[] {
  const counts = new Map<string, number>();
  return records.filter(({ payload }) => {
    const prefix = payload?.subarray(0, prefixBytesOf(payload)).join() ?? '';
    const count = (counts.get(prefix) ?? 0) + 1;
    counts.set(prefix, count);
    return count <= RECORDS_OF_A_SCHEMA_MAX;
  });
}
