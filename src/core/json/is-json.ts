/** Reads a text that may not be JSON. The parser's message is dropped, because it quotes the text. */
import { unlessThrown } from '../unless-thrown.js';

/** Returns undefined unless the text is one JSON value. */
export function tryParseJson(text: string): unknown {
  return unlessThrown(() => JSON.parse(text), SyntaxError);
}

export function isJson(text: string): boolean {
  return tryParseJson(text) !== undefined;
}
