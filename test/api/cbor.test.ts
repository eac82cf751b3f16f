/** The CBOR writer, against bytes worked out from RFC 8949. */
import { describe, expect, it } from 'vitest';
import { encodeCbor } from '../../src/api/cbor.js';

const hex = (value: unknown): string => Buffer.from(encodeCbor(value)).toString('hex');
const text = (name: string): string => (0x60 + name.length).toString(16) + Buffer.from(name).toString('hex');

describe('encodeCbor', () => {
  it.each([
    [0n, '00'],
    [23n, '17'],
    [24n, '1818'],
    [2n ** 32n - 1n, '1affffffff'],
    [2n ** 32n, '1b0000000100000000'],
    [2n ** 53n - 1n, '1b001fffffffffffff'],
    [-1n, '20'],
    [-(2n ** 31n) - 1n, '3a80000000'],
    [-(2n ** 32n), '3affffffff'],
    [-(2n ** 32n) - 1n, '3b0000000100000000'],
  ])('writes %s in its shortest form, as a number and as a bigint', (value, bytes) => {
    expect([hex(value), hex(Number(value))]).toEqual([bytes, bytes]);
  });

  it('keeps every digit of a bigint', () => {
    expect(hex(2n ** 64n - 1n)).toBe('1bffffffffffffffff');
    expect(hex(-(2n ** 63n))).toBe('3b7fffffffffffffff');
    expect(hex(2n ** 64n)).toBe('c249010000000000000000');
  });

  it('writes other numbers as doubles', () => {
    expect([hex(1.1), hex(1e300)]).toEqual(['fb3ff199999999999a', 'fb7e37e43c8800759c']);
  });

  it('writes bytes without a tag', () => {
    expect(hex([Uint8Array.of(1, 2), Buffer.of(3)])).toBe('824201024103');
  });

  it.each(['a', '__proto__', 'constructor', 'toJSON'])('writes the key %s like any other', (key) => {
    const object: unknown = JSON.parse(`{"${key}":true}`);
    const forms = [object, Object.assign(Object.create(null), object), new Map([[key, true]])];
    expect(forms.map(hex)).toEqual(forms.map(() => `a1${text(key)}f5`));
  });

  it('treats undefined as JSON does', () => {
    expect(hex({ a: undefined, b: [undefined, null] })).toBe(`a1${text('b')}82f6f6`);
  });

  it('writes valid UTF-8 for half of a surrogate pair', () => {
    expect([hex('\ud800'), hex('\u{10151}')]).toEqual(['63efbfbd', '64f0908591']);
  });
});
