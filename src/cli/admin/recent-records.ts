/** Tries a view's new filter on its base. A misspelt field matches nothing and is no fault, so only records show it. */
import type { FilterDefinition } from '../../client/change.js';
import { WinnowError } from '../../client/errors.js';
import type { Winnow } from '../../client/winnow.js';
import { faultText } from '../../core/record/fault-advice.js';
import { commandText } from '../../core/shell-word.js';
import { shown } from '../terminal-text.js';

/** Returns the lines of the warnings. `name` is that of the view, if it runs the filter already. */
export async function recentRecordWarnings(
  { filters }: Winnow,
  filter: FilterDefinition,
  source: { readonly stream: string; readonly topic: string },
  name: string | undefined,
): Promise<string[]> {
  const { hints = [], fault } = await filters.preview(filter, { source, broker: source.stream, max_records: 0 });
  const more = name === undefined ? '' : ` To see which: ${commandText('winnow view preview', [name])}`;
  // A view passes over the records of a wrong codec, so its consumers would miss them before anyone looks.
  const cause = fault?.reason && faultText({ ...fault, reason: fault.reason });
  const faults = cause ? [`The filter can't judge a recent record (${cause}).${more}`] : [];
  return [...hints, ...faults].map((text) => shown(`warning   ${text}`));
}

/**
 * Returns the warning for a check that couldn't read `topics`, such as `kafka/orders`. The command goes on. `deniedAs`
 * is a further error code that means a missing grant.
 */
export function notCheckedLine(what: string, topics: string, thrown: unknown, deniedAs = 'forbidden'): string {
  if (!(thrown instanceof WinnowError)) throw thrown;
  const isDenied = thrown.code === 'forbidden' || thrown.code === deniedAs;
  return shown(`warning   Couldn't check ${what}. ${isDenied ? grantsText(topics) : thrown.message}`);
}

export function grantsText(topics: string, ...more: string[]): string {
  return `That needs these grants: ${[...more, 'scan', `stream:${topics}`, `broker:${topics}`].join(' ')}`;
}
