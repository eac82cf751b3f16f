/**
 * Parses JSON like `JSON.parse`, but an integer beyond ±(2^53−1) becomes a `bigint` instead of being rounded.
 *
 * Only a text that has such an integer is parsed twice: as it is, and with those integers in quotes. Where the first
 * result has a number and the second a string, that string has the integer's exact digits.
 */

/** 2^53 has 16 digits. PERF: written as `\d{16}`, this test is three times as slow. */
const SIXTEEN_DIGITS = new RegExp(String.raw`\d`.repeat(16));
/** A whole integer from 9e15 on, which isn't part of a fraction or an exponent. It may still be inside a string. */
const LARGE_INTEGER = /(?<![\d.eE+-])-?(?:9|\d\d)\d{15,}(?![\d.eE])/g;

type Container = Record<string, unknown>;

export function parseExactly(text: string): unknown {
  const value: unknown = JSON.parse(text);
  const quotedText = SIXTEEN_DIGITS.test(text) ? quoteLargeIntegers(text) : text;
  if (quotedText.length === text.length) return value;
  const root = { value };
  // The loop also reaches the pairs that it adds. Recursion would overflow the stack in a deeply nested text.
  const pairs: [Container, Container][] = [[root, { value: JSON.parse(quotedText) }]];
  for (const [rounded, quoted] of pairs) {
    for (const key of Object.keys(rounded)) {
      const [member, twin] = [rounded[key], quoted[key]];
      if (typeof member === 'number' && typeof twin === 'string') rounded[key] = BigInt(twin);
      else if (typeof member === 'object' && member !== null) pairs.push([member as Container, twin as Container]);
    }
  }
  return root.value;
}

/** `text` must be valid JSON. */
function quoteLargeIntegers(text: string): string {
  let at = 0;
  let isInString = false;
  return text.replace(LARGE_INTEGER, (digits, start: number) => {
    for (; at < start; at += text[at] === '\\' ? 2 : 1) if (text[at] === '"') isInString = !isInString;
    return isInString || Number.isSafeInteger(Number(digits)) ? digits : `"${digits}"`;
  });
}
