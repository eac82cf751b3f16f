/** Every bound of the language: accepted at it, refused one past it with the limit, what was given and the part. */
import { describe, expect, it } from 'vitest';
import type { Problem } from '../../../../../src/core/error-codes.js';
import { compileIii } from '../../../../../src/engine/filter/dialect/iii/compile.js';
import { problemFrom } from '../../../../support/refused.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';

const options = { strict: false, regex: cachedRegexEngine };

function accepts(filter: unknown): void {
  const text = typeof filter === 'string' ? filter : JSON.stringify(filter);
  const { canonical, digest } = compileIii(text, options);
  expect(compileIii(canonical, options).digest).toBe(digest);
}

function refused(filter: unknown): Problem {
  const text = typeof filter === 'string' ? filter : JSON.stringify(filter);
  const problem = problemFrom(() => compileIii(text, options));
  expect(problem).toMatchObject({ code: 'invalid_request', filter_code: 'INVALID_FILTER' });
  return problem;
}

const LEAF = { 'input.a': { $eq: 1 } };

function times(count: number, wrap: (inner: unknown) => unknown, inner: unknown): unknown {
  let filter = inner;
  for (let at = 0; at < count; at += 1) filter = wrap(filter);
  return filter;
}

describe('bounds', () => {
  it('nesting: each `$or` member, `$not` and `$any` operand adds a level, `$and` none', () => {
    const not = (inner: unknown): unknown => ({ $not: inner });
    const or = (inner: unknown): unknown => ({ $or: [LEAF, inner] });
    const and = (inner: unknown): unknown => ({ $and: [{}, inner] });
    const any = (inner: unknown): unknown => ({ $any: inner });
    accepts(times(15, not, LEAF));
    expect(refused(times(16, not, LEAF))).toMatchObject({ field: '/$not'.repeat(16), limit: 16, given: 17 });
    accepts(times(15, or, LEAF));
    expect(refused(times(16, or, LEAF))).toMatchObject({ field: `${'/$or/1'.repeat(15)}/$or/0`, limit: 16, given: 17 });
    accepts(times(100, and, times(15, not, LEAF)));
    accepts({ 'input.a': times(15, any, { $eq: 1 }) });
    const field = `/input.a${'/$any'.repeat(16)}`;
    expect(refused({ 'input.a': times(16, any, { $eq: 1 }) })).toMatchObject({ field, limit: 16, given: 17 });
    const element = (inner: unknown): unknown => ({ '@': { $any: inner } });
    accepts({ 'input.a': { $any: times(14, element, {}) } });
    expect(refused({ 'input.a': { $any: times(15, element, {}) } })).toMatchObject({ limit: 16, given: 17 });
  });

  it('denials of denials inside `$any` cost an element nothing', () => {
    const not = (inner: unknown): unknown => ({ $not: inner });
    const lowered = (depth: number) =>
      compileIii(JSON.stringify({ input: { $any: times(depth, not, { '@': { $eq: 1 } }) } }), options).lowered.root;
    expect(lowered(12)).toEqual(lowered(0));
    expect(lowered(13)).toEqual(lowered(1));
  });

  it('nodes: path clauses, `$or`, `$not` and `$any`, wherever they stand', () => {
    const paths = (count: number): object[] =>
      Array.from({ length: count }, (_, index) => ({ [`input.${index}`]: { $eq: 1, $exists: true } }));
    accepts({ $and: paths(256) });
    expect(refused({ $and: paths(257) })).toMatchObject({ field: '/$and/256/input.256', limit: 256, given: 257 });
    accepts({ $or: paths(255) });
    expect(refused({ $or: paths(256) })).toMatchObject({ field: '/$or/255/input.255', limit: 256, given: 257 });
    accepts({ $and: [...paths(252), { $not: {}, 'input.a': { $any: { $any: {} } } }] });
    expect(refused({ $and: [...paths(253), { $not: {}, 'input.a': { $any: { $any: {} } } }] })).toMatchObject({
      field: '/$and/253/input.a/$any/$any',
      limit: 256,
      given: 257,
    });
  });

  it('items of a list', () => {
    const items = (count: number): number[] => Array.from({ length: count }, (_, index) => index);
    for (const name of ['$in', '$nin']) {
      accepts({ 'input.a': { [name]: items(0) } });
      accepts({ 'input.a': { [name]: items(256) } });
      const past = { field: `/input.a/${name}`, limit: 256, given: 257 };
      expect(refused({ 'input.a': { [name]: items(257) } })).toMatchObject(past);
    }
    accepts({ 'input.a': { $eq: items(1_000) } });
  });

  it('segments of a path, the root counted', () => {
    accepts({ [`input${'.a'.repeat(31)}`]: { $eq: 1 } });
    const path = `input${'.a'.repeat(32)}`;
    expect(refused({ [path]: { $eq: 1 } })).toMatchObject({ field: `/${path}`, limit: 32, given: 33 });
  });

  it('a string literal is bounded only by the whole text', () => {
    const text = 'é'.repeat(8000);
    for (const name of ['$eq', '$gt', '$prefix']) accepts({ 'input.a': { [name]: text } });
    accepts({ 'input.a': { $in: [[text]] } });
    expect(refused({ 'input.a': { $eq: text + text } })).toMatchObject({ field: '', limit: 16_384 });
  });

  it('nesting of a literal', () => {
    const nested = (levels: number): string => `{"input.a":{"$eq":${'['.repeat(levels)}${']'.repeat(levels)}}}`;
    accepts(nested(127));
    expect(refused(nested(128))).toMatchObject({ field: `/input.a/$eq${'/0'.repeat(127)}`, limit: 127, given: 128 });
    const deepest = `{"@.a":{"$in":[${'['.repeat(127)}${']'.repeat(127)}]}}`;
    accepts(`{"input":{"$any":${'{"$or":[{},'.repeat(14)}${deepest}${']}'.repeat(14)}}}`);
  });

  it('numbers, by their double and not by the digits that are written', () => {
    const limit = '9007199254740992';
    const equal = (digits: string): string => `{"input.a":{"$eq":${digits}}}`;
    for (const within of [
      '9007199254740992',
      '-9007199254740992',
      '9007199254740992.000',
      '9007199254740991.9999999',
      '90071992547409920e-1',
      '0.9007199254740992E+16',
      '9007199254740993',
      '-9007199254740993',
      '9007199254740992.5',
      '-9007199254740992.0000000000000000000000000000001',
      '90071992547409920000001e-7',
      '1e-999',
      `0.${'0'.repeat(5_000)}1`,
    ]) {
      accepts(equal(within));
    }
    for (const beyond of [
      '9007199254740994',
      '-9007199254740994',
      '9007199254740993.0000001',
      '1e16',
      '1e999',
      '-1e999',
    ]) {
      const field = '/input.a/$eq';
      expect(refused(equal(beyond))).toMatchObject({ field, limit, given: beyond, position: 18 });
      expect(refused(`{"input.a":{"$in":[{"b":[${beyond}]}]}}`).field).toBe('/input.a/$in/0/b/0');
    }
    expect(String(refused(equal('9'.repeat(5_000))).given)).toHaveLength(61);
  });

  it('text, written compactly and without regard to how it was spelled', () => {
    const fixed = '{"input.a":{"$in":[""]}}'.length;
    const strings = (bytes: number): string => {
      const rest = bytes - fixed - 4 * (4_000 + 3);
      return JSON.stringify({
        'input.a': { $in: [...Array.from({ length: 4 }, () => 'x'.repeat(4_000)), 'y'.repeat(rest)] },
      });
    };
    expect(strings(16_384)).toHaveLength(16_384);
    accepts(strings(16_384));
    accepts(strings(16_384).replaceAll('x', '\\u0078').replaceAll('[', '\n\n['));
    expect(refused(strings(16_385))).toMatchObject({ field: '', position: 0, limit: 16_384, given: 16_385 });
  });

  it('text in normal form is exempt, because wrapping clauses makes it longer', () => {
    const clauses = Array.from({ length: 250 }, (_, index) => [`input.${'k'.repeat(36)}${index}`, { $exists: true }]);
    const source = JSON.stringify(Object.fromEntries(clauses));
    expect(source.length).toBeLessThan(16_384);
    const { canonical, digest } = compileIii(source, options);
    expect(canonical.length).toBeGreaterThan(16_384);
    expect(compileIii(canonical, options).digest).toBe(digest);
    expect(compileIii(canonical.replaceAll(',', ' ,\n'), options).digest).toBe(digest);
    const longest = (bytes: number): string => `{"$and":[{"input.a":{"$eq":[${'1,'.repeat(bytes)}1]}}]}`;
    accepts(longest(32_000));
    expect(refused(longest(33_000))).toMatchObject({ field: '', limit: 16_384, given: longest(33_000).length });
    const unsorted = `{"$and":[{"input.z":{"$eq":1}},${canonical.slice('{"$and":['.length)}`;
    expect(refused(unsorted)).toMatchObject({ limit: 16_384, given: unsorted.length });
  });
});
