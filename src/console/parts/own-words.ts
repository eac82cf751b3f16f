/**
 * Fits the service's advice to somebody who has a page in front of them, and no terminal.
 *
 * Invariant: nothing here depends on a message's wording, only on its `remedy` and on the syntax of a command line.
 */
import { ServiceError, type Warning } from '../../client/client.js';
import type { Remedy } from '../../core/remedy.js';

/** The sentence that brings up a command of Kafka's tools, and that command. */
export interface ToolCommand {
  readonly about: string;
  readonly command: string;
}

/** Such as `(--codec text)`. It repeats what the words before it say. */
const FLAG_IN_BRACKETS = / \((?:winnow serve )?--[a-z][a-z-]+ (?:'[^']*'|[^()'])*\)/g;

const SENTENCE_END = /(?<=[.?])\s+(?=[A-Z])/;

export function inOwnWords(message: string, remedy: Remedy | undefined): string {
  // With a function, a `$` in a field's name is no replacement pattern.
  return remedy === undefined ? message : message.replace(remedy.cli, () => remedy.console);
}

export function hintOf({ hint, remedy }: Warning): string {
  return inOwnWords(hint, remedy);
}

/** A refusal by `views.strict` quotes its findings, so their remedies apply too. */
export function messageOf(error: Error): string {
  const parts = error instanceof ServiceError ? [error.problem, ...error.findings] : [];
  return parts.reduce((message, { remedy }) => inOwnWords(message, remedy), error.message);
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
