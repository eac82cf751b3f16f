/** Compares a view's next lists with each other, and with what it has now (docs/contract/filter-check.md "Hidden fields"). */
import type { FieldLists } from '../../core/options/filter-options.js';
import { secretProblem } from '../../core/options/secret-mark.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import { pathsOf, type RecordPath } from '../../run/definition.js';
import type { Finding } from '../../wire/filter-request.js';
import { mistake, note } from './finding.js';

interface ComparedPath extends RecordPath {
  /** The same however the path is written. That of a path below it begins with this. */
  readonly exact: string;
  /** The same with ASCII letters in lower case, as `hide` and `hash` compare them. */
  readonly anyCase: string;
}

/** Whoever gives `--hide email` to a view that hides `card` may mean both. An empty list leaves no such doubt. */
export function droppedPathFindings(before: FieldLists, after: FieldLists, mayReadBefore: boolean): Finding[] {
  const [old, next] = [comparedPaths(before), comparedPaths(after)];
  const [kept, masked] = [next.filter(({ list }) => list === 'keep'), next.filter(({ list }) => list !== 'keep')];
  const isLost = (path: ComparedPath): boolean => {
    if (masked.some((one) => covers(one, path))) return false;
    if (path.list === 'keep') return !kept.some(({ exact }) => path.exact.startsWith(exact));
    return kept.length === 0 || kept.some((one) => covers(one, path) || covers(path, one));
  };
  return (['keep', 'hide', 'hash'] as const).flatMap((list) => {
    const given = after[list] ?? [];
    const lost = old.filter((path) => path.list === list && isLost(path)).map(({ text }) => text);
    if (given.length === 0 || lost.length === 0) return [];
    const whole = [...lost, ...given];
    const fact = `The new \`${list}\` replaces the view's whole list, and lacks ${mayReadBefore ? lost.join(', ') : 'some of its paths'}.`;
    const effect = `Consumers will ${list === 'keep' ? 'no longer ' : ''}get those values.`;
    const advice = mayReadBefore
      ? `To have the old paths too, give ${list} = ${JSON.stringify(whole)} (--${list} ${shellWord(whole.join(','))}).`
      : 'Seeing them requires filter:read.';
    return (list === 'keep' ? note : mistake)('path_dropped', `${fact} ${effect} ${advice}`);
  });
}

export function hiddenHashFindings(lists: FieldLists): Finding[] {
  const paths = comparedPaths(lists);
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

function comparedPaths(lists: FieldLists): ComparedPath[] {
  return pathsOf(lists).map((path) => {
    const exact = [path.part, ...path.steps].map((step) => JSON.stringify(step)).join('');
    return { ...path, exact, anyCase: exact.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase()) };
  });
}

function covers(outer: ComparedPath, inner: ComparedPath): boolean {
  return inner.anyCase.startsWith(outer.anyCase);
}
