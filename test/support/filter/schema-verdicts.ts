/** Judges Avro and Protobuf records with the oracle and every engine, and fails unless they all agree. */
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import type { Outcome } from '../../../src/core/record/verdict.js';
import type { FilterOptions } from '../../../src/engine/filter/dialect/compiled-filter.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import type { EvaluationLimits, LoweredFilter } from '../../../src/engine/filter/ir.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import { encodeHeaders, type HeaderInput } from '../../../src/engine/segment/header-encode.js';
import { loweredIn } from './languages.js';
import { storedRecord } from './oracle.js';
import { shown } from './program.js';
import { cachedRegexEngine } from './regex-engine.js';
import { compiledSchemas, decodersOf, type Sources } from './schemas.js';
import { Seeded } from '../random/seeded.js';
import { beginStaged, gapsFor, stageBatch } from '../codec/staged-batch.js';
import { WALKER_ENGINES } from '../codec/walker-engines.js';

/** A payload in hex, which may have spaces, the header `agdx.sid` if there is one, and any other headers. */
export type SchemaRecord = readonly [hex: string, id?: number | undefined, headers?: readonly HeaderInput[]];

export function avroSource(schema: unknown): SchemaSource {
  return { kind: 'avro', schema: JSON.stringify(schema) };
}

/** Returns a filter that selects payloads whose whole value is `value`. */
export function equalTo(value: unknown, filterOptions: Partial<FilterOptions>): LoweredFilter {
  return loweredIn('iii', JSON.stringify({ input: { $eq: value } }), {
    codec: 'avro',
    document: 'input',
    ...filterOptions,
  });
}

/** Returns results such as "selected" or "fault malformed", record by record and then filter by filter. */
export function agreedVerdicts(
  filters: readonly LoweredFilter[],
  sources: Sources,
  given: readonly SchemaRecord[],
  limits: EvaluationLimits = { maxPayloadBytes: 1 << 20 },
): string[] {
  const records = given.map(([hex, id, headers = []]) => ({
    payload: Buffer.from(hex.replaceAll(' ', ''), 'hex'),
    headerBlock: encodeHeaders(
      id === undefined ? headers : [...headers, { key: 'agdx.sid', value: { kind: 'u32', value: id } }],
    ),
  }));
  const oracles = filters.map((filter) => new Evaluator(filter, decodersOf(filter, sources), cachedRegexEngine));
  const wanted = records.map(({ headerBlock, payload }) =>
    oracles.map((oracle) => inWords(oracle.evaluate(storedRecord(headerBlock, payload), limits))),
  );
  for (const engine of WALKER_ENGINES) {
    const program = compileProgram(filters, engine.programInputs(limits), { schemas: compiledSchemas(sources) });
    const staged = stageBatch(engine, records, gapsFor(new Seeded(1), records));
    for (const filter of filters.keys()) program.setActive(filter, true);
    for (const [index, verdicts] of wanted.entries()) {
      beginStaged(program, engine, staged, index);
      const candidates = new Set(program.candidates.subarray(0, program.select()));
      // The second round shows that no filter has spoiled the values of another.
      for (const [filter, verdict] of [...verdicts.entries(), ...verdicts.entries()]) {
        const isSkipped = !candidates.has(filter) && !verdict.startsWith('rejected');
        const found = isSkipped ? 'skipped' : inWords(program.evaluate(filter));
        if (found !== verdict)
          throw new Error(`${engine.name}, filter ${filter}: ${found}, not ${verdict}: ${given[index]!.join(' ')}`);
      }
    }
  }
  return wanted.flat();
}

function inWords(outcome: Outcome): string {
  const { verdict, reason } = shown(outcome);
  return reason === null ? verdict : `${verdict} ${reason}`;
}
