/** Writes JSON around values that are JSON text already, so that their numbers stay exact. */

/** Members whose values are JSON text already. Undefined ones are left out. */
export type WrittenMembers = Record<string, string | undefined>;

/** Writes an object that has some `members`, at least one, followed by the `written` ones. */
export function objectText(members: object, written: WrittenMembers): string {
  let text = JSON.stringify(members).slice(0, -1);
  for (const name in written) if (written[name] !== undefined) text += `,"${name}":${written[name]}`;
  return `${text}}`;
}
