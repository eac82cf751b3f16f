/**
 * How `--help` lays out options: the common ones first, and the others under headings that all commands share.
 *
 * An option without a heading counts as common. A short list is printed in the same order, without the headings.
 */
import { type Command, Help, type HelpConfiguration, Option } from 'commander';

/** The headings, in the order in which they are printed. */
export const HEADINGS = {
  common: 'Options:',
  output: 'Output:',
  hiding: 'Hidden fields:',
  tables: 'Change feeds and compacted topics:',
  topics: 'Kafka and Iggy topics:',
  service: 'The service:',
  faults: "Records that can't be read:",
  reading: 'Codecs and schemas:',
  files: 'Input files:',
  languages: 'Other filter languages:',
} as const;

export type Heading = keyof typeof HEADINGS;

const HEADING_ORDER: readonly string[] = Object.values(HEADINGS);

/** A list of this many options fits one screen, so headings would only make it longer. */
export const SHORT_LIST_MAX = 10;

/** Adds options to a command, under a heading of its help. */
export function addOptions(command: Command, heading: Heading, options: readonly Option[]): Command {
  for (const option of options) command.addOption(option.helpGroup(HEADINGS[heading]));
  return command;
}

/** For `configureHelp` of the program. Its commands inherit it. */
export const HELP_LAYOUT: HelpConfiguration = {
  // List subcommands by name only. With their arguments, no width would be left for the descriptions.
  subcommandTerm: (command) => command.name(),

  visibleOptions(command) {
    const rankOf = (option: Option): number => HEADING_ORDER.indexOf(option.helpGroupHeading ?? HEADINGS.common);
    return Help.prototype.visibleOptions.call(this, command).toSorted((a, b) => rankOf(a) - rankOf(b));
  },

  groupItems(_registered, visible, headingOf) {
    const isShortList = visible[0] instanceof Option && visible.length <= SHORT_LIST_MAX;
    return isShortList ? new Map([[HEADINGS.common, visible]]) : new Help().groupItems(visible, visible, headingOf);
  },
};
