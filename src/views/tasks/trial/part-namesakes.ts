/**
 * Finds ambiguous paths in `keep`, `hide` and `hash`: they name a part of the Kafka record (payload, headers or key),
 * but the payload has a field of the same name, a "namesake". An outbox event has a field `payload`, so
 * `keep: id, payload` keeps everything. A request log has a field `headers.cookie`, but hiding that path only removes
 * the Kafka header.
 *
 * The view's owner confirms that the part is meant by also listing the field, such as `payload.headers`, in any list.
 */
import { inLowerCase, type Step } from '../../../engine/rewrite/listed-path.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake } from '../../../api/findings.js';
import { listedText, type RecordPath } from '../../../engine/scan/plan/field-lists.js';
import { type Field, isAt, isHidden, lastNameOf } from './field-tree.js';
import { listsAdvice } from './list-advice.js';

/** Maps each namesake's unambiguous path, such as `payload.headers`, to whether consumers get that field. */
export type Namesakes = Map<string, boolean>;

const PART_WORDS = { payload: ['payload'], headers: ['headers'], key: ['record', 'key'] } as const;

const PART_NAMES = { payload: 'the payload', headers: "Kafka's headers", key: "Kafka's key" } as const;

/** The most paths that get a finding. Any further paths have the same cause. */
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

/** Tells an owner who did mean the path as it is read how to confirm that, so that the finding goes away. */
function meantAdvice(path: RecordPath, field: string, paths: readonly RecordPath[], namesakes: Namesakes): Advice {
  const { list, part, steps } = path;
  if (part === 'payload' && steps.length > 0) return { hint: `Otherwise write \`${listedText(part, steps)}\`.` };
  const opening = `If you do mean ${part === 'payload' ? 'the whole payload' : PART_NAMES[part]}, list \`${field}\` too`;
  if (part === 'payload') return { hint: `${opening}, in \`keep\`.` };
  const either = `${opening}: in \`hide\`, or in \`keep\` if consumers may get it.`;
  if (list === 'keep' || paths.some((one) => one.list === 'keep')) return { hint: either };
  // A new `keep` drops whatever it doesn't list, so it must list all three parts, and then their namesakes too.
  const parts = Object.values(PART_WORDS);
  const seen = parts.map((words) => listedText('payload', words)).filter((text) => namesakes.has(text));
  const kept = [...parts.map((words) => words.join('.')), ...seen, field];
  const additions = kept.map((text) => ({ list: 'keep' as const, text }));
  const remedy = listsAdvice(paths, additions);
  return { hint: `${either} For that, also ${remedy.cli}.`, remedy };
}

/** `id` beside `payload` in `keep` shows, even without a record, that the owner didn't mean the whole payload. */
function needlessPathsHint(paths: readonly RecordPath[]): string[] {
  // Skip a kept field that shares its name with a hidden or hashed one: listing it confirms that it may be delivered.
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
