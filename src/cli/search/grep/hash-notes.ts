/** Tells of the hashes in the first records that no join would match, as the check of a view does. */
import { pathsOf, rulesOf } from '../../../scan/plan/field-lists.js';
import { fieldsOf } from '../../../scan/trial/field-tree.js';
import { type HashTraps, noteHashed, trapFindings } from '../../../scan/trial/hash-traps.js';
import { recordTree } from '../../../scan/trial/record-tree.js';
import type { GrepRun } from './shared.js';

export async function hashNotes({ question, sample, payloads }: GrepRun): Promise<string[]> {
  const paths = pathsOf(question.filter);
  const rules = rulesOf(paths);
  const hashed = new Set(paths.filter(({ list }) => list === 'hash').map(({ part }) => part));
  const traps: HashTraps = new Map();
  for (const found of sample.records) {
    // Plain JSON has neither bytes nor ciphertext, so most inputs cost nothing here.
    const readsPayload = hashed.has('payload') && !payloads.isPlain(found);
    const readsOthers = 'record' in found && (hashed.has('key') || hashed.has('headers'));
    if (!readsPayload && !readsOthers) continue;
    // This fetches the key's schema.
    if (hashed.has('key')) await payloads.decodedKey(found);
    const reading = await payloads.readingOf(found);
    const [payload, key] = [readsPayload ? reading.datum : null, hashed.has('key') ? reading.keyDatum : null];
    const tree = recordTree('record' in found ? found.record : { timestamp: 0n }, payload, key);
    noteHashed(traps, fieldsOf(tree, rules), { payload: payload?.encrypted, key: key?.encrypted });
  }
  return trapFindings(traps).map(({ hint }) => hint);
}
