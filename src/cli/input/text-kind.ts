/** Names a text whose lines aren't JSON records. It is a guess, so it never decides which records are read. */
import { isJson } from '../../core/json/is-json.js';
import { HEAD_BYTES } from '../../engine/segment/head.js';
import { documentAdvice } from './inner-list.js';
import { hasPrefix } from './prefix.js';

const NOT_LINES = 'not one JSON record per line';
const AS_TEXT = `To search its lines, give --codec text and an expression such as 'payload.contains("error")'.`;
const PREFIXED = "These lines have a prefix before their JSON, such as a time or a container's name.";

const IN_BASE64 = `These lines have base64, and are ${NOT_LINES}. Search for a text with -F, and its hint has the expression.`;

export const ICONV_ADVICE =
  'Convert the text first. For Windows-1252 or Latin-1, pipe it through: iconv -f WINDOWS-1252 -t UTF-8';

const LAYOUTS: readonly (readonly [RegExp, string])[] = [
  [/^\[\s*\{/, 'a JSON array'],
  [/^[[{]\r?\n[ \t"]/, 'indented JSON'],
  [/^\{[^\n]*\}[ \t]*\{"/, 'JSON without newlines between its values'],
];

/** Returns a message about the text that begins with `head`, or undefined if it is of no known kind. */
export function otherTextKind(head: Uint8Array, adviceForText: string = AS_TEXT): string | undefined {
  const text = startOf(head);
  const lines = text.split(/\r?\n/);
  const hasObjects = lines.some((line) => line.startsWith('{'));
  if (lines.slice(0, hasObjects ? 1 : undefined).some(hasPrefix)) return `${PREFIXED} Give --skip-prefix.`;
  if (hasObjects || /^\[\s*\{/.test(text)) return undefined;
  if (/^<(\?xml|!doctype|html)/i.test(text)) return `This is HTML or XML, ${NOT_LINES}.`;
  if (lines[0]!.split(',').some(isJsonInBase64)) return IN_BASE64;
  const [names = '', values = ''] = text.replaceAll(/"[^"]*"/g, 'x').split(/\r?\n/);
  const isTable = [',', ';', '\t'].some(
    (mark) => names.includes(mark) && names.split(mark).length === values.split(mark).length,
  );
  if (isTable && !/[[:]/.test(names)) return `This looks like CSV, ${NOT_LINES}. ${adviceForText}`;
  // A first line that is cut off here may still be JSON.
  return lines.length < 2 || isJson(lines[0]!) ? undefined : `This is plain text, ${NOT_LINES}. ${adviceForText}`;
}

/** The same for `winnow scan`, whose offsets count lines. It leaves the other forms to `winnow grep`. */
export function textKindForScan(head: Uint8Array): string | undefined {
  const text = startOf(head);
  const layout = text.startsWith('\x1e')
    ? 'a JSON sequence (RFC 7464)'
    : LAYOUTS.find(([pattern]) => pattern.test(text))?.[1];
  if (layout !== undefined) return `This is ${layout}, ${NOT_LINES}. Read it with winnow grep.`;
  const kind = otherTextKind(head);
  return kind?.startsWith(PREFIXED) === true
    ? `${PREFIXED} Read them with winnow grep --skip-prefix.`
    : (kind ?? documentAdvice(head, 'winnow grep '));
}

/** True for a JSON object in base64, as Kafka Connect sinks write with `ByteArrayConverter`. `{"` encodes as `ey`. */
function isJsonInBase64(cell: string): boolean {
  return /^ey[\w+/]+=*$/.test(cell) && Buffer.from(cell, 'base64').toString().startsWith('{"');
}

function startOf(head: Uint8Array): string {
  return new TextDecoder().decode(head.subarray(0, HEAD_BYTES)).trimStart();
}
