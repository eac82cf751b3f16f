/**
 * Says why an expression doesn't select what its author meant, for `winnow grep` and previews
 * (docs/guides/search-a-topic.md "Hints"). The filter language lists *suspects*: parts of the expression that may be
 * mistakes, such as a misspelled field. Each is checked against sample records, where it may show a *symptom* (what is
 * wrong) and offer fixes, which the reference evaluator tries. A suspect that is *cleared* is no longer checked.
 *
 * Invariants:
 * - A suspect is cleared by the first record in which it works, or for which the check fails.
 * - A suspect for a mistake that only some records show isn't cleared by a good record, but may have a `recordsMax`.
 * - A hint speaks only of the records that were added, and says "all" only if each of them has shown the symptom.
 * - The state is plain data, under 500K characters.
 */
import { figure } from '../../../core/figure.js';
import { decodeJson } from '../../codec/json/decode.js';
import { childOf, plainOf, unwrapped, type Value } from '../../codec/value.js';
import { EXPRESSION_WORK_MAX } from '../../../core/limits/expression-limits.js';
import { MATCH, negate, NO_MATCH, type Truth, UNKNOWN } from '../../../core/record/truth.js';
import { Fault, TOO_LARGE } from '../../../core/record/verdict.js';
import type { LoweredFilter, Predicate, Span } from '../ir.js';
import { Evaluator } from '../reference/evaluate.js';
import type { RecordValues } from '../reference/record-values.js';
import { valueOfTerm } from '../reference/evaluate-term.js';
import type { ExpressionLeaf } from '../term.js';
import type { RegexEngine } from '../text/regex.js';
import type { TermValue } from '../typed-values.js';

/** A field or a conversion in an expression. */
export interface Suspect {
  /** Where its condition is written. */
  readonly span: Span;
  /** What its condition has to give for a match. */
  readonly wanted: Truth;
  /** True for a field that may as well be missing, as in `!has(a)`. */
  readonly isOptional: boolean;
  /** The path's first name, if that is a built-in variable such as `headers`, which shadows a payload field. */
  readonly root: string | undefined;
  /** An enclosing suspect. If that one gets a hint, this one gets none. */
  readonly within: Suspect | undefined;
  /** True if the condition may select wrong records, depending on how the value is stored, as `timestamp(a)` may. */
  readonly mayMisread: boolean;
  /** True for a call of `search`. Its hint stays valid even if some record has the text in another encoding. */
  readonly isSearch?: boolean;
  /** It is cleared if this many records have given no hint. */
  readonly recordsMax?: number;
  /** Returns undefined if it works in this record. */
  symptomIn(
    record: SampledRecord,
  ): { symptom: Symptom; form?: StorageForm | undefined; fixes?: Iterable<Fix> } | undefined;
  /** Compiles the condition of a fix. Returns undefined if that is refused. */
  compile(condition: string): LoweredFilter | undefined;
}

/** What is wrong in one record. Its sentence is `start`, then none, some or all of the records, then `end`. */
export interface Symptom {
  /**
   * How far the check got, such as the number of path steps that exist. A symptom of a higher stage is preferred.
   * One of stage -1 is counted, but leads to no hint by itself.
   */
  readonly stage: number;
  /** Set for a field of the payload that is missing, and for a value of the wrong type. */
  readonly kind?: 'missing' | 'mismatch';
  readonly start?: string;
  readonly records?: 'none' | 'some' | 'all';
  readonly end?: string;
  /** For previews: which step is missing, and the fields that are there. */
  readonly detail?: readonly [missing: string, others: string];
  /** True if the symptom is reported only if a fix was found. */
  readonly needsFix?: boolean;
  /** True if the filter itself tests whether the missing field exists, and the record has no similarly named field. */
  readonly isExpected?: boolean;
  /** True if the missing field seems misspelt, and the filter can match without it, as with a default or `||`. */
  readonly isMisspelt?: boolean;
  /** True if a value is read as the wrong type. The filter may then select wrong records, and not only too few. */
  readonly isOfType?: boolean;
  /** True for a guess about the records outside the sample. It is dropped if all records were examined. */
  readonly isGuess?: boolean;
  /** True if the hint is only a warning: it changes no exit code, and fails no strict check of a view. */
  readonly isAdvisory?: boolean;
}

/** How one record stores a value, such as in milliseconds. A fix is offered only if it suits each form that was seen. */
export interface StorageForm {
  /** The schema's name for the type. In the hint, it follows the `start` of the symptom. */
  readonly name?: string;
  /** Forms have the same `test` if one fix suits them. Undefined if none does. */
  readonly test: string | undefined;
  /** Whether the condition reads this form correctly. `scaled`: it depends on the unit, so mixed units are wrong. */
  readonly fit: 'right' | 'scaled' | 'wrong';
  /** False if other conditions already decide the record, so that this condition may be meant for another form. */
  readonly decides: boolean;
  /** What the producer can do. */
  readonly remedy?: string;
}

export interface Fix {
  /** What to write, and the words that advise it. */
  readonly text: string;
  readonly advice: string;
  /** The condition with the fix. Undefined if it is too long to try. */
  readonly condition: string | undefined;
  readonly isOfHiddenField?: boolean;
}

/** A line about a search, with the kind of its symptom and the text of the fix that it names. */
export interface HintLine {
  readonly text: string;
  readonly kind?: Symptom['kind'];
  readonly fix?: string | undefined;
  /** See `Symptom.isAdvisory`. */
  readonly isAdvisory?: boolean | undefined;
  /** True if it is about a field or header that no record has a value for, and nothing suggests a mistake in its name. */
  readonly mayBeRare?: boolean;
}

/** For each suspect, what the records so far have shown, or null if it is cleared. */
export interface HintState {
  records: number;
  readonly cases: (Evidence | null)[];
}

interface Evidence {
  readonly symptom: Symptom;
  /** How many records have shown each symptom of the suspect, by `keyOf`. */
  readonly counts: Record<string, number>;
  readonly fixes: Fix[];
  readonly forms: StorageForm[];
  /** True once a fix has made the condition hold in a record. `fixes` then has only that fix. */
  readonly isProven: boolean;
}

/** `fails` is true if the first fix was tried, and made the condition hold in no record. */
type Hint = Evidence & {
  readonly suspect: Suspect;
  readonly fact: string;
  readonly fails: boolean;
  readonly remedy: string | undefined;
};

const FAILS_TOO = 'even then, none of these records passes the test';
const NO_TEST_FITS = '; the records store it in different ways, and no one test fits them all';

/** These limits bound the state, and the work per record to that of four conditions, as for a filter. */
export const SUSPECTS_MAX = 32;
export const FIXES_MAX = 8;
export const HINT_WORK_MAX = (4 * EXPRESSION_WORK_MAX) / (SUSPECTS_MAX * FIXES_MAX);
const ELEMENTS_MAX = 256;
/** The keys of one record that are searched for a better name. Comparing them takes at most 0.2 s. */
const KEYS_MAX = 4_000;
/** After this many records, only known fixes are tried, because looking for new ones costs more than decoding. */
const SEARCHED_RECORDS_MAX = 1_000;

/** What holds for all records of a sample. */
interface SampleFacts {
  /** False for a scan, and for a view that hides fields. A hint then has no value of a record, and lists no map's keys. */
  readonly mayQuote: boolean;
  /** True for lines of text, which never have a time, a key or headers. */
  readonly hasLines: boolean;
}

export class Hints {
  readonly state: HintState;
  private readonly suspects: readonly Suspect[];
  private readonly regex: RegexEngine;
  private readonly facts: SampleFacts;

  constructor(
    suspects: readonly Suspect[],
    regex: RegexEngine,
    state?: HintState,
    { mayQuote = true, hasLines = false }: Partial<SampleFacts> = {},
  ) {
    this.facts = { mayQuote, hasLines };
    this.suspects = suspects;
    this.regex = regex;
    this.state = state ?? { records: 0, cases: suspects.map(() => ({ ...newEvidence({ stage: -1 }), counts: {} })) };
  }

  /** True if no record can lead to a hint any more. */
  get isCleared(): boolean {
    return this.state.cases.every((one) => one === null);
  }

  /** True if the records so far have shown nothing worth a hint, given whether the filter has selected a record. */
  isQuiet(hasSelected: boolean): boolean {
    return this.state.cases.every((one) => !one || one.symptom.stage < 0 || (hasSelected && !maySelectWrongly(one)));
  }

  /** Clears the fields that the filter treats as optional, unless there is a fix. Call it if the filter has matches. */
  clearOptionalFields(): void {
    const { cases } = this.state;
    for (const [at, known] of cases.entries()) if (known && isOptionalField(known)) cases[at] = null;
  }

  /** `reading` must have all the record's headers. */
  add(reading: RecordValues): void {
    const record = new SampledRecord(reading, this.regex, this.facts);
    this.state.records += 1;
    for (const [at, suspect] of this.suspects.entries()) {
      try {
        if (this.state.cases[at] !== null) this.examine(at, suspect, record);
        if (this.state.records === suspect.recordsMax && !isReportable(this.state.cases[at]))
          this.state.cases[at] = null;
      } catch (thrown) {
        if (!(thrown instanceof Fault)) throw thrown;
        // A record that can't be decoded is reported as such, and has no fields.
        const { decoded } = reading;
        if (decoded?.ok !== false || decoded.reason !== thrown.reason) this.state.cases[at] = null;
      }
    }
  }

  private examine(at: number, suspect: Suspect, record: SampledRecord): void {
    const { cases, records } = this.state;
    const known = cases[at]!;
    const { symptom, form, fixes = [] } = suspect.symptomIn(record) ?? {};
    if (symptom !== undefined) known.counts[keyOf(symptom)] = (known.counts[keyOf(symptom)] ?? 0) + 1;
    if (symptom?.stage === -1) return;
    const isSame = symptom !== undefined && keyOf(symptom) === keyOf(known.symptom);
    // If records show several wrong types, report the first that has a hint.
    if (symptom?.isAdvisory && !isSame) {
      if (isReportable(known)) return;
      Object.assign(known, newEvidence({ stage: -1 }));
    }
    // A field that is text here and a number there is left to an advisory suspect.
    if (symptom === undefined || (!isSame && symptom.stage === known.symptom.stage)) {
      cases[at] = null;
      return;
    }
    if (symptom.stage > known.symptom.stage) Object.assign(known, isSame ? { symptom } : newEvidence(symptom));
    else if (!isSame) return;
    else if (
      symptom.stage === known.symptom.stage &&
      (symptom.isMisspelt || (known.symptom.isExpected && !symptom.isExpected))
    )
      Object.assign(known, { symptom });
    // Prefer a symptom that needs a fix: one that needs none, such as a time in 1970, may be a coincidence.
    else if (symptom.needsFix && !known.symptom.needsFix) Object.assign(known, { symptom });
    const isSeen = (one: StorageForm): boolean => JSON.stringify(one) === JSON.stringify(form);
    if (form && known.forms.length < FIXES_MAX && !known.forms.some(isSeen)) known.forms.push(form);
    if (known.isProven) return;
    for (const fix of records <= SEARCHED_RECORDS_MAX ? fixes : []) {
      if (known.fixes.some(({ text }) => text === fix.text)) continue;
      // A record may give thousands of fixes that are refused, so the first ends the search.
      if (known.fixes.length === FIXES_MAX || (fix.condition && !suspect.compile(fix.condition))) break;
      known.fixes.push(fix);
    }
    const proven = known.fixes.find(({ condition }) => {
      const filter = condition === undefined ? undefined : suspect.compile(condition);
      return filter !== undefined && record.truthOf(filter) === suspect.wanted;
    });
    if (proven !== undefined) cases[at] = { ...known, fixes: [proven], isProven: true };
  }

  /** One sentence for each hint, about the examined records of a preview. */
  sentences(): string[] {
    return this.hints('no examined record', 'examined ').map(
      ({ fact, fixes: [fix], symptom: { detail }, fails, remedy }) => {
        const rest = [detail?.[0], fix?.advice ?? detail?.[1]].filter(Boolean).join('; ');
        const sentences = [fact, rest, fails ? FAILS_TOO : '', remedy ?? ''].filter(Boolean);
        return sentences.map((one) => capital(one).replace(/(?<![.?])$/, '.')).join(' ');
      },
    );
  }

  /** The fixes that made their condition hold in a record. `hint` is an index of the sentences. */
  provenFixes(): { hint: number; span: Omit<Span, 'text'>; condition: string }[] {
    return this.hints('', '').flatMap(({ isProven, suspect: { span }, fixes: [fix] }, hint) =>
      isProven ? [{ hint, span: { start: span.start, end: span.end }, condition: fix!.condition! }] : [],
    );
  }

  /** The indexes of the sentences about a field that the filter treats as optional, and for which there is no fix. */
  optionalFields(): number[] {
    return this.hints('', '').flatMap((one, hint) => (isOptionalField(one) ? hint : []));
  }

  /** The indexes of the sentences about a value of the wrong type. */
  mismatches(): number[] {
    return this.hints('', '').flatMap(({ symptom }, hint) => (symptom.kind === 'mismatch' ? hint : []));
  }

  /** The indexes of the sentences that are only warnings. See `Symptom.isAdvisory`. */
  advisory(): number[] {
    return this.hints('', '').flatMap(({ symptom }, hint) => (symptom.isAdvisory ? hint : []));
  }

  /**
   * Returns one line per hint. `sampled` is how many of the search's first records were examined. If the search has
   * selected something, only hints about a mistake that may select wrong records are returned.
   */
  lines(sampled: number | 'all', hasSelected: boolean): HintLine[] {
    const first = sampled === 'all' ? undefined : `the first ${figure(sampled)} records`;
    const isWanted = (hint: Hint): boolean =>
      (!hint.symptom.isGuess || first !== undefined) &&
      (maySelectWrongly(hint) || !(hasSelected || hint.suspect.isOptional || isOptionalField(hint)));
    return this.hints(first === undefined ? 'no record' : `none of ${first}`, '', first)
      .filter(isWanted)
      .map(({ fact, fixes: [fix], fails, remedy, isProven, symptom: { kind, isAdvisory, records, isOfType } }) => {
        const hasNoValue = records === 'none' || (kind === 'mismatch' && !isOfType);
        // A fix that only quotes the name suggests no typo: it is offered for any missing field compared with text.
        const mayBeRare = hasNoValue && (fix === undefined || (!isProven && fix.text.startsWith('"')));
        const end = remedy === undefined ? '' : `; ${remedy}`;
        if (fix === undefined) return { text: fact + end, kind, isAdvisory, mayBeRare };
        // A sample seldom has a rare value, such as one id, so a fix that matches none of the sample may still help.
        const mayHelp = !fails || hasSelected || first !== undefined;
        const advice = mayHelp ? fix.advice : `with \`${fix.text}\` the test fails too`;
        return { text: `${fact}; ${advice}${end}`, kind, fix: fix.text, isAdvisory, mayBeRare };
      });
  }

  private hints(none: string, adjective: string, first?: string): Hint[] {
    const hints = new Map<string, Hint>();
    const reported = new Set<Suspect | undefined>();
    const explained = new Set<Span>();
    for (const [at, suspect] of this.suspects.entries()) {
      const known = this.state.cases[at];
      if (!known || !isReportable(known) || reported.has(suspect.within)) continue;
      const { symptom, counts, forms } = known;
      if (!isMisread(forms) || (symptom.isAdvisory && explained.has(suspect.span))) continue;
      const suitsAll = forms.every(({ test }) => test !== undefined && test === forms[0]!.test);
      const [fixes, isProven] = suitsAll ? [known.fixes, known.isProven] : [[], false];
      const names = [...new Set(forms.flatMap(({ name }) => name ?? []))];
      const isMixed = names.length > 1 || new Set(forms.flatMap(({ test }) => test ?? [])).size > 1;
      const start = (symptom.start ?? '') + (names.length > 0 ? `${names.join(' or ')} by the schema of ` : '');
      const [count, total] = [counts[keyOf(symptom)]!, this.state.records].map(figure);
      const some = `${count} of ${total} ${adjective || 'sampled '}records`;
      const every = first ?? (total === '1' ? `the only ${adjective}record` : `all ${total} ${adjective}records`);
      const all = count === total ? every : some;
      const end = (symptom.end ?? '') + (isMixed && !suitsAll ? NO_TEST_FITS : '');
      const fact = start + (symptom.records ? { none, some, all }[symptom.records] : '') + end;
      // A fix that follows from a schema is right whatever it selects.
      const fails =
        !isProven &&
        !symptom.isAdvisory &&
        !suspect.isOptional &&
        fixes[0]?.condition !== undefined &&
        names.length === 0;
      const remedy = forms.find((one) => one.remedy)?.remedy;
      // Each test of a column has a fix of its own, as both ends of a range do.
      const key = fact + (names.length > 0 || symptom.isAdvisory ? (fixes[0]?.text ?? '') : '');
      if (isProven || !hints.has(key)) hints.set(key, { ...known, fixes, isProven, suspect, fact, fails, remedy });
      if (symptom.isAdvisory) continue;
      reported.add(suspect);
      // A hint about all records says more than one about some, unless it only says that a field is missing.
      if (symptom.records !== 'none' || fixes.length > 0) explained.add(suspect.span);
    }
    return [...hints.values()];
  }
}

function newEvidence(symptom: Symptom): Omit<Evidence, 'counts'> {
  return { symptom, fixes: [], forms: [], isProven: false };
}

/** Records with the same key show the same mistake. */
function keyOf({ start, end }: Symptom): string {
  return start ?? end ?? '';
}

/** True if the hint holds even if the filter has matches. A misspelt name has some if it has a default, for example. */
function maySelectWrongly({ symptom, fixes: [fix] }: Evidence): boolean {
  return symptom.isOfType === true || fix?.isOfHiddenField === true || (symptom.isMisspelt === true && !!fix);
}

function isOptionalField({ symptom, fixes }: Evidence): boolean {
  return symptom.isExpected === true && fixes.length === 0;
}

function isReportable(known: Evidence | null | undefined): boolean {
  return !!known && known.symptom.stage >= 0 && (known.symptom.needsFix !== true || known.fixes.length > 0);
}

/** False if the condition suits the forms of the records that it decides. */
function isMisread(forms: readonly StorageForm[]): boolean {
  const deciding = forms.filter(({ decides }) => decides);
  const scales = new Set(deciding.flatMap(({ fit, name }) => (fit === 'scaled' ? name : [])));
  const isWrong = ({ fit }: StorageForm): boolean => fit === 'wrong';
  return forms.every(isWrong) || deciding.some(isWrong) || scales.size > 1;
}

/** Returns a suspect for a filter that has matches. It looks for a fix only if the mistake may select wrong records. */
export function despiteMatches(suspect: Suspect): Suspect {
  const symptomIn: Suspect['symptomIn'] = (record) => {
    const seen = suspect.symptomIn(record);
    return seen === undefined || seen.symptom.isOfType || seen.symptom.isMisspelt ? seen : { symptom: seen.symptom };
  };
  return { ...suspect, symptomIn };
}

/** One record, as suspects see it. */
export class SampledRecord {
  keysLeft = KEYS_MAX;
  /** See `SampleFacts`. */
  readonly mayQuote: boolean;
  readonly isLine: boolean;
  private readonly reading: RecordValues;
  private readonly regex: RegexEngine;

  constructor(reading: RecordValues, regex: RegexEngine, { mayQuote, hasLines }: SampleFacts) {
    this.mayQuote = mayQuote;
    this.isLine = hasLines;
    this.reading = reading;
    this.regex = regex;
  }

  get payload(): Uint8Array | null {
    return this.reading.payload;
  }

  /** The decoded payload, and how it was read. Null for a tombstone. */
  get datum(): RecordValues['datum'] {
    return this.reading.datum;
  }

  /** True if the filter reads the payload as one text. */
  get isText(): boolean {
    return this.reading.filter.codec === 'text';
  }

  get headers(): Value | undefined {
    const found = this.reading.find({ from: 'metadata', steps: [], written: '' });
    return 'subject' in found ? childOf(found.subject as Value, 'headers') : undefined;
  }

  /**
   * Evaluates a term once for each element of the loops around it, such as `items.exists(…)`. `lists` are the lists of
   * those loops. Throws a `Fault` if the term can't be evaluated.
   */
  valuesOf(leaf: ExpressionLeaf, lists: readonly ExpressionLeaf[] = []): TermValue[] {
    let rounds: Value[][] = [[]];
    for (const list of lists) {
      rounds = rounds.flatMap((variables) => {
        const range = plainOf(unwrapped(this.valueOf(list, variables, rounds.length)));
        const elements = range instanceof Map ? [...range.keys()] : Array.isArray(range) ? range : [];
        if (rounds.length * elements.length > ELEMENTS_MAX) throw new Fault(TOO_LARGE);
        return elements.map((element) => [...variables, element]);
      });
    }
    return rounds.map((variables) => this.valueOf(leaf, variables, rounds.length)).filter((one) => one !== undefined);
  }

  truthOf(filter: LoweredFilter, predicate: Predicate = filter.root): unknown {
    if (predicate.node === 'not') {
      const truth = this.truthOf(filter, predicate.child);
      return typeof truth === 'number' ? negate(truth as Truth) : truth;
    }
    if (!('children' in predicate))
      return new Evaluator(filter, decodeJson, this.regex).truthOfLeaf(predicate as ExpressionLeaf, this.reading);
    const truths = predicate.children.map((child) => this.truthOf(filter, child));
    const decisive = predicate.node === 'any' ? MATCH : NO_MATCH;
    if (truths.includes(decisive)) return decisive;
    return truths.every((truth) => truth === negate(decisive)) ? negate(decisive) : UNKNOWN;
  }

  private valueOf(leaf: ExpressionLeaf, variables: Value[], rounds: number): TermValue | undefined {
    const inputs = leaf.inputs.map((input) => {
      const found = this.reading.findInput(input);
      if ('unjudged' in found) throw new Fault(found.unjudged);
      const key = input.from === 'key' ? this.reading.keyDatum : null;
      if (key?.name && !key.decoded.ok) throw new Fault(key.decoded.reason);
      return found.subject;
    });
    return valueOfTerm(
      { ...leaf, workMax: HINT_WORK_MAX / rounds },
      this.regex,
      inputs,
      variables,
      this.reading.budget,
    );
  }
}

function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
