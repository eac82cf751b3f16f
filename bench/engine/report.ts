/** The results of a run of the benchmarks, as a JSON file and as Markdown. */
import { type CaseResult, toMarkdown } from '../support/harness.js';
import { type CostRank, costRankText } from './micro/cost-rank.js';

export interface BenchReport {
  readonly node: string;
  readonly processor: string;
  readonly rounds: number;
  readonly smoke: boolean;
  readonly results: readonly CaseResult[];
  /** What could not be measured, by name and with the reason. */
  readonly leftOut?: readonly string[];
  readonly costRank: CostRank | null;
}

export function reportMarkdown({ node, processor, rounds, ...parts }: BenchReport): string {
  const sections = [`Node ${node}, ${processor}, ${rounds} rounds`];
  if (parts.results.length > 0) sections.push(toMarkdown(parts.results));
  for (const name of parts.leftOut ?? []) sections.push(`Left out: ${name}.`);
  if (parts.costRank !== null) sections.push(costRankText(parts.costRank));
  return sections.join('\n\n');
}
