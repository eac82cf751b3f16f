/**
 * Finds literal texts that every match of a regex contains, so that most strings can be rejected without the engine.
 * For example, `^(GET|PUT) /api/v\d` needs " /api/v", and also one of "GET" and "PUT".
 *
 * Invariant: a string that lacks the literals can't match. Syntax that this file doesn't know yields no literals.
 */
import { refuseIn } from '../../../core/text-place.js';
import { matchAt } from './pattern-classes.js';
import { FLAGGED_GROUP, PatternWalk } from './pattern-size.js';

/** A match contains at least one of these texts. None is empty. */
export type LiteralChoice = readonly string[];

/** Each text costs one search of the subject, and with more than this many the engine is faster. */
const CHOICE_TEXTS_MAX = 8;
/** A third choice rarely rejects a subject that has passed the two with the longest texts. */
const CHOICES_MAX = 2;

/** One character that stands for itself: either not special, or a special one behind a backslash. */
const LITERAL = /^(?:([^\\.+*?()|[\]{}^$])|\\([\\.+*?()|[\]{}^$#&~/-]))$/u;
/** Some part of the pattern may ignore case. */
const CASE_FLAG = /\(\?[a-zA-Z-]*i/;
/** The repetitions that need their part at least once. */
const AT_LEAST_ONCE = /^(?:\+|\{[1-9]\d*(?:,\d*)?\})\??$/;

/** Returns the choices that every match satisfies, the most selective first. The pattern must have been validated. */
export function findRequiredLiterals(pattern: string, caseInsensitive: boolean): LiteralChoice[] {
  if (caseInsensitive || CASE_FLAG.test(pattern)) return [];
  const walk = new LiteralWalk(pattern);
  const choices = walk.readAlternatives();
  return walk.isUnderstood ? choices.slice(0, CHOICES_MAX) : [];
}

class LiteralWalk extends PatternWalk {
  isUnderstood = true;

  constructor(pattern: string) {
    super(pattern, false, refuseIn(pattern), FLAGGED_GROUP);
  }

  /** Reads up to a closing parenthesis or the end. */
  readAlternatives(): LiteralChoice[] {
    const alternatives = [this.readSequence()];
    while (this.pattern[this.at] === '|') {
      this.at += 1;
      alternatives.push(this.readSequence());
    }
    if (alternatives.length === 1) return alternatives[0]!;
    if (alternatives.some((choices) => choices.length === 0)) return [];
    const texts = alternatives.flatMap(([best]) => best!);
    return texts.length > CHOICE_TEXTS_MAX ? [] : [texts];
  }

  private readSequence(): LiteralChoice[] {
    const { pattern } = this;
    const choices: LiteralChoice[] = [];
    let text = '';
    while (this.at < pattern.length && pattern[this.at] !== '|' && pattern[this.at] !== ')') {
      const isGroup = pattern[this.at] === '(';
      const inGroup = isGroup ? this.readGroup() : [];
      const character = isGroup ? undefined : this.readCharacter();
      const repetition = this.readRepetition();
      if (repetition === '' || AT_LEAST_ONCE.test(repetition)) {
        choices.push(...inGroup);
        text += character ?? '';
      }
      if (character !== undefined && repetition === '') continue;
      if (text !== '') choices.push([text]);
      text = '';
    }
    if (text !== '') choices.push([text]);
    return choices.toSorted((one, other) => shortestLength(other) - shortestLength(one));
  }

  private readGroup(): LiteralChoice[] {
    this.at += matchAt(FLAGGED_GROUP, this.pattern, this.at)?.[0].length ?? 1;
    const choices = this.readAlternatives();
    this.at += 1;
    return choices;
  }

  /** Reads a part that is no group. Returns undefined unless it is one literal character. */
  private readCharacter(): string | undefined {
    const start = this.at;
    this.atom();
    const part = this.pattern.slice(start, this.at);
    // The engine allows more kinds of white space in a count than `repetition` knows.
    if (part === '{') this.isUnderstood = false;
    const [, plain, escaped] = LITERAL.exec(part) ?? [];
    return plain ?? escaped;
  }

  /** Returns the repetitions at the current position as they are written, or an empty text. */
  private readRepetition(): string {
    const start = this.at;
    while (this.repetition({ bytes: 0, steps: 0, isEmptyWidth: false }) !== undefined);
    return this.pattern.slice(start, this.at);
  }
}

function shortestLength(texts: LiteralChoice): number {
  return Math.min(...texts.map(({ length }) => length));
}
