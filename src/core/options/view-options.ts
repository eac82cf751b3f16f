/** Picks a view's delivery options: the field lists `keep`, `hide` and `hash`, `hash_context`, and `as_table`. */
import { FILTER_OPTION_LIST, type GivenOptions, type HidingOptions } from './filter-options.js';

export type DeliveryOptions = HidingOptions & GivenOptions<'as_table'>;

export const DELIVERY_OPTIONS = FILTER_OPTION_LIST.filter(
  ({ heading }) => heading === 'hiding' || heading === 'tables',
);

const NAMES: ReadonlySet<string> = new Set(DELIVERY_OPTIONS.map(({ name }) => name));

/** Returns the delivery options that are set, including those that turn something off, such as an empty list. */
export function deliveryIn(options: object = {}): DeliveryOptions {
  return Object.fromEntries(Object.entries(options).filter(([name]) => NAMES.has(name)));
}

/** Removes all delivery options, which previews and searches of a view's source topic don't accept. */
export function withoutLists<Options extends object>(options: Options): Omit<Options, keyof DeliveryOptions> {
  return Object.fromEntries(Object.entries(options).filter(([name]) => !NAMES.has(name))) as Options;
}

/** The options with which a diff counts a view's matches. A malformed record is no match, and must not end the count. */
export function countingOptions(options: Readonly<Record<string, unknown>>): object {
  return { ...withoutLists(options), ...(options['fault_policy'] === 'stop' && { fault_policy: 'drop' }) };
}

/** `hash_context` is treated as one of the lists. */
type ListName = keyof HidingOptions;

const LIST_NAMES = FILTER_OPTION_LIST.flatMap(({ name, heading }) => (heading === 'hiding' ? [name as ListName] : []));

/** Returns the lists among a filter's options, empty ones too. */
export function listsIn(options: object = {}): HidingOptions {
  return Object.fromEntries(Object.entries(options).filter(([name]) => LIST_NAMES.includes(name as ListName)));
}

/** Returns the lists that `before` has and `after` omits. `hash_context` counts only if `after` hashes something. */
export function droppedLists(before: HidingOptions, after: HidingOptions): ListName[] {
  const dropped = LIST_NAMES.filter((name) => before[name]?.length && after[name] === undefined);
  return after.hash?.length ? dropped : dropped.filter((name) => name !== 'hash_context');
}
