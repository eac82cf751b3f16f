/**
 * Finds the paths that may be meant as a field of the payload, but name a part of the record. An outbox event has a field
 * `payload`, and `keep: id, payload` then keeps everything. A request's log has `headers.cookie`, and hiding that path
 * only takes Kafka's header.
 *
 * An owner shows that the part is meant by listing the field as well, in any list.
 */
import { inLowerCase, type Step } from '../../../engine/rewrite/listed-path.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake } from '../../../api/findings.js';
import { listedText, type RecordPath } from '../../../engine/scan/plan/field-lists.js';
import { type Field, isAt, isHidden, lastNameOf } from './field-tree.js';
import { listsAdvice } from './list-advice.js';

/** By the path that would name it, such as `payload.headers`: true if consumers get that field. */
export type Namesakes = Map<string, boolean>;

const PART_WORDS = { payload: ['payload'], headers: ['headers'], key: ['record', 'key'] } as const;

const PART_NAMES = { payload: 'the payload', headers: "Kafka's headers", key: "Kafka's key" } as const;

/** One finding each. More have the same cause. */
const FINDINGS_MAX = 16;

/** `fields` are those of a stored record, or of a schema. */
export function noteNamesakes(namesakes: Namesakes, paths: readonly RecordPath[], fields: readonly Field[]): void {
  const ofPayload = fields.filter(({ part, steps }) => part === 'payload' && steps.length > 0);
  const candidates = ofPayload.filter(({ steps }) => isPartWord(inLowerCase(steps[0]!)));
  if (candidates.length === 0) return;
  // Where `payload` is the only field, as in Connect's envelope, keeping it is keeping the whole.
  const isOnlyField = ofPayload.every(({ steps }) => steps[0] === 'payload');
  const note = (steps: readonly Step[], isExact: boolean): void => {
    const found = candidates.filter((field) => isAt({ part: 'payload', steps }, field, isExact));
    const text = listedText('payload', steps);
    if (found.length > 0) namesakes.set(text, namesakes.get(text) === true || !found.every(isHidden));
  };
  for (const steps of Object.values(PART_WORDS)) if (steps[0] !== 'payload' || !isOnlyField) note(steps, false);
  for (const path of paths) {
    const steps = path.steps.length > 0 ? stepsAsField(path) : undefined;
    if (steps !== undefined) note(steps, path.list === 'keep');
  }
}

/** Returns the path of the field that the owner may mean, if the records have one. */
export function namesakeOf(namesakes: Namesakes, path: RecordPath): string | undefined {
  const steps = stepsAsField(path);
  const text = steps && listedText('payload', steps);
  return text !== undefined && namesakes.has(text) ? text : undefined;
}

/** `found` are those of the `paths` that aren't missing. */
export function namesakeFindings(
  namesakes: Namesakes,
  paths: readonly RecordPath[],
  found: readonly RecordPath[],
): Finding[] {
  const listed = new Set(paths.map(({ part, steps }) => inLowerCase(listedText(part, steps))));
  const hints = found.flatMap((path) => {
    const field = namesakeOf(namesakes, path);
    if (field === undefined) return isWholePayload(path) ? needlessPathsHint(paths).map((hint) => ({ hint })) : [];
    if (listed.has(inLowerCase(field)) || (path.list !== 'keep' && namesakes.get(field) === false)) return [];
    const fact = `In \`${path.list}\`, \`${path.text}\` ${meaningOf(path)}, and not the record's field of that name.`;
    const meant = meantAdvice(path, field, paths, namesakes);
    return { ...meant, hint: `${fact} For the field, write \`${field}\` in its place. ${meant.hint}` };
  });
  return hints.slice(0, FINDINGS_MAX).map((advice) => ({ ...mistake('path_ambiguous', advice.hint), ...advice }));
}

/** Returns the steps of the field that is spelt like this path, if the path begins with the name of its part. */
function stepsAsField({ text, part, steps }: RecordPath): Step[] | undefined {
  // `payload.payload.id` and `payload["a.b"]` are the only ways to write those fields.
  const isPlain = steps.length === 0 || (text.trim().startsWith('payload.') && !isPartWord(steps[0]!));
  return part !== 'payload' || isPlain ? [...PART_WORDS[part], ...steps] : undefined;
}

function meaningOf({ part, steps }: RecordPath): string {
  if (part !== 'payload') return `${steps.length === 0 ? 'means' : 'leads into'} ${PART_NAMES[part]}`;
  return steps.length === 0 ? 'means the whole payload, with all its fields' : `means \`${listedText(part, steps)}\``;
}

type Advice = Pick<Finding, 'hint' | 'remedy'>;

/** Says how to keep the path's meaning, and pass. */
function meantAdvice(path: RecordPath, field: string, paths: readonly RecordPath[], namesakes: Namesakes): Advice {
  const { list, part, steps } = path;
  if (part === 'payload' && steps.length > 0) return { hint: `Otherwise write \`${listedText(part, steps)}\`.` };
  const opening = `If you do mean ${part === 'payload' ? 'the whole payload' : PART_NAMES[part]}, list \`${field}\` too`;
  if (part === 'payload') return { hint: `${opening}, in \`keep\`.` };
  const either = `${opening}: in \`hide\`, or in \`keep\` if consumers may get it.`;
  if (list === 'keep' || paths.some((one) => one.list === 'keep')) return { hint: either };
  // A new `keep` must list all parts, and so their namesakes.
  const parts = Object.values(PART_WORDS);
  const seen = parts.map((words) => listedText('payload', words)).filter((text) => namesakes.has(text));
  const kept = [...parts.map((words) => words.join('.')), ...seen, field];
  const additions = kept.map((text) => ({ list: 'keep' as const, text }));
  const remedy = listsAdvice(paths, additions);
  return { hint: `${either} For that, also ${remedy.cli}.`, remedy };
}

/** Even without a record, `id` beside `payload` shows that the owner didn't mean the whole. */
function needlessPathsHint(paths: readonly RecordPath[]): string[] {
  // To list a field in `keep` is the way to say that it may stay, though another of its name is hidden.
  const masked = new Set(paths.filter(({ list }) => list !== 'keep').map(lastNameOf));
  const kept = paths.filter(({ list, part, steps }) => list === 'keep' && part === 'payload' && steps.length > 0);
  const needless = kept.find((path) => !isPartWord(path.steps[0]!) && !masked.has(lastNameOf(path)));
  if (needless === undefined || kept.some(({ steps }) => steps.length === 1 && steps[0] === 'payload')) return [];
  return [
    `In \`keep\`, \`payload\` means the whole payload, so consumers get all fields, and not only such as \`${needless.text}\`. ` +
      'For a field of that name, write `payload.payload` in its place. If you do mean the whole, list none of its fields.',
  ];
}

function isWholePayload({ part, steps }: RecordPath): boolean {
  return part === 'payload' && steps.length === 0;
}

function isPartWord(step: Step): boolean {
  return step === 'payload' || step === 'headers' || step === 'record';
}
