/** Groups the results of `winnow view why` so that each reason appears once. The command and the console share it. */

interface Verdict {
  readonly detail: string;
}

interface Group extends Verdict {
  readonly answer: string;
  readonly verdicts: readonly Verdict[];
}

export interface WhyAnswers<One> {
  /** The groups that have the same answer for the same reasons. */
  readonly alike: readonly { readonly groups: One[]; readonly reasons: readonly string[] }[];
  /** The present filter's verdict, unless it is among the reasons. */
  readonly now: string | undefined;
}

export function whyAnswersOf<One extends Group>(groups: readonly One[], now: Verdict | undefined): WhyAnswers<One> {
  const byText = new Map<string, WhyAnswers<One>['alike'][number]>();
  for (const one of groups) {
    const reasons = [...one.verdicts, one].map(({ detail }) => detail);
    const key = JSON.stringify([one.answer, reasons]);
    if (!byText.has(key)) byText.set(key, { groups: [], reasons });
    byText.get(key)!.groups.push(one);
  }
  const alike = [...byText.values()];
  return { alike, now: now && !alike.some(({ reasons }) => reasons.includes(now.detail)) ? now.detail : undefined };
}
