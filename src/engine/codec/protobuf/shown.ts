/** Quotes a name from a schema for an error message, and truncates it if it is long. */

const SHOWN_CHARACTERS_MAX = 120;

export function quoteName(name: string): string {
  return JSON.stringify(name.length > SHOWN_CHARACTERS_MAX ? `${name.slice(0, SHOWN_CHARACTERS_MAX)}…` : name);
}
