/** Lets the service write a filter of its own without naming a language. */
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';

/** Returns the members with which a request sends this expression. */
export function expressionEntry(filter_text: string): Record<'dialect' | 'filter_text', string> {
  return { dialect: EXPRESSIONS.name, filter_text };
}
