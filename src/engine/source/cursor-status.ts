/** What a step of the frame cursor finds. */

/** A visible record is in `frame`. */
export const CURSOR_FRAME = 0;
/** No visible record is left in this segment. */
export const CURSOR_END = 1;
/** No visible record is left, and the segment ends in `tornBytes` of an unfinished frame. */
export const CURSOR_TORN = 2;
/** The segment is damaged at `damagePosition`; `fault` says how. */
export const CURSOR_DAMAGED = 3;
/** The cursor skipped bytes without records (blank lines, control batches). Check the clock and call again. */
export const CURSOR_SKIPPED = 4;

export type CursorStatus = 0 | 1 | 2 | 3 | 4;
