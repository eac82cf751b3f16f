/** The bounds of `keep`, `hide` and `hash` (docs/contract/hidden-fields.md). */

/** The paths in one list. `keep` can name each column of a wide table, before and after a change. */
export const LISTED_PATHS_MAX = 1024;

/** The characters of one path. Each revision stores its lists twice, and a fault's detail quotes a path. */
export const LISTED_PATH_LENGTH_MAX = 256;

/** The characters of `hash_context`. At 4 bytes each they fit the 1,024 bytes that Node's HKDF takes as its `info`. */
export const HASH_CONTEXT_LENGTH_MAX = 255;

/** As long as the output of SHA-256, below which RFC 2104 advises against a key. */
export const HASH_SECRET_BYTES_MIN = 32;
