/**
 * What filters match once they are lowered, judged by the obvious evaluator: the corpus, and random filters and
 * documents against the language's rules written once more (`iii-reference.ts`).
 */
import { describe, expect, it } from 'vitest';
import type { HeaderValue } from '../../../../../src/core/record/header-value.js';
import { PAYLOAD_BYTES_MAX } from '../../../../../src/core/limits/limits.js';
import { NO_REASON, outcome, REJECTED, SELECTED } from '../../../../../src/core/record/verdict.js';
import { iii } from '../../../../../src/engine/filter/dialect/iii/dialect.js';
import { Evaluator } from '../../../../../src/engine/filter/reference/evaluate.js';
import type { HeaderEntry } from '../../../../support/filter/cases.js';
import { fuzzScale } from '../../../../support/fuzz-mode.js';
import { referenceMatches } from '../../../../support/filter/iii-reference.js';
import { iiiFilterOptions } from '../../../../support/filter/iii-options.js';
import { corpus } from '../../../../support/jsonl.js';
import { givenRecord } from '../../../../support/filter/oracle.js';
import {
  III_NUMBERS,
  III_TEXTS,
  randomIiiDocument,
  randomIiiFilter,
} from '../../../../support/random/random-iii-filter.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../../../support/filter/schemas.js';
import { Seeded } from '../../../../support/random/seeded.js';

const LIMITS = { maxPayloadBytes: PAYLOAD_BYTES_MAX, maxDepth: 64 };

interface MatchCase {
  readonly id: string;
  readonly filter: unknown;
  readonly doc: unknown;
  readonly match: boolean;
}

/** Whether a filter selects a payload, which it always decides. */
function matches(
  filterText: string,
  payload: string,
  headers: readonly HeaderEntry[] = [],
  document: 'payload' | 'input' = 'payload',
): boolean {
  const filterOptions = iiiFilterOptions({ document });
  const { lowered } = iii.compile(filterText, { strict: true, regex: cachedRegexEngine, filterOptions });
  const evaluator = new Evaluator(lowered, decodersOf(lowered, NO_SOURCES), cachedRegexEngine);
  const result = evaluator.evaluate(givenRecord(headers, new TextEncoder().encode(payload)), LIMITS);
  if (result === outcome(SELECTED, NO_REASON)) return true;
  if (result === outcome(REJECTED, NO_REASON)) return false;
  return expect.fail(`not decided: ${filterText} on ${payload}`);
}

describe('iii-match', () => {
  const cases = corpus<MatchCase>('iii-match');

  it('has all 77 cases', () => {
    expect(cases).toHaveLength(77);
  });

  it.each(cases)('$id: $filter', ({ filter, doc, match }) => {
    const text = JSON.stringify(filter);
    expect(matches(text, JSON.stringify(doc))).toBe(match);
    expect(referenceMatches(text, doc)).toBe(match);
  });
});

describe('random filters and documents', () => {
  it('match by the rules of the language, and so do normal forms', () => {
    const random = new Seeded(41);
    let matched = 0;
    for (let round = 0; round < fuzzScale(2_000); round += 1) {
      const filter = randomIiiFilter(random);
      const payload = randomIiiDocument(random);
      const wanted = referenceMatches(filter, JSON.parse(payload));
      const normal = iii.compile(filter, { strict: true, regex: cachedRegexEngine }).canonical;
      const found = [matches(filter, payload), referenceMatches(normal, JSON.parse(payload))];
      if (found.includes(!wanted)) expect.fail(`${found.join()} for ${filter}\non ${payload}`);
      if (wanted) matched += 1;
    }
    expect(matched).toBeGreaterThan(fuzzScale(300));
    expect(matched).toBeLessThan(1_500);
  });

  it('match where the payload is the input and the headers are metadata', () => {
    const random = new Seeded(42);
    let matched = 0;
    for (let round = 0; round < fuzzScale(2_000); round += 1) {
      const filter = randomIiiFilter(random).replaceAll(/"metadata\.(?!headers)/g, '"metadata.headers.');
      const whole = JSON.parse(randomIiiDocument(random)) as { input?: unknown };
      const input = JSON.stringify(whole.input ?? null);
      const headers = ['a', 'b', '0', 'list'].filter(() => random.chance(0.7)).map((key) => headerOf(key, random));
      const document = { input: JSON.parse(input), metadata: { headers: plainHeaders(headers) } };
      const wanted = referenceMatches(filter, document);
      if (matches(filter, input, headers, 'input') !== wanted) {
        expect.fail(`${!wanted} for ${filter}\non ${JSON.stringify(document)}`);
      }
      if (wanted) matched += 1;
    }
    expect(matched).toBeGreaterThan(fuzzScale(300));
    expect(matched).toBeLessThan(1_500);
  });
});

function headerOf(key: string, random: Seeded): HeaderEntry {
  const number = Number(random.pick(III_NUMBERS));
  const value = random.pick<HeaderValue>([
    { kind: 'string', value: random.pick(III_TEXTS) },
    { kind: 'float', value: random.chance(0.2) ? NaN : number },
    { kind: 'int', value: BigInt(Math.trunc(number)) },
    { kind: 'bool', value: random.chance(0.5) },
    { kind: 'raw', value: random.chance(0.5) ? Uint8Array.of(1, 255) : Uint8Array.of(97, 98) },
  ]);
  return { key, value };
}

/** The contract's table of headers as values (docs/contract/iii-filter.md §1). */
function plainHeaders(headers: readonly HeaderEntry[]): object {
  const plain = headers.map(({ key, value }) => {
    if (value.kind === 'raw') return [key, value.value[0] === 97 ? 'ab' : [...value.value]];
    return [
      key,
      Number.isNaN(value.value) ? null : typeof value.value === 'bigint' ? Number(value.value) : value.value,
    ];
  });
  return Object.fromEntries(plain) as object;
}
