/**
 * Puts what a trial has found into words (docs/contract/filter-check.md "Hidden fields"). A likely leak, stall or typing
 * error is a `mistake`. What may be meant, or can't be avoided, is a `note`.
 */
import { faultAdvice, faultText } from '../../core/record/fault-advice.js';
import type { Finding } from '../../wire/filter-request.js';
import type { RecordPath } from '../plan/field-lists.js';
import { type Effects, NOTED_MAX, noteTwin, type Twin } from './effects.js';
import { FIELDS_MAX } from './field-tree.js';
import { trapFindings } from './hash-traps.js';
import { type MissingPath, SUGGESTIONS_MAX } from './missing-paths.js';
import { encryptedPayloadFindings } from './schema-traps.js';
import type { TrialFound, TrialTerms } from './trial-task.js';
import { typeHeaderFindings } from './type-headers.js';

const KEY_HIDDEN =
  'The records have keys, but `keep` lists nothing of the key, so consumers get null. If they join or update by ' +
  'key, add record.key to `keep` or `hash`.';

const CUT = `Only the first ${FIELDS_MAX.toLocaleString('en')} fields of a record or schema were compared.`;

export function trialFindings(found: TrialFound, paths: readonly RecordPath[], { latest }: TrialTerms): Finding[] {
  const { ofSchema, ofMatches, ofRejected, schemaFailure } = found;
  const ofRecords = ofMatches.records > 0 ? ofMatches : ofRejected;
  const twins = new Map(ofRecords.twins);
  for (const [path, twin] of ofSchema.twins) noteTwin(twins, path, twin);
  const filled = [...new Set([...ofSchema.filled, ...ofRecords.filled])];
  const listsKey = paths.some(({ list, part }) => list !== 'hide' && part === 'key');

  const findings = [
    ...missingFindings(found, paths, latest.schema !== undefined && schemaFailure === undefined),
    ...twinFindings(twins),
    ...faultFindings(ofRecords, ofRecords === ofMatches ? 'matches' : 'records'),
    ...(ofRecords.faults.has('not_rewritable') ? [] : Array.from(found.unhashable, unhashableFinding)),
    ...encryptedPayloadFindings(latest.schema, paths),
    ...trapFindings(found.traps),
    ...typeHeaderFindings(found.lostTypeHeaders, paths),
    ...found.ofConsumers,
  ];
  if (filled.length > 0) findings.push(filledFinding(filled));
  if (ofRecords.hasKeys && !listsKey && paths.some(({ list }) => list === 'keep'))
    findings.push(finding('note', 'key_hidden', KEY_HIDDEN));
  if (found.isCut) findings.push(finding('note', 'many_fields', CUT));
  if (schemaFailure !== undefined) {
    const hint = `Couldn't check the paths against the topic's latest schema. ${schemaFailure}`;
    findings.push(finding('unchecked', 'schema_not_checked', hint));
  }
  return findings;
}

function missingFindings({ missing }: TrialFound, paths: readonly RecordPath[], hasSchema: boolean): Finding[] {
  const all = Array.from(missing, ([index, known]) => ({ ...paths[index]!, ...known }));
  const [tried, untried] = [all.filter(({ tries }) => tries > 0), all.filter(({ tries }) => tries === 0)];
  const findings = tried.slice(0, SUGGESTIONS_MAX).map((path) => {
    const { list, text, part, meant } = path;
    const where = hasSchema && part === 'payload' ? 'neither the latest schema nor a' : 'no';
    const advice = meant === undefined ? 'Such a path does nothing.' : `Did you mean \`${meant}\`?`;
    const hint = `\`${list}\` lists \`${text}\`, but ${where} recent record has it. ${advice}`;
    return finding(levelOf([path]), 'path_not_found', hint);
  });
  const rest = tried.slice(SUGGESTIONS_MAX);
  if (rest.length > 0) {
    const hint = `These paths weren't found either: ${listText(rest.map(({ text }) => text))}.`;
    findings.push(finding(levelOf(rest), 'path_not_found', hint));
  }
  if (untried.length > 0) {
    const fact = `There is no readable record or schema in which to look for ${listText(untried.map(({ text }) => text))}.`;
    findings.push(finding('note', 'path_not_found', `${fact} A misspelt path does nothing.`));
  }
  return findings;
}

function levelOf(paths: readonly MissingPath[]): Finding['level'] {
  return paths.every(({ isAllowed, meant }) => isAllowed && meant === undefined) ? 'note' : 'mistake';
}

function twinFindings(twins: Effects['twins']): Finding[] {
  const groups = new Map<string, Twin & { readonly paths: string[] }>();
  for (const [path, twin] of twins) {
    const key = JSON.stringify(twin);
    groups.set(key, { ...twin, paths: [...(groups.get(key)?.paths ?? []), path] });
  }
  return Array.from(groups.values(), ({ hidden, by, isLikelyLeak, paths }) => {
    const fact =
      by === 'name'
        ? `Consumers still get ${listText(paths)}, with the same name as \`${hidden}\`.`
        : `Consumers still get a text of \`${hidden}\`, in ${listText(paths)}.`;
    return finding(isLikelyLeak ? 'mistake' : 'note', 'still_visible', `${fact} If they must not, hide that too.`);
  });
}

function faultFindings({ faults, records: total }: Effects, what: string): Finding[] {
  return Array.from(faults.values(), ({ first, stops, records }) => {
    const fact = `The view can't rewrite ${records} of ${total} recent ${what} (${faultText(first)}).`;
    const fate = stops ? 'Such a match stops its partition.' : 'Such a match is left out.';
    const isMistake = stops || records > total / 2;
    const hint = `${fact} ${fate} ${isMistake ? faultAdvice(first) : ''}`.trimEnd();
    return finding(isMistake ? 'mistake' : 'note', 'not_rewritable', hint);
  });
}

function unhashableFinding(path: string): Finding {
  const hint = `\`${path}\` is no text in the latest schema, so it can't be hashed, and no match that has it is delivered. List it in \`hide\` instead.`;
  return finding('mistake', 'not_rewritable', hint);
}

function filledFinding(paths: readonly string[]): Finding {
  const fact = `These hidden fields can't be null, so consumers get a value such as 0 or "" that looks like data: ${listText(paths)}. An enum gets its default or first symbol.`;
  return finding('note', 'not_null', fact);
}

function listText(paths: readonly string[]): string {
  const shown = paths.slice(0, NOTED_MAX - 1).map((path) => `\`${path}\``);
  return shown.join(', ') + (paths.length > shown.length ? ' and more' : '');
}

function finding(level: Finding['level'], reason: string, hint: string): Finding {
  return { level, pointer: '', reason, hint };
}
