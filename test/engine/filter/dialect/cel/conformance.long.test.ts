/** CEL's public conformance cases. Each one holds, or is listed under the sentence of the contract that excludes it. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { CASES, failureOf } from './conformance-cases.js';

const CONTRACT = readFileSync('docs/contract/expressions.md', 'utf8');
/** An entry names a case, a section or a whole file. */
const EXCLUSIONS: Record<string, string[]> = JSON.parse(readFileSync('test/fixtures/cel-exclusions.json', 'utf8'));
const ENTRIES = new Set(Object.values(EXCLUSIONS).flat());

function entryOf(name: string): string | undefined {
  const [file, section] = name.split('/');
  return [file!, `${file}/${section}`, name].find((entry) => ENTRIES.has(entry));
}

describe('the conformance cases', { timeout: 60_000 }, () => {
  it('hold unless they are listed', () => {
    const cases = CASES.filter(([name]) => entryOf(name) === undefined);
    expect(cases.map(([name, test]) => [name, failureOf(test)]).filter(([, failure]) => failure)).toEqual([]);
    expect(CONTRACT).toContain(
      `${cases.length.toLocaleString('en')} of the ${CASES.length.toLocaleString('en')} cases`,
    );
  });

  it("are listed only if they exist and don't hold", () => {
    const listed = CASES.filter(([name]) => entryOf(name) !== undefined);
    expect(new Set(listed.map(([name]) => entryOf(name)))).toEqual(ENTRIES);
    expect(listed.filter(([, test]) => failureOf(test) === undefined).map(([name]) => name)).toEqual([]);
  });

  it('are excluded by sentences of the contract', () => {
    expect(Object.keys(EXCLUSIONS).filter((sentence) => !CONTRACT.includes(sentence))).toEqual([]);
  });
});
