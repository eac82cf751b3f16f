/** The members of a request body that stay JSON text, even in MessagePack, so a worker can parse numbers exactly. */
export const EXACT_BODY_MEMBERS: readonly string[] = ['filter', 'record', 'input_schema', 'output_schema'];

/** The two entries of a diff, and a channel's new filter. Their `filter` stays JSON text too, as in `filters`. */
export const FILTER_HOLDERS: readonly string[] = ['a', 'b', 'add'];

const EXACT_POINTER = new RegExp(
  `^/(?:(?:filters/\\d+|${FILTER_HOLDERS.join('|')})/filter|${EXACT_BODY_MEMBERS.join('|')})$`,
);

/**
 * Every JSON pointer that `EXACT_POINTER` matches fits in this length. Test the length first: a regex flattens (copies)
 * a concatenated string, so a member name of megabytes would be copied for every value below that member.
 */
export const KNOWN_POINTER_LENGTH_MAX = 24;

export function staysJsonText(pointer: string): boolean {
  return pointer.length <= KNOWN_POINTER_LENGTH_MAX && EXACT_POINTER.test(pointer);
}
