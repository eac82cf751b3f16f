/**
 * The needle search in the kernel loses no match and hides no fault. Each of its rules has a case that would be
 * rejected wrongly without it.
 */
import { describe, expect, it } from 'vitest';
import { REGEX_SUBJECT_BYTES_FLOOR } from '../../../src/core/limits/limits.js';
import { compileLaser } from '../../../src/filter/dialect/laser/compile.js';
import { encodeHeaders } from '../../../src/segment/header-encode.js';
import { NeedleProgram, type NeedleRecord, runNeedleDifferential } from '../../support/filter/needle-differential.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { newKernel } from '../../support/kernel.js';
import { DEFAULT_LIMITS, shown } from '../../support/filter/program.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';

const SEED = fuzzSeed(53);

const utf8 = new TextEncoder();
const kernel = newKernel();
const EMPTY: NeedleRecord = { payload: utf8.encode('{"z":1}'), headerBlock: new Uint8Array(0) };
const WARM = Array.from({ length: 64 }, () => EMPTY);

const text = (value: string) => ({ kind: 'string', value });
const eq = (field: string, value: string) => ({ pred: { field, op: 'eq', value: text(value) } });

function lowered(expr: unknown, more: Record<string, unknown> = {}) {
  const document = { v: 1, evaluator_version: 1, expr, codec: 'json', ...more };
  return compileLaser(JSON.stringify(document), { strict: false, regex: cachedRegexEngine }).lowered;
}

function record(payload: string | Uint8Array, headerBlock: Uint8Array = new Uint8Array(0)): NeedleRecord {
  return { payload: typeof payload === 'string' ? utf8.encode(payload) : payload, headerBlock };
}

/** What a filter whose needle search is on says of a record, and whether that took finding values. */
function judge(filter: ReturnType<typeof lowered>, one: NeedleRecord): { verdict: string; lacksNeedles: boolean } {
  const searching = new NeedleProgram([filter], kernel, true, DEFAULT_LIMITS);
  searching.pass(WARM, () => searching.program.evaluate(0));
  const before = searching.lackingNeedles;
  let verdict = '';
  searching.pass([one], () => {
    const { verdict: name, reason } = shown(searching.program.evaluate(0));
    verdict = reason === null ? name : `${name} ${reason}`;
  });
  return { verdict, lacksNeedles: searching.lackingNeedles > before };
}

describe('the needle search on random filters and records', () => {
  it('loses no match and hides no fault', () => {
    const { records, lackingNeedles, selected, faults } = runNeedleDifferential(SEED, fuzzScale(60));
    expect(records).toBeGreaterThan(fuzzScale(15_000));
    expect(lackingNeedles).toBeGreaterThan(fuzzScale(700));
    expect(selected).toBeGreaterThan(fuzzScale(300));
    expect(faults).toBeGreaterThan(fuzzScale(300));
  });
});

describe('a payload without the text that a filter needs', () => {
  const filter = lowered(eq('a', 'safe'));

  it.each(['{"a":"nominal"}', '{"a":"safer"}', '{"a":"un safe"}', '{"a":"say \\"safe!"}', '{}', '[]', '{"b":1.5e3}'])(
    '%s is rejected without finding values',
    (payload) => expect(judge(filter, record(payload))).toEqual({ verdict: 'rejected', lacksNeedles: true }),
  );

  it.each([
    ['{"a":"safe"}', 'selected'],
    ['{ "a" : "safe" }', 'selected'],
    ['{"a":"\\u0073afe"}', 'selected'],
    ['{"a":"s\\u0061f\\u0065"}', 'selected'],
    ['{"\\u0061":"safe"}', 'selected'],
    ['{"a":"x","a":"safe"}', 'selected'],
    ['{"safe":1,"a":"x"}', 'rejected'],
    ['{"a":"\\u0073af"}', 'rejected'],
    ['{"a":"safe","a":"x"}', 'rejected'],
  ])('is none where it stands or may be hidden by an escape: %s', (payload, verdict) => {
    expect(judge(filter, record(payload))).toEqual({ verdict, lacksNeedles: false });
  });

  it.each([
    ['cut off', '{"a":"nominal"', 'fault malformed'],
    ['not JSON', '{"a":nominal}', 'fault malformed'],
    ['not UTF-8', Uint8Array.of(0x7b, 0x22, 0xff, 0x22, 0x3a, 0x31, 0x7d), 'fault malformed'],
    ['empty', '', 'fault malformed'],
    ['nested too deep', `${'['.repeat(65)}${']'.repeat(65)}`, 'fault too_deep'],
    ['too large', `{"a":"${'x'.repeat(DEFAULT_LIMITS.maxPayloadBytes)}"}`.slice(0, 1 << 20), 'fault malformed'],
  ])('stays a fault where it is %s', (_, payload, verdict) => {
    expect(judge(filter, record(payload))).toEqual({ verdict, lacksNeedles: false });
  });

  it('stays foreign where its content type says so, and a fault where its header block is malformed', () => {
    const foreign = encodeHeaders([{ key: 'agdx.ct', value: { kind: 'u8', value: 6 } }]);
    const passing = lowered(eq('a', 'safe'), { foreign_policy: 'pass' });
    expect(judge(filter, record('{}', foreign)).verdict).toBe('rejected foreign_codec');
    expect(judge(passing, record('{}', foreign)).verdict).toBe('fault foreign_codec');
    expect(judge(filter, record('{}', Uint8Array.of(2, 0, 0, 0, 0))).verdict).toBe('fault malformed');
  });

  it('is still looked into where a mismatch could deliver it', () => {
    const lenient = lowered(eq('a', 'safe'), { mismatch_policy: 'pass' });
    expect(judge(lenient, record('{"a":1}'))).toEqual({ verdict: 'fault type_mismatch', lacksNeedles: false });
  });

  it('is still looked into where a regex may find its text too long', () => {
    const bounded = lowered({ all: [{ text: { field: 's', kind: 'regex', pattern: 'x|z{1024}' } }, eq('a', 'safe')] });
    const long = 'x'.repeat(REGEX_SUBJECT_BYTES_FLOOR + 1);
    expect(judge(bounded, record(`{"s":"${long}"}`))).toEqual({ verdict: 'fault too_large', lacksNeedles: false });
    expect(judge(bounded, record('{"s":"x"}'))).toEqual({ verdict: 'rejected', lacksNeedles: true });
  });
});

describe('the needle search of several filters', () => {
  it('opens for the text of any of them', () => {
    const searching = new NeedleProgram(
      [lowered(eq('a', 'one')), lowered(eq('b', 'two'))],
      kernel,
      true,
      DEFAULT_LIMITS,
    );
    searching.pass(WARM, () => searching.program.select());
    const seen: number[][] = [];
    const payloads = ['{"a":"one"}', '{"b":"two"}', '{"a":"two","b":"one"}', '{"a":"none"}'];
    const before = searching.lackingNeedles;
    searching.pass(
      payloads.map((one) => record(one)),
      () => {
        const count = searching.program.select();
        seen.push([...searching.program.candidates.subarray(0, count)]);
      },
    );
    expect(seen).toEqual([[0], [1], [], []]);
    expect(searching.lackingNeedles - before).toBe(1);
  });

  it('is never on where one of them can match without a text', () => {
    const free = lowered({ present: 'z' });
    const searching = new NeedleProgram([lowered(eq('a', 'one')), free], kernel, true, DEFAULT_LIMITS);
    let selected = 0;
    searching.pass([...WARM, ...WARM], () => {
      if (shown(searching.program.evaluate(1)).verdict === 'selected') selected += 1;
    });
    expect([selected, searching.lackingNeedles]).toEqual([128, 0]);
  });
});

describe('the choice of the text', () => {
  const common = record('{"t":"common","a":"x"}');

  it('is the rarest of those that a filter needs', () => {
    const filter = lowered({ all: [eq('t', 'common'), eq('a', 'rare')] });
    const searching = new NeedleProgram([filter], kernel, true, DEFAULT_LIMITS);
    searching.pass(
      Array.from({ length: 200 }, () => common),
      () => searching.program.evaluate(0),
    );
    expect(searching.lackingNeedles).toBeGreaterThan(100);
  });

  it('is none where most payloads hold it, and is given up where they come to', () => {
    const searching = new NeedleProgram([lowered(eq('t', 'common'))], kernel, true, DEFAULT_LIMITS);
    searching.pass(
      Array.from({ length: 200 }, () => common),
      () => searching.program.evaluate(0),
    );
    expect(searching.lackingNeedles).toBe(0);
    const hopeful = new NeedleProgram([lowered(eq('t', 'common'))], kernel, true, DEFAULT_LIMITS);
    hopeful.pass(WARM, () => hopeful.program.evaluate(0));
    for (let turn = 0; turn < 3; turn++) {
      hopeful.pass(
        Array.from({ length: 200 }, () => common),
        () => hopeful.program.evaluate(0),
      );
    }
    hopeful.pass(WARM, () => hopeful.program.evaluate(0));
    expect(hopeful.lackingNeedles).toBeLessThan(64);
  });

  it('is looked at again, since records change', () => {
    const searching = new NeedleProgram([lowered(eq('t', 'common'))], kernel, true, DEFAULT_LIMITS);
    searching.pass(
      Array.from({ length: 200 }, () => common),
      () => searching.program.evaluate(0),
    );
    for (let turn = 0; turn < 300; turn++) searching.pass(WARM, () => searching.program.evaluate(0));
    expect(searching.lackingNeedles).toBeGreaterThan(1_000);
  });
});

describe('a program beside another on the same kernel', () => {
  it('is not held back by the needle search of the other', () => {
    const searching = new NeedleProgram([lowered(eq('a', 'rare'))], kernel, true, DEFAULT_LIMITS);
    const plain = new NeedleProgram([lowered({ present: 'z' })], kernel, true, DEFAULT_LIMITS);
    let selected = 0;
    for (let turn = 0; turn < 5; turn++) {
      searching.pass(WARM, () => searching.program.evaluate(0));
      plain.pass(WARM, () => {
        if (shown(plain.program.evaluate(0)).verdict === 'selected') selected += 1;
      });
    }
    expect(selected).toBe(5 * WARM.length);
    expect(searching.lackingNeedles).toBeGreaterThan(100);
  });
});
