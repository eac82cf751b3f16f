/** The texts of `-F` and `-f`, one on each line. A blank line is left out, because every record would have it. */
import { existsSync } from 'node:fs';
import { refuse } from '../../../core/error-codes.js';
import { CEL_LIMITS, SEARCH_TEXTS_MAX } from '../../../core/limits/expression-limits.js';
import { FILTER_TEXT_BYTES_MAX } from '../../../core/limits/limits.js';
import { masked } from '../../../core/safe-text.js';
import { savedText } from '../../../core/saved-text.js';
import { shellWord } from '../../../core/shell-word.js';
import { bytesOf } from '../../input/bytes.js';
import { troubleText } from '../../input/trouble.js';
import { figure } from '../../terminal-text.js';
import { type ListLine, listWarnings } from './list-shapes.js';

export interface TextList {
  readonly texts: readonly string[];
  /** Why the list likely finds less or more than was meant. */
  readonly warnings: readonly string[];
}

/** The largest `-f` file. It allows many repeated lines, but stops reading a log that was named by mistake. */
const FILE_BYTES_MAX = 16 * FILTER_TEXT_BYTES_MAX;

/** A longer text would fill the screen if a note repeated it. */
const SHOWN_TEXT_MAX = 300;

const NO_TEXT = 'the list of -f has no text, so no record matches it';
const NOT_FOLLOW = '-f takes a file of texts. To wait for new records, give --follow.';
const SPLIT_ADVICE = 'Split the list, and search for each part.';

/** An argument of one line, or of only white space, is itself the text. */
export function textsOfArgument(argument: string): string[] {
  return argument.includes('\n') && argument.trim() !== '' ? distinct(linesOf(argument)) : [argument];
}

/** `inputs` are those that will be searched. */
export async function listOfFiles(paths: readonly string[], inputs: readonly string[]): Promise<TextList> {
  const isStandardInput = (path: string): boolean => path === '-' || path === '/dev/stdin';
  if (paths.some(isStandardInput) && (inputs.length === 0 || inputs.some(isStandardInput)))
    refuse('invalid_request', "Standard input can't have both the list of -f and the records. Name a file or topic.");
  const files = new Map<string, ListLine[]>();
  for (const path of new Set(paths)) {
    try {
      files.set(path, linesOf(await textOf(path)));
    } catch (thrown) {
      const advice = path === '-' || existsSync(path) ? '' : `. ${NOT_FOLLOW}`;
      refuse('invalid_request', `-f ${path}: ${troubleText(thrown)}${advice}`);
    }
  }
  const texts = distinct([...files.values()].flat());
  // Skip the checks: such a list is refused later anyway, and may be a large log.
  if (texts.length > SEARCH_TEXTS_MAX) return { texts, warnings: [] };
  return { texts, warnings: texts.length === 0 ? [NO_TEXT] : [...files].flatMap((file) => listWarnings(...file)) };
}

/** For an argument that is taken as several texts, but may be meant as one, such as two lines of a stack trace. */
export function lineBreakNote(argument: string, ignoresCase: boolean): string | undefined {
  const { length } = textsOfArgument(argument);
  if (length === 1) return undefined;
  // Don't quote text that looks like a secret: it would be masked as `***`, and that expression would find nothing.
  const isShown = argument.length <= SHOWN_TEXT_MAX && masked(argument) === argument;
  const expression = shellWord(searchFor([isShown ? argument : 'LINE 1\nLINE 2'], ignoresCase));
  return `the text has line breaks, so each of its ${figure(length)} lines is searched for alone. To find them together, search for ${expression} without -F or -i`;
}

/** Returns the expression that finds any of the texts. A single text is written without a list, if it fits. */
export function searchFor(texts: readonly string[], ignoresCase: boolean): string {
  const call = (sought: unknown): string => `search(${JSON.stringify(sought)}${ignoresCase ? ', "i"' : ''})`;
  if (texts.length === 1 && Buffer.byteLength(call(texts[0])) <= CEL_LIMITS.canonical_bytes_max) return call(texts[0]);
  const expression = call(texts);
  refuseOver(texts.length, SEARCH_TEXTS_MAX, 'different texts');
  refuseOver(Buffer.byteLength(expression), FILTER_TEXT_BYTES_MAX, 'bytes as an expression');
  return expression;
}

function refuseOver(given: number, limit: number, what: string): void {
  if (given > limit)
    refuse(
      'invalid_request',
      `The list has ${figure(given)} ${what}, but the limit is ${figure(limit)}. ${SPLIT_ADVICE}`,
    );
}

/** Leaves out blank and repeated lines. Files that were joined have a byte order mark each. */
function linesOf(content: string): ListLine[] {
  const lines = new Map<string, ListLine>();
  for (const [at, line] of content.split(/\r\n?|\n/).entries())
    for (const text of line.split('\ufeff'))
      if (text.trim() !== '' && !lines.has(text)) lines.set(text, { number: at + 1, text });
  return [...lines.values()];
}

function distinct(lines: readonly ListLine[]): string[] {
  return [...new Set(lines.map(({ text }) => text))];
}

async function textOf(path: string): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of bytesOf(path, new AbortController().signal)) {
    length += chunk.length;
    if (length > FILE_BYTES_MAX) refuse('too_large', `It has over ${figure(FILE_BYTES_MAX)} bytes. ${SPLIT_ADVICE}`);
    chunks.push(chunk);
  }
  const text = savedText(Buffer.concat(chunks));
  if (typeof text !== 'string') refuse('invalid_request', `It ${text.fault}.`);
  // PowerShell's `>>` appends UTF-16 to any file. Such lines would find nothing.
  if (text.includes('\0')) refuse('invalid_request', 'It has zero bytes, as lines in UTF-16 do. Save it as UTF-8.');
  return text;
}
