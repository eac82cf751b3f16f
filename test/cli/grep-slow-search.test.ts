/** A slow search of a topic says what would be faster, and only what gives the same answer. */
import { expect, it } from 'vitest';
import { slowSearchNote } from '../../src/cli/search/grep/slow-search.js';

function noteOf(text: string, { seconds = 20, shareExamined = 0.5, link = {}, question = {} } = {}) {
  const search = { engine: { runner: { logs: { of: () => link } } } };
  const run = { options: {}, question: { filter: { filter_text: text }, ...question }, search };
  return slowSearchNote(run, { broker: 'main' }, { shareExamined }, seconds * 1000);
}

it.each([
  ['record.key == "ORD-1"', '--key ORD-1'],
  ["total > 5 && record.key=='a b' && has(x)", "--key 'a b'"],
])('names the flag for %s', (text, flag) => {
  expect(noteOf(text)).toContain(flag);
  expect(noteOf(text, { seconds: 1 })).toBeUndefined();
  expect(noteOf(text, { question: { isInverted: true } })).toBeUndefined();
});

it.each([
  'record.key == "a" || total > 5',
  'x && record.key == "a" && y || z',
  '!(x && record.key == "a" && y)',
  'x && record.key == "a" && y ? false : true',
  'record.key != "a"',
  'record.key.id == "a"',
])('names none for %s, which other keys can match', (text) => {
  expect(noteOf(text)).toBeUndefined();
});

it('names a service and the socket buffer if a distant search has over a minute left', () => {
  const distant = { link: { hasLongRoundTrip: true }, shareExamined: 0.1 };
  expect(noteOf('true', distant)).toMatch(/--address.*socket\.send\.buffer\.bytes=-1/);
  expect(noteOf('true', { ...distant, shareExamined: 0.5 })).toBeUndefined();
  expect(noteOf('true', { ...distant, link: {} })).toBeUndefined();
  expect(noteOf('true', { ...distant, link: { hasLongRoundTrip: true, byteRate: {} } })).toBeUndefined();
});
