/**
 * Work that can be paused, written as a generator that yields between its steps. Compiling a list of filters is such
 * work: a worker pauses it at the end of a slice, and a caller that has the thread to itself runs it in one go.
 */

export type Steps<Result> = Generator<undefined, Result, undefined>;

/** Runs all steps without a pause. */
export function finishSteps<Result>(steps: Iterator<unknown, Result, undefined>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** PERF: a pause and its look at the clock cost about as much as a cheap item, so a step has this many items. */
const ITEMS_PER_STEP = 16;

/** The same for items that take about a microsecond. */
export const QUICK_ITEMS_PER_STEP = 256;

/** The most items that are sorted in one step. */
const SORTED_ITEMS_PER_STEP = 1024;

/** Like `items.toSorted(compare)`. The engine's sort merges two sorted halves in linear time. */
export function* sortInSteps<Item>(items: readonly Item[], compare: (one: Item, other: Item) => number): Steps<Item[]> {
  if (items.length <= SORTED_ITEMS_PER_STEP) return items.toSorted(compare);
  const first = yield* sortInSteps(items.slice(0, items.length >> 1), compare);
  yield;
  const second = yield* sortInSteps(items.slice(items.length >> 1), compare);
  yield;
  return first.concat(second).sort(compare);
}

/** Like `items.map(make)`, for a `make` that takes well under a millisecond. */
export function* mapInSteps<Item, Made>(
  items: readonly Item[],
  make: (item: Item, index: number) => Made,
  itemsPerStep: number = ITEMS_PER_STEP,
): Steps<Made[]> {
  const made: Made[] = [];
  for (let index = 0; index < items.length; index++) {
    made.push(make(items[index]!, index));
    if (made.length % itemsPerStep === 0) yield;
  }
  return made;
}

/** Like `Map.groupBy`, for a `keyOf` that takes about a microsecond. */
export function* groupInSteps<Item, Key>(items: readonly Item[], keyOf: (item: Item) => Key): Steps<Map<Key, Item[]>> {
  const keys = yield* mapInSteps(items, keyOf, QUICK_ITEMS_PER_STEP);
  return Map.groupBy(items, (_item, index) => keys[index]!);
}
