/**
 * The parts of text from which `convert-to-cel.ts` builds an expression.
 *
 * Each part is true for exactly the values that its name describes. For others it may be false or an error, so it must
 * never be negated. Types are tested by an operation that fails on all other types, such as `x % 1 == 0` for integers.
 */
import type { Path } from '../../../../core/record/path.js';
import { KEYWORDS, RESERVED, ROOTS } from './tree.js';

export type CelPart = string | { readonly joint: '&&' | '||'; readonly parts: readonly CelPart[] };

/** A value: a path below `root`, which is `payload`, `headers` or the variable of an `exists`. */
export interface ValueAddress {
  readonly root: string;
  readonly path: Path;
}

export function and(...parts: readonly CelPart[]): CelPart {
  return joined('&&', parts);
}

export function or(...parts: readonly CelPart[]): CelPart {
  return joined('||', parts);
}

function joined(joint: '&&' | '||', given: readonly CelPart[]): CelPart {
  const flat = given.flatMap((part) => (typeof part !== 'string' && part.joint === joint ? part.parts : [part]));
  const parts = [...new Set(flat)];
  return parts.length === 1 ? parts[0]! : { joint, parts };
}

export function partText(part: CelPart): string {
  if (typeof part === 'string') return part;
  if (part.parts.length === 0) return String(part.joint === '&&');
  return part.parts.map((one) => (typeof one === 'string' ? one : `(${partText(one)})`)).join(` ${part.joint} `);
}

function isName(step: string | number | undefined): step is string {
  return (
    typeof step === 'string' &&
    /^[A-Za-z_]\w*$/.test(step) &&
    ![KEYWORDS, RESERVED, ROOTS].some((words) => words.has(step))
  );
}

export function addressText({ root, path }: ValueAddress): string {
  const steps = path.map((step) => (isName(step) ? `.${step}` : `[${JSON.stringify(step)}]`)).join('');
  return root === 'payload' && isName(path[0]) ? steps.slice(1) : root + steps;
}

export function below({ root, path }: ValueAddress, step: string | number): ValueAddress {
  return { root, path: [...path, step] };
}

export function hasElements(value: string): CelPart {
  return `${value}[0] == ${value}[0]`;
}

export function isList(value: string): CelPart {
  return or(hasElements(value), `${value} == json("[]")`);
}

export function isInteger(value: string): CelPart {
  return `${value} % 1 == 0`;
}

function isObject(value: string): CelPart {
  // The variable must not hide the field.
  const key = value.startsWith('k') ? 'n' : 'k';
  return or(`${value} == json("{}")`, `${value}.exists(${key}, ${key} >= "" && ${value}[${key}] == ${value}[${key}])`);
}

function isScalar(value: string): CelPart {
  return or(`${value} == null`, `string(${value}) >= ""`);
}

/** True for a payload value of any other type than this one. */
export function isOtherThan(type: 'text' | 'number' | 'list', value: string): CelPart {
  if (type === 'list') return or(isScalar(value), isObject(value));
  const plain = `${value} in [null, true, false]`;
  if (type === 'number') return or(plain, `size(${value}) >= 0`);
  return or(plain, `${value} * 0 == 0`, isList(value), isObject(value));
}

export function isPresent(address: ValueAddress): CelPart {
  const value = addressText(address);
  return typeof address.path.at(-1) === 'string' ? `has(${value})` : `${value} == ${value}`;
}

/** True if some step of the path is missing, or doesn't fit the value before it. A payload path starts with a key. */
export function isMissing(address: ValueAddress): CelPart {
  const { root, path } = address;
  const step = path.at(-1);
  if (step === undefined) return or();
  const parent = { root, path: path.slice(0, -1) };
  const value = addressText(parent);
  if (typeof step === 'number') return or(isMissing(parent), `size(${value}) <= ${step}`, isOtherThan('list', value));
  return or(isMissing(parent), `!has(${addressText(address)})`);
}
