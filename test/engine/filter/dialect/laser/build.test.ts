/** The builder of `laser` documents writes exactly the canonical text. */
import { describe, expect, it } from 'vitest';
import { readJson } from '../../../../../src/core/json/exact-json.js';
import * as laser from '../../../../../src/engine/filter/dialect/laser/build.js';
import { compileLaser } from '../../../../../src/engine/filter/dialect/laser/compile.js';
import { parseLaser } from '../../../../../src/engine/filter/dialect/laser/parse.js';
import type * as tree from '../../../../../src/engine/filter/dialect/laser/tree.js';
import { FilterReader } from '../../../../../src/engine/filter/dialect/filter-reader.js';
import { fuzzScale } from '../../../../support/fuzz-mode.js';
import { randomFilter } from '../../../../support/random/random-filter.js';
import { problemFrom } from '../../../../support/refused.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { Seeded } from '../../../../support/random/seeded.js';

const strict = { strict: true, regex: cachedRegexEngine };
const { all, any, not, pred, present, string, long } = laser;

function textOf(document: laser.LaserDocument): string {
  const text = laser.laserText(document);
  expect(compileLaser(text, strict).canonical).toBe(text);
  return text;
}

describe('a built document', () => {
  it('has the digest that the contract gives as a check value', () => {
    const satellites = pred('table', 'eq', string('satellites'));
    const expr = any(
      all(
        satellites,
        pred('op', 'eq', string('u')),
        pred('changed', 'contains', string('mode')),
        pred('after.mode', 'eq', string('safe')),
      ),
      all(satellites, pred('op', 'eq', string('d'))),
      all(pred('event', 'eq', string('satellite.telemetry_changed')), present('fields.mode')),
    );
    const { digest } = compileLaser(laser.laserText({ expr, codec: 'json' }), strict);
    expect(digest).toBe('42edfc6400ea7c7a63249a6b6063f0106c275691ace48bb20886d519e281b2d8');
  });

  it('keeps 64-bit integers exact and doubles apart from them', () => {
    const expr = pred('a', 'in', laser.list(long(2n ** 63n - 1n), long(-(2n ** 63n)), laser.double(5), laser.int(5)));
    const text = textOf({ expr, codec: 'json' });
    expect(text).toContain('"value":9223372036854775807}');
    expect(text).toContain('"value":-9223372036854775808}');
    expect(text).toContain('{"kind":"double","value":5.0},{"kind":"int","value":5}');
  });

  it('writes policies and schema ids only where they say something', () => {
    const expr = present('a');
    expect(textOf({ expr, codec: 'json', foreignPolicy: 'reject', schemaRefs: [] })).toBe(
      '{"v":1,"evaluator_version":1,"expr":{"present":"a"},"codec":"json","fault_policy":"stop"}',
    );
    const document = {
      expr,
      codec: 'avro',
      faultPolicy: 'drop',
      mismatchPolicy: 'pass',
      schemaRefs: [9, 7, 9],
    } as const;
    expect(textOf(document)).toMatch(/"fault_policy":"drop","mismatch_policy":"pass","schema_refs":\[7,9\]\}$/);
  });

  it('has the text of the document it says, for random documents', () => {
    const random = new Seeded(43);
    for (let round = 0; round < fuzzScale(1_000); round += 1) {
      const { canonical } = compileLaser(randomFilter(random), strict);
      const { expr, codec, ...members } = parseLaser(new FilterReader(readJson(canonical), true));
      expect(textOf({ expr: rebuilt(expr), codec, ...members })).toBe(canonical);
    }
  });
});

describe('the builder refuses', () => {
  it.each<[string, () => unknown]>([
    ['an empty group', () => all()],
    ['a double that is none', () => laser.double(NaN)],
    ['a fraction as an integer', () => laser.int(1.5)],
    ['an integer that a number does not hold exactly', () => long(2 ** 53)],
    ['half a surrogate pair', () => string('\ud800')],
    ['one in a path', () => present('\udfff')],
    ['one in a pattern', () => laser.headerText('k', 'glob', 'a\ud800*')],
    ['a schema id that is no integer', () => laser.laserText({ expr: present('a'), codec: 'avro', schemaRefs: [0.5] })],
  ])('%s', (_, build) => {
    expect(problemFrom(build).code).toBe('invalid_request');
  });

  it('an empty list', () => {
    expect(
      problemFrom(() =>
        compileLaser(laser.laserText({ expr: not(pred('a', 'in', laser.list())), codec: 'json' }), strict),
      ).limit,
    ).toBeDefined();
  });
});

/** The expression of a parsed document, built again with the functions of the builder. */
function rebuilt(node: tree.LaserNode): laser.LaserNode {
  switch (node.node) {
    case 'all':
      return all(...node.children.map(rebuilt));
    case 'any':
      return any(...node.children.map(rebuilt));
    case 'not':
      return not(rebuilt(node.child));
    case 'pred':
      return pred(node.field.text, ...operands(node.comparison));
    case 'pred_as': {
      const [op, value] = operands(node.comparison);
      return laser.predAs(node.field.text, op, value, node.coercion);
    }
    case 'present':
      return present(node.field.text);
    case 'absent':
      return laser.absent(node.field.text);
    case 'header':
      return laser.header(node.key, ...operands(node.comparison));
    case 'text':
      return laser.text(node.field.text, node.match.kind, node.match.pattern, node.match);
    case 'header_text':
      return laser.headerText(node.key, node.match.kind, node.match.pattern, node.match);
  }
}

/** The types of operator and literal belong together, which a tree that was read does not know. */
function operands({ op, value }: tree.Comparison): ['in', ReturnType<typeof laser.list>] {
  const literal =
    value.kind === 'list' ? laser.list(...(value.items.map(rebuiltLiteral) as [])) : rebuiltLiteral(value);
  return [op, literal] as ['in', ReturnType<typeof laser.list>];
}

function rebuiltLiteral(literal: tree.ScalarLiteral): unknown {
  switch (literal.kind) {
    case 'null':
      return laser.NULL;
    case 'boolean':
      return laser.boolean(literal.value);
    case 'string':
      return string(literal.value);
    case 'double':
      return laser.double(literal.value);
    default:
      return laser[literal.kind](literal.value);
  }
}
