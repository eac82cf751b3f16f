/** Builds the query of `winnow grep` from its first argument and options, and suggests fixes for invalid ones. */
import { Refusal, refuse } from '../../../core/error-codes.js';
import { masked } from '../../../core/safe-text.js';
import { CEL_MARK } from '../../../api/filter-mark.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import { shellWord } from '../../../core/shell-word.js';
import { suggestionIn } from '../../../core/suggestion.js';
import { EXPRESSIONS } from '../../../engine/filter/dialect/dialects.js';
import { filterOf, type GivenFilter } from '../../filter-options.js';
import type { GrepArguments } from './arguments.js';
import { isBeyondAscii } from './encoding.js';
import { missingExpression } from './slips.js';
import { lineBreakNote, searchFor, type TextList, textsOfArgument } from './texts.js';
import { microsOf } from '../time-options.js';

export interface GrepQuery {
  readonly filter: GivenFilter;
  /** True if the first argument is text to search for. */
  readonly isText: boolean;
  readonly listWarnings: readonly string[];
  readonly lineBreakNote?: string | undefined;
  /** True if the expression or text has non-ASCII characters. They match only in UTF-8 input. */
  readonly needsUtf8: boolean;
  readonly isInverted: boolean;
  readonly sinceUs: number | undefined;
  readonly untilUs: number | undefined;
  readonly readsToEnd: boolean | undefined;
  readonly key: string | undefined;
}

const { literalText } = EXPRESSIONS.writing!;

const LIST_OFFER = 'To find many ids, in any field, put one on each line of a file and give -f FILE.';

/** Matches a call of any function except the listed ones, which cost little compared with validating the JSON. */
const COSTLY_CALL = /\b(?!(has|contains|startsWith|endsWith|size)\()\w+\(/;

/** `listed` are the texts of `-f`, which take the place of the argument. */
export function parseGrepQuery(argument: string, options: GrepArguments, listed?: TextList): GrepQuery {
  const { fixedStrings = false, ignoreCase = false, since, until } = options;
  if (ignoreCase && !fixedStrings && CEL_MARK.test(argument))
    refuse('invalid_request', '-i is for text. Add -F, or in an expression write name.matches("(?i)text").');
  if (options.csv === true && (options.select ?? options.countBy ?? options.every) === undefined)
    refuse('invalid_request', '--csv needs columns. Add --select a,b.c or --count-by PATH.');
  if (options.verbatim === true && options.csv !== true)
    refuse(
      'invalid_request',
      '--verbatim is for --csv, which otherwise guards strings against spreadsheets. Add --csv.',
    );
  if (options.raw === true && options.json !== true)
    refuse('invalid_request', '--raw adds the bytes of each record to what --json prints. Add --json.');
  const texts = listed?.texts ?? (fixedStrings || ignoreCase ? textsOfArgument(argument) : undefined);
  const isText = texts !== undefined;
  const where = isText ? searchFor(texts, ignoreCase) : argument;
  const sinceUs = since === undefined ? undefined : Number(microsOf(since, '--since'));
  const untilUs = until === undefined ? undefined : Number(microsOf(until, '--until'));
  if ((sinceUs ?? -1) >= (untilUs ?? Infinity))
    refuse('invalid_request', `--since ${since} is not before --until ${until}, so no record lies between them.`);
  const isInverted = options.invertMatch === true;
  const validate = isInverted ? 'all' : (options.validate ?? (isText ? 'candidates' : 'all'));
  const given = filterOf(undefined, { ...options, where, validate, faultPolicy: 'pass', foreignPolicy: 'pass' });
  return {
    filter: {
      ...given,
      passesToReport: true,
      takesTextList: true,
      ...(options.faults === true && { deliversFaults: true }),
    },
    isText,
    listWarnings: listed?.warnings ?? [],
    lineBreakNote: isText && listed === undefined ? lineBreakNote(argument, ignoreCase) : undefined,
    needsUtf8: isBeyondAscii(texts?.join('\n') ?? argument),
    isInverted,
    sinceUs,
    untilUs,
    readsToEnd: options.readToEnd,
    key: options.key,
  };
}

/** True if the selected records come rewritten. With `--faults` they come as they are stored. */
export function isRewritten({ filter }: GrepQuery): boolean {
  return hidesFields(filter) && filter.deliversFaults !== true;
}

/** Asks for every record, with the same fields hidden. */
export function forEveryRecord(question: GrepQuery): GrepQuery {
  return { ...question, filter: { ...question.filter, filter_text: 'true' }, isText: false, isInverted: false };
}

/** Guesses from the text whether the filter is cheap. The number of threads is chosen before it can be compiled. */
export function isQuick({ filter, isText }: GrepQuery): boolean {
  if (hidesFields(filter)) return false;
  return isText ? filter.validate === 'candidates' : !COSTLY_CALL.test(filter.filter_text);
}

/** For a search that found nothing. Offers `-F` if the expression is only a field, such as `example.com`. */
export function textOffer({ filter: { filter_text: text } }: GrepQuery): string | undefined {
  if (CEL_MARK.test(text) || text.includes('["') || text === 'true' || text === 'false') return undefined;
  return offerOf(text);
}

/** Throws the refusal of an expression again, with the offer of `-F` if it is about the text. */
export function refuseExpression(thrown: unknown, question: GrepQuery, options: GrepArguments, isAlone = false): never {
  const { filter, isText } = question;
  if (!(thrown instanceof Refusal) || thrown.problem.position === undefined || isText) throw thrown;
  const slip = missingExpression(filter.filter_text, options, isAlone);
  if (slip !== undefined) refuse('invalid_request', slip);
  const lines = thrown.problem.detail.split('\n');
  const text = filter.filter_text;
  if (thrown.problem.limit !== undefined) {
    if (/\bin\s*\[|\|\|/.test(text)) lines.splice(1, 0, LIST_OFFER);
    throw new Refusal({ ...thrown.problem, detail: lines.join('\n') });
  }
  // An argument without any operator is probably search text, unless it is a condition in another tool's syntax.
  const suggestion = suggestionIn(lines[0]!);
  const meant = suggestion?.isSentence ? suggestion.meant : '';
  // For a bare id, print only the suggestions. The parser's error would distract.
  if (/^\d+$/.test(text) || meant === `search(${literalText(text)})`)
    refuse('invalid_request', `${offerOf(text)}\n${fieldTestOffer(text)}`);
  if (!CEL_MARK.test(text)) lines.splice(CEL_MARK.test(meant) ? 1 : 0, 0, offerOf(text));
  else if (meant === '') lines.splice(1, 0, offerOf(text));
  throw new Refusal({ ...thrown.problem, detail: lines.join('\n') });
}

function fieldTestOffer(value: string): string {
  const literal = /^(0|[1-9]\d{0,14})$/.test(value) ? value : literalText(value);
  // Some producers write a long id as a number, and others as text. `string` finds both.
  const field = /^[1-9]\d{15,}$/.test(value) ? 'string(id)' : 'id';
  return `To test one field, write a condition such as ${shellWord(`${field} == ${literal}`)}`;
}

function offerOf(text: string): string {
  // Don't quote text that looks like a secret: it would be masked as `***`, and a search for that finds nothing.
  if (masked(text) !== text) return 'To search for this as text, add -F.';
  const word = /^[\w@%+=:,./-]+$/.test(text) ? text : shellWord(text);
  return `To search for this as text, give -F ${text.startsWith('-') ? '-- ' : ''}${word}`;
}

/** True for `--key` with `--latest`. That examines one record, so the examined count says nothing about the topic. */
export function isOfOneRecord({ key, latest }: GrepArguments): boolean {
  return key !== undefined && latest === true;
}
