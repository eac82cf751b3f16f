/**
 * Follows the path of `--each` through JSON documents, driven by the tokenizer `ValueSplitter` (`json-values.ts`).
 *
 * Invariant: each value that lacks the path counts as a miss. Only an empty list or object silently yields no records.
 */
import { isJson } from '../../core/json/is-json.js';
import { shown } from '../../engine/filter/dialect/filter-reader.js';
import { nearKey } from '../../engine/filter/dialect/nearest-word.js';
import { figure } from '../terminal-text.js';
import { type EachPath, type EachStep, eachText } from './each-path.js';

/** The keys that are kept for "did you mean": at most 1,000 of 256 characters for each step of the path. */
const [KEYS_MAX, KEY_LENGTH_MAX] = [1_000, 256];

/** The name of a JSON value's type, by the value's first character. */
const KINDS: Readonly<Record<string, string>> = { '[': 'a list', '{': 'an object', '"': 'a string', n: 'null' };

/** An open list or object on the path. */
interface Holder {
  /** The index of the path step that selects among its members. It is -1 for a top-level list of documents. */
  readonly at: number;
  readonly line: number;
  /** The index or key of its latest member. */
  member: number | string;
  isFound: boolean;
  readonly keys: string[];
}

export class EachWalk {
  private readonly path: EachPath;
  /** One for each level, as far as the open values are on the path. */
  private readonly holders: Holder[] = [];
  private misses = 0;
  private firstMiss: string | undefined;
  private isFirstTaken = false;

  constructor(path: EachPath) {
    this.path = path;
  }

  /** Called at the start of each value outside a record, at depth `level`. Returns true if the value is a record. */
  begin(byte: number, level: number, line: number): boolean {
    const { holders, path } = this;
    if (level > holders.length) return false;
    const holder = holders.at(-1);
    if (holder !== undefined) {
      if (typeof holder.member === 'number') holder.member += 1;
      const wanted = this.stepAt(holder.at);
      if (wanted !== null && wanted !== holder.member) return false;
      holder.isFound = true;
    }
    const at = (holder?.at ?? -1) + 1;
    if (at === path.steps.length) return true;
    const step = this.stepAt(at);
    const first = String.fromCodePoint(byte);
    const wantsKey = typeof step === 'string';
    const fits =
      first === '{' ? wantsKey || (step === null && !path.namesList) : first === '[' && (!wantsKey || !holder);
    const isOfDocuments = wantsKey && first === '[';
    if (!fits) this.miss(line, () => this.wrongKind(at, first));
    else holders.push({ at: isOfDocuments ? -1 : at, line, member: first === '[' ? -1 : '', isFound: false, keys: [] });
    return false;
  }

  /** True if the path selects by key in the object that is open at depth `level`, so `key` must be called. */
  wantsKeys(level: number): boolean {
    return level === this.holders.length && this.stepAt(this.holders.at(-1)!.at) !== null;
  }

  /** Called with each key of such an object, including its quotes. */
  key(quoted: string): void {
    const holder = this.holders.at(-1)!;
    holder.member = quoted.includes('\\') && isJson(quoted) ? (JSON.parse(quoted) as string) : quoted.slice(1, -1);
    if (holder.keys.length < KEYS_MAX && holder.member.length <= KEY_LENGTH_MAX) holder.keys.push(holder.member);
  }

  /** Called for a closing bracket outside a record. `level` is the depth after it. */
  close(level: number): void {
    if (level >= this.holders.length) return;
    const { at, line, isFound, keys } = this.holders.pop()!;
    const step = this.stepAt(at);
    if (isFound || step === null) return;
    const lack = (): string => `${this.nameOf(at)} has no \`${shown(typeof step === 'string' ? step : `[${step}]`)}\``;
    this.miss(line, () => (keys.length === 0 ? `${lack()}.` : `${lack()}; ${nearKey(String(step), keys)}`));
  }

  /** Returns the message about the first place where the path ended early, once. */
  takeFirstMiss(): string | undefined {
    if (this.isFirstTaken) return undefined;
    this.isFirstTaken = this.firstMiss !== undefined;
    return this.firstMiss;
  }

  /** Returns the final message: the first miss unless it was already reported, and the number of misses. */
  summary(): string | undefined {
    const count = this.misses > 1 ? `The path of --each is missing in ${figure(this.misses)} places.` : undefined;
    return [this.takeFirstMiss(), count].filter(Boolean).join(' ') || undefined;
  }

  private stepAt(at: number): EachStep {
    return this.path.steps[at] ?? null;
  }

  private miss(line: number, why: () => string): void {
    this.misses += 1;
    this.firstMiss ??= `--each finds no record in line ${line}: ${why()}`;
  }

  private wrongKind(at: number, first: string): string {
    const kind = KINDS[first] ?? 'a plain value';
    const step = this.stepAt(at);
    const fact = `${this.nameOf(at)} is ${kind}, not ${typeof step === 'string' ? 'an object' : 'a list'}.`;
    const { steps } = this.path;
    if (first === '[') return `${fact} For its elements, write \`${eachText(steps.toSpliced(at, 0, null))}\`.`;
    return first === '{' && step === null ? `${fact} For its values, write \`${eachText(steps)}\`.` : fact;
  }

  /** Names the value to which a step applies. */
  private nameOf(at: number): string {
    return at === 0 ? 'the document' : `\`${shown(eachText(this.path.steps.slice(0, at)))}\``;
  }
}
