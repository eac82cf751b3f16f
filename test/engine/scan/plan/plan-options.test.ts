/** What may stand beside a filter, by the rules of its language (docs/contract/scan-protocol.md §1 "A filter entry"). */
import { describe, expect, test } from 'vitest';
import { SCHEMA_BYTES_MAX } from '../../../../src/core/limits/limits.js';
import type { GivenOptions } from '../../../../src/core/options/filter-options.js';
import type { OptionRules, Dialect } from '../../../../src/engine/filter/dialect/compiled-filter.js';
import { optionMembers, planOptions } from '../../../../src/engine/scan/plan/plan-options.js';
import { problemFrom } from '../../../support/refused.js';

function dialectWith(filterOptions: OptionRules | null): Dialect {
  const compile = () => {
    throw new Error('nothing is compiled while planning');
  };
  return { name: 'sample', code: 9, versions: [1], limits: {}, filterOptions, compile };
}

const INSIDE = dialectWith(null);
const PLAIN = dialectWith({ codecs: ['json'], faultPolicy: 'drop', members: ['net_compat'] });
const RICH = dialectWith({
  codecs: ['cbor', 'json', 'avro', 'protobuf'],
  faultPolicy: 'stop',
  members: ['document', 'input_schema', 'output_schema'],
});

describe('what stands beside a filter', () => {
  test('is only `validate` where the language keeps its options inside', () => {
    expect(planOptions(INSIDE, {}, '/a')).toBeUndefined();
    expect(optionMembers(INSIDE)).toEqual(['validate']);
  });

  test('is by default the first codec, the fault policy of the language, and reject', () => {
    const common = { schemaRefs: [], foreignPolicy: 'reject', mismatchPolicy: 'reject' };
    const own = { netCompat: false, document: 'payload', celVersion: 2 };
    expect(planOptions(PLAIN, {}, '')).toEqual({ codec: 'json', faultPolicy: 'drop', ...common, ...own });
    expect(planOptions(RICH, {}, '')).toEqual({ codec: 'cbor', faultPolicy: 'stop', ...common, ...own });
  });

  test('is what the entry says', () => {
    const entry: GivenOptions = {
      codec: 'avro',
      schema_refs: [0, 7, 4_294_967_295],
      fault_policy: 'pass',
      foreign_policy: 'pass',
      mismatch_policy: 'pass',
      document: 'input',
      input_schema: '{"type":"object"}',
      output_schema: 'true',
    };
    expect(planOptions(RICH, entry, '')).toEqual({
      celVersion: 2,
      codec: 'avro',
      schemaRefs: [0, 7, 4_294_967_295],
      faultPolicy: 'pass',
      foreignPolicy: 'pass',
      mismatchPolicy: 'pass',
      netCompat: false,
      document: 'input',
      inputSchema: '{"type":"object"}',
      outputSchema: 'true',
    });
    expect(planOptions(PLAIN, { net_compat: true }, '')).toMatchObject({ netCompat: true });
  });

  const long = `"${'x'.repeat(SCHEMA_BYTES_MAX)}"`;
  const cases: [Dialect, GivenOptions, string, string][] = [
    [INSIDE, { codec: 'json' }, 'codec', 'belongs inside the filter'],
    [INSIDE, { schema_refs: [] }, 'schema_refs', 'belongs inside the filter'],
    [INSIDE, { fault_policy: 'stop' }, 'fault_policy', 'belongs inside the filter'],
    [INSIDE, { foreign_policy: 'pass' }, 'foreign_policy', 'belongs inside the filter'],
    [INSIDE, { mismatch_policy: 'pass' }, 'mismatch_policy', 'belongs inside the filter'],
    [INSIDE, { net_compat: false }, 'net_compat', "doesn't support `net_compat`"],
    [INSIDE, { input_schema: '{}' }, 'input_schema', "doesn't support `input_schema`"],
    [PLAIN, { document: 'payload' }, 'document', "doesn't support `document`"],
    [PLAIN, { output_schema: '{}' }, 'output_schema', "doesn't support `output_schema`"],
    [RICH, { net_compat: true }, 'net_compat', "doesn't support `net_compat`"],
    [PLAIN, { codec: 'cbor' }, 'codec', 'codec cbor. Use json.'],
    [RICH, { codec: 'headers_only' }, 'codec', 'codec headers_only. Use one of cbor, json, avro, protobuf.'],
    [PLAIN, { schema_refs: [1] }, 'schema_refs', "Codec `json` doesn't use schemas."],
    [RICH, { codec: 'avro' }, 'schema_refs', 'Codec `avro` needs at least one schema id'],
    [RICH, { codec: 'protobuf', schema_refs: [] }, 'schema_refs', 'Codec `protobuf` needs at least one schema id'],
    [RICH, { codec: 'avro', schema_refs: [2, 1] }, 'schema_refs/1', 'ascending order'],
    [RICH, { codec: 'avro', schema_refs: [1, 2, 2] }, 'schema_refs/2', 'without repeats, but 2 comes after 2'],
    [RICH, { input_schema: long }, 'input_schema', `the limit is ${SCHEMA_BYTES_MAX}`],
  ];
  test.each(cases)('case %# is refused at its pointer', (dialect, entry, member, detail) => {
    const problem = problemFrom(() => planOptions(dialect, entry, '/filters/3'));
    expect(problem).toMatchObject({ code: 'invalid_request', field: `/filters/3/${member}` });
    expect(problem.detail).toContain(detail);
  });
});
