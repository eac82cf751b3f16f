/**
 * Rewrites the service's messages for the console. Their advice names CLI commands, and their `remedy` has that advice
 * in two versions, `cli` and `console`. This file swaps one for the other.
 *
 * Invariant: nothing here depends on a message's wording, only on its `remedy` and on the syntax of a command line.
 */
import { ServiceError, type Warning } from '../../client/client.js';
import { faultAdvice, type NamedFault } from '../../core/record/fault-advice.js';
import type { Remedy } from '../../core/remedy.js';

/** A command of Kafka's CLI tools, and the sentence that introduces it. */
export interface ToolCommand {
  readonly about: string;
  readonly command: string;
}

/** A CLI flag in brackets, such as `(--codec text)`. It only repeats the words before it, so it can be removed. */
const FLAG_IN_BRACKETS = / \((?:winnow serve )?--[a-z][a-z-]+ (?:'[^']*'|[^()'])*\)/g;

const SENTENCE_END = /(?<=[.?])\s+(?=[A-Z])/;

export function applyConsoleRemedy(message: string, remedy: Remedy | undefined): string {
  // With a function, a `$` in a field's name is no replacement pattern.
  return remedy === undefined ? message : message.replace(remedy.cli, () => remedy.console);
}

export function hintOf({ hint, remedy }: Warning): string {
  return applyConsoleRemedy(hint, remedy);
}

/** Applies the error's remedy. A refusal by the checks quotes findings, so theirs are applied too. */
export function messageOf(error: Error): string {
  const parts = error instanceof ServiceError ? [error.problem, ...error.findings] : [];
  return parts.reduce((message, { remedy }) => applyConsoleRemedy(message, remedy), error.message);
}

/**
 * The advice on a fault, without the sentences that send the user to a command to look at the record, which the page
 * shows. A value of `--as-table` is named as the dialog "Change filter" offers it.
 */
export function adviceOn(fault: NamedFault): string {
  return faultAdvice(fault)
    .replaceAll(/ "winnow [a-z ]+"[^.]*\./g, '')
    .replaceAll(/--as-table (\w+)/g, '`$1`');
}

export function withoutFlags(message: string): string {
  return message.replaceAll(FLAG_IN_BRACKETS, '');
}

/** Splits off a command of Kafka's tools at the end of a message, unless nothing else would be left. */
export function splitCommand(message: string): { readonly text: string; readonly tool?: ToolCommand } {
  const [, words, command] = /^(.*?:)\s(kafka-[a-z-]+ --bootstrap-server .*)$/s.exec(message) ?? [];
  const sentences = words?.split(SENTENCE_END) ?? [];
  const about = sentences.pop();
  if (about === undefined || sentences.length === 0) return { text: message };
  return { text: sentences.join(' '), tool: { about, command: command! } };
}
