/** A refusal names a character that looks like a space or like nothing, in TOML and in CEL. */
import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../src/config/load.js';
import { parseToml } from '../../src/config/toml.js';
import { refuseIn } from '../../src/core/text-place.js';
import { tokensOf } from '../../src/engine/filter/dialect/cel/tokens.js';

const tokens = (text: string) => tokensOf(text, refuseIn(text));

describe.each([
  ['\u00a0', 'a no-break space (U+00A0)'],
  ['\u202f', 'a no-break space (U+202F)'],
  ['\u3000', 'a special space (U+3000)'],
  ['\u200b', 'an invisible character (U+200B)'],
])('%j is called %s', (character, name) => {
  it("in a setting's value", () => {
    expect(() => loadConfig(`[kafka]\ncache_max = "512${character}MiB"`, {})).toThrow(name);
    expect(() => loadConfig('', { WINNOW_KAFKA_CACHE_MAX: `512${character}MiB` })).toThrow(name);
  });

  it("between TOML's tokens", () => {
    const text = `[kafka]\ncache_max${character}= "512 MiB"`;
    expect(() => loadConfig(text, {})).toThrow(name);
    expect(() => parseToml(text)).toThrow(name);
  });

  it("between CEL's tokens, and is allowed in a string", () => {
    expect(() => tokens(`a ==${character}1`)).toThrow(name);
    expect(() => tokens(`a${character}== 1`)).toThrow(name);
    expect(tokens(`a == "${character}"`)).toHaveLength(4);
  });
});

it('a byte order mark is not blamed for another mistake in the first line', () => {
  expect(() => parseToml('\uFEFFa = = 1')).toThrow(/^(?!.*U\+FEFF).*Line 1/);
});
