/** Reads the values of the benchmarks' options, and throws if one is wrong. */

/** `kafka.cache_max=8MiB` becomes `WINNOW_KAFKA_CACHE_MAX` and `8MiB`. */
export function variableOf(setting: string): [string, string] {
  const [, key, value] = /^([\w.]+)=(.*)$/.exec(setting) ?? [];
  if (key === undefined) throw new Error(`Expected a setting such as pool.workers=1, given "${setting}".`);
  return [`WINNOW_${key.replaceAll('.', '_').toUpperCase()}`, value!];
}

export function oneOf<const Choice extends string>(name: string, given: string, choices: readonly Choice[]): Choice {
  const found = choices.find((choice) => choice === given);
  if (found === undefined) throw new Error(`Expected one of ${choices.join(', ')} for ${name}, given "${given}".`);
  return found;
}

export function multiple(name: string, given: string): number {
  const value = Number(given);
  if (value > 0 && value < Infinity) return value;
  throw new Error(`Expected a number such as 1.3 for ${name}, given "${given}".`);
}

export function integer(name: string, given: string, min: number, max = Infinity): number {
  const value = Number(given);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new Error(`Expected a whole number ${range} for ${name}, given "${given}".`);
}

/** The cases that have one of the texts of `--only` in their name. Each text must select a case. */
export function named<Case extends { readonly name: string }>(only: readonly string[], cases: readonly Case[]): Case[] {
  const has = ({ name }: Case, text: string): boolean => name.toLowerCase().includes(text.toLowerCase());
  const unknown = only.find((text) => !cases.some((one) => has(one, text)));
  if (unknown === undefined) return cases.filter((one) => only.some((text) => has(one, text)));
  throw new Error(`No case has "${unknown}" in its name. There are: ${cases.map(({ name }) => name).join('; ')}`);
}
