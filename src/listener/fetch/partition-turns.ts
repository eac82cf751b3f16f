/**
 * Keeps the partitions of one connection from starving each other. A broker fills a reply in the order of the request,
 * and a client has no reason to change the place of a partition from which it got nothing.
 */
import { keyOf, type PartitionName } from './messages.js';

export class PartitionTurns {
  /** Since the last reply in which none was held, the latest last. */
  readonly #held = new Set<string>();
  #wasAnyHeld = false;
  /** In the last reply, the longest wait first. */
  readonly #passedOver = new Set<string>();

  noteHeld(partition: PartitionName): void {
    this.#held.delete(keyOf(partition));
    this.#held.add(keyOf(partition));
    this.#wasAnyHeld = true;
  }

  notePassedOver(partition: PartitionName): void {
    this.#passedOver.add(keyOf(partition));
  }

  /** Call it once for each request. Partitions that were held go last, or their records could fill every reply. */
  toAsk<One>(byKey: ReadonlyMap<string, One>): One[] {
    if (!this.#wasAnyHeld) this.#held.clear();
    this.#wasAnyHeld = false;
    const { listed, others } = split(byKey, this.#held);
    return [...others, ...listed];
  }

  /** Call it once for each reply. Partitions that didn't fit go first, because only the first may exceed the limits. */
  toServe<One>(byKey: ReadonlyMap<string, One>): One[] {
    const { listed, others } = split(byKey, this.#passedOver);
    this.#passedOver.clear();
    return [...listed, ...others];
  }
}

function split<One>(byKey: ReadonlyMap<string, One>, keys: ReadonlySet<string>): { listed: One[]; others: One[] } {
  return {
    listed: [...keys].flatMap((key) => byKey.get(key) ?? []),
    others: [...byKey].flatMap(([key, one]) => (keys.has(key) ? [] : [one])),
  };
}
