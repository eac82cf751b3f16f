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
import { hidesEveryMember } from './field-tree.js';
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
    gaps.some(({ whole }) => covers(path, { ...path, part: 'payload', steps: [...whole, EVERY_KEY] }));
  const added = gaps.flatMap(({ whole, partial }) => copyKeptPaths(paths, partial, whole));
  return [...paths.filter((path) => !isTooWide(path)), ...added];
}

function findGaps(found: FoundEvents, paths: readonly RecordPath[]): Gap[] {
  if (!paths.some(({ list }) => list === 'keep')) return [];
  const { payload } = rulesOf(paths);
  const listed = paths.filter(({ list, part }) => list !== 'hide' && part === 'payload');
  const gaps = new Map<string, Gap>();
  for (const versions of findVersions(found, listed)) {
    for (const { steps } of listed) {
      const own = versions.find((version) => version.every((step, at) => steps[at] === step));
      if (own === undefined) continue;
      for (const other of versions) {
        let [ofOwn, ofOther] = [own.reduce(ruleAfter, payload), other.reduce(ruleAfter, payload)];
        for (let at = own.length; at < steps.length && gaps.size < NOTED_MAX; at++) {
          if (picksFields(ofOwn) && deliversEveryField(ofOther)) {
            const gap = { partial: steps.slice(0, at), whole: [...other, ...steps.slice(own.length, at)] };
            gaps.set(JSON.stringify(gap), gap);
          }
          [ofOwn, ofOther] = [ruleAfter(ofOwn, steps[at]!), ruleAfter(ofOther, steps[at]!)];
        }
      }
    }
  }
  return [...gaps.values()];
}

/** Returns the paths of each event's versions. Without a record or schema, any listed `before` or `after` is a row. */
function findVersions({ events, knowsPayload }: FoundEvents, listed: readonly RecordPath[]): Steps[][] {
  const assumed = listed.flatMap(({ steps }) => {
    const at = steps.findIndex((step) => step === DEBEZIUM.row || step === DEBEZIUM.oldRow);
    return at < 0 ? [] : JSON.stringify([...steps.slice(0, at), DEBEZIUM.oldRow]);
  });
  return [...(knowsPayload ? events : new Set(assumed))].slice(0, NOTED_MAX).map((text) => {
    const oldRow: Steps = JSON.parse(text);
    const { row } = CHANGE_FEEDS.find((feed) => feed.oldRow === oldRow.at(-1))!;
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

function deliversEveryField(rule: FieldRule): boolean {
  const { action, keepsUnlisted } = ruleAfter(rule, EVERY_KEY);
  return keepsUnlisted && action !== 'hide' && action !== 'hash';
}
