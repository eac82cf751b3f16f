/** The members of a body that stay JSON text in either encoding, so that a worker can parse them exactly. */
const EXACT_POINTER = /^(?:\/filters\/\d+|\/a|\/b)?\/filter$|^\/(?:record|input_schema|output_schema)$/;

/**
 * None of those pointers is longer. A regex copies a pointer that was joined from parts, so under a name of megabytes
 * it would copy that name for every value.
 */
export const KNOWN_POINTER_LENGTH_MAX = 24;

export function staysJsonText(pointer: string): boolean {
  return pointer.length <= KNOWN_POINTER_LENGTH_MAX && EXACT_POINTER.test(pointer);
}
