/**
 * `winnow view accept-drift` and `winnow group accept-drift` dismiss a warning of schema drift: a change in the
 * records, such as a renamed field, that may make the filter miss matches.
 */
import type { Command } from 'commander';
import { refuse } from '../../core/error-codes.js';
import { shown } from '../terminal-text.js';

export interface AcceptDriftArguments {
  readonly field: readonly string[];
}

export const ACCEPT_DRIFT = ['accept-drift', 'end a warning of schema drift that is false or harmless'] as const;

export function acceptDriftOptions(command: Command): Command {
  const add = (field: string, earlier: readonly string[] = []): string[] => [...earlier, field];
  return command.requiredOption('--field <field>', 'a field that the warning names; can be repeated', add);
}

/** Throws `not_found` if a field had no warning, so that a typo doesn't look like success. */
export function acceptedLines(asked: readonly string[], accepted: readonly string[]): string[] {
  const done = `Accepted the drift of ${shown(accepted.join(', '))}. The same change won't warn again.`;
  const others = asked.filter((field) => !accepted.includes(field));
  if (others.length === 0) return [done];
  const advice = 'The "show" command prints the command with the right fields.';
  const missing = `There is no warning of schema drift for ${shown(others.join(', '))}. ${advice}`;
  return refuse('not_found', accepted.length > 0 ? `${done} ${missing}` : missing);
}
