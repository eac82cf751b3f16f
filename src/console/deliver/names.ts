/** The names that the caller may give to a view, a group or a saved filter, and which of them to suggest. */
import { type FilterDefinition, type Me, ServiceError, type Winnow } from '../../client/client.js';
import { isHeadGranted } from '../../core/access/grant-pattern.js';
import { type Permission, readPermission } from '../../core/access/permission.js';
import { textOf } from './definition.js';

export type DeliveryKind = 'view' | 'group' | 'saved';

interface Topic {
  readonly stream: string;
  readonly topic: string;
}

/** How many names to try. Each costs a request, and if all are taken, the user should choose one. */
const CHOICES_MAX = 5;

export function mayUse(me: Me, kind: DeliveryKind, { stream, topic }: Topic, name: string): boolean {
  if (kind === 'saved') return me.may('filter:write');
  return (kind === 'view' ? me.onView(name, topic) : me.onGroup({ stream, topic, group: name })).change;
}

/** The grants and denials that decide which views and groups of a stream the caller may change. */
export function namingGrants(me: Me, stream: string): Permission[] {
  return (me.info.grants?.permissions ?? [])
    .flatMap((text) => readPermission(text) ?? [])
    .filter(({ action, topics }) => action === 'filter:admin' && isHeadGranted([topics], stream));
}

/**
 * Returns names that the caller may use, the best first: `eu-orders`, `eu-2-orders` and so on, or `orders-eu` for the
 * owner of `orders*`. Names that start with the topic's come last: a subscriber to `orders.*` would read that view too.
 */
export function suggestedNames(me: Me, kind: DeliveryKind, place: Topic, filter: FilterDefinition): string[] {
  const topic = place.topic.replace(/[^\w.-]+/g, '-').slice(0, 90);
  const word = pickNameWord(filter);
  const words = Array.from({ length: CHOICES_MAX }, (_, at) => (at === 0 ? word : `${word}-${at + 1}`));
  const granted = namingGrants(me, place.stream).flatMap(({ topics, group }) =>
    kind === 'view' ? words.map((one) => fillPattern(topics.tail, one, topic)) : (group ?? []),
  );
  const names = [...words.map((one) => `${one}-${topic}`), ...granted, ...words.map((one) => `${topic}-${one}`)];
  return [...new Set(names)]
    .filter((name) => mayUse(me, kind, place, name) && (kind !== 'view' || name !== place.topic))
    .toSorted((a, b) => Number(a.startsWith(topic)) - Number(b.startsWith(topic)));
}

function pickNameWord(filter: FilterDefinition): string {
  const found = filter.dialect === 'cel' ? /(?:==|in) *\[?["']([A-Za-z0-9][\w-]{0,29})/.exec(textOf(filter)) : null;
  return found?.[1]!.toLowerCase() ?? 'filtered';
}

/** Fills the first wildcard of a pattern, so `shop.*` gives `shop.eu-orders` for the topic `shop.orders`. */
function fillPattern([start = '', ...rest]: readonly string[], word: string, topic: string): string {
  if (rest.length === 0) return start;
  const own = topic.startsWith(start) ? topic.slice(start.length) : topic;
  const parts = [start, word, rest.join('') || own].filter((part) => part !== '');
  return parts.reduce((name, part) => (/[._-]$/.test(name) || /^[._-]/.test(part) ? name + part : `${name}-${part}`));
}

/** Returns the first name that clashes with no existing topic (such as another Winnow's view), or else ''. */
export async function freeViewName(winnow: Winnow, names: readonly string[], topic: string): Promise<string> {
  for (const name of names.slice(0, CHOICES_MAX)) {
    try {
      if ((await winnow.view(name).check(topic)).warnings === undefined) return name;
    } catch (thrown) {
      if (!(thrown instanceof ServiceError)) throw thrown;
      if (thrown.code !== 'conflict') break;
    }
  }
  return '';
}
