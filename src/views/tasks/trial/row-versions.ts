/**
 * Finds a `keep` list that picks columns in one version of a change event's row, but delivers another version whole.
 * For example, `after.id,before` withholds `after.email`, and delivers `before.email` with each update and delete.
 *
 * Invariants:
 * - Only the lists decide, so a column that no sampled record has, or that is added later, counts too.
 * - A column that `keep` names is meant, and so is a version that is hidden whole.
 * - The corrected list delivers nothing that the given lists don't.
 */
import type { Finding } from '../../../api/filter-request.js';
import { mistake } from '../../../api/findings.js';
import { CHANGE_FEEDS, DEBEZIUM } from '../../../core/record/change-feeds.js';
import type { FieldRule } from '../../../engine/rewrite/field-rule.js';
import { EVERY_KEY, isName, type Step } from '../../../engine/rewrite/listed-path.js';
import { covers, listedText, type RecordPath, rulesOf } from '../../../engine/scan/plan/field-lists.js';
import { copyKeptPaths } from '../../../engine/scan/plan/unlisted-fields.js';
import { CHANGED_FIELDS } from './change-events.js';
import { NOTED_MAX } from './effects.js';
import { type Field, hidesEveryMember } from './field-tree.js';
import { wholeListAdvice } from './list-advice.js';

type Steps = readonly Step[];

/** What a trial knows of the topic's change events. See `TrialFound`. */
export interface FoundEvents {
  readonly events: ReadonlySet<string>;
  readonly knowsPayload: boolean;
}

/** One object, such as the row or its `address`, in two versions of the row. */
interface Gap {
  readonly whole: Steps;
  readonly partial: Steps;
}

/** Returns the old rows of change events. An event without a row, such as a truncation, has null in both places. */
export function findOldRows(fields: readonly Field[]): Field[] {
  const isNull = ({ steps, contents }: Field, name: string): boolean =>
    steps.at(-1) === name && contents.length > 0 && contents.every(({ isEmpty, isImplied }) => isEmpty || isImplied);
  const rowless = new Set(fields.filter((field) => isNull(field, DEBEZIUM.row)).map(({ outer }) => outer));
  return fields.filter(
    (field) => field.image === 'before' || (isNull(field, DEBEZIUM.oldRow) && rowless.has(field.outer)),
  );
}

export function rowVersionFindings(found: FoundEvents, paths: readonly RecordPath[]): Finding[] {
  const gaps = findGaps(found, paths);
  if (gaps.length === 0) return [];
  const [whole, partial] = [gaps[0]!.whole, gaps[0]!.partial].map((steps) => `\`${listedText('payload', steps)}\``);
  const kept = [...new Set(closeGaps(gaps, paths).flatMap(({ list, text }) => (list === 'keep' ? text : [])))];
  const fact =
    `\`keep\` lists only some fields of ${partial}, but all of ${whole}, which is another version of the same row. ` +
    `So consumers get the other fields in ${whole}.`;
  const ifMeant = `If they may, name each of those in \`keep\`, in place of all of ${whole}.`;
  if (kept.length === 0) return [mistake('still_visible', `${fact} ${ifMeant}`)];
  const remedy = { cli: wholeListAdvice('keep', kept), console: `keep only ${kept.join(', ')}` };
  return [{ ...mistake('still_visible', `${fact} If they must not, ${remedy.cli}. ${ifMeant}`), remedy }];
}

/** Returns the paths of all lists, with a `keep` that has no such mistake. */
export function withSameColumns(found: FoundEvents, paths: readonly RecordPath[]): RecordPath[] {
  return closeGaps(findGaps(found, paths), paths);
}

function closeGaps(gaps: readonly Gap[], paths: readonly RecordPath[]): RecordPath[] {
  const isTooWide = (path: RecordPath): boolean =>
    path.list === 'keep' &&
    gaps.some(({ whole }) =>
      covers(path, { ...path, part: 'payload', steps: [...whole, ...path.steps.map(() => EVERY_KEY)] }),
    );
  const added = gaps.flatMap(({ whole, partial }) => copyKeptPaths(paths, partial, whole));
  return [...paths.filter((path) => !isTooWide(path)), ...added];
}

function findGaps(found: FoundEvents, paths: readonly RecordPath[]): Gap[] {
  if (!paths.some(({ list }) => list === 'keep')) return [];
  const { payload } = rulesOf(paths);
  const listed = paths.filter(({ list, part }) => list !== 'hide' && part === 'payload');
  const keepsBelow = (object: Steps): boolean =>
    listed.some(
      ({ list, steps }) => list === 'keep' && object.every((step, at) => steps[at] === step || steps[at] === EVERY_KEY),
    );
  const gaps: Gap[] = [];
  // Wildcards can lead to the same two rules in very many ways.
  const compared = new Map<FieldRule, Set<FieldRule>>();
  const compare = (partial: Steps, whole: Steps): void => {
    const [ofOwn, ofOther] = [partial.reduce(ruleAfter, payload), whole.reduce(ruleAfter, payload)];
    const others = compared.getOrInsert(ofOwn, new Set());
    if (ofOwn.action !== 'enter' || ofOwn.keepsUnlisted || others.has(ofOther) || gaps.length >= NOTED_MAX) return;
    if (picksFields(ofOwn) && deliversEveryField(ofOther) && keepsBelow(partial)) gaps.push({ partial, whole });
    else others.add(ofOther);
    for (const step of new Set([...ofOwn.names, ...ofOther.names, EVERY_KEY]))
      compare([...partial, step], [...whole, step]);
  };
  for (const versions of findVersions(found, listed))
    for (const own of versions) for (const other of versions) if (own !== other) compare(own, other);
  return gaps;
}

/** Returns the paths of each event's versions. Without a record or schema, any listed `before` or `after` is a row. */
function findVersions({ events, knowsPayload }: FoundEvents, listed: readonly RecordPath[]): Steps[][] {
  const assumed = listed.flatMap(({ steps }) => {
    const at = steps.findIndex((step) => step === DEBEZIUM.row || step === DEBEZIUM.oldRow);
    return at < 0 ? [] : JSON.stringify([...steps.slice(0, at), DEBEZIUM.oldRow]);
  });
  return [...(knowsPayload ? events : new Set(assumed))].slice(0, NOTED_MAX).map((text) => {
    const oldRow: Steps = JSON.parse(text);
    const { row } = CHANGE_FEEDS.find((kind) => kind.oldRow === oldRow.at(-1))!;
    return [oldRow, ...[[row!], CHANGED_FIELDS].map((steps) => [...oldRow.slice(0, -1), ...steps])];
  });
}

function ruleAfter(rule: FieldRule, step: Step): FieldRule {
  if (rule.action !== 'enter') return rule;
  return isName(step) ? rule.member(step) : rule.unnamed;
}

/** True if a field is left out only because `keep` doesn't name it. */
function picksFields(rule: FieldRule): boolean {
  return rule.action === 'enter' && rule.unnamed.action === 'hide' && !hidesEveryMember(rule);
}

/** Also true for `before.*.*`, which delivers all fields of each column that is an object. */
function deliversEveryField(rule: FieldRule): boolean {
  const member = ruleAfter(rule, EVERY_KEY);
  if (member.action === 'hide' || member.action === 'hash') return false;
  return member.keepsUnlisted || deliversEveryField(member);
}
