/** Advice that differs between a terminal and the console. */
import { commandText } from './shell-word.js';

/** Sent along with a message, so that the web console can replace a command in it. The message is complete as is. */
export interface Remedy {
  /** The part of the message that names a command or flag, exactly as it stands there. */
  readonly cli: string;
  /** What the console shows in its place. */
  readonly console: string;
}

const CHECKBOXES = {
  '--delete-topic': 'Also delete its empty topic',
  '--give-back': 'Make its empty topic an ordinary one',
} as const;

/** Returns the command that deletes a view, and what to press for that in the console. */
export function viewDeletion(name: string, ...flags: (keyof typeof CHECKBOXES)[]): { command: string; button: string } {
  return {
    command: commandText('winnow view delete', [name], ...flags),
    button: [`"Delete" on the view's page`, ...flags.map((flag) => `tick "${CHECKBOXES[flag]}"`)].join(' and '),
  };
}
