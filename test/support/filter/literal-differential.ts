/** Checks against the regex engine that a subject without a pattern's required literals never matches. */
import { Refusal } from '../../../src/core/error-codes.js';
import { findRequiredLiterals } from '../../../src/engine/filter/text/pattern-literals.js';
import type { CompiledRegex } from '../../../src/engine/filter/text/regex.js';
import { Seeded } from '../random/seeded.js';
import { cachedRegexEngine } from './regex-engine.js';

const PARTS = String.raw`a a a b b ab é 😀 - , 1 \. \| \( \{ \< \b \x61 \x{62} \d . ^ $ | | ] } [ab] []|(] [^a] [a[b]]
  * + ? *? +? {0} {1} {2} {0,1} {1,} {01} ( ( (?: ) ) ) (?i) (?i: (?s) (?ui) (?-u:\b)`.split(/\s+/);
const ODD_COUNTS = ['{ 0 }', '{\u00850}'];
const CHARACTERS = [...'aaabbbAé😀-,1.|({]}'];

/** Returns how many matches of patterns with required literals it has checked. Throws if a match lacks them. */
export function runLiteralDifferential(seed: number, patterns: number): number {
  const random = new Seeded(seed);
  const join = (parts: readonly string[], most: number): string =>
    Array.from({ length: random.below(most + 1) }, () => random.pick(parts)).join('');
  let matches = 0;
  for (let round = 0; round < patterns; round++) {
    const pattern = join([...PARTS, ...ODD_COUNTS], 7);
    const regex = compileIfValid(pattern);
    const choices = regex === undefined ? [] : findRequiredLiterals(pattern, false);
    for (let turn = 0; turn < 60 && choices.length > 0; turn++) {
      const subject = join(CHARACTERS, 8);
      const bytes = Buffer.from(subject);
      if (!regex!.search(bytes, 0, bytes.length)) continue;
      matches += 1;
      if (!choices.every((texts) => texts.some((text) => subject.includes(text))))
        throw new Error(`${pattern} matches "${subject}", which lacks ${JSON.stringify(choices)}`);
    }
  }
  return matches;
}

function compileIfValid(pattern: string): CompiledRegex | undefined {
  try {
    return cachedRegexEngine.compileBriefly(pattern);
  } catch (thrown) {
    if (thrown instanceof Refusal) return undefined;
    throw thrown;
  }
}
