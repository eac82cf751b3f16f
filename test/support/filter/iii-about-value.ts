/**
 * Makes random `iii` filters for a given payload (`document: "input"`). They follow paths into it, search its arrays,
 * and compare whole arrays and objects with equal or nearly equal values.
 */
import type { Value } from '../../../src/engine/codec/value.js';
import type { Seeded } from '../random/seeded.js';

/** The largest number that a filter may write. */
const NUMBER_MAX = 2 ** 53;
/** Longest operand: filters are bounded, and payloads are not. */
const OPERAND_CHARACTERS_MAX = 2000;

/** The text of a filter about `value`. */
export function iiiAbout(random: Seeded, value: Value): string {
  const clauses = Array.from({ length: 1 + random.below(2) }, () => clauseAbout(random, 'input', value));
  return `{"$${random.pick(['and', 'or'])}":[${clauses.join()}]}`;
}

function clauseAbout(random: Seeded, root: string, value: Value): string {
  let path = root;
  let at: Value | undefined = value;
  while (random.chance(0.8)) {
    const steps: [string, Value][] =
      at instanceof Map ? [...at] : Array.isArray(at) ? at.map((item, index) => [String(index), item]) : [];
    const step = random.chance(0.05) ? (['nowhere', undefined] as const) : random.pick(steps);
    // An empty segment cannot be written.
    if (step === undefined || step[0] === '') break;
    path += `.${step[0].replaceAll(/[\\.]/g, String.raw`\$&`)}`;
    at = step[1];
  }
  return `{${JSON.stringify(path)}:{${operatorAbout(random, at)}}}`;
}

function operatorAbout(random: Seeded, value: Value | undefined): string {
  if (value === undefined || random.chance(0.1)) return `"$exists":${random.chance(0.5)}`;
  if (Array.isArray(value) && random.chance(0.7)) {
    const element = random.pick(value);
    if (element === undefined || random.chance(0.1)) return '"$any":{}';
    const isWhole = random.chance(0.4);
    return `"$any":${isWhole ? `{${operatorAbout(random, element)}}` : clauseAbout(random, '@', element)}`;
  }
  const operand = spell(random.chance(0.3) ? changed(random, value) : value);
  if (operand.length > OPERAND_CHARACTERS_MAX) return '"$exists":true';
  return random.chance(0.2) ? `"$nin":[null,${operand}]` : `"$${random.pick(['eq', 'eq', 'ne'])}":${operand}`;
}

/** Something in it is another, or gone, or more. */
function changed(random: Seeded, value: Value): Value {
  if (Array.isArray(value)) {
    const at = random.below(value.length + 1);
    return value.toSpliced(at, random.below(2), ...(random.chance(0.5) ? [value[at] ?? null] : []));
  }
  if (!(value instanceof Map)) return random.pick([null, false, 0n, '', 'a', []]);
  const copy = new Map(value);
  const key = random.pick([...value.keys(), 'more']);
  if (random.chance(0.5)) copy.delete(key);
  else copy.set(key, changed(random, value.get(key) ?? null));
  return copy;
}

/** As JSON; a number that no filter may write becomes another. */
function spell(value: Value): string {
  if (typeof value === 'bigint' || typeof value === 'number') {
    return Math.abs(Number(value)) <= NUMBER_MAX ? String(Number(value)) : '0';
  }
  if (Array.isArray(value)) return `[${value.map(spell).join()}]`;
  if (!(value instanceof Map)) return JSON.stringify(value);
  return `{${Array.from(value, ([key, member]) => `${JSON.stringify(key)}:${spell(member)}`).join()}}`;
}
