/**
 * The size in bytes of each part of a regex program, in the reference engine's 64-bit layout. Their sum is checked
 * against REGEX_PROGRAM_BYTES_MAX in `core/limits/limits.ts`.
 *
 * A program is a chain of states. One byte of literal text is one state. An ASCII-only class is a state with one
 * transition per range, plus an end. Any other class is an alternation over its UTF-8 byte sequences, with shared
 * prefixes stored once.
 *
 * With 16-byte states (the 32-bit layout), these sums are close to the engine's own count: `.` 520 against 520,
 * case-insensitive `[a-z]` 160 against 160, `\w` 27,164 against 27,025, `\d` 2,736 against 2,708. Named classes are
 * constants from Unicode 17, because their ranges aren't available when a pattern is measured.
 */
export const REGEX_PROGRAM_COSTS = {
  state: 32,
  transition: 8,
  alternate: 4,
  word: 50_316,
  notWord: 46_900,
  digit: 5_184,
  notDigit: 12_824,
  space: 680,
  notSpace: 1_924,
  /** Most that negation adds to a named class: `\P{P}` is 10,980 more than `\p{P}`. */
  negationMax: 11_000,
  /** A property that is in no list below: scripts and small categories, of which `\p{Common}` is the largest. */
  property: 13_000,
  /** Property names (lower case, without `_`, `-` or spaces), grouped by the cost of each group's largest member. */
  properties: [
    {
      bytes: 5_000,
      names: ['greek', 'cyrillic', 'latin', 'arabic', 'han', 'hangul', 'hebrew', 'hiragana', 'katakana'],
    },
    {
      bytes: 5_000,
      names: ['any', 'ascii', 'ps', 'pe', 'pd', 'pc', 'pi', 'pf', 'sc', 'sk', 'zs', 'z', 'cc', 'cf', 'nl'],
    },
    { bytes: 6_000, names: ['nd', 'no', 'sm', 'lt', 'lm', 'decimalnumber', 'emojipresentation', 'devanagari', 'thai'] },
    { bytes: 20_000, names: ['m', 'mn', 'mark', 'nonspacingmark', 's', 'symbol', 'so', 'othersymbol', 'diacritic'] },
    {
      bytes: 30_000,
      names: ['lu', 'uppercaseletter', 'll', 'lowercaseletter', 'lowercase', 'lower', 'uppercase', 'upper'],
    },
    {
      bytes: 30_000,
      names: ['caseignorable', 'ci', 'changeswhencasefolded', 'cwcf', 'changeswhenlowercased', 'cwl'],
    },
    {
      bytes: 30_000,
      names: ['changeswhentitlecased', 'cwt', 'changeswhenuppercased', 'cwu', 'graphemeextend', 'grext'],
    },
    { bytes: 36_000, names: ['lo', 'otherletter'] },
    { bytes: 44_000, names: ['l', 'letter', 'c', 'other', 'cn', 'unassigned', 'idstart', 'ids', 'xidstart', 'xids'] },
    {
      bytes: 56_000,
      names: ['alphabetic', 'alpha', 'idcontinue', 'idc', 'xidcontinue', 'xidc', 'graphemebase', 'grbase'],
    },
  ],
} as const;

/**
 * A search's cost per byte of text is counted in steps, which REGEX_WORK_MAX bounds. A character, class, anchor or
 * alternation is one step; a class has many states, but only one is active at a time. The search loop itself and a word
 * boundary were measured to be slower, so they count as this many steps.
 */
export const REGEX_STEPS = { search: 4, wordBoundary: 3 } as const;
