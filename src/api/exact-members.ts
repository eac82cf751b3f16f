/** The members of a body that stay JSON text in either encoding, so that a worker can parse them exactly. */
export const EXACT_BODY_MEMBERS: readonly string[] = ['filter', 'record', 'input_schema', 'output_schema'];

/** The members of a body whose own `filter` stays JSON text, like that of each entry of `filters`. */
export const FILTER_HOLDERS: readonly string[] = ['a', 'b'];

const EXACT_POINTER = new RegExp(
  `^/(?:(?:filters/\\d+|${FILTER_HOLDERS.join('|')})/filter|${EXACT_BODY_MEMBERS.join('|')})$`,
);

/**
 * None of those pointers is longer. A regex copies a pointer that was joined from parts, so under a name of megabytes
 * it would copy that name for every value.
 */
export const KNOWN_POINTER_LENGTH_MAX = 24;

export function staysJsonText(pointer: string): boolean {
  return pointer.length <= KNOWN_POINTER_LENGTH_MAX && EXACT_POINTER.test(pointer);
}
