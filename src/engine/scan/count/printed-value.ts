/**
 * A value of one record, as the JSON text that `--json` prints. It is taken apart only as far as paths lead into it.
 *
 * Invariant: one place in the record is one object. So many paths cost one pass over the text, and two paths that lead
 * through the same list can tell that they do.
 */
import { isJson } from '../../../core/json/is-json.js';
import { forEachChild, stringOf } from '../../../core/json/text-at.js';
import { TYPE_MEMBER } from '../../../core/record/any.js';
import type { Path } from '../../../core/record/path.js';

export class PrintedValue {
  readonly json: string;
  #children: Map<string | number, PrintedValue> | undefined;
  /** Null if it holds none. */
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

  /** The last of two equal keys wins. */
  at(path: Path): PrintedValue | undefined {
    return path.reduce<PrintedValue | undefined>((parent, step) => parent && parent.#parts().get(step), this);
  }

  /** Like `at`, for a decoded payload or key. An `Any` that is unpacked prints its `type_url` under another name. */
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
