/** Where a path of keys goes on as steps, and that nothing of it is lost. */
import { describe, expect, it } from 'vitest';
import { stepsOf } from '../../../src/engine/filter/dialect/net/lower.js';
import type { Step } from '../../../src/engine/filter/ir.js';
import { payloadSource } from '../../../src/engine/filter/dialect/steps.js';

const key = (name: string): Step => ({ key: name, index: -1 });

describe('the source of a path', () => {
  it('is a payload path where every segment can only be a key', () => {
    expect(payloadSource([], '')).toEqual({ from: 'payload', path: [], written: '' });
    expect(payloadSource([key('a'), key('b.c')], 'a.b\\.c')).toEqual({
      from: 'payload',
      path: ['a', 'b.c'],
      written: 'a.b\\.c',
    });
  });

  it('goes into the value from the first segment on that may be an index or is empty', () => {
    const digits = { key: '07', index: 7 };
    expect(payloadSource([key('a'), digits, key('b')], 'a.07.b')).toEqual({
      from: 'within',
      path: ['a'],
      steps: [digits, key('b')],
      written: 'a.07.b',
    });
    expect(payloadSource([key('a'), key('')], 'a.')).toMatchObject({ from: 'within', path: ['a'], steps: [key('')] });
    expect(payloadSource([key('')], '.')).toMatchObject({ from: 'within', path: [] });
  });

  it('goes into the value past 16 segments and past 256 bytes of keys', () => {
    const keys = Array.from({ length: 17 }, (_, at) => key(`k${at}`));
    expect(payloadSource(keys.slice(0, 16), '')).toMatchObject({ from: 'payload', path: { length: 16 } });
    expect(payloadSource(keys, '')).toMatchObject({ from: 'within', path: { length: 16 }, steps: keys.slice(16) });
    const long = key('é'.repeat(127));
    expect(payloadSource([long, key('ab')], '')).toMatchObject({ from: 'payload', path: { length: 2 } });
    expect(payloadSource([long, key('abc')], '')).toMatchObject({ from: 'within', path: [long.key] });
  });
});

describe('the segments of a bus path', () => {
  it('are indexes where they are digits, with zeros in front and one plus', () => {
    expect(stepsOf('')).toEqual([]);
    const indexes = Object.entries({
      '0': 0,
      '+0': 0,
      '007': 7,
      [`${'0'.repeat(400)}1`]: 1,
      '4294967295': 4294967295,
      '4294967296': -1,
      '18446744073709551616': -1,
      '++0': -1,
      '-0': -1,
      '1 ': -1,
      '0x1': -1,
      '1e0': -1,
      '٠': -1,
      a: -1,
      'a[0]': -1,
    });
    for (const [segment, index] of indexes) expect(stepsOf(segment)).toEqual([{ key: segment, index }]);
    expect(stepsOf('.a..')).toEqual([key(''), key('a'), key(''), key('')]);
  });
});
