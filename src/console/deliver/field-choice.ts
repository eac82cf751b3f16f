/** Converts the fields that a user ticks for a view into the view's `keep`, `hide` and `hash` lists. */
import type { FieldsReply } from '../../client/client.js';
import type { FieldLists } from '../../core/options/filter-options.js';
import { fieldsOf, typesOf } from '../cel/fields.js';

export interface FieldChoice {
  /** The list that the ticked paths go into. */
  readonly list: 'keep' | 'hide';
  readonly ticked: readonly string[];
  readonly hashed: readonly string[];
  /** The text in "Another path". It counts as ticked while it is typed, so leaving the input changes nothing. */
  readonly typing?: string;
}

export const NOTHING_TICKED: FieldChoice = { list: 'keep', ticked: [], hashed: [] };

export function tickedPaths({ ticked, typing = '' }: FieldChoice): readonly string[] {
  return typing.trim() === '' ? ticked : [...new Set([...ticked, typing.trim()])];
}

const HASHED_TYPES: ReadonlySet<string> = new Set(['string', 'bytes', 'uuid']);

/**
 * Returns undefined if nothing is ticked, because an empty `keep` hides nothing. For the same reason, the hashed paths
 * are also put into `keep`. `keep` allows no `**`, so the service rejects a choice that has only `**` paths.
 */
export function listsOfChoice(choice: FieldChoice): FieldLists | undefined {
  const { list, hashed } = choice;
  const ticked = tickedPaths(choice);
  if (ticked.length + hashed.length === 0) return undefined;
  const kept = [...new Set([...ticked, ...hashed.filter((path) => !stepsOf(path).includes('**'))])];
  const listed = list === 'hide' ? ticked : kept.length > 0 ? kept : hashed;
  return { ...(listed.length > 0 && { [list]: listed }), ...(hashed.length > 0 && { hash: hashed }) };
}

/** Returns the sample's field paths without list indexes, each with whether the field can be hashed. */
export function offeredPaths(sample: FieldsReply | undefined): Map<string, boolean> {
  const offers = new Map<string, boolean>();
  for (const field of fieldsOf(sample)) {
    const path = withoutIndexes(field.path).replace(/^\w+\(record\.key\)/, 'record.key');
    if (path === 'payload' || path === 'record.schema') continue;
    for (const root of ['record.key', 'headers'])
      if (isInside(path, root) && !offers.has(root)) offers.set(root, false);
    offers.set(path, offers.get(path) === true || typesOf(field).some((type) => HASHED_TYPES.has(type)));
  }
  return offers;
}

export function isInside(path: string, outer: string): boolean {
  return path.startsWith(`${outer}.`) || path.startsWith(`${outer}[`);
}

/** True if a `pattern` with `**` matches `path` or a parent of it, as `**.card` does for `user.card.number`. */
export function isFoundBy(path: string, pattern: string): boolean {
  const [steps, sought] = [stepsOf(path), stepsOf(pattern)];
  const at = sought.indexOf('**');
  const has = (run: string[], from: number): boolean => run.every((step, index) => step === steps[from + index]);
  if (at < 0 || steps.includes('**') || !has(sought.slice(0, at), 0)) return false;
  return steps.some((_, from) => from >= at && has(sought.slice(at + 1), from));
}

/** Splits a path into its steps. The first is always `payload` (the default), `headers` or `record`. */
function stepsOf(path: string): string[] {
  const steps = path.match(/"(?:[^"\\]|\\.)*"|[^.[\]]+/g) ?? [];
  return /^(payload|headers|record)\b/.test(path) ? steps : ['payload', ...steps];
}

/**
 * Returns a `keep` list that delivers every field that `lists` doesn't hide, also a future one. `seen` lists today's
 * fields, if the topic has any. The key and the headers are named only if they are among those.
 */
export function withFutureFields(seen: readonly string[] | undefined, { hide = [], hash = [] }: FieldLists): string[] {
  const parts = ['record.key', 'headers'].flatMap((part) => {
    if (hide.includes(part)) return [];
    if ([...hide, ...hash].some((path) => isInside(path, part))) return `${part}.*`;
    return (seen?.some((path) => path === part || isInside(path, part)) ?? true) ? part : [];
  });
  return ['*', ...parts];
}

/** Turns `items[0].sku` into `items.sku`. Brackets inside a quoted name stay. */
function withoutIndexes(path: string): string {
  return path.replaceAll(/("(?:[^"\\]|\\.)*")|\[\d+\]/g, '$1');
}
