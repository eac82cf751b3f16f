/** The corpus of the bus language: what compiles, and to which text. What matches is every engine's test. */
import { describe, expect, it } from 'vitest';
import { compileNet } from '../../../../../src/engine/filter/dialect/net/compile.js';
import { corpus } from '../../../../support/jsonl.js';
import { netOptions } from '../../../../support/filter/net-options.js';
import { problemFrom } from '../../../../support/refused.js';

interface NetCase {
  readonly id: string;
  readonly filter_text: string;
  readonly event_text?: string;
  readonly expect: { readonly valid: boolean; readonly canonical_text?: string };
}

const compat = netOptions({ netCompat: true });

describe('net', () => {
  const cases = corpus<NetCase>('net');

  it('has all 223 cases', () => {
    expect(cases).toHaveLength(223);
    expect(cases.filter(({ expect: { valid } }) => !valid)).toHaveLength(47);
    expect(cases.filter(({ expect: expected }) => expected.canonical_text !== undefined)).toHaveLength(40);
  });

  it.each(cases)('$id: $filter_text', ({ filter_text: text, expect: { valid, canonical_text: canonical } }) => {
    if (!valid) {
      const problem = problemFrom(() => compileNet(text, compat));
      expect(problem.code).toBe('invalid_request');
      expect(problem.position).toBeGreaterThanOrEqual(0);
      expect(problem.position).toBeLessThanOrEqual(Buffer.byteLength(text));
      return;
    }
    const compiled = compileNet(text, compat);
    if (canonical !== undefined) expect(compiled.canonical).toBe(canonical);
    // What the bus reads and what strict mode reads of the text written back is the same.
    const again = compileNet(compiled.canonical, netOptions());
    expect(again.canonical).toBe(compiled.canonical);
    expect(again.digest).toBe(compiled.digest);
    expect(again.warnings).toEqual([]);
  });
});
