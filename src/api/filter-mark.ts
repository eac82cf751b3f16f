/** Tells a filter from plain text, for `winnow grep` and the console alike. */

/** Every condition but a plain field has one of these. */
export const CEL_MARK = /[=<>!(]|&&|\|\|| in /;
