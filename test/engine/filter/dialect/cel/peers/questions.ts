/** The seeded random expressions and records that cel-go is asked about. */
import type { Seeded } from '../../../../../support/random/seeded.js';
import { expandForm } from '../random-expression.js';
import type { Question } from './compare.js';
import { WHOLE_GRAMMAR } from './grammars.js';
import { createRecord, FORMATS, randomRecord } from './records.js';

/** Each form comes up in turn as the outermost one, where no other operation can hide a wrong value. */
const FORMS = Object.entries(WHOLE_GRAMMAR.rules).flatMap(([name, { flat, deep }]) =>
  [...flat, ...deep].map((form) => (name === 'O' ? `${form}.orValue($K)` : form)),
);

/** Random expressions seldom bring one function and one rare value together. Here `$` takes each of a list of words. */
const SWEEPS: readonly (readonly [words: string, ...forms: string[]])[] = [
  ['4', 'double($)', 'uint($)', 'timestamp($)', '-$', '$ % -1', '$ / -1', '"%.1f %e %x".format([$, $, $])'],
  ['5', 'int($)', 'uint($)', 'string($)', 'string(-$)', '"%s %d %.1f %e".format([$, $, $, $])'],
  ['6', 'int($)', 'uint($)', 'double($)', 'bool($)', 'base64.decode($)', '$.trim()', 'strings.quote($)', '$.split("")'],
  ['7', 'timestamp($)'],
  ['8', 'duration($)', 'string(duration($))', 'duration($).getMilliseconds()'],
  ['q', 'timestamp("2026-07-01T12:34:56Z").getMinutes($)'],
];

/** `dyn` keeps Winnow from refusing an invalid literal, so that the evaluators see it. */
export function sweepQuestions(): Question[] {
  const record = createRecord('json', '{}');
  return SWEEPS.flatMap(([words, ...forms]) =>
    WHOLE_GRAMMAR.words[words]!.flatMap((word) =>
      forms.map((form) => ({ text: form.replaceAll('$', () => `dyn(${word})`), record })),
    ),
  );
}

/** Returns `count` different expressions, each with a record in every format. */
export function randomQuestions(random: Seeded, count: number): Question[] {
  const texts = new Set<string>();
  for (let at = 0; texts.size < count; at++)
    texts.add(expandForm(random, WHOLE_GRAMMAR, FORMS[at % FORMS.length]!, random.pick([0, 0, 1, 2, 3])));
  return [...texts].flatMap((text) => FORMATS.map((format) => ({ text, record: randomRecord(random, format) })));
}
