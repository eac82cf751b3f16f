/**
 * Lets a function's body charge the filter's budget for work that shows only while it runs, such as how far a search
 * gets. `applyCall` collects the sum. A fast body must spend the same.
 */

/** Counts `work` toward a condition's limit, and takes `charge` from the filter's budget. Throws if either is used up. */
export type Spend = (work: number, charge: number) => void;

let sum = 0;

export function addSurcharge(charge: number): void {
  sum += charge;
}

/** Returns the sum since the last call. */
export function takeSurcharge(): number {
  const taken = sum;
  sum = 0;
  return taken;
}
