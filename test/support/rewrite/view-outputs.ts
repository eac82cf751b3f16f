/**
 * Runs views' filters in one program and through `Output`, as the proxy does, with the index and without.
 * A table's verdicts are also compared with those of the reference evaluator.
 */
import { deepStrictEqual } from 'node:assert';
import { schemaHash, type SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import type { GivenOptions } from '../../../src/core/options/filter-options.js';
import { MARK_NULL_PAYLOAD } from '../../../src/core/record/record-marks.js';
import { FAULT, NO_REASON, REASON_NAMES, reasonOf, REJECTED, verdictOf } from '../../../src/core/record/verdict.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../../src/engine/filter/reference/record-values.js';
import { ScanCompiler } from '../../../src/engine/scan/compile/compile.js';
import { sharedDecoders } from '../../../src/engine/scan/compile/payload-decoders.js';
import { Output } from '../../../src/engine/scan/output.js';
import { planFilterText } from '../../../src/engine/scan/plan/plan-filter.js';
import type { FilterSpec } from '../../../src/engine/scan/plan/spec.js';
import { explainedRecord } from '../../../src/engine/scan/preview/explained-record.js';
import { obviousJudge } from '../../../src/views/tasks/trial/obvious-judge.js';
import { PLAIN_MARKS_AT } from '../../../src/engine/segment/plain-frame.js';
import { packedForThread } from '../../../src/api/msgpack.js';
import { cachedRegexEngine } from '../filter/regex-engine.js';
import { newKernel } from '../kernel.js';
import { HASH_SECRET } from './obvious-rewriter.js';
import { decoded, encoded, frameOf, PREFIX } from './record-rewriting.js';

export type TestView = GivenOptions &
  Pick<FilterSpec, 'isOfTenant' | 'deliversFaults' | 'table'> & { readonly where: string };

export interface TestRecord {
  readonly value: Buffer | null;
  readonly key: string | null;
  readonly headers: Readonly<Record<string, string>>;
  readonly timeMicros?: number;
}

/** For each view: its record, or a text such as `rejected`, `left out: no_key` or `stop: malformed`. */
type Results = (TestRecord | string)[];

const kernel = newKernel();
const SECRETS = { ofViews: Buffer.from(HASH_SECRET), forPreviews: Buffer.from(HASH_SECRET) };

/** A value that is neither bytes nor null is written as JSON. */
export function recordOf(value: unknown, more: Partial<TestRecord> = {}): TestRecord {
  const bytes = value === null || Buffer.isBuffer(value) ? value : Buffer.from(JSON.stringify(value));
  return { value: bytes, key: '{"id":1}', headers: {}, ...more };
}

/** `PREFIX` names the schema. */
export function viewOutputs(
  views: readonly TestView[],
  source?: SchemaSource,
): (stored: TestRecord) => { results: Results; candidates: number } {
  const filters = views.map(({ where, isOfTenant, deliversFaults, table, ...options }) => ({
    ...planFilterText({ dialect: 'cel', filter_text: where, validate: 'candidates', ...options }, ''),
    isOfTenant,
    deliversFaults,
    table,
  }));
  const packed = packedForThread({ filters, schemas: [] });
  const spec = new SharedArrayBuffer(packed.length);
  new Uint8Array(spec).set(packed);
  const schemas = source ? [{ id: PREFIX.readUInt32BE(1), hash: schemaHash(source), source }] : [];
  const [fast, plain] = [kernel, undefined].map((used) => {
    const isIndexed = used !== undefined;
    const compiler = new ScanCompiler(
      cachedRegexEngine,
      PROCESS_CLOCK,
      isIndexed,
      used,
      schemas,
      undefined,
      undefined,
      SECRETS,
    );
    const { program, filters: rules, schemas: seen } = compiler.prepareFilters('', spec, () => false)!;
    const { limits } = compiler;
    const decoders = sharedDecoders(seen);
    const evaluatorOf = (one: LoweredFilter): Evaluator => new Evaluator(one, decoders(one), cachedRegexEngine);
    let current: EvaluatedRecord;
    const judges = rules.map(({ lowered }) =>
      isIndexed || !lowered.asTable ? undefined : obviousJudge(lowered, evaluatorOf, () => current, limits),
    );
    for (const view of views.keys()) program.setActive(view, true);
    return (stored: Buffer) => {
      const frame = frameOf(stored);
      used?.readBuffer.set(stored);
      const bytes = used?.readBuffer ?? stored;
      const ranges = [frame.payloadStart, frame.payloadEnd, frame.headersStart, frame.headersEnd] as const;
      program.begin(bytes, ...ranges, frame.marks, frame);
      current = explainedRecord(limits.maxPayloadBytes, bytes, ...ranges, frame.marks, frame);
      const candidates = program.select();
      const results: Results = views.map(() => 'rejected');
      for (const view of program.candidates.subarray(0, candidates)) {
        const outcome = program.evaluate(view);
        const obvious = judges[view]?.judge(frame.marks) ?? outcome;
        // Only the program excuses the faults of records that can't match.
        if (verdictOf(obvious) !== FAULT && !rules[view]!.deliversFaults) deepStrictEqual(outcome, obvious);
        if (verdictOf(outcome) !== REJECTED) {
          const output = new Output(rules[view]!, () => ({}));
          const fate = output.take(outcome, bytes, frame);
          if (fate !== 'reject')
            results[view] = fate === 'pass' ? recordIn(output) : `${fate}: ${REASON_NAMES[output.reason]}`;
        } else if (reasonOf(outcome) !== NO_REASON) results[view] = `left out: ${REASON_NAMES[reasonOf(outcome)]}`;
      }
      return { results, candidates };
    };
  });
  return (record) => {
    const found = fast!(storedAs(record));
    deepStrictEqual(found.results, plain!(storedAs(record)).results);
    return found;
  };
}

/** The same for one view. */
export function viewOutput(view: TestView, source?: SchemaSource): (stored: TestRecord) => Results[number] {
  const run = viewOutputs([view], source);
  return (stored) => run(stored).results[0]!;
}

function storedAs({ value, key, headers, timeMicros = 0 }: TestRecord): Buffer {
  const bytes = encoded({
    payload: value ?? Buffer.alloc(0),
    key: key === null ? null : Buffer.from(key),
    headers: Object.entries(headers).map(([name, text]) => [name, Buffer.from(text)]),
  });
  if (value === null) bytes[PLAIN_MARKS_AT]! |= MARK_NULL_PAYLOAD;
  bytes.writeBigUInt64LE(BigInt(timeMicros), 32);
  return bytes;
}

function recordIn({ bytes, frame }: Output): TestRecord {
  const { payload, key, headers } = decoded(Buffer.from(bytes.subarray(frame.frameStart, frame.frameEnd)));
  return {
    value: frame.marks & MARK_NULL_PAYLOAD ? null : payload,
    key: key && String(key),
    headers: Object.fromEntries(headers.map(([name, value]) => [name, String(value)])),
  };
}
