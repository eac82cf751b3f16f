/** What the console highlights in a payload for a filter. */
import { expect, it } from 'vitest';
import { excerptStart, type Highlight, highlightsIn } from '../../src/console/records/highlights.js';
import { jsonOf } from '../../src/core/json/json-levels.js';
import { extractHighlightRules } from '../../src/console/records/sought.js';

function find(filter: string, json: string): Highlight[] {
  return highlightsIn(jsonOf(json), { owner: 'payload', steps: [] }, extractHighlightRules({ dialect: 'cel', filter }));
}

it.each([
  ['search("id", "i")', '{"id":"«ID» pa«id» «İD»"}'],
  ["search('id')", '{"id":"ID pa«id»"}'],
  ['search("12") || search("ru")', '[3«12».5,true,"t«ru»e"]'],
  ['search("a.*")', '["abc","«a.*»"]'],
  ['search("é/")', String.raw`"\n«\u00e9\/»\""`],
  ['search("n")', String.raw`"\n\\«n»"`],
  ['search("ab") && search("bc")', '"«ab»«c»"'],
  ['search("cut")', '{"a":"«cut» \\u00'],
  ['search("")', '"a"'],
  ['after.mode == "safe"', '{"before":{"mode":"safe"},"none":{},"after" : { "mode" : "«safe»"},"mode":"safe"}'],
  ['a[1] == "x"', '{"a":[{},"«x»","x"]}'],
  ['"x" in a', '{"a":["«x»","xx",["x"]]}'],
  ['a in [1, 2] && (b > 2.5 || c < 0)', '{"a":«2.0»,"b":«3»,"c":0}'],
  ['a == 2252587866922698251 || b == 2252587866922698251', '{"a":2252587866922698252,"b":«2252587866922698251»}'],
  ['a == 1 || b == "1" || c == true', '{"a":"1","b":1,"c":«true»}'],
  ['a.startsWith("x") && b.endsWith("x") && c.contains("x")', '{"a":"«x»-x","b":"x-«x»","c":"«x»-«x»"}'],
  ['!search("x") || !(a == "x" && b == 1) || a != "x" || search("x") == false', '{"a":"x","b":1}'],
  ['(a == "x" && b == 1) == (false)', '{"a":"x","b":1}'],
  ['a == "x" && user.?name.orValue("") != "bob"', '{"a":"«x»"}'],
  ['a == .5', '{"a":«0.5»,"b":5}'],
  ['headers.a == "x"', '{"a":"x"}'],
])('%s highlights %s', (filter, expected) => {
  const json = expected.replaceAll(/[«»]/g, '');
  const shown = find(filter, json).reduceRight(
    (text, { from, to }) => `${text.slice(0, from)}«${text.slice(from, to)}»${text.slice(to)}`,
    json,
  );
  expect(shown).toBe(expected);
});

it('bounds the highlights of one value', () => {
  expect(find('search("x")', `"${'x'.repeat(1_000_000)}"`)).toHaveLength(500);
});

it('begins an excerpt so that it has the match, with the name of its member if that fits', () => {
  const json = '{"id":123456,"note":"it came too late"}';
  const excerpt = (room: number): string => json.slice(excerptStart(find('search("late")', json), room));
  expect([40, 25, 16].map(excerpt)).toEqual([json, '"note":"it came too late"}', 'too late"}']);
});
