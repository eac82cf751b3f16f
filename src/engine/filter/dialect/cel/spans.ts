/** Says where each predicate of an expression was written. Few filters are ever asked, so the answers are made late. */
import { byteOffset } from '../../../../core/text-place.js';
import type { Predicate, Span, Spans } from '../../ir.js';
import type { TextSpan } from './tree.js';

export class CelSpans implements Spans {
  readonly #text: string;
  /** Three items for each predicate: the predicate, and its start and end in UTF-16 units. */
  readonly #items: readonly (Predicate | number)[];
  #spans: Map<Predicate, Span> | undefined;

  constructor(text: string, origins: ReadonlyMap<Predicate, TextSpan>) {
    this.#text = text;
    // PERF: `slice` drops the spare capacity.
    this.#items = [...origins].flatMap(([predicate, { start, end }]) => [predicate, start, end]).slice();
  }

  get(predicate: Predicate): Span | undefined {
    return this.#all().get(predicate);
  }

  has(predicate: Predicate): boolean {
    return this.#all().has(predicate);
  }

  values(): MapIterator<Span> {
    return this.#all().values();
  }

  #all(): Map<Predicate, Span> {
    if (this.#spans !== undefined) return this.#spans;
    const [text, items, spans] = [this.#text, this.#items, new Map<Predicate, Span>()];
    for (let at = 0; at < items.length; at += 3) {
      const [predicate, start, end] = items.slice(at, at + 3) as [Predicate, number, number];
      spans.set(predicate, {
        start: byteOffset(text, start),
        end: byteOffset(text, end),
        text: text.slice(start, end),
      });
    }
    return (this.#spans = spans);
  }
}
