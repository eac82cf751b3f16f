/** With `validate: "all"`, the kernel validates the Avro and Protobuf records that it rules out. */
import { describe, expect, it } from 'vitest';
import { bytesOf } from '../../../support/filter/mixed-topic.js';
import { avroSource } from '../../../support/filter/schema-verdicts.js';
import { newKernel } from '../../../support/kernel.js';
import { type PassResult, segmentOf, TrialWorker } from '../../../support/prefilter/passes.js';

const kernel = newKernel();
const avro = (type: unknown) =>
  avroSource({
    type: 'record',
    name: 'R',
    fields: [
      { name: 'a', type: 'string' },
      { name: 'b', type },
    ],
  });
const proto = (field: string) =>
  ({
    kind: 'proto_text',
    text: `syntax = "proto2"; message M { optional string a = 1; ${field} }`,
    messageType: '',
  }) as const;
const SCHEMAS = new Map([
  [1, avro('boolean')],
  [2, avro('int')],
  [3, proto('required int32 b = 2;')],
  [4, proto('optional int32 b = 2;')],
  [5, avro({ type: 'array', items: 'null' })],
]);

const times = (count: number, payload: string): string[] => Array<string>(count).fill(payload);

function scan(worker: TrialWorker, payloads: string[], options: object = {}): PassResult {
  const filter = { dialect: 'cel', filter_text: 'a == "safe"', codec: 'auto', fault_policy: 'drop', ...options };
  const records = payloads.map((payload) => ({ payload: bytesOf(payload) }));
  return worker.scan([filter], segmentOf('kafka', records))[0]!;
}

// The datum of `broken` is that of `other`, whose schema allows it.
describe.each([
  {
    codec: 'avro',
    ids: [2, 1],
    dull: '00 00000001 04 `zq` 00',
    match: '00 00000001 08 `safe` 00',
    broken: '00 00000001 04 `zq` 08',
    other: '00 00000002 04 `zq` 08',
  },
  {
    codec: 'protobuf',
    ids: [4, 3],
    dull: '00 00000003 00 0a02 `zq` 1001',
    match: '00 00000003 00 0a04 `safe` 1001',
    broken: '00 00000003 00 0a02 `zq`',
    other: '00 00000004 00 0a02 `zq`',
  },
])('the prefilter on $codec', ({ codec, ids, dull, match, broken, other }) => {
  it('rules out valid records, and counts each broken one', () => {
    const worker = new TrialWorker({ registry: SCHEMAS }, kernel);
    const result = scan(worker, [...times(1000, dull), broken, match, broken]);
    expect(result).toMatchObject({ leftOut: { malformed: 2 }, unvalidated: 0, delivered: [[1001, expect.anything()]] });
    expect(worker.ruledOut).toBeGreaterThan(500);
  });

  it.each([
    ['the registry has', { registry: SCHEMAS }, {}],
    ['the filter lists', { folder: SCHEMAS }, { codec, schema_refs: ids }],
  ])('validates each record with its own of two schemas that %s', (_, world, options) => {
    for (const [first, second] of [
      [dull, other],
      [other, dull],
    ] as const) {
      const worker = new TrialWorker(world, kernel);
      const payloads = [...times(1000, first), ...times(1000, second), ...times(300, broken)];
      expect(scan(worker, payloads, options).leftOut).toEqual({ malformed: 300 });
      expect(worker.ruledOut).toBeGreaterThan('folder' in world ? 1000 : 500);
    }
  });
});

it('leaves a short datum with many values to the scan, which checks the clock', () => {
  const ruledOutOf = (nulls: string): number => {
    const worker = new TrialWorker({ registry: SCHEMAS }, kernel);
    expect(scan(worker, times(1000, `00 00000005 00 ${nulls} 00`)).leftOut).toEqual({});
    return worker.ruledOut;
  };
  expect(ruledOutOf('02')).toBeGreaterThan(500);
  expect(ruledOutOf('7e')).toBe(0);
});
