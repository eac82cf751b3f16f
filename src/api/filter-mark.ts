/** Distinguishes a CEL filter from plain search text, for both `winnow grep` and the console. */

/** Matches an operator or a parenthesis. Every CEL condition has one, except for a bare field name. */
export const CEL_MARK = /[=<>!(]|&&|\|\|| in /;
