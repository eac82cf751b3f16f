/**
 * Turns the results of a trial, a dry run of a view on recent records, into messages for the view's owner
 * (docs/contract/filter-check.md "Hidden fields"). A likely leak, stall or typo is a `mistake`. What may be intended,
 * or can't be avoided, is a `note`.
 */
import { figure } from '../../../core/figure.js';
import { faultAdvice, faultText } from '../../../core/record/fault-advice.js';
import type { Finding } from '../../../api/filter-request.js';
import { findingAt } from '../../../api/findings.js';
import type { RecordPath } from '../../../engine/scan/plan/field-lists.js';
import { type Effects, NOTED_MAX, noteTwin, type Twin } from './effects.js';
import { isKeyHeader } from './feed-sample.js';
import { ENTERED_DEPTH_MAX, ENTERED_PATH_LENGTH_MAX, FIELDS_MAX } from './field-tree.js';
import { trapFindings } from './hash-traps.js';
import { type Addition, listsAdvice } from './list-advice.js';
import { type MissingPath, SUGGESTIONS_MAX } from './missing-paths.js';
import { namesakeFindings, namesakeOf } from './part-namesakes.js';
import { rowVersionFindings } from './row-versions.js';
import { encryptedPayloadFindings } from './schema-traps.js';
import type { TrialFound, TrialTask } from './trial-task.js';
import { typeHeaderFindings } from './type-headers.js';

const KEY_HIDDEN =
  'The records have keys, but `keep` lists nothing of the key, so consumers get null. If they join or update by ' +
  'key, add record.key to `keep` or `hash`.';

const CUT =
  `Some fields of a record or schema weren't compared. The check takes at most ${figure(FIELDS_MAX)}, and ` +
  `none below ${ENTERED_DEPTH_MAX} levels or a path of over ${figure(ENTERED_PATH_LENGTH_MAX)} characters. ` +
  "The view's lists still apply to all.";

const VERSIONS_CUT =
  "The topic's schema has too many versions or fields to compare all. If a listed field had another name in an old " +
  'version, list that name too.';

export function trialFindings(
  found: TrialFound,
  paths: readonly RecordPath[],
  { latest, isPrivate }: TrialTask,
): Finding[] {
  const { ofSchema, ofMatches, ofRejected, schemaFailure } = found;
  const ofRecords = ofMatches.records > 0 ? ofMatches : ofRejected;
  const twins = new Map(ofRecords.twins);
  for (const [path, twin] of ofSchema.twins) noteTwin(twins, path, twin);
  const ofRows = rowVersionFindings(found, paths);
  // The notes would name the same columns, with a remedy that leaves the row whole.
  if (ofRows.length > 0) for (const [path, { isLikelyLeak }] of twins) if (!isLikelyLeak) twins.delete(path);
  const filled = [...new Set([...ofSchema.filled, ...ofRecords.filled])];
  const listsKey = paths.some(({ list, part }) => list !== 'hide' && part === 'key');

  const findings = [
    ...missingFindings(found, paths, latest.schema !== undefined && schemaFailure === undefined),
    ...namesakeFindings(
      found.namesakes,
      paths,
      paths.filter((_, index) => !found.missing.get(index)?.tries),
    ),
    ...ofRows,
    ...leakFindings(twins, found, paths, isPrivate),
    ...faultFindings(ofRecords, ofRecords === ofMatches ? 'matches' : 'records'),
    ...(ofRecords.faults.has('not_rewritable') ? [] : Array.from(found.unhashable, unhashableFinding)),
    ...encryptedPayloadFindings(latest.schema, paths),
    ...trapFindings(found.traps),
    ...typeHeaderFindings(found.lostTypeHeaders, paths),
    ...found.ofConsumers,
  ];
  if (filled.length > 0) findings.push(filledFinding(filled));
  if (ofRecords.emptied > 0) findings.push(emptiedFinding(ofRecords));
  if (ofRecords.hasKeys && !listsKey && paths.some(({ list }) => list === 'keep'))
    findings.push(findingAt('note', 'key_hidden', KEY_HIDDEN));
  if (found.isCut) findings.push(findingAt('note', 'many_fields', CUT));
  if (found.versions.isCut && paths.some(({ list }) => list !== 'keep'))
    findings.push(findingAt('note', 'many_versions', VERSIONS_CUT));
  if (schemaFailure !== undefined) {
    const hint = `Couldn't check the paths against the topic's schemas. ${schemaFailure}`;
    findings.push(findingAt('unchecked', 'schema_not_checked', hint));
  }
  return findings;
}

type Missing = RecordPath & MissingPath & { readonly isInOtherVersion: boolean };

function missingFindings(found: TrialFound, paths: readonly RecordPath[], hasSchema: boolean): Finding[] {
  const all = [...found.missing].flatMap(([index, known]): Missing[] => {
    const [path, history] = [paths[index]!, found.versions.histories.get(index)];
    // The old name of a field is needed for the old records.
    if (history?.isRenamed === true) return [];
    // Debezium writes these headers only when a row's key changes, so a sample rarely has them.
    if (isKeyHeader(path) && path.steps.length === 1) return [];
    const meant = namesakeOf(found.namesakes, path) ?? known.meant;
    return [{ ...path, ...known, meant, isInOtherVersion: history !== undefined }];
  });
  const [tried, untried] = [
    all.filter(({ tries }) => tries > 0),
    all.filter(({ tries, text }) => tries === 0 && text !== '*'),
  ];
  const findings = tried.slice(0, SUGGESTIONS_MAX).map((path) => {
    const where = hasSchema && path.part === 'payload' ? 'neither the latest schema nor a' : 'no';
    const hint = `\`${path.list}\` lists \`${path.text}\`, but ${where} recent record has it. ${adviceFor(path)}`;
    return findingAt(levelOf([path]), 'path_not_found', hint);
  });
  const rest = tried.slice(SUGGESTIONS_MAX);
  if (rest.length > 0) {
    const hint = `These paths weren't found either: ${listText(rest.map(({ text }) => text))}.`;
    findings.push(findingAt(levelOf(rest), 'path_not_found', hint));
  }
  if (untried.length > 0) {
    const fact = `There is no readable record or schema in which to look for ${listText(untried.map(({ text }) => text))}.`;
    findings.push(findingAt('note', 'path_not_found', `${fact} A misspelt path does nothing.`));
  }
  return findings;
}

function adviceFor({ meant, isInOtherVersion, isBelowEmpty }: Missing): string {
  if (meant !== undefined) return `Did you mean \`${meant}\`?`;
  if (isInOtherVersion) return 'An earlier schema has it. If the field has a new name now, list that too.';
  if (isBelowEmpty) return "It leads through a field that is null or empty so far, so its spelling can't be checked.";
  return 'Such a path does nothing.';
}

function levelOf(paths: readonly Missing[]): Finding['level'] {
  const mayBeRight = ({ isAllowed, isBelowEmpty, isInOtherVersion, meant }: Missing): boolean | undefined =>
    meant === undefined && (isAllowed || isBelowEmpty || isInOtherVersion);
  return paths.every(mayBeRight) ? 'note' : 'mistake';
}

/** Reports hidden data that is still delivered. The last mistake also gives lists that fix all leaks by field name. */
function leakFindings(
  twins: Effects['twins'],
  { versions }: TrialFound,
  paths: readonly RecordPath[],
  isPrivate: boolean,
): Finding[] {
  const renamed = [...versions.histories]
    .filter(([, { delivered }]) => delivered.size > 0)
    .map(([index, { delivered }]) => ({ ...paths[index]!, names: [...delivered] }));
  const findings = [...twinFindings(twins, paths, isPrivate), ...renamed.slice(0, NOTED_MAX).map(renameFinding)];
  // A text inside another field has several remedies, and hiding that field may not be the best.
  const byName = [...twins].filter(([, { by, isLikelyLeak }]) => by === 'name' && isLikelyLeak);
  const additions: Addition[] = [
    ...byName.map(([text, { list }]) => ({ list, text })),
    ...renamed.flatMap(({ list, names }) => names.map((text) => ({ list, text }))),
  ];
  if (additions.length === 0) return findings;
  const last = findings.findLast(({ level }) => level === 'mistake')!;
  const remedy = listsAdvice(paths, additions);
  const hint = `${last.hint} To cover every field of those names, ${remedy.cli}.`;
  return findings.map((one) => (one === last ? { ...one, hint, remedy } : one));
}

function twinFindings(twins: Effects['twins'], listed: readonly RecordPath[], isPrivate: boolean): Finding[] {
  // A new `keep` hides all that it doesn't list. A private view gets its list from the finding `keep_missing`.
  const others = isPrivate ? 'the other fields that they get' : '`payload`, `headers` and `record.key`';
  const beside = listed.some(({ list }) => list === 'keep') ? '' : `, beside ${others}`;
  const groups = new Map<string, Twin & { readonly paths: string[] }>();
  for (const [path, twin] of twins) {
    const key = JSON.stringify(twin);
    groups.set(key, { ...twin, paths: [...(groups.get(key)?.paths ?? []), path] });
  }
  const ordered = [...groups.values()].toSorted((a, b) => Number(a.by === 'name') - Number(b.by === 'name'));
  return ordered.map(({ hidden, by, isLikelyLeak, isImplied, leaksText, paths }) => {
    const subject = isImplied ? 'Once a match fills what is null now, consumers get' : 'Consumers still get';
    const fact =
      by === 'name'
        ? `${subject} ${listText(paths)}, with the same name as \`${hidden}\`.`
        : `${subject} a string of \`${hidden}\`, in ${listText(paths)}.`;
    const ifMeant = isLikelyLeak && !leaksText ? ` If they may, list it in \`keep\`${beside}.` : '';
    const hint = `${fact} If they must not, hide that too.${ifMeant}`;
    return findingAt(isLikelyLeak ? 'mistake' : 'note', 'still_visible', hint);
  });
}

function renameFinding({ text, names }: RecordPath & { readonly names: readonly string[] }): Finding {
  const hint = `In another version of the schema, \`${text}\` has the name ${listText(names)}. Consumers get it from the records of that version.`;
  return findingAt('mistake', 'field_renamed', hint);
}

function faultFindings({ faults, records: total }: Effects, what: string): Finding[] {
  return Array.from(faults.values(), ({ first, stops, records }) => {
    const fact = `The view can't rewrite ${records} of ${total} recent ${what} (${faultText(first)}).`;
    const fate = stops ? 'Such a match stops its partition.' : 'Such a match is left out.';
    const isMistake = stops || records > total / 2;
    const hint = `${fact} ${fate} ${isMistake ? faultAdvice(first) : ''}`.trimEnd();
    return findingAt(isMistake ? 'mistake' : 'note', 'not_rewritable', hint);
  });
}

function unhashableFinding(path: string): Finding {
  const hint = `\`${path}\` is not a string in the latest schema, so it can't be hashed, and no match that has it is delivered. List it in \`hide\` instead.`;
  return findingAt('mistake', 'not_rewritable', hint);
}

function emptiedFinding({ emptied, records }: Effects): Finding {
  const hint =
    `Consumers get "" for ${emptied} of the strings in ${records} recent records. Those are no JSON, but may hold a ` +
    'field that `**` seeks, as User{password=x} does. To deliver them, list the places of that field instead.';
  return findingAt('note', 'strings_emptied', hint);
}

function filledFinding(paths: readonly string[]): Finding {
  const fact = `These hidden fields can't be null, so consumers get a value such as 0 or "" that looks like data: ${listText(paths)}. An enum gets its default or first symbol.`;
  return findingAt('note', 'not_null', fact);
}

function listText(paths: readonly string[]): string {
  const shown = paths.slice(0, NOTED_MAX - 1).map((path) => `\`${path}\``);
  return shown.join(', ') + (paths.length > shown.length ? ' and more' : '');
}
