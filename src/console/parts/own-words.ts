/**
 * Rewrites the service's advice for somebody who has a page in front of them, and no terminal.
 *
 * Invariant: only the commands and flags that are listed here change, so no fact of a message is lost.
 */

/** The sentence that brings up a command of Kafka's tools, and that command. */
export interface ToolCommand {
  readonly about: string;
  readonly command: string;
}

/** A command of `winnow view` with its name and flags, and the "run" before it. */
const VIEW_COMMAND =
  /(\b[Rr]un:? )?[`"]?winnow view (delete|resume)(?: '?[\w.-]*[\w-]'?(?=[ `".,]|$))??( --delete-topic| --give-back)?(?:[`"]|(?=\.?$))/g;

const PRESSES: Readonly<Record<string, string>> = {
  resume: `press "Resume" on the view's page`,
  delete: `press "Delete" on the view's page`,
  'delete --delete-topic': `press "Delete" on the view's page and tick "Also delete its empty topic"`,
  'delete --give-back': `press "Delete" on the view's page and tick "Make its empty topic an ordinary one"`,
};

/** Such as `(--hide a,b)`. It repeats what the words before it say. */
const FLAG_IN_BRACKETS = / \((?:winnow serve )?--[a-z][a-z-]+ (?:'[^']*'|[^()'])*\)/g;

/** Such as `give hide = ["a","b"]`. */
const NEW_LIST = /\bgive (keep|hide|hash) = \[((?:"(?:[^"\\]|\\.)*",?)+)\]/g;

const SENTENCE_END = /(?<=[.?])\s+(?=[A-Z])/;

export function inOwnWords(message: string): string {
  const text = message
    .replaceAll(FLAG_IN_BRACKETS, '')
    .replaceAll(NEW_LIST, (_, list: string, paths: string) => `${list} ${paths.replaceAll('","', '", "')}`)
    .replaceAll('with --private', 'with "Private" ticked')
    .replaceAll('`winnow view show` prints', "the view's page shows")
    .replaceAll(VIEW_COMMAND, (command, run: string | undefined, verb: string, flag: string | undefined) => {
      // A message that ends with a command has no full stop.
      const press = (PRESSES[verb + (flag ?? '')] ?? PRESSES[verb]!) + (message.endsWith(command) ? '.' : '');
      return run?.startsWith('R') ? `P${press.slice(1)}` : press;
    });
  // The dialog has a tick or a button for that.
  return withoutSentences(text, '--widen');
}

/** Drops the sentences that name a flag. */
export function withoutSentences(text: string, flag: string): string {
  if (!text.includes(flag)) return text;
  const sentences = text.split(SENTENCE_END);
  return sentences.filter((sentence) => !sentence.includes(flag)).join(' ');
}

/** Splits off a command of Kafka's tools at the end of a message, unless nothing else would be left. */
export function splitCommand(message: string): { readonly text: string; readonly tool?: ToolCommand } {
  const [, words, command] = /^(.*?:)\s(kafka-[a-z-]+ --bootstrap-server .*)$/s.exec(message) ?? [];
  const sentences = words?.split(SENTENCE_END) ?? [];
  const about = sentences.pop();
  if (about === undefined || sentences.length === 0) return { text: message };
  return { text: sentences.join(' '), tool: { about, command: command! } };
}
