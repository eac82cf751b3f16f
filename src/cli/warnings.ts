/** Prints the warnings and notes from validating and checking a filter. They never change an exit code. */
import { Refusal } from '../core/error-codes.js';
import { caretLines } from '../core/text-place.js';
import { withoutGuesses } from '../api/findings.js';
import type { Warning } from '../api/warnings.js';
import type { CommandOutput } from './command-output.js';
import type { GivenFilter } from './filter-options.js';
import type { LocalEngine } from './local-engine.js';
import { shown } from './terminal-text.js';

/** Returns the label to print. `--strict` fails on a check's `warning`, but never on a `note`. */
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

/**
 * Validates the filter before a search, and prints its warnings. If all brokers share one schema registry, the filter
 * is also checked against the latest schema of `topic`.
 */
export async function printFilterWarnings(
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
    printWarnings(output, withoutGuesses(warnings), filter.filter_text);
  } catch (thrown) {
    // Ignore a failed validation: if its cause matters, the search itself fails with the same error.
    if (!(thrown instanceof Refusal)) throw thrown;
  }
}
