/** The builder: its text is the normal form, and it runs without Node. */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type IiiFilter, iiiFilter, iiiPath } from '../../../../../src/engine/filter/dialect/iii/build.js';
import { compileIii } from '../../../../../src/engine/filter/dialect/iii/compile.js';
import { fuzzScale } from '../../../../support/fuzz-mode.js';
import { randomIiiFilter } from '../../../../support/random/random-iii-filter.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { Seeded } from '../../../../support/random/seeded.js';

const options = { strict: true, regex: cachedRegexEngine };

describe('the text of a built filter', () => {
  it('is the normal form', () => {
    const text = iiiFilter({
      'input.total': { $lt: 500, $gte: 100 },
      'input.items': { $any: { '@.sku': { $eq: 'A-1' }, '@.qty': { $gte: 10 } } },
      $and: [
        { [iiiPath('metadata', 'headers', 'x.tenant')]: { $in: ['t1', -0, { b: 1, a: null }] } },
        { $or: [{}, { caller: { $exists: true } }] },
      ],
      $not: { error: { $exists: true } },
    });
    expect(text).toBe(
      '{"$and":[{"$not":{"$and":[{"error":{"$exists":true}}]}},{"$or":[{},{"$and":[{"caller":{"$exists":true}}]}]},' +
        '{"input.items":{"$any":{"$and":[{"@.qty":{"$gte":10}},{"@.sku":{"$eq":"A-1"}}]}}},' +
        '{"input.total":{"$gte":100,"$lt":500}},{"metadata.headers.x\\\\.tenant":{"$in":["t1",0,{"b":1,"a":null}]}}]}',
    );
    expect(compileIii(text, options).canonical).toBe(text);
    expect(iiiFilter({})).toBe('{}');
  });

  it('is what the service answers as canonical, for any filter', () => {
    const random = new Seeded(71);
    for (let round = 0; round < fuzzScale(2_000); round += 1) {
      const filter = JSON.parse(randomIiiFilter(random)) as IiiFilter;
      const built = iiiFilter(filter);
      if (compileIii(JSON.stringify(filter), options).canonical !== built) expect.fail(JSON.stringify(filter));
    }
  });

  it('leaves nothing out: what JSON has no form for throws, with its place', () => {
    const equal = (value: unknown): IiiFilter => ({ 'input.a': { $eq: value } }) as IiiFilter;
    for (const value of [undefined, NaN, Infinity, new Date(0), new Map(), () => 1, Symbol('s')]) {
      expect(() => iiiFilter(equal(value))).toThrow(/^filter\["input\.a"\]\.\$eq cannot be written as JSON/);
      expect(() => iiiFilter(equal([{ b: value }]))).toThrow(/\.\$eq\[0\]\["b"\] cannot be written/);
    }
    const missing = { $or: [{ 'input.a': undefined }] } as unknown as IiiFilter;
    expect(() => iiiFilter(missing)).toThrow('filter["$or"][0]["input.a"] cannot be written as JSON: undefined.');
    expect(() => iiiFilter({ $and: {} } as unknown as IiiFilter)).toThrow('filter["$and"] must be an array');
    expect(() => iiiFilter({ $and: [] } as unknown as IiiFilter)).toThrow('with at least one filter');
  });
});

describe('a path', () => {
  it('has its segments escaped', () => {
    expect(iiiPath('input')).toBe('input');
    expect(iiiPath('input', 'a.b', 0, 'c\\d', '@')).toBe('input.a\\.b.0.c\\\\d.@');
    expect(iiiPath('@', 'sku')).toBe('@.sku');
    for (const segment of ['', undefined])
      expect(() => iiiPath('input', segment as string)).toThrow('must not have empty or undefined segments');
  });
});

it('the service refuses what the types do (fixtures/refused-types.ts)', () => {
  const illegal = [
    { 'inptu.a': { $eq: 1 } },
    { 'input.a': 1 },
    { 'input.a': {} },
    { 'input.a': { eq: 1 } },
    { 'input.a': { $gt: true } },
    { 'input.a': { $in: 1 } },
    { 'input.a': { $eq: 1, $not: {} } },
    { '@.a': { $eq: 1 } },
    { 'input.a': { $any: { 'input.b': { $eq: 1 } } } },
    { 'input.a': { $any: { $eq: 1, '@.b': { $eq: 1 } } } },
    { $or: [] },
    { $eq: 1 },
  ];
  for (const filter of illegal) {
    expect(() => compileIii(JSON.stringify(filter), options)).toThrow();
  }
});

it('imports nothing of Node, directly or not', () => {
  const seen = new Set<string>();
  const queue = [resolve('src/engine/filter/dialect/iii/build.ts')];
  for (let path = queue.pop(); path !== undefined; path = queue.pop()) {
    if (seen.has(path)) continue;
    seen.add(path);
    const text = readFileSync(path, 'utf8');
    expect(text).not.toMatch(/\bBuffer\b|\bprocess\./);
    for (const [, what, from] of text.matchAll(/^import (type )?[^;]*?from '([^']+)';/gm)) {
      if (what !== undefined) continue;
      expect(from).toMatch(/^\./);
      queue.push(resolve(dirname(path), from!.replace(/\.js$/, '.ts')));
    }
  }
  expect(seen.size).toBe(4);
});
