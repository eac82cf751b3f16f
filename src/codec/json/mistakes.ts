/** Says what is wrong with a payload that isn't JSON. It runs only after the parser has failed, and quotes no data. */

/** What people and lax encoders write in place of JSON, by the text at which the parser stopped. */
const LOOK_ALIKES: readonly (readonly [RegExp, string])[] = [
  [/^\uFEFF/, 'found a byte order mark'],
  [/^(NaN|-?Infinity)\b/, 'JSON has no NaN or Infinity'],
  [/^(True|False|None)\b/, 'JSON writes true, false and null'],
  [/^'/, 'JSON needs double quotes'],
  [/^\/[/*]/, 'JSON has no comments'],
];

/** Describes a mistake at the UTF-16 index `at`. */
export function mistakeAt(text: string, at: number, what: string): string {
  const rest = text.slice(at);
  const found = rest === '' ? 'the payload ends' : LOOK_ALIKES.find(([start]) => start.test(rest))?.[1];
  return `byte ${Buffer.byteLength(text.slice(0, at)) + 1}: ${what}${found === undefined ? '' : `, but ${found}`}`;
}

/** Describes a payload that isn't UTF-8. `text` is the payload with U+FFFD for the invalid bytes. */
export function encodingMistake(payload: Uint8Array, text: string): string {
  if (payload[0] === 0x1f && payload[1] === 0x8b) return 'byte 1: the payload is compressed with gzip';
  const repaired = Buffer.from(text);
  let at = 0;
  while (payload[at] === repaired[at]) at += 1;
  // A broken character may begin with the same bytes as U+FFFD.
  while ((repaired[at]! & 0xc0) === 0x80) at -= 1;
  return `byte ${at + 1}: invalid UTF-8`;
}
