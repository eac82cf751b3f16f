/** Writes "Did you mean …?" into a message, and parses it back out. No other code depends on the wording. */

const SENTENCE = 'Did you mean';
const CLAUSE = 'did you mean';

const SUGGESTION = new RegExp(`(?:(${SENTENCE})|; ${CLAUSE}) \`(.+)\`\\?(.*)`);

export interface Suggestion {
  readonly meant: string;
  readonly isSentence: boolean;
  /** False if more advice follows, such as another reading of the same text. */
  readonly isLast: boolean;
}

/** Suggests a function or a whole filter. */
export function suggestionSentence(meant: string): string {
  return `${SENTENCE} \`${meant}\`?`;
}

/** Suggests a field or an enum's value, after a semicolon. */
export function suggestionClause(meant: string): string {
  return `${CLAUSE} \`${meant}\`?`;
}

export function suggestionIn(message: string): Suggestion | undefined {
  const [, sentence, meant, rest] = SUGGESTION.exec(message) ?? [];
  return meant === undefined ? undefined : { meant, isSentence: sentence !== undefined, isLast: rest === '' };
}
