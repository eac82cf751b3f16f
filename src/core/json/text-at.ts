/** Finds a value in JSON text without parsing it, so that numbers keep every digit. The text must be valid JSON. */
import type { Path } from '../record/path.js';

/** Returns the text of the value at `path`, or undefined if there is none. The last of two equal keys wins. */
export function textAt(json: string | undefined, path: Path): string | undefined {
  return path.reduce((parent, step) => parent && childText(parent, step), json?.trim());
}

function childText(json: string, step: string | number): string | undefined {
  if (json[0] !== (typeof step === 'number' ? '[' : '{')) return undefined;
  let found: string | undefined;
  let [depth, index, start] = [0, 0, 1];
  let isWanted = step === 0;
  for (let at = 1; at < json.length; at++) {
    const mark = json[at];
    if (mark === '"') at = closingQuote(json, at);
    else if (mark === '{' || mark === '[') depth += 1;
    else if (depth > 0) depth -= mark === '}' || mark === ']' ? 1 : 0;
    else if (mark === ':') {
      isWanted = stringOf(json.slice(start, at).trim()) === step;
      start = at + 1;
    } else if (mark === ',' || at === json.length - 1) {
      if (isWanted) found = json.slice(start, at).trim();
      index += 1;
      isWanted = index === step;
      start = at + 1;
    }
  }
  return found === '' ? undefined : found;
}

function closingQuote(json: string, opening: number): number {
  for (let at = json.indexOf('"', opening + 1); ; at = json.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (json[at - 1 - backslashes] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
}

/** Returns what a JSON string stands for. */
export function stringOf(json: string): string {
  return json.includes('\\') ? (JSON.parse(json) as string) : json.slice(1, -1);
}
