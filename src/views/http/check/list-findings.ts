/**
 * Checks a view's new field lists (`hide`, `hash`, `keep`) for mistakes, and for entries that the change drops
 * (docs/contract/filter-check.md "Hidden fields").
 */
import { droppedLists, listsIn, notPrivateWarning } from '../../../server/catalog/views/hiding.js';
import {
  FIELD_LIST_NAMES,
  type FieldLists,
  hidesFields,
  type HidingOptions,
} from '../../../core/options/filter-options.js';
import { secretProblem } from '../../../core/options/secret-mark.js';
import { commandText, shellWord } from '../../../core/shell-word.js';
import { covers, pathsOf, type RecordPath, touches } from '../../../server/run/definition.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake, note } from '../../../api/findings.js';
import type { PlannedView, ViewChange } from './view-change.js';

/** A list that is left out is no mistake if the others make up for it, as when `email` moves from `hash` to `hide`. */
export function droppedListFindings(before: HidingOptions, after: HidingOptions, showsMore: boolean): Finding[] {
  return droppedLists(before, after).map((list) => {
    if (list === 'hash_context')
      return mistake('list_dropped', "The new filter lacks the view's hash_context, so all its hashes change.");
    const fact = `The new filter lacks the view's list ${list}`;
    return showsMore
      ? mistake('list_dropped', `${fact}, so consumers may get fields that it has hidden.`)
      : note('list_dropped', `${fact}. Its other lists hide at least as much.`);
  });
}

/** `before` has the view's lists until now, and `after` those of the request, empty ones too. */
export function listFindings(view: PlannedView, before: HidingOptions, after: HidingOptions): Finding[] {
  const hidesButIsNotPrivate = hidesFields(after) && !view.private;
  const ofPrivacy = hidesButIsNotPrivate ? [notPrivateWarning(view.name, view.topic)] : [];
  return [...emptyKeepFindings(before, after), ...emptyContextFindings(before, after), ...ofPrivacy];
}

/**
 * An empty `keep` looks like "keep nothing", but means "no list". That is only expected if it removes an existing list.
 */
function emptyKeepFindings(before: FieldLists, after: FieldLists): Finding[] {
  if (after.keep?.length !== 0 || before.keep?.length) return [];
  if (!hidesFields(after)) {
    const hint = 'An empty keep is the same as none, so the view delivers every field. List the fields that stay.';
    return hidesFields(before) ? [] : [mistake('nothing_hidden', hint)];
  }
  const hint =
    'An empty keep is the same as none, so the view delivers every field that no other list names. List the fields ' +
    `that stay${after.hash?.length ? ', which may be just the hashed ones' : ''}. If all others are to stay, leave keep out.`;
  return [mistake('nothing_hidden', hint)];
}

/** An empty `hash_context` may come from an environment variable that isn't set. */
function emptyContextFindings(before: HidingOptions, after: HidingOptions): Finding[] {
  if (after.hash_context !== '' || before.hash_context || !after.hash?.length) return [];
  const hint = 'An empty hash_context is the same as none, so the hashes equal those of every view without one.';
  return [note('no_context', hint)];
}

/**
 * A new list replaces the old one, so `--hide email` on a view that hides `card` exposes `card`. That is reported,
 * unless the new list is empty, which is plainly on purpose.
 */
export function droppedPathFindings({ view, wanted, last, gains, mayRead }: ViewChange): Finding[] {
  if (last.delivery?.topic !== view.topic) return [];
  const [old, next] = [pathsOf(listsIn(last.delivery.definition.beside)), pathsOf(wanted)];
  const [kept, masked] = [next.filter(({ list }) => list === 'keep'), next.filter(({ list }) => list !== 'keep')];
  // A path that has moved to another list is no mistake, even if that shows more, as from `hide` to `hash`.
  const isLost = (path: RecordPath): boolean => {
    if (masked.some((one) => covers(one, path))) return false;
    // Nor is listing the fields of an object in place of the whole object.
    if (path.list === 'keep') return !kept.some((one) => covers(one, path) || covers(path, one));
    return gains.length > 0 && (kept.length === 0 || kept.some((one) => touches(path, one)));
  };
  return FIELD_LIST_NAMES.flatMap((list) => {
    const given = wanted[list] ?? [];
    const lost = old.filter((path) => path.list === list && isLost(path)).map(({ text }) => text);
    if (given.length === 0 || lost.length === 0) return [];
    const whole = [...lost, ...given];
    const fact = `The new \`${list}\` replaces the view's whole list, and lacks ${mayRead ? lost.join(', ') : 'some of its paths'}.`;
    const effect = `Consumers will ${list === 'keep' ? 'no longer ' : ''}get those values.`;
    const advice = mayRead
      ? `To have the old paths too, give ${list} = ${JSON.stringify(whole)} (--${list} ${shellWord(whole.join(','))}).`
      : 'Seeing them requires filter:read.';
    return (list === 'keep' ? note : mistake)('path_dropped', `${fact} ${effect} ${advice}`);
  });
}

export function hiddenHashFindings(lists: FieldLists): Finding[] {
  const paths = pathsOf(lists);
  const hidden = paths.filter(({ list }) => list === 'hide');
  const both = paths.filter((path) => path.list === 'hash' && hidden.some((one) => covers(one, path)));
  if (both.length === 0) return [];
  const hint =
    `\`hide\` wins over \`hash\`, so no record has a hash of ${both.map(({ text }) => text).join(', ')}, and ` +
    "consumers can't join on that. List each field in only one of them.";
  return [mistake('hash_hidden', hint)];
}

/** `savedOptions` are those of the view's present revision. */
export function secretFindings(view: string, savedOptions: string, after: FieldLists, secret: string): Finding[] {
  if (!after.hash?.length || secretProblem(savedOptions, secret) === undefined) return [];
  const hint =
    "The view was saved with another secret than this replica has, so its consumers wait here. Any change takes this replica's " +
    "secret, and all hashes then differ from earlier ones. To keep them, set views.hash_secret to the view's secret. " +
    `To take the new one, run "${commandText('winnow view change', [view])}" with no other option.`;
  return [mistake('hash_secret', hint)];
}
