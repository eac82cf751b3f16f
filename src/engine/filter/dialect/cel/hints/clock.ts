/** Advises users of `now` to set a search's time range. A filter has no clock, so its verdicts never change. */
import { type CelNode, isPayload, textOf } from '../tree.js';

/** CEL's `now - duration("1h")` and Kibana's `now-1h`, with the units that `--since` takes too. */
const AGO = /\bnow(?:\(\))?\s*-\s*(?:duration\(["'])?((?:\d{1,6}[smhdw]){1,4})\b/;

/** `text` is the expression, from which the example takes its duration. */
export function clockAdvice(text = ''): string {
  const ago = AGO.exec(text)?.[1] ?? '1h';
  return (
    `A filter never depends on the clock. To search the recent records of a topic, leave this test out and choose a time range ` +
    `(--since ${ago}, or --until ${ago} for the older ones). Otherwise compare with a time, such as \`timestamp("2026-01-31T08:00:00Z")\`.`
  );
}

/** True for the plain name `now`, but not for `payload.now`. */
export function isNow(node: CelNode): boolean {
  return node.kind === 'member' && isPayload(node.of) && textOf(node.key) === 'now' && node.key.start === node.of.start;
}
