/**
 * Random expressions and records that the library can judge. A field usually has the type that its name says, and
 * sometimes any other. The values avoid what the contract names as the library's differences.
 * `meaning.long.test.ts` has those.
 */
import type { Seeded } from '../../../../support/random/seeded.js';

const VALUES = {
  n: ['0', '1', '2', '-1', '3', '7', '20', '1.0', '2.5', '-0.5', '20.0'],
  s: ['""', '"a"', '"ab"', '"Ab c"', '"é"', '"😀a"', '"12"', '"-3"', '"2.5"', '"n"', '"a\\n"'],
  b: ['true', 'false'],
  t: [
    '"2026-01-31T08:00:00Z"',
    '"2026-01-31T09:00:00+01:00"',
    '"2026-01-31T08:05:00.000000001Z"',
    '"1969-12-31T23:59:59.5Z"',
  ],
};

/** In a form, the character after `$` names a rule or a list of words, and `@` is the start of a path. */
export interface Grammar {
  /** The `flat` forms of a rule end the recursion. */
  readonly rules: Readonly<Record<string, { readonly flat: readonly string[]; readonly deep: readonly string[] }>>;
  readonly words: Readonly<Record<string, readonly string[]>>;
}

const RULES: Grammar['rules'] = {
  C: {
    flat: [
      '@b',
      '@n $R $1',
      '$1 $R @n',
      '@s $R $2',
      '$F == $K',
      '$F != $K',
      '$F in [$K, $K]',
      'has(o.n)',
      'has(o.o.s)',
      'has(headers.s)',
      '"n" in headers',
    ],
    deep: [
      '$C && $C',
      '$C || $C',
      '($C || $C) && $C',
      '!($C)',
      '($C ? ($C) : $C)',
      '$N $R $N',
      '$S $R $S',
      '$T $R $T',
      '$D $R $D',
      '$F $R $F',
      '($C) $R @b',
      '$F in $L',
      '$S in o',
      '$N in [$N, $K]',
      '$S.startsWith($S)',
      '$S.endsWith($S)',
      '$S.contains($S)',
      '$S.matches($P)',
      'items.$Q(i, $I)',
      '$L.$Q(e, e $R $F)',
      '$L.$Q(e, $L.$Q(f, e $R f) || $C)',
      '$L.filter(e, e $R $F) == [$F]',
      '$F in items.map(i, $I, i.n)',
      '[$N, $S].$Q(e, e == $F)',
      '{"a": $N, "n": 1}[$S] == $K',
      'type($F) == $Y',
      '$S.split("a").join("-") == $S',
    ],
  },
  N: {
    flat: ['$1', '@n', '@n', 'ns[0]', 'headers.n', 'size($L)'],
    deep: [
      '($N + $N)',
      '$N - $N',
      '$N * $N',
      '(double($N) / $N)',
      '(int($N) % @n)',
      '(-@n)',
      'int($S)',
      'double($S)',
      'size($S)',
      'ns[int($N)]',
      '($C ? $N : $N)',
      'size($L.map(e, [e]))',
      '$T.get$G()',
    ],
  },
  S: {
    flat: ['$2', '@s', '@s', 'ss[1]', 'headers["s"]'],
    deep: [
      '($S + $S)',
      '$S.lowerAscii()',
      '$S.upperAscii()',
      '$S.trim()',
      '$S.replace("a", $S)',
      'string(int($N))',
      'string(@n)',
      'o[$S]',
    ],
  },
  T: { flat: ['timestamp($3)', 'timestamp(t)', 'timestamp(u)'], deep: ['($T + $D)', '($T - $D)'] },
  D: {
    flat: ['duration("5m")', 'duration("0s")', 'duration("-1.5h")', 'duration("300s1ns")'],
    deep: ['($T - $T)', '($D + $D)'],
  },
};

const WORDS: Grammar['words'] = {
  1: VALUES.n,
  2: VALUES.s,
  3: VALUES.t,
  K: ['$1', '$2', '$1', '$2', 'true', 'null'],
  R: ['==', '!=', '<', '<=', '>', '>='],
  Y: ['int', 'double', 'string', 'list', 'map'],
  G: ['FullYear', 'Month', 'Date', 'DayOfWeek', 'Hours', 'Minutes'],
  Q: ['exists', 'all', 'exists_one'],
  F: ['@n', '@n', '@s', '@s', '@b', '$L', 'items[0]', 'headers.n'],
  L: ['ns', 'ss', 'ns', 'ss', 'o'],
  P: ['"^a"', '"(?i)^AB"', 'r"^-?\\d+\\z"', 'r"\\bc|\\s"', 'r"^\\W"', '"^.a?$"'],
};

export const BASIC_GRAMMAR: Grammar = { rules: RULES, words: WORDS };

/** Adds forms to the rules of a grammar, and adds new rules and words. */
export function extendGrammar({ rules, words }: Grammar, more: Grammar): Grammar {
  const extended = Object.entries(more.rules).map(([name, { flat, deep }]) => [
    name,
    { flat: [...(rules[name]?.flat ?? []), ...flat], deep: [...(rules[name]?.deep ?? []), ...deep] },
  ]);
  return { rules: { ...rules, ...Object.fromEntries(extended) }, words: { ...words, ...more.words } };
}

/** Returns a random condition. */
export function randomExpression(random: Seeded, grammar: Grammar = BASIC_GRAMMAR): string {
  // The library has no text for a list or an object. Ordering the text makes those an error for us too.
  return expandForm(random, grammar, '$C', 3).replaceAll(/string\(([\w.]+)\)/g, 'string($& >= "" ? $1 : 0)');
}

/** Fills in a form such as `size($S)`. The greater `depthMax` is, the more often a rule takes a `deep` form. */
export function expandForm(random: Seeded, { rules, words }: Grammar, start: string, depthMax: number): string {
  const expand = (form: string, depth: number, owners: readonly string[]): string =>
    form.replaceAll(/@|\$(\w)/g, (_, name: string | undefined) => {
      if (name === undefined) return random.pick(owners);
      if (name === 'I') return expand('$C', depth, ['i.', 'i.', '']);
      const rule = rules[name];
      const forms = rule === undefined ? words[name]! : random.chance(depth * 0.3) ? rule.deep : rule.flat;
      return expand(random.pick(forms), depth - 1, owners);
    });
  return expand(start, depthMax, ['', '', 'o.', 'payload.']);
}

export function randomScalar(random: Seeded, kind: keyof typeof VALUES): string {
  return random.pick(VALUES[kind]);
}

/** `members` are further fields of the root object, with their JSON. */
export function randomPayload(random: Seeded, members: Readonly<Record<string, string>> = {}): string {
  const odd = (usual: string): string =>
    random.chance(0.08) ? random.pick(['null', 'true', '1', '"a"', '[]', '{}']) : usual;
  const list = (item: () => string): string => `[${Array.from({ length: random.below(4) }, () => odd(item())).join()}]`;
  const object = (more: Record<string, string> = {}): string => {
    const all = { n: randomScalar(random, 'n'), s: randomScalar(random, 's'), b: randomScalar(random, 'b'), ...more };
    const kept = Object.entries(all).filter(() => random.chance(0.93));
    // The library reads `timestamp(1)` as milliseconds.
    return `{${kept.map(([key, value]) => `"${key}":${VALUES.t.includes(value) ? value : odd(value)}`).join()}}`;
  };
  return object({
    t: randomScalar(random, 't'),
    u: randomScalar(random, 't'),
    o: object({ o: object() }),
    ns: list(() => randomScalar(random, 'n')),
    ss: list(() => randomScalar(random, 's')),
    items: list(object),
    ...members,
  });
}
