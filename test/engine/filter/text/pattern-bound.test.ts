/** How much text a regex reads, by the size of its pattern. */
import { expect, test } from 'vitest';
import { ORDINARY_PAYLOAD_BYTES } from '../../../../src/core/limits/limits.js';
import { regexSteps } from '../../../../src/engine/filter/text/pattern-size.js';
import { compileText, TEXT_YES } from '../../../../src/engine/filter/text/text.js';
import { SliceControl } from '../../../../src/engine/scan/control.js';
import { cachedRegexEngine } from '../../../support/filter/regex-engine.js';

test.each([
  ['\\d{4}-\\w+', 11],
  ['^(a|bc)\\z', 12],
  ['\\ba{2,4}', 13],
  ['(?:a{10}b*){10}', 124],
])('%s takes %i steps per byte', (pattern, steps) => {
  expect(regexSteps(pattern)).toBe(steps);
});

test.each([
  ['time(?:d )?out', 'timed out'],
  ['\\b\\w+@\\w+\\.\\w+\\b', 'a@example.org'],
  ['[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}', '01234567-89ab-cdef-0123-456789abcdef'],
])('%s reads to the end of the largest payload', (pattern, ending) => {
  const text = Buffer.from(ending.padStart(ORDINARY_PAYLOAD_BYTES));
  expect(compileText('regex', pattern, true, cachedRegexEngine).match(text, 0, text.length)).toBe(TEXT_YES);
});

test('a slice that is out of time ends after one evaluation of a large record', () => {
  let nowMs = 0;
  const control = new SliceControl({
    control: new SharedArrayBuffer(16),
    clock: { nowMs: () => nowMs },
    deadlineAtMs: 1000,
    bounds: { recordsMax: 100, bytesMax: 2 ** 30, timeMaxMs: 10 },
  });
  nowMs = 11;
  control.countEvaluationOn(600);
  expect(control.isEnded).toBe(false);
  control.countEvaluationOn(ORDINARY_PAYLOAD_BYTES);
  expect(control.isEnded).toBe(true);
});
