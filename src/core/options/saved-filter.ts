/**
 * Turns a saved filter, such as a revision, into the filter to send or run.
 *
 * Invariant: `beside` alone is not the whole of a filter's options. Without `cel_version`, the same text can select more.
 */

export interface SavedFilter {
  readonly dialect: string;
  readonly filter_text: string;
  /** The options that a request gives next to the text, such as `codec`, except `cel_version`. */
  readonly beside: Readonly<Record<string, unknown>>;
  readonly cel_version?: number;
}

/** Returns all options of a saved filter, as a request writes them. */
export function savedOptionsOf({ beside, cel_version }: SavedFilter): Readonly<Record<string, unknown>> {
  return cel_version === undefined ? beside : { ...beside, cel_version };
}

/** Returns a saved filter in the form that the client takes. */
export function filterOfSaved(saved: SavedFilter): { dialect: string; filter: string } {
  return { ...savedOptionsOf(saved), dialect: saved.dialect, filter: saved.filter_text };
}
