/** Properties of the language over random filters, and what the generator covers (it is shared, so it must). */
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { readJson } from '../../../../../src/core/json/exact-json.js';
import { III_LIMITS } from '../../../../../src/core/limits/limits.js';
import { compileIii } from '../../../../../src/engine/filter/dialect/iii/compile.js';
import { parseIii } from '../../../../../src/engine/filter/dialect/iii/parse.js';
import type { ParsedIiiFilter, IiiOperator } from '../../../../../src/engine/filter/dialect/iii/tree.js';
import { FilterReader } from '../../../../../src/engine/filter/dialect/filter-reader.js';
import { fuzzScale } from '../../../../support/fuzz-mode.js';
import { releaseTest } from '../../../../support/release-test.js';
import { randomIiiFilter } from '../../../../support/random/random-iii-filter.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { Seeded } from '../../../../support/random/seeded.js';
import { untidiedIii } from '../../../../support/filter/untidied-iii-filter.js';

const options = { strict: true, regex: cachedRegexEngine };

function treeOf(text: string): ParsedIiiFilter {
  return parseIii(new FilterReader(readJson(text), true));
}

/** As `toEqual`, which alone would take most of the time of this file. */
function expectSame(one: unknown, other: unknown): void {
  if (!isDeepStrictEqual(one, other)) expect(one).toEqual(other);
}

/** Depth, nodes, longest list and longest path of a filter. */
function sizesOf(filter: ParsedIiiFilter): { depth: number; nodes: number; items: number; segments: number } {
  const sizes = { depth: 0, nodes: 0, items: 0, segments: 0 };
  const visitOperators = (operators: readonly IiiOperator[], depth: number): void => {
    sizes.depth = Math.max(sizes.depth, depth);
    for (const operator of operators) {
      if (operator.name === '$in' || operator.name === '$nin') {
        sizes.items = Math.max(sizes.items, operator.literals.length);
      } else if (operator.name === '$any') {
        sizes.nodes += 1;
        if (operator.where.form === 'filter') visit(operator.where.filter, depth + 1);
        else visitOperators(operator.where.operators, depth + 1);
      }
    }
  };
  const visit = ({ clauses }: ParsedIiiFilter, depth: number): void => {
    sizes.depth = Math.max(sizes.depth, depth);
    sizes.nodes += clauses.length;
    for (const clause of clauses) {
      if (clause.node === 'or') for (const member of clause.filters) visit(member, depth + 1);
      else if (clause.node === 'not') visit(clause.filter, depth + 1);
      else {
        sizes.segments = Math.max(sizes.segments, clause.path.steps.length + 1);
        visitOperators(clause.operators, depth);
      }
    }
  };
  visit(filter, 1);
  return sizes;
}

describe('random filters', () => {
  it('have a normal form that is its own, and no larger than they are', () => {
    const random = new Seeded(31);
    for (let round = 0; round < fuzzScale(2_000); round += 1) {
      const text = randomIiiFilter(random);
      const compiled = compileIii(text, options);
      expectSame(compileIii(compiled.canonical, options), compiled);
      const before = sizesOf(treeOf(text));
      const after = sizesOf(treeOf(compiled.canonical));
      for (const size of ['depth', 'nodes', 'items', 'segments'] as const) {
        if (after[size] > before[size]) expect.fail(`${size} rose from ${before[size]} to ${after[size]}: ${text}`);
      }
    }
  });

  it('keep normal form, digest and meaning however untidily they are written', () => {
    const random = new Seeded(32);
    for (let round = 0; round < fuzzScale(2_000); round += 1) {
      const text = randomIiiFilter(random);
      expectSame(compileIii(untidiedIii(text, random), options), compileIii(text, options));
    }
  });

  releaseTest('cover every operator with every operand it allows, from a document and from an element', () => {
    const met = new Set<string>();
    const meet = (from: string, operators: readonly IiiOperator[]): void => {
      for (const operator of operators) {
        if (operator.name === '$exists') met.add(`${from} $exists ${operator.wanted}`);
        else if (operator.name === '$any') {
          const { where } = operator;
          met.add(`${from} $any ${where.form}`);
          if (where.form === 'operators') meet('element', where.operators);
          else visit('element', where.filter);
        } else for (const { kind } of operator.literals) met.add(`${from} ${operator.name} ${kind}`);
      }
    };
    const visit = (from: string, { clauses }: ParsedIiiFilter): void => {
      for (const clause of clauses) {
        if (clause.node === 'path') meet(from, clause.operators);
        else met.add(`${from} ${clause.node}`);
        if (clause.node === 'not') visit(from, clause.filter);
        if (clause.node === 'or') for (const filter of clause.filters) visit(from, filter);
      }
    };
    const random = new Seeded(33);
    let longest = 0;
    for (let round = 0; round < 2_000; round += 1) {
      const text = randomIiiFilter(random);
      longest = Math.max(longest, text.length);
      visit('document', treeOf(text));
    }
    expect(longest).toBeLessThan(III_LIMITS.source_bytes_max);
    const wanted = new Set<string>();
    for (const from of ['document', 'element']) {
      for (const what of ['or', 'not', '$exists true', '$exists false', '$any operators', '$any filter']) {
        wanted.add(`${from} ${what}`);
      }
      for (const kind of ['null', 'boolean', 'integer', 'double', 'string', 'array', 'object']) {
        for (const name of ['$eq', '$ne', '$in', '$nin']) wanted.add(`${from} ${name} ${kind}`);
      }
      for (const kind of ['integer', 'double', 'string']) {
        for (const name of ['$gt', '$gte', '$lt', '$lte']) wanted.add(`${from} ${name} ${kind}`);
      }
      wanted.add(`${from} $prefix string`);
    }
    expect([...met].toSorted()).toEqual([...wanted].toSorted());
  });
});
