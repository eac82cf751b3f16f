/**
 * Counts the values of `--count-by` in bounded memory. If the table is full, it forgets its rarer half.
 *
 * Invariant: a value's true count is at least its `count`, and at most `error` more. As in the Space-Saving algorithm,
 * a new value is ranked as if it had occurred `error` times before, so a frequent value that comes late stays too.
 */
import { stringOf } from '../../../core/json/text-at.js';
import { shown } from '../../terminal-text.js';

/** Together about 50 MB of memory. */
const BOUNDS = { values: 100_000, characters: 16 * 1024 * 1024 };

const ESCAPES: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r', '\\': '\\\\' };
const MISSING = '(missing)';

export class Tally {
  /** 0 while the counts are exact. */
  error = 0;
  private readonly bounds: typeof BOUNDS;
  private readonly entries = new Map<string, { count: number; readonly before: number }>();
  private characters = 0;
  private missing = 0;

  constructor(bounds = BOUNDS) {
    this.bounds = bounds;
  }

  /** Takes a value as JSON text, or undefined for a record without one. */
  add(json: string | undefined): void {
    if (json === undefined) return void (this.missing += 1);
    // One text can be written with different escapes.
    const value = json[0] === '"' && json.includes('\\') ? JSON.stringify(stringOf(json)) : json;
    const entry = this.entries.get(value);
    if (entry !== undefined) return void (entry.count += 1);
    while (this.entries.size >= this.bounds.values || this.characters > this.bounds.characters) this.forget();
    // The copy lets go of the record that the value was cut from.
    this.entries.set(Buffer.from(value).toString(), { count: 1, before: this.error });
    this.characters += value.length;
  }

  /** Most frequent first. A label has no control characters. Text has quotes only if another value looks the same. */
  rows(): { count: number; json: string | undefined; label: string }[] {
    const rows = Array.from(this.entries, ([json, { count }]) => {
      const text = json[0] === '"' ? stringOf(json) : undefined;
      const isClear = text !== undefined && text !== MISSING && !this.entries.has(text);
      return { count, json, label: shown(isClear ? text.replaceAll(/[\t\n\r\\]/g, (mark) => ESCAPES[mark]!) : json) };
    });
    const missing = this.missing > 0 ? [{ count: this.missing, json: undefined, label: MISSING }] : [];
    return [...rows, ...missing].toSorted((a, b) => b.count - a.count || (a.label < b.label ? -1 : 1));
  }

  private forget(): void {
    const ranks = Float64Array.from(this.entries.values(), ({ count, before }) => count + before).toSorted();
    this.error = ranks[(ranks.length - 1) >> 1]!;
    for (const [value, { count, before }] of this.entries) {
      if (count + before > this.error) continue;
      this.entries.delete(value);
      this.characters -= value.length;
    }
  }
}
