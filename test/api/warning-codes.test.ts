/** The table of warning codes has every code that Winnow makes, and no other. The compiler checks the rest. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { CHECK_CODES, REASON_CODES } from '../../src/api/warning-codes.js';
import { warning, withLevel } from '../../src/api/findings.js';
import { filesIn } from '../suites.js';

const SOURCES = filesIn('src')
  .filter((path) => /\.tsx?$/.test(path) && path !== 'src/api/warning-codes.ts')
  .map((path) => ({ path, text: readFileSync(path, 'utf8') }));

/** The makers themselves, and the warnings of `validate`, scans and searches, which the table doesn't cover. */
const OWN_MAKERS = [
  'src/api/findings.ts',
  'src/api/running-groups.ts',
  'src/api/not-checked.ts',
  'src/engine/filter/',
  'src/engine/scan/plan/',
  'src/engine/scan/compile/',
  'src/search/',
  'src/search/http/search-reply.ts',
];

it('no warning goes round the makers, whose codes the compiler checks', () => {
  const others = SOURCES.filter(({ path }) => !OWN_MAKERS.some((start) => path.startsWith(start)));
  expect(others.length).toBeGreaterThan(100);
  expect(others.filter(({ text }) => /pointer: '',\s+reason\b/.test(text)).map(({ path }) => path)).toEqual([]);
});

it('every code is made somewhere', () => {
  const codes = [...Object.keys(REASON_CODES), ...Object.keys(CHECK_CODES)];
  expect(codes.filter((code) => !SOURCES.some(({ text }) => text.includes(`'${code}'`)))).toEqual([]);
});

it('a warning without a level gets its usual one, and that of a later release counts as a mistake', () => {
  const given = [warning('wide_acl', ''), warning('base_not_checked', ''), warning('topic_exists', '')];
  const later = { pointer: '', reason: 'constructor', hint: '' };
  const levels = [...given, later, { ...later, level: 'note' as const }].map((one) => withLevel(one).level);
  expect(levels).toEqual(['note', 'unchecked', 'mistake', 'mistake', 'note']);
});
