/**
 * Refuses a private view that would deliver a hidden field under a new name, unless its owner asks for future fields
 * (docs/contract/hidden-fields.md "Private views must list their fields").
 *
 * Invariants:
 * - The refusal follows from the lists alone. Only the list to paste needs records or a schema.
 * - A view that got such lists from an earlier release may keep them, or go back to them. It gets a note.
 */
import { listsIn } from '../../../server/catalog/views/hiding.js';
import { findKeptWhole, lacksKeep, pathsOf, type RecordPath } from '../../../server/run/definition.js';
import type { Finding } from '../../../api/filter-request.js';
import { hasCode, mistake } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { unlessNotFound } from '../../../server/http/routes/catalog-change.js';
import type { ViewChange } from './view-change.js';

const NO_LIST = {
  empty:
    'The topic has no record or schema to take a list from. List the fields that readers may get, as in --keep id,total, ' +
    'or try again once the topic has records.',
  misspelt: "Correct the path that wasn't found, and try again to get a list of today's fields.",
  unknown: "The topic's fields couldn't be listed. List those that readers may get, as in --keep id,total.",
};

/** Returns `findings`, in which the trial's list to paste is replaced by the whole finding. */
export async function withKeepFinding(
  call: RouteCall,
  change: ViewChange,
  findings: readonly Finding[],
): Promise<Finding[]> {
  const paths = change.view.private ? pathsOf(listsIn(change.definition.beside)) : [];
  const places = openPlacesIn(paths);
  const others = findings.filter((finding) => !hasCode('keep_missing')(finding));
  if (places.length === 0) return others;
  const level = (await hasHadPlaces(call, change, places)) ? 'note' : 'mistake';
  // With a misspelt hidden path, the list would name the very field that is meant to be hidden.
  const isMisspelt =
    level === 'mistake' && others.some((one) => one.level === 'mistake' && hasCode('path_not_found')(one));
  const listed = isMisspelt ? undefined : findings.find(hasCode('keep_missing'));
  const advice =
    listed?.hint ?? NO_LIST[isMisspelt ? 'misspelt' : findings.some(hasCode('no_records')) ? 'empty' : 'unknown'];
  // A saved revision can have lists that the request doesn't name.
  const mayName = change.mayRead || change.wanted.keep !== undefined;
  const finding = lacksKeep(paths) ? missingKeep(advice) : keptWhole(mayName ? places : ['OBJECT'], advice);
  return [{ ...finding, level, ...(listed?.keep && { keep: listed.keep }) }, ...others];
}

/** Returns the objects whose future fields the lists deliver unasked. The empty text stands for the whole record. */
function openPlacesIn(paths: readonly RecordPath[]): string[] {
  return lacksKeep(paths) ? [''] : findKeptWhole(paths).map(({ text }) => text);
}

function missingKeep(advice: string): Finding {
  const fact =
    'A private view that hides or hashes fields needs `keep`. Without it, readers get a hidden field as soon as the ' +
    'producer renames it.';
  const future = "To deliver all future fields too, give --keep '*', with record.key and headers if readers need them.";
  // The console has a button for that.
  return { ...mistake('keep_missing', `${fact} ${advice} ${future}`), remedy: { cli: ` ${future}`, console: '' } };
}

function keptWhole(objects: readonly string[], advice: string): Finding {
  const fact =
    `\`keep\` lists ${objects.map((path) => `\`${path}\``).join(', ')} whole, with a hidden or hashed field inside. ` +
    'Readers get that field as soon as the producer renames it.';
  const starred = objects.map((path) => `\`${path === 'payload' ? '*' : `${path}.*`}\``).join(', ');
  return mistake('kept_whole', `${fact} ${advice} To deliver all future fields too, list ${starred} instead.`);
}

/** Looks in the view's history too, so that `view undo` can take back the change that added `keep`. */
async function hasHadPlaces(call: RouteCall, { view, last }: ViewChange, places: readonly string[]): Promise<boolean> {
  if (last.state !== 'living' || last.delivery?.private !== true) return false;
  const hasAll = (options: object | undefined): boolean => {
    const earlier = new Set(openPlacesIn(pathsOf(listsIn(options))));
    return places.every((place) => earlier.has(place));
  };
  if (hasAll(last.delivery.definition.beside)) return true;
  const history = (await unlessNotFound(() => call.catalog().history.of(view))) ?? [];
  return history.some(({ definition }) => hasAll(definition?.beside));
}
