/** Says what was probably meant by a name or pattern that fits no topic. */

/** Recognises a regex, such as `^shop`, `orders$`, `shop.+`, `(eu|us)` or `team-[12]`. `shop.*` is a valid glob. */
const REGEX_SIGNS = /^\^|\$$|\.\+|[\\|[]/;

const NO_REGEX =
  "A regular expression can't choose topics. A search takes names, and patterns in which * stands for any text.";

/** Kafka's own tools take a regular expression for topics, so people try one here too. */
export function regexHint(text: string): string | undefined {
  return REGEX_SIGNS.test(text) ? NO_REGEX : undefined;
}

/** `near` is the most similar topic. Iggy and files allow names such as `orders[eu]`, which can be misspelt too. */
export function nameHint(name: string, near: string | undefined): string | undefined {
  if (near === undefined) return regexHint(name);
  const similar = `Did you mean ${near}?`;
  return REGEX_SIGNS.test(near) ? similar : (regexHint(name) ?? similar);
}
