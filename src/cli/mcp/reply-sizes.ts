/**
 * Measures and cuts the texts of a reply. MCP hosts truncate a long reply, which would then still claim `is_complete`.
 *
 * A size is in bytes of UTF-8, as the protocol's message has them. There the reply's JSON is escaped once more.
 */

/** Codex cuts a reply at 40,000 bytes. */
export const REPLY_BYTES_DEFAULT = 30_000;

/** The bytes reserved for the totals, the fixed texts and the protocol's envelope. */
export const ENVELOPE_BYTES = 2_000;

/** Leaves 1,000 bytes for notes and 3,000 for items. The strictest host that we know takes 10,000. */
export const REPLY_BYTES_MIN = 6_000;

/** Texts are measured 32 characters at a time, for speed. Escaped twice, such a step has at most 32 x 7 bytes. */
const STEP = /.{1,32}/gsu;

/** The size of JSON text once it is escaped as a string. The two quotes that this counts allow for a comma. */
export function sizeOf(json: string): number {
  return Buffer.byteLength(JSON.stringify(json));
}

/** Yields the pieces of a text. As a JSON string, each has at most `sizeMax`. No character is split. */
export function* piecesOf(text: string, sizeMax: number): Generator<string, void, void> {
  const quotesSize = sizeOf('""');
  let [start, end, size] = [0, 0, quotesSize];
  for (const [step] of text.matchAll(STEP)) {
    const more = sizeOf(JSON.stringify(step)) - quotesSize;
    if (size + more > sizeMax) {
      yield text.slice(start, end);
      [start, size] = [end, quotesSize];
    }
    size += more;
    end += step.length;
  }
  yield text.slice(start);
}

/** Returns a text that has at most `sizeMax` as a JSON string. It ends with "…" if it was cut. */
export function cutToSize(text: string, sizeMax: number): string {
  const [first = ''] = piecesOf(text, sizeMax - Buffer.byteLength('…'));
  return first === text ? text : `${first}…`;
}

/** Returns how many of the first JSON texts fit. It takes at least one, so that going on always gets further. */
export function countThatFits(texts: readonly string[], sizeMax: number): number {
  let size = 0;
  for (const [at, text] of texts.entries()) {
    size += sizeOf(text);
    if (size > sizeMax && at > 0) return at;
  }
  return texts.length;
}
