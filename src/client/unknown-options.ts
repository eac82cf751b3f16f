/** Warns of options that the client doesn't have. Plain JavaScript has no compiler that would notice them. */

/** Has every name of `Options`, so the compiler notices a new option that is missing here. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/** `call` names the function in the warning, such as `consumer()`. */
export function warnOfUnknownOptions(call: string, given: object | undefined, known: object): void {
  const names = Object.keys(known);
  const advice = names.length === 0 ? 'It takes none.' : `Its options are ${names.join(', ')}.`;
  for (const [name, value] of Object.entries(given ?? {})) {
    if (value !== undefined && !names.includes(name))
      console.warn(`winnow: ${call} ignores the unknown option ${JSON.stringify(name)}. ${advice}`);
  }
}
