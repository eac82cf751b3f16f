/**
 * The notes that `winnow grep` prints after its result: that counts are approximate, that no record has a path, that
 * hashed values won't match in a join, or why nothing matched.
 *
 * Invariant: if fields are hidden, a hint is printed only if the redacted records give it too, so it leaks nothing.
 */
import { hidesFields } from '../../../core/options/filter-options.js';
import type { HintLine } from '../../../engine/filter/advice/hints.js';
import { readsPayload } from '../../../engine/filter/ir.js';
import { KEY_ENCODING } from '../../../search/by-key/choice-warnings.js';
import { RECORDS_DELETED, RECORDS_WITHOUT_TIME } from '../../../search/miss-warnings.js';
import type { Warning } from '../../../api/warnings.js';
import { figure } from '../../terminal-text.js';
import type { GrepRun } from './shared.js';
import { isOfOneRecord, textOffer } from './question.js';
import { missingExpression } from './slips.js';
import type { WhySample } from './why.js';

const HINT_WITHHELD =
  'a hint is left out, because it may show hidden fields. To see it, leave out --keep, --hide and --hash.';

const NOTHING_READ =
  "this expression reads no payload, so it finds no malformed one. To check each, search for 'payload != null'.";

type Note = string | HintLine;

const isHint = (note: Note): note is HintLine => typeof note !== 'string';
const textOf = (note: Note): string => (isHint(note) ? note.text : note);

/** Records what the warnings of a search mean for the command's outcome. */
export function noteMisses({ outcome, question }: GrepRun, warnings: readonly Warning[] = []): void {
  outcome.hasLoss ||= warnings.some(({ reason }) => reason === RECORDS_DELETED);
  // Without `--since`, the user asks for the records that the topic still has.
  outcome.hasTrouble ||= outcome.hasLoss && question.sinceUs !== undefined;
  outcome.hasTrouble ||= warnings.some(({ reason }) => reason === RECORDS_WITHOUT_TIME || reason === KEY_ENCODING);
}

/** Makes the exit code 2 if a note says that the result may be incomplete. */
export async function notesOf(run: GrepRun): Promise<string[]> {
  const exact = await exactNotes(run);
  run.outcome.hasTrouble ||= (run.tally?.error ?? 0) > 0 || run.columns?.hasMisses === true || run.sample.hasUndecoded;
  const notes = exact.map(textOf);
  const isExplained = exact.filter(isHint).some(({ kind }) => kind === 'mismatch') || notes.includes(HINT_WITHHELD);
  const needsAdvice = run.outcome.hasMismatch && run.options.messages && !isExplained;
  return needsAdvice ? [...notes, run.advise({ reason: 'type_mismatch' })] : notes;
}

async function exactNotes(run: GrepRun): Promise<Note[]> {
  const { options, question, columns, tally, sample, rewrittenSample, payloads, status, outcome, limit } = run;
  const notes: Note[] = columns?.unseenLines() ?? [];
  if (tally !== undefined && tally.error > 0) {
    notes.push(
      'there are too many different values, so the counts are approximate: ' +
        `each may be up to ${figure(tally.error)} too low, and values that are no more frequent may be missing`,
    );
  }
  if (outcome.isCutShort || limit === 0) return notes;
  if (hidesFields(question.filter)) {
    const { unknownPathNotes } = await import('./unknown-paths.js');
    for (const note of await unknownPathNotes(run)) notes.push(note);
  }
  if (question.filter.hash?.length && options.faults !== true) {
    const { hashNotes } = await import('./hash-notes.js');
    notes.push(...(await hashNotes(run)));
  }
  if (status.examined === 0 && isOfOneRecord(options)) return notes;
  if (status.examined === 0 && status.isNarrowed)
    return [`the searched range has no ${outcome.isHeldBack ? 'visible ' : ''}record with such a partition and offset`];
  if (status.examined === 0 && (question.sinceUs ?? question.untilUs) !== undefined)
    return [`that time range has no ${outcome.isHeldBack ? 'visible ' : ''}records`];
  if (status.selected === 0 && outcome.hasMatchOutOfRange)
    return ['there are matches, but none with a time in that range'];
  if (options.faults === true) {
    const hasChecked = status.selected > 0 || readsPayload(payloads.filter.root) || hidesFields(question.filter);
    return hasChecked ? notes : [...notes, NOTHING_READ];
  }
  if (sample.records.length === 0) notes.push(...run.searchHints);
  const hints = await hintsOf(run, sample, notes);
  if (rewrittenSample === undefined || hints.length === 0) return [...notes, ...hints];
  // Print only hints that both samples give. The redacted one alone would claim that a hidden field is missing.
  const texts = hints.map(textOf);
  const shown = (await hintsOf(run, rewrittenSample, notes)).filter((hint) => texts.includes(textOf(hint)));
  return [...notes, ...shown, ...(shown.length < hints.length ? [HINT_WITHHELD] : [])];
}

async function hintsOf(
  { options, question, payloads, status: { examined, selected } }: GrepRun,
  sample: WhySample,
  notes: readonly Note[],
): Promise<Note[]> {
  const hasSelected = selected > 0 || question.isInverted;
  const offer =
    hasSelected || question.listWarnings.length > 0
      ? undefined
      : question.isText
        ? sample.storedTextHint(payloads, examined, hidesFields(question.filter))
        : (missingExpression(question.filter.filter_text, options) ?? textOffer(question));
  const hints: Note[] = (await sample.hints(payloads, examined, hasSelected)).map((hint) =>
    question.isText && hint.fix !== undefined ? { ...hint, text: `${hint.text}, without -F, -f or -i` } : hint,
  );
  const otherCase = question.isText && !hasSelected ? await sample.letterCaseHint(payloads) : undefined;
  const undecoded =
    question.isText && !hasSelected && question.needsUtf8 ? await sample.undecodedHint(payloads) : undefined;
  // If `-i` would find a match, drop the other hints, except for the warning that some records were never decoded.
  if (otherCase !== undefined) return undecoded === undefined ? [otherCase] : [otherCase, undecoded];
  if (undecoded !== undefined) hints.push(undecoded);
  if (options.each === undefined) {
    const each =
      sample.eachHint([...notes, ...hints].filter(isHint), question.filter.filter_text) ??
      (hasSelected ? undefined : await sample.innerMatchHint(payloads));
    if (each !== undefined) hints.push(each);
  }
  return offer === undefined ? hints : [...hints, offer];
}
