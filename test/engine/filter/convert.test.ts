/** Which languages can be written as which. */
import { expect, it } from 'vitest';
import { conversionBetween } from '../../../src/engine/filter/dialect/convert.js';
import { problemFrom } from '../../support/refused.js';
import { cachedRegexEngine as regex } from '../../support/filter/regex-engine.js';

it('finds the conversion that a language has', () => {
  const { text } = conversionBetween('net', 'laser')('{"$or":[]}', { netCompat: false, document: 'payload', regex });
  expect(text).toMatch(/^\{"v":1,"evaluator_version":1,/);
});

it('refuses a pair without one and names those that there are, and an unknown language', () => {
  const none = problemFrom(() => conversionBetween('laser', 'net'));
  expect(none).toMatchObject({
    code: 'unsupported',
    detail: expect.stringContaining('only laser to cel, net to laser'),
  });
  expect(problemFrom(() => conversionBetween('net', 'constructor')).code).toBe('invalid_request');
  expect(problemFrom(() => conversionBetween('nett', 'laser')).code).toBe('invalid_request');
});
