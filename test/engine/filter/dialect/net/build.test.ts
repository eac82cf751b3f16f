/** The builder of the bus language writes the text form that the compiler writes back. */
import { describe, expect, it } from 'vitest';
import type { Literal } from '../../../../../src/engine/filter/ir.js';
import {
  float,
  NetFilterBuilder,
  netText,
  type NetFilter,
  type NetValue,
} from '../../../../../src/engine/filter/dialect/net/build.js';
import { compileNet } from '../../../../../src/engine/filter/dialect/net/compile.js';
import { parseNet } from '../../../../../src/engine/filter/dialect/net/parse.js';
import type { NetNode } from '../../../../../src/engine/filter/dialect/net/tree.js';
import { readJson } from '../../../../../src/core/json/exact-json.js';
import { FilterReader } from '../../../../../src/engine/filter/dialect/filter-reader.js';
import { netOptions } from '../../../../support/filter/net-options.js';
import { fuzzScale } from '../../../../support/fuzz-mode.js';
import { randomNetFilter } from '../../../../support/random/random-net.js';
import { problemFrom } from '../../../../support/refused.js';
import { Seeded } from '../../../../support/random/seeded.js';

function textOf(filter: NetFilter): string {
  const text = netText(filter);
  expect(compileNet(text, netOptions()).canonical).toBe(text);
  return text;
}

const equality = (value: NetValue) => textOf(new NetFilterBuilder().eq('a', value).buildAnd());

describe('a built filter', () => {
  it('is the empty form without conditions, the bare condition of one, and a group of more', () => {
    expect(textOf(new NetFilterBuilder().buildAnd())).toBe('{"$and":[]}');
    expect(textOf(new NetFilterBuilder().buildOr())).toBe('{"$or":[]}');
    const one = new NetFilterBuilder().eq('type', 'alarm');
    expect(textOf(one.buildAnd())).toBe('{"path":"type","value":"alarm"}');
    expect(textOf(one.buildOr())).toBe('{"path":"type","value":"alarm"}');
    const two = one.eq('level', 3);
    expect(textOf(two.buildAnd())).toBe('{"$and":[{"path":"type","value":"alarm"},{"path":"level","value":3}]}');
    expect(textOf(two.buildOr())).toBe('{"$or":[{"path":"type","value":"alarm"},{"path":"level","value":3}]}');
  });

  it('nests other filters and denies them', () => {
    const every = new NetFilterBuilder().not(new NetFilterBuilder().buildAnd()).buildAnd();
    expect(textOf(every)).toBe('{"$not":{"$and":[]}}');
    const nested = new NetFilterBuilder().matching(every).not(new NetFilterBuilder().eq('', null).buildOr()).buildOr();
    expect(textOf(nested)).toBe('{"$or":[{"$not":{"$and":[]}},{"$not":{"path":"","value":null}}]}');
  });

  it('does not change when its builder goes on', () => {
    const builder = new NetFilterBuilder().eq('a', 1).eq('b', 2);
    const filter = builder.buildAnd();
    const text = textOf(filter);
    builder.eq('c', 3);
    expect(textOf(filter)).toBe(text);
  });

  it.each<[string, NetValue]>([
    ['1', 1],
    ['1.0', float(1)],
    ['-0.0', -0],
    ['1e+21', float(1e21)],
    ['0.1', 0.1],
    ['9007199254740991', 2 ** 53 - 1],
    ['18446744073709551615', 2n ** 64n - 1n],
    ['-9223372036854775808', -(2n ** 63n)],
    ['true', true],
    ['null', null],
    ['"\\"\\u0001é🚢"', '"\u0001é🚢'],
    ['[]', []],
    ['{}', {}],
    ['{"a":{"b":3,"c":null},"\uff5e":1,"🚢":[2.0]}', { '\uff5e': 1, '🚢': [float(2)], a: { c: null, b: 3n } }],
    ['{"__proto__":1}', JSON.parse('{"__proto__":1}') as NetValue],
  ])('writes %s', (text, value) => {
    expect(equality(value)).toBe(`{"path":"a","value":${text}}`);
  });

  it('has the text of the filter it says, for random filters', () => {
    const random = new Seeded(41);
    for (let round = 0; round < fuzzScale(1_000); round += 1) {
      const { canonical } = compileNet(randomNetFilter(random), netOptions());
      const tree = parseNet(new FilterReader(readJson(canonical), true));
      expect(textOf(rebuilt(tree))).toBe(netText(inShorthand(tree)));
    }
  });
});

describe('the builder refuses', () => {
  it.each<[string, () => NetValue]>([
    ['NaN', () => NaN],
    ['an infinity', () => float(-Infinity)],
    ['half a surrogate pair', () => ['\ud800']],
    ['one in a key', () => ({ '\udc00': 1 })],
    ['an integer that a number does not hold exactly', () => 2 ** 53],
    ['an integer beyond 64 bits', () => 2n ** 64n],
    ['a list with a hole', () => Array(1)],
  ])('%s', (_, value) => {
    expect(problemFrom(() => new NetFilterBuilder().eq('a', value())).code).toBe('invalid_request');
  });

  it('a value that holds itself', () => {
    const list: NetValue[] = [];
    list.push(list);
    expect(problemFrom(() => new NetFilterBuilder().eq('a', list))).toMatchObject({ limit: 127, given: 128 });
  });

  it('a path without a UTF-8 form', () => {
    expect(problemFrom(() => new NetFilterBuilder().eq('\ud800', 1)).code).toBe('invalid_request');
  });
});

/** The builder writes every equality as the shorthand. */
function inShorthand(node: NetFilter): NetFilter {
  switch (node.node) {
    case 'eq':
      return { ...node, isWrapped: false };
    case 'not':
      return { node: 'not', child: inShorthand(node.child) };
    default:
      return { node: node.node, children: node.children.map(inShorthand) };
  }
}

/** The filter of a tree, built again from JavaScript values. */
function rebuilt(node: NetNode): NetFilter {
  const builder = new NetFilterBuilder();
  switch (node.node) {
    case 'eq':
      return builder.eq(node.path, valueOf(node.value)).buildAnd();
    case 'not':
      return builder.not(rebuilt(node.child)).buildAnd();
    default:
      for (const child of node.children) builder.matching(rebuilt(child));
      // A group of one is the one: written here as the tree has it.
      if (node.children.length === 1) return { node: node.node, children: [builder.buildAnd()] };
      return node.node === 'and' ? builder.buildAnd() : builder.buildOr();
  }
}

function valueOf(literal: Literal): NetValue {
  switch (literal.kind) {
    case 'null':
      return null;
    case 'double':
      return float(literal.value);
    case 'array':
      return literal.items.map(valueOf);
    case 'object':
      return Object.fromEntries([...literal.members].map(([key, value]) => [key, valueOf(value)]));
    default:
      return literal.value;
  }
}
