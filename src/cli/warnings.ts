/** Shows the warnings of `validate` and the findings of the checks. They never change an exit code. */
import { Refusal } from '../core/error-codes.js';
import { caretLines } from '../core/text-place.js';
import type { Warning } from '../api/warnings.js';
import type { CommandOutput } from './command-output.js';
import type { GivenFilter } from './filter-options.js';
import type { LocalEngine } from './local-engine.js';
import { shown } from './terminal-text.js';

/** Of the checks' findings, `--strict` refuses every warning and no note. */
export function labelOf({ level }: Warning): 'note' | 'warning' {
  return level === 'note' ? 'note' : 'warning';
}

/** Formats a warning or note. If the filter's `text` is known, a caret marks the place. */
export function warningLines(warning: Warning, text: string | undefined): string[] {
  const { pointer, position, reason, hint } = warning;
  const head = shown(`${labelOf(warning).padEnd(10)}${pointer === '' ? '' : `${pointer}: `}${reason}. ${hint}`);
  if (position === undefined || text === undefined) return [head];
  const place = caretLines(text, Buffer.from(text).toString('utf8', 0, position).length).split('\n');
  return [head, ...place.map((line) => `          ${line}`)];
}

export function printWarnings(output: CommandOutput, warnings: readonly Warning[] = [], text?: string): void {
  for (const line of warnings.flatMap((warning) => warningLines(warning, text))) output.error(line);
}

/** Warns before a search. If `brokers` have one registry, the filter is checked against its latest schema of `topic`. */
export async function warnOf(
  { runner, clock }: LocalEngine,
  filter: GivenFilter,
  topic: string | undefined,
  output: CommandOutput,
  [broker, ...brokers]: readonly (string | undefined)[] = [],
): Promise<void> {
  const hasOneRegistry = brokers.every((other) => runner.registries.of(other) === runner.registries.of(broker));
  const request = { ...filter, broker, ...(topic !== undefined && hasOneRegistry && { topic }) };
  try {
    const { warnings } = await runner.validate(
      request,
      { shard: 'cli', arrivedAtMs: clock.nowMs() },
      new AbortController().signal,
    );
    printWarnings(output, warnings, filter.filter_text);
  } catch (thrown) {
    // If the cause matters to the search, the search is refused too.
    if (!(thrown instanceof Refusal)) throw thrown;
  }
}
