/** Picks what the commands and the console say about a change of a view. Replies always have all findings. */

interface Finding {
  readonly level: string;
  readonly reason: string;
  readonly hint: string;
}

/** These notes say that the new filter was tested on few or no records, so they are repeated at every change. */
const ABOUT_THE_CHECK = ['no_records', 'few_records'];

/** Leaves out the notes that the view's `present` definition has too, in the same words. Other findings always stay. */
export function newFindings<One extends Finding>(findings: readonly One[], present: readonly Finding[] = []): One[] {
  return findings.filter(
    ({ level, reason, hint }) =>
      level !== 'note' || ABOUT_THE_CHECK.includes(reason) || !present.some((old) => old.hint === hint),
  );
}
