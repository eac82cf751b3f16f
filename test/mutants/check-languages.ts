/**
 * What a mistake in the parts that only `net` and `iii` need has to survive: their corpora and seeded random filters of
 * both, over JSON and CBOR, with and without an index, against the oracle. Prints `agree` if nothing differs.
 */
import { PAYLOAD_BYTES_MAX } from '../../src/core/limits/limits.js';
import { compareFilters, runLanguageDifferential } from '../support/filter/language-differential.js';
import { Seeded } from '../support/random/seeded.js';
import { cborCases, iiiCases, netCases, RARE_PAIRS } from '../support/filter/two-valued-cases.js';

const limits = { maxPayloadBytes: PAYLOAD_BYTES_MAX };
const NO_HEADERS = new Uint8Array(0);

for (const { filters, records } of RARE_PAIRS) compareFilters(filters, records, limits, new Seeded(1));
for (const cases of [netCases, iiiCases, cborCases]) {
  const records = cases.map(({ payload }) => ({ payload, headerBlock: NO_HEADERS }));
  const filters = cases.map(({ filter }) => filter);
  compareFilters(filters, records, limits, new Seeded(2));
}
runLanguageDifferential('iii', 1, 6_000);
runLanguageDifferential('net', 2, 4_000);
runLanguageDifferential('iii', 3, 8_000);
console.log('agree');
