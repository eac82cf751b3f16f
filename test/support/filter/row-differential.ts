/**
 * Compares a program whose filters the kernel judges in batches with the oracle, and tells how each pair was decided.
 */
import { inspect } from 'node:util';
import { decodeJson } from '../../../src/engine/codec/json/decode.js';
import { REJECTED } from '../../../src/core/record/verdict.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import { NOT_JUDGED, type RowSelector } from '../../../src/engine/filter/compiled/row-selector.js';
import { type EvaluationLimits, type LoweredFilter, readsHeaders } from '../../../src/engine/filter/ir.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import { loweredIn } from './languages.js';
import { storedRecord } from './oracle.js';
import { randomFilter } from '../random/random-filter.js';
import { randomIiiDocument, randomIiiFilter } from '../random/random-iii-filter.js';
import { randomNetFilter } from '../random/random-net.js';
import { maybeOdd, randomRecord } from '../random/random-record.js';
import { cachedRegexEngine } from './regex-engine.js';
import { Seeded } from '../random/seeded.js';
import { beginStaged, gapsFor, type RecordBytes, stageBatch } from '../codec/staged-batch.js';
import { spellBytes } from '../codec/walker-comparison.js';
import { KERNEL_ENGINE } from '../codec/walker-engines.js';

/** What the kernel's answers said of a pair. `index` means that it had none for the filter or for the record. */
export type Way = 'rejected' | 'selected' | 'open' | 'index' | 'inactive';

/** The private members that show the way. */
interface Insides {
  readonly rows: (Pick<RowSelector, 'select' | 'selects'> & { readonly bitPositions: Int32Array }) | null;
}

/**
 * Returns the ways by record and filter, and throws where an outcome isn't the oracle's. `unrest` is the chance, at
 * each record, that a filter joins or leaves, and that another program uses the kernel.
 */
export function compareRows(
  filters: readonly LoweredFilter[],
  records: readonly RecordBytes[],
  limits: EvaluationLimits,
  random: Seeded,
  unrest = 0,
): Way[][] {
  const program = compileProgram(filters, KERNEL_ENGINE.programInputs(limits), { isCounting: true });
  const other = compileProgram(filters.slice(-5).toReversed(), KERNEL_ENGINE.programInputs(limits));
  for (const one of [program, other]) for (let filter = 0; filter < one.count; filter++) one.setActive(filter, true);
  const { rows } = program as unknown as Insides;
  const oracles = filters.map((filter) => new Evaluator(filter, decodeJson, cachedRegexEngine));
  const isActive = filters.map(() => true);
  const staged = stageBatch(KERNEL_ENGINE, records, gapsFor(random, records));
  return records.map(({ payload, headerBlock, marks }, row) => {
    if (random.chance(unrest)) {
      const filter = random.below(filters.length);
      isActive[filter] = !isActive[filter];
      program.setActive(filter, isActive[filter]);
    }
    if (random.chance(unrest) && marks === undefined) {
      beginStaged(other, KERNEL_ENGINE, staged, row);
      other.select();
    }
    beginStaged(program, KERNEL_ENGINE, staged, row);
    const candidates = program.candidates.slice(0, program.select());
    if (new Set(candidates).size < candidates.length) throw new Error('a filter is a candidate twice');
    if (candidates.some((filter) => !isActive[filter])) throw new Error('an inactive filter is a candidate');
    const isJudged = rows !== null && rows.select(program.candidates) !== NOT_JUDGED;
    const record = storedRecord(headerBlock, payload, marks);
    return oracles.map((oracle, filter): Way => {
      if (!isActive[filter]) return 'inactive';
      const wanted = oracle.counted(oracle.evaluate(record, limits), record, limits);
      const isCandidate = candidates.includes(filter);
      const given = isCandidate ? program.evaluate(filter) : REJECTED;
      if (given !== wanted) {
        const text = inspect(oracle.filter, { depth: null });
        throw new Error(`outcome ${given}, oracle ${wanted}\npayload ${spellBytes(payload)}\nfilter ${text}`);
      }
      if (!isJudged || rows.bitPositions[filter]! < 0) return 'index';
      return rows.selects(filter) ? 'selected' : isCandidate ? 'open' : 'rejected';
    });
  });
}

/** Compares `programs` programs of random filters in all languages, and counts the pairs by their way. */
export function runRowDifferential(seed: number, programs: number): Record<Way, number> {
  const random = new Seeded(seed);
  const counts = { rejected: 0, selected: 0, open: 0, index: 0, inactive: 0 };
  for (let round = 0; round < programs; round++) {
    const filters = Array.from({ length: 2 + random.below(round % 8 === 0 ? 90 : 16) }, () => anyFilter(random));
    const records = Array.from({ length: 100 }, () => maybeOdd(random, anyRecord(random)));
    const limits = { maxPayloadBytes: 600, ...(random.chance(0.5) ? { maxDepth: 5 } : {}) };
    for (const way of compareRows(filters, records, limits, random, 0.02).flat()) counts[way] += 1;
  }
  return counts;
}

function anyFilter(random: Seeded): LoweredFilter {
  if (random.chance(0.15)) return loweredIn('net', randomNetFilter(random));
  if (random.chance(0.2)) return loweredIn('iii', randomIiiFilter(random), { document: 'payload' });
  for (;;) {
    const filter = loweredIn('laser', randomFilter(random));
    if (!readsHeaders(filter.root) || random.chance(0.1)) return filter;
  }
}

function anyRecord(random: Seeded): RecordBytes {
  const record = randomRecord(random);
  // Too deep for some languages only.
  const deep = `{"a":"ab","b":${'['.repeat(80)}${']'.repeat(80)}}`;
  if (random.chance(0.02)) return { ...record, payload: Buffer.from(deep) };
  return random.chance(0.2) ? { ...record, payload: Buffer.from(randomIiiDocument(random)) } : record;
}
