/** Has the service validate a filter, and maps its errors and warnings to ranges in the editor's text. */
import { withoutGuesses } from '../../api/findings.js';
import { ServiceError, type Winnow } from '../../client/client.js';
import { suggestionIn } from '../../core/suggestion.js';
import { OFFERED_FUNCTIONS } from '../cel/functions.js';
import { indexOfByte, tokensOf } from '../cel/tokens.js';
import type { TopicLocation } from '../parts/place.js';
import { errorOf } from '../parts/use-load.js';
import { withRegistry } from '../parts/with-registry.js';

export interface EditorFinding {
  /** `unchecked` means that the check couldn't run, so there is no `mark` (range to underline). */
  readonly level: 'error' | 'warning' | 'unchecked';
  readonly message: string;
  readonly mark?: { readonly from: number; readonly to: number } | undefined;
  /** The whole filter with the message's "did you mean" suggestion applied. */
  readonly fixed?: string | undefined;
}

export async function fetchFindings(
  winnow: Winnow,
  text: string,
  place: TopicLocation | undefined,
): Promise<EditorFinding[]> {
  try {
    const source = place && { stream: place.stream, topic: place.topic };
    const { warnings } = await withRegistry(place, (named) =>
      winnow.filters.validate({ dialect: 'cel', filter: text, ...named }, named && source),
    );
    return withoutGuesses(warnings).map(({ reason, hint, position = 0 }) =>
      reason === 'not_checked' ? { level: 'unchecked', message: hint } : locateFinding('warning', hint, text, position),
    );
  } catch (thrown) {
    const { message } = errorOf(thrown);
    const position = thrown instanceof ServiceError ? thrown.problem.position : undefined;
    if (position === undefined) return [{ level: 'unchecked', message: `The filter was not checked. ${message}` }];
    // Drop the message's last two lines (the text and a `^` under the error), since the editor underlines it.
    return [locateFinding('error', message.replace(/\n.*\n *\^$/, ''), text, position)];
  }
}

function locateFinding(level: EditorFinding['level'], message: string, text: string, position: number): EditorFinding {
  const [index, tokens] = [indexOfByte(text, position), tokensOf(text)];
  const token = tokens.find(({ to }) => to > index) ?? tokens.at(-1)!;
  const mark = { from: Math.max(token.from, index < token.to ? index : 0), to: token.to };
  const suggestion = suggestionIn(message);
  if (!suggestion?.isLast) return { level, message, mark };
  const { meant, isSentence } = suggestion;
  // "Did you mean" as its own sentence suggests a function or a whole filter; as a clause, a field or an enum value.
  if (isSentence && !OFFERED_FUNCTIONS.some(({ name }) => name === meant))
    return { level, message, mark, fixed: meant };
  const word = token.kind === 'string' ? `"${meant}"` : meant;
  const fixed = /^\w+$/.test(meant) ? text.slice(0, token.from) + word + text.slice(token.to) : undefined;
  return { level, message, mark, fixed };
}
