/** Turns what the user typed into a filter. */
import { cel } from '../../client/client.js';

/** Every condition but a plain field has one of these. */
const CEL_MARK = /[=<>!(]|&&|\|\|| in /;

export function isPlainText(text: string, as: string | undefined): boolean {
  return text.trim() !== '' && (as === 'text' || (as !== 'filter' && !CEL_MARK.test(text)));
}

export function expressionOf(text: string, as: string | undefined): string {
  return isPlainText(text, as) ? cel`search(${text}, "i")`.filter : text.trim() === '' ? '' : text;
}

export function narrowed(expression: string, condition: string): string {
  const enclosed = (text: string): string =>
    /\|\||\?|\/\//.test(text) ? `(${text}${text.includes('//') ? '\n' : ''})` : text;
  return expression === '' ? condition : `${enclosed(expression)} && ${enclosed(condition)}`;
}
