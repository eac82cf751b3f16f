/**
 * The CEL functions and forms that make values, each on what it is slowest on. Most run in a loop until the work of
 * their condition or the filter's budget is used up, so the times show whether that work is priced right.
 */
import type { WorstCase } from './worst-case.js';

const ROUNDS = 50_000;

/** `a` is the list to loop over, `s` is `unit` so often as fits, and `more` has other members. */
function looped(name: string, call: string, unit: string = 'a', more: object = {}): WorstCase {
  return {
    name: `${name}: \`${call.replaceAll('|', '\\|')}\``,
    payload: (bytes) => {
      const rest = { a: Array.from({ length: ROUNDS }, (_, at) => at), ...more };
      const room = bytes - Buffer.byteLength(JSON.stringify({ ...rest, s: '' }));
      const count = Math.floor(room / (Buffer.byteLength(JSON.stringify(unit)) - 2));
      return Buffer.from(JSON.stringify({ ...rest, s: unit.repeat(Math.max(count, 0)) }));
    },
    filters: [{ dialect: 'cel', document: `a.exists(x, a.exists(y, dyn(${call}) == "absent"))` }],
  };
}

const ALMOST = { part: `${'a'.repeat(50_000)}b` };
const TIME = { t: '2026-01-31T08:00:00Z' };
const PARTS = 'FullYear Month Date DayOfMonth DayOfWeek DayOfYear Hours Minutes Seconds Milliseconds'.split(' ');

/** A filter of `count` conditions, each on the whole of `s`. */
function onText(name: string, count: number, condition: string, text: (bytes: number) => string): WorstCase {
  return {
    name: `${name}: ${count} × \`${condition}\``,
    payload: (bytes) => Buffer.from(JSON.stringify({ s: text(bytes - '{"s":""}'.length) })),
    filters: [{ dialect: 'cel', document: Array(count).fill(condition).join(' || ') }],
  };
}

function randomBits(count: number): string {
  let seed = 1;
  return Array.from({ length: count }, () => ((seed = (seed * 48_271) % 2_147_483_647) >> 9) & 1).join('');
}

/** Four loops of `rounds`, which each stay within a condition's limit, so that only the filter's budget can end them. */
function inFourLoops(name: string, condition: string, rounds: number, more: object): WorstCase {
  return {
    name: `${name}: 4 loops over \`${condition}\``,
    payload: () => Buffer.from(JSON.stringify({ a: Array(rounds).fill(0), ...more })),
    filters: [{ dialect: 'cel', document: Array(4).fill(`a.exists(x, ${condition})`).join(' || ') }],
  };
}

const WORDS = Array.from({ length: 1000 }, (_, at) => `k${at}`);

export const CEL_CASES: WorstCase[] = [
  inFourLoops('plain operations', 'b.exists(y, x + y < 0)', 390, { b: Array(1000).fill(0) }),
  inFourLoops('a text that is only mentioned', 's.startsWith("b")', 330, { s: 'a'.repeat(100_000) }),
  inFourLoops('a text that is decoded anew', 'b.exists(y, y == "b")', 330, { b: ['\n'.repeat(100_000)] }),
  inFourLoops('random bits', 's.indexOf("0101010101010101012") > 0', 330, { s: randomBits(100_000) }),
  inFourLoops('short texts', '"zz" in b', 4000, { b: WORDS }),
  onText('large patterns', 4, 's.matches("[01]*1[01]{1000}[01]{1000}[xy]")', () => randomBits(64_000)),
  onText('short patterns with many states', 4, 's.matches("[01]*1[01]{20}[xy]")', randomBits),
  onText('texts that almost fit', 250, 's.contains("aaba")', (bytes) => 'a'.repeat(bytes)),
  looped('kept elements', 'a.filter(z, true)'),
  looped('lists of lists', 'a.map(z, [[z], []])'),
  looped('lists of maps', 'a.map(z, {z: z, "k": true})'),
  looped('copies of a long text', 'a.map(z, s)'),
  looped('a list that doubles', '[a].map(z, [z, z]).map(z, [z, z]).map(z, [z, z]).map(z, [z, z])'),
  looped('joined lists', 'a + a + []'),
  looped('joined bytes', 'bytes(s) + bytes(s)'),
  looped('the type of a list', 'type(a)'),
  looped('short calls', 'bool(flag)', 'a', { flag: 't' }),
  looped('a plain loop, for comparison', 'x + y'),
  looped('a long text', 'bool(s)'),
  looped('wide letters', 's.upperAscii()', 'é'),
  looped('only spaces', 's.trim()', ' '),
  looped('the last letter', 's.charAt(size(s) - 1)'),
  looped('the second half', 's.substring(300000, 600000)'),
  looped('short calls', '"abc".substring(1)'),
  looped('a part that almost fits', 's.indexOf(part)', 'a', ALMOST),
  looped('a part that almost fits', 's.lastIndexOf(part)', 'a', ALMOST),
  looped('short calls', '"abc".lastIndexOf("b")'),
  looped('every letter', 'part.replace("", "é")', 'a', ALMOST),
  looped('a text in itself', 's.replace("a", s)'),
  looped('short calls', '"a-b".replace("-", "")'),
  looped('letters', 'part.split("")', 'a', ALMOST),
  looped('short calls', '"a-b".split("-")'),
  looped('empty texts', 'texts.join()', 'a', { texts: Array(50_000).fill('') }),
  looped('a long separator', 'texts.join(s)', 'a', { texts: Array(50_000).fill('') }),
  looped('single letters', 's.reverse()'),
  looped('escapes', 'strings.quote(s)', '\n'),
  looped('percent signs', 's.format([])', '%%'),
  looped('the smallest double', '"%.100e".format([5e-324])'),
  looped('the largest doubles', '"%s".format([doubles])', 'a', { doubles: Array(1000).fill(1.7e308) }),
  looped('broken UTF-8', '"%s".format([base64.decode(s)])', '77+9'),
  looped('a long text', 'base64.encode(bytes(s))'),
  looped('a long text', 'base64.decode(s)', 'QUJD'),
  ...PARTS.map((part) => looped('a named zone', `timestamp(y).get${part}("Europe/Berlin")`)),
  looped('zones that are unknown', 'timestamp(t).getHours("Europe/" + string(y))', 'a', TIME),
  looped('new short patterns', '"a".matches("\\\\pL" + string(y))'),
  looped('new large patterns', '"a".matches(r"\\pL{5}" + string(y))'),
  looped('small classes', '"a".matches(r"\\p{No}" + string(y))'),
  looped('unknown classes', '"a".matches(r"\\p{Nothing}" + string(y))'),
  looped('long patterns', '"a".matches(p + string(y))', 'a', { p: `(?i)${'k'.repeat(1000)}` }),
  ...[String.raw`[\x{0}-\x{10ffff}]`, String.raw`(?:\pL){0}`, String.raw`[\D\d]`, '[[:^alpha:]a]'].map((wide) =>
    looped(`${wide} in any case`, '"a".matches(p + string(y))', 'a', { p: `(?i)${wide.repeat(7)}` }),
  ),
  looped('a pattern with many states', 'part.matches(p)', 'a', {
    p: '[01]*1[01]{20}2',
    part: Array.from({ length: 5000 }, (_, at) => Math.imul(at, 2_654_435_761).toString(2).slice(-20)).join(''),
  }),
];
