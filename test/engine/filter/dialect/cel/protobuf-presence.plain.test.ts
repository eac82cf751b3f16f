/** Protobuf's presence and defaults, as cel-go reads them (docs/contract/expressions.md "Unset Protobuf fields"). */
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { loweredIn } from '../../../../support/filter/languages.js';
import { agreedVerdicts } from '../../../../support/filter/schema-verdicts.js';

/** Gives for each record: T if the filter is true, F if it is false, and ? if it is unknown. */
function judge(text: string, records: readonly (object | string)[], { celVersion = 2, asTable = false } = {}) {
  const root = new protobuf.Root().addJSON({ ...protobuf.common.get('google/protobuf/wrappers.proto')!.nested });
  root.addJSON({ ...protobuf.common.get('google/protobuf/timestamp.proto')!.nested });
  const type = protobuf.parse(text, root, { keepCase: true }).root.lookupType('M');
  const hexes = records.map((one) =>
    typeof one === 'string' ? one : Buffer.from(type.encode(type.fromObject(one)).finish()).toString('hex'),
  );
  const sources = new Map([[1, { kind: 'proto_text', text, messageType: 'M' } as const]]);
  return (where: string): string => {
    const filters = [where, `!(${where})`].map((one) => ({
      ...loweredIn('cel', one, { codec: 'protobuf', schemaRefs: [1], celVersion }),
      ...(asTable && { asTable: 'upsert' as const }),
    }));
    const verdicts = agreedVerdicts(
      filters,
      sources,
      hexes.map((hex) => [hex, 1]),
    );
    return hexes
      .map((_, at) => (verdicts[2 * at] === 'selected' ? 'T' : verdicts[2 * at + 1] === 'selected' ? 'F' : '?'))
      .join('');
  };
}

const PROTO3 = `syntax = "proto3"; import "google/protobuf/wrappers.proto"; import "google/protobuf/timestamp.proto";
  message M {
    string coupon = 1; optional int32 discount = 2; repeated int32 sizes = 3; map<string, int32> tags = 4; double rate = 5;
    M inner = 6; repeated M items = 7; oneof pay { string card = 8; int64 points = 9; } Kind kind = 10; bytes raw = 11;
    google.protobuf.StringValue note = 12; google.protobuf.Timestamp at = 13;
  }
  enum Kind { NONE = 0; SOME = 1; }`;
const FULL = { coupon: 'TEN', discount: 9, sizes: [0], tags: { a: 0 }, rate: 0.5, card: 'c', kind: 1, raw: [0] };
const ZEROS = { discount: 0, points: 0, inner: {}, note: {}, at: {} };
const ORDERS = [{}, ZEROS, { ...FULL, inner: FULL, note: { value: 'n' }, at: { seconds: 5 } }];

describe('proto3', () => {
  const ofOrders = judge(PROTO3, ORDERS);
  const ofItems = judge(
    PROTO3,
    ORDERS.map((order) => ({ items: [order] })),
  );
  const ofNested = judge(
    PROTO3,
    ORDERS.map((inner) => ({ inner })),
  );

  it.each([
    ['has(@coupon)', 'FFT'],
    ['has(@sizes) || has(@tags) || has(@rate) || has(@kind) || has(@raw)', 'FFT'],
    ['has(@sizes) && has(@tags) && has(@rate) && has(@kind) && has(@raw)', 'FFT'],
    ['has(@discount)', 'FTT'],
    ['has(@points)', 'FTF'],
    ['has(@inner)', 'FTT'],
    ['has(@inner.coupon)', 'FFT'],
    ['has(@inner.inner.discount)', 'FFF'],
    ['has(@note)', 'FTT'],
    ['@discount < 5', 'TTF'],
    ['@discount + 1 == 1', 'TTF'],
    ['@card == "" && @points == 0', 'TTF'],
    ['@inner.coupon != "TEN"', 'TTF'],
    ['@inner.inner.inner.kind == "NONE"', 'TTT'],
    ['size(@inner.sizes) == 0 && size(@inner) > 0', 'TTF'],
    ['@inner.inner == @inner', 'TTF'],
    ['@inner == null', 'FFF'],
    ['@note == null', 'TFF'],
    ['@inner.note == null', 'TTT'],
    ['@at < timestamp(1)', 'TTF'],
    ['@inner.nowhere == 1', '???'],
    ['@inner.?coupon.orValue("none") == "none"', 'TTF'],
    ['@inner.?discount.orValue(1) == 1', 'TTF'],
    ['@inner.?coupon.value() != "x"', '??T'],
  ])('%s is %s, at the top, in a message and in a loop', (where, wanted) => {
    expect(ofOrders(where.replaceAll('@', ''))).toBe(wanted);
    expect(ofNested(where.replaceAll('@', 'inner.'))).toBe(wanted);
    expect(ofNested(`size(payload) > 0 && (${where.replaceAll('@', 'inner.')})`)).toBe(wanted);
    expect(ofItems(`items.all(i, ${where.replaceAll('@', 'i.')})`)).toBe(wanted);
  });

  it('takes a zero that the producer has written for unset, except for -0.0', () => {
    const written = judge(PROTO3, ['0a00 1a00 290000000000000000 5000 5a00', '290000000000000080', '0a0178 0a00']);
    expect(written('has(coupon) || has(sizes) || has(rate) || has(kind) || has(raw)')).toBe('FTF');
    expect(written('[payload].all(p, has(p.coupon) || has(p.sizes) || has(p.rate) || has(p.kind))')).toBe('FTF');
  });

  it('gives the default again for a member of a oneof that another has replaced', () => {
    expect(judge(PROTO3, ['420163 4807'])('card == "" && !has(card) && points == 7')).toBe('T');
  });

  it('reads an unset Any as null', () => {
    const text = 'syntax = "proto3"; import "google/protobuf/any.proto"; message M { google.protobuf.Any event = 1; }';
    expect(['event == null', 'has(event)', 'has(event.by)', 'event.by == 1'].map(judge(text, ['']))).toEqual([
      'T',
      'F',
      'F',
      '?',
    ]);
  });

  it('keeps the results of 0.9.0 with cel_version 1', () => {
    const earlier = judge(PROTO3, ORDERS, { celVersion: 1 });
    expect(['has(coupon)', 'has(inner.coupon)', 'discount < 5', 'inner.coupon == ""'].map(earlier)).toEqual([
      'TTT',
      '?TT',
      '?TF',
      '?TF',
    ]);
  });

  it("gives no default to a table's column that is unset, because that column is NULL", () => {
    const ofTable = judge(PROTO3, ORDERS, { asTable: true });
    expect(['has(coupon)', 'discount < 5', 'inner.coupon == ""'].map(ofTable)).toEqual(['FFT', '?TF', '?TF']);
  });
});

describe('proto2', () => {
  it.each([
    ['int32', '-4', '-4'],
    ['uint32', '0xFFFFFFFF', '4294967295'],
    ['sint32', '-017', '-15'],
    ['int64', '9007199254740993', '9007199254740993'],
    ['sfixed64', '-9223372036854775808', '-9223372036854775808'],
    ['uint64', '18446744073709551614', '18446744073709551614u'],
    ['double', '-1.5e3', '-1500.0'],
    ['double', '-inf', 'double("-Inf")'],
    ['float', '19.99', '19.99'],
    ['bool', 'true', 'true'],
    ['State', 'DRIVING', '"DRIVING"'],
    ['string', String.raw`"é \"\303\251\x41" 'b]'`, String.raw`"é \"éAb]"`],
    ['bytes', String.raw`"\377a\n"`, String.raw`b"\xffa\n"`],
  ])('reads an unset %s as its default %s', (type, declared, literal) => {
    const text = `syntax = "proto2"; enum State { PARKED = 1; DRIVING = 2; }
      message M { optional ${type} x = 1 [deprecated = true, default = ${declared}]; optional M inner = 2; }`;
    const where = ['x', 'inner.x'].map((x) => `${x} == ${literal} && !has(${x})`).join(' && ');
    expect(judge(text, ['', '1200'])(where)).toBe('TT');
    expect(judge(text, ['', '1200'])(`[payload].all(p, p.x == ${literal} && p.inner.x == ${literal})`)).toBe('TT');
  });

  it('reads an unset enum as its first value, and an unset message although it has a required field', () => {
    const text = `syntax = "proto2"; enum State { PARKED = -1; DRIVING = 2; } message Id { required int32 n = 1; }
      message M { optional State state = 1; optional Id id = 2; }`;
    expect(judge(text, [''])('state == "PARKED" && state == -1 && id.n == 0 && !has(id.n)')).toBe('T');
  });
});
