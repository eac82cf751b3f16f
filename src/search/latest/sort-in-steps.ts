/** Sorts millions of offsets on the main thread without holding it up: a quicksort that yields between its steps. */

/** The built-in sort takes about 5 ms for so many numbers. */
export const STEP_NUMBERS = 65_536;

/** The numbers must be distinct, and not in an order that an attacker can choose, or the sort may be quadratic. */
export function* sortInSteps(numbers: Float64Array): Generator<void, void, void> {
  if (numbers.length <= STEP_NUMBERS) return void numbers.sort();
  const lower = partition(numbers);
  yield;
  yield* sortInSteps(numbers.subarray(0, lower));
  yield;
  yield* sortInSteps(numbers.subarray(lower + 1));
}

/** Moves the last number to its place, with all lower ones before it. Returns how many those are. */
function partition(numbers: Float64Array): number {
  const last = numbers.length - 1;
  const pivot = numbers[last]!;
  let lower = 0;
  for (let at = 0; at < last; at++) {
    const number = numbers[at]!;
    numbers[at] = numbers[lower]!;
    numbers[lower] = number;
    lower += Number(number < pivot);
  }
  numbers[last] = numbers[lower]!;
  numbers[lower] = pivot;
  return lower;
}
