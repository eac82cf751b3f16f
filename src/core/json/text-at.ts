/** Finds a value in JSON text without parsing it, so that numbers keep every digit. The text must be valid JSON. */
import type { Path } from '../record/path.js';
import { closingQuote } from './json-levels.js';

/** Returns the text of the value at `path`, or undefined if there is none. The last of two equal keys wins. */
export function textAt(json: string | undefined, path: Path): string | undefined {
  return path.reduce((parent, step) => parent && childText(parent, step), json?.trim());
}

function childText(json: string, step: string | number): string | undefined {
  let found: string | undefined;
  forEachChild(json, (own, text) => {
    if (own === step) found = text;
  });
  return found;
}

/** Gives `take` each member of an object, or each element of a list. The text must have no space around it. */
export function forEachChild(json: string, take: (step: string | number, text: string) => void): void {
  if (json[0] !== '[' && json[0] !== '{') return;
  let [depth, index, start] = [0, 0, 1];
  let key: string | undefined;
  for (let at = 1; at < json.length; at++) {
    const mark = json[at];
    if (mark === '"') at = closingQuote(json, at);
    else if (mark === '{' || mark === '[') depth += 1;
    else if (depth > 0) depth -= mark === '}' || mark === ']' ? 1 : 0;
    else if (mark === ':') {
      key = stringOf(json.slice(start, at).trim());
      start = at + 1;
    } else if (mark === ',' || at === json.length - 1) {
      const text = json.slice(start, at).trim();
      if (text !== '') take(key ?? index, text);
      index += 1;
      start = at + 1;
    }
  }
}

/** Returns what a JSON string stands for. */
export function stringOf(json: string): string {
  return json.includes('\\') ? (JSON.parse(json) as string) : json.slice(1, -1);
}
