/** When a pass uses its prefilter, and that one pass leaves nothing behind for the next. */
import { describe, expect, it } from 'vitest';
import { REGEX_SUBJECT_BYTES_FLOOR } from '../../../../src/core/limits/limits.js';
import { newKernel } from '../../../support/kernel.js';
import { filterText } from '../../../support/scan/scan-requests.js';
import { type FilterEntry, type PassResult, segmentOf, TrialWorker } from '../../../support/prefilter/passes.js';

const kernel = newKernel();
const DULL = '{"t":"common","a":"zq"}';

const fast = (text: string): FilterEntry => ({ dialect: 'cel', filter_text: text, validate: 'candidates' });
const times = (count: number, payload: string): string[] => Array<string>(count).fill(payload);
const offsetsOf = ({ delivered }: PassResult): number[] => delivered.map(([offset]) => offset);

function scan(filters: FilterEntry[], payloads: string[], worker = new TrialWorker({}, kernel)): PassResult[] {
  const records = payloads.map((payload) => ({ payload: Buffer.from(payload) }));
  return worker.scan(filters, segmentOf('ndjson', records));
}

describe('the prefilter of several filters', () => {
  const payloads = [...times(1000, DULL), '{"a":"one"}', '{"b":"two"}', '{"a":"two","b":"one"}'];

  it('lets through what any of them wants', () => {
    const results = scan([fast('a == "one"'), fast('b == "two"')], payloads);
    expect(results.map(offsetsOf)).toEqual([[1000], [1001]]);
    expect(results[0]!.unvalidated).toBeGreaterThan(500);
  });

  it.each([
    ['can match without a text', fast('!has(t)')],
    ['validates all records', { ...fast('!has(t) && a != ""'), validate: 'all' }],
  ])('leaves no record unvalidated if one of them %s', (_, other) => {
    expect(scan([fast('a == "one"'), other], payloads).map(({ unvalidated }) => unvalidated)).toEqual([0, 0]);
  });
});

describe('the prefilter of one filter', () => {
  it('searches for the rarest text that the filter needs', () => {
    const filter = fast('t == "common" && t.startsWith("com") && a == "rare"');
    expect(scan([filter], times(1000, DULL))[0]!.unvalidated).toBeGreaterThan(500);
  });

  it('rests where it rules out too little, and tries again later', () => {
    const worker = new TrialWorker({}, kernel);
    const unvalidatedIn = (payloads: string[]): number => scan([fast('a == "x"')], payloads, worker)[0]!.unvalidated;
    unvalidatedIn(times(5000, '{"b":{"a":"x"}}'));
    expect(unvalidatedIn(times(1000, '{"b":0}'))).toBe(0);
    expect(unvalidatedIn(times(70_000, '{"b":0}'))).toBeGreaterThan(1000);
  });

  it('hides no text that is too long for a pattern, if all records are validated', () => {
    const pattern = { text: { field: 's', kind: 'regex', pattern: 'x|z{1024}' } };
    const expr = { all: [pattern, { pred: { field: 'a', op: 'eq', value: { kind: 'string', value: 'safe' } } }] };
    const filter = { filter_text: filterText({ expr }) };
    const payloads = [...times(1000, DULL), `{"s":"${'x'.repeat(REGEX_SUBJECT_BYTES_FLOOR + 1)}"}`];
    const worker = new TrialWorker({ payloadBytesMax: 2 ** 20 }, kernel);
    expect(scan([filter], payloads, worker)[0]!.fault).toEqual({ offset: 1000, reason: 'too_large' });
  });

  it('takes NaN as broken for `json`, although the scan before on the same kernel allowed it', () => {
    const worker = new TrialWorker({}, kernel);
    const strict = { dialect: 'cel', filter_text: 'a == "rare"', codec: 'json' };
    scan([strict], times(1000, DULL), worker);
    scan([{ ...strict, codec: 'auto' }], [DULL], worker);
    const log = segmentOf('kafka', [{ payload: Buffer.from('{"a":NaN}') }]);
    expect(worker.scan([strict], log)[0]!.fault).toEqual({ offset: 0, reason: 'malformed' });
  });

  it('rules out nothing for the next scan on the same kernel', () => {
    const worker = new TrialWorker({}, kernel);
    for (let turn = 0; turn < 2; turn++) {
      expect(scan([fast('a == "rare"')], times(1000, DULL), worker)[0]!.unvalidated).toBeGreaterThan(500);
      expect(scan([fast('a == "zq"')], times(300, DULL), worker)[0]!.delivered).toHaveLength(300);
    }
  });
});
