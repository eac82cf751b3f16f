/** Compares the program with the oracle on random expressions, on every engine, with and without its shortcuts. */
import { REASON_NAMES, reasonOf, VERDICT_NAMES, verdictOf } from '../../../src/core/record/verdict.js';
import { compareFilters, valueOf } from './language-differential.js';
import { loweredIn } from './languages.js';
import { encodeCbor } from '../random/random-cbor.js';
import { edgePayload, edgeRecord, randomExpression } from '../random/random-expressions.js';
import { Seeded } from '../random/seeded.js';

/** Returns the share of the pairs with each verdict and reason. Throws an `Error` that names a pair that differs. */
export function compareExpressions(seed: number, pairs: number): Record<string, number> {
  const random = new Seeded(seed);
  const shares: Record<string, number> = {};
  for (let done = 0; done < pairs;) {
    const codec = random.chance(0.2) ? 'cbor' : 'json';
    // Only many filters are judged in batches.
    const texts = Array.from({ length: random.pick([1, 1, 3, 20]) }, () => randomExpression(random));
    const filters = texts.map((text) =>
      loweredIn('cel', text, { codec, mismatchPolicy: random.pick(['reject', 'reject', 'pass']) }),
    );
    const records = Array.from({ length: 30 }, () => ({
      ...edgeRecord(random),
      ...(codec === 'cbor' && { payload: encodeCbor(valueOf(edgePayload(random)), random) }),
    }));
    const names = texts.map((text) => `seed ${seed}, ${codec}: ${text}`);
    for (const outcome of compareFilters(filters, records, { maxPayloadBytes: 4096 }, random, names).flat()) {
      done += 1;
      for (const name of [VERDICT_NAMES[verdictOf(outcome)], REASON_NAMES[reasonOf(outcome)]])
        shares[name] = (shares[name] ?? 0) + 1 / pairs;
    }
  }
  return shares;
}
