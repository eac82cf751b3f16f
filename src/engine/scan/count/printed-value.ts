/**
 * A value of one record, as the JSON text that `--json` prints. It is parsed lazily, only as deep as paths lead.
 *
 * Invariant: each value in the record has exactly one `PrintedValue`. So many paths cost one pass over the text, and
 * two paths through the same list can be recognized by object identity.
 */
import { isJson } from '../../../core/json/is-json.js';
import { forEachChild, stringOf } from '../../../core/json/text-at.js';
import { TYPE_MEMBER } from '../../../core/record/any.js';
import type { Path } from '../../../core/record/path.js';

export class PrintedValue {
  readonly json: string;
  #children: Map<string | number, PrintedValue> | undefined;
  /** Caches `embedded()`. Null if the string doesn't contain JSON. */
  #embedded: PrintedValue | null | undefined;

  /** The text must be valid JSON on one line. */
  constructor(json: string) {
    this.json = json.trim();
  }

  get isList(): boolean {
    return this.json[0] === '[';
  }

  /** Only for a list. */
  elements(): Iterable<PrintedValue> {
    return this.#parts().values();
  }

  /** The last of two equal keys wins. An integer key is printed as a string, so an index finds such a string too. */
  at(path: Path): PrintedValue | undefined {
    return path.reduce<PrintedValue | undefined>(
      (parent, step) => parent && parent.#parts().get(parent.isList ? step : String(step)),
      this,
    );
  }

  /** Like `at`, but also finds the `type_url` of a decoded Protobuf `Any`, which is printed as `TYPE_MEMBER`. */
  fieldAt(path: Path): PrintedValue | undefined {
    return this.at(path) ?? (path.at(-1) === 'type_url' ? this.at([...path.slice(0, -1), TYPE_MEMBER]) : undefined);
  }

  /** Returns the JSON inside a text, as `json(…)` does. */
  embedded(): PrintedValue | undefined {
    if (this.#embedded === undefined && this.json[0] === '"') {
      const text = stringOf(this.json).replace(/^\uFEFF/, '');
      this.#embedded = isJson(text) ? new PrintedValue(text.replaceAll(/[\t\r\n]/g, '')) : null;
    }
    return this.#embedded ?? undefined;
  }

  #parts(): Map<string | number, PrintedValue> {
    if (this.#children !== undefined) return this.#children;
    const children = new Map<string | number, PrintedValue>();
    forEachChild(this.json, (step, text) => children.set(step, new PrintedValue(text)));
    return (this.#children = children);
  }
}
