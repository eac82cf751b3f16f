/**
 * Compares two definitions of a view (a filtered Kafka topic), and reports whether the new one lets readers see more
 * (docs/contract/views.md "Showing more"). Each way in which they see more, such as a wider filter, is a "gain".
 *
 * Invariant: if no gain is reported, the new definition delivers no record, field or value that the earlier definition
 * withheld. Where that can't be proven, a gain is reported.
 *
 * Exception: a record doesn't count as withheld if the earlier filter selected it and only an error (a "fault") stopped
 * its delivery, because `keep`, `hide` or `hash` didn't fit the record or another branch of the filter hit a limit.
 * Otherwise every repair of a view that is stalled at such a record would count as a gain.
 */
import { isDeepStrictEqual } from 'node:util';
import { takesSchemas } from '../../../core/codecs.js';
import { Refusal } from '../../../core/error-codes.js';
import { tableFormOf } from '../../../core/options/filter-options.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import { type Gain, plainGain } from '../../../api/view-gain.js';
import { implies, matchesEverything } from '../../../engine/filter/advice/implication.js';
import { compileFilter } from '../../../engine/filter/dialect/dialects.js';
import { forEachLeaf, type LoweredFilter, type Predicate } from '../../../engine/filter/ir.js';
import { scopeOf } from '../../../engine/filter/table/conditions.js';
import { lookupsOf, readsOf } from '../../../engine/filter/term-reads.js';
import type { RegexEngine } from '../../../engine/filter/text/regex.js';
import { pathsOf, type RecordPath, rulesOf } from '../../../engine/scan/plan/field-lists.js';
import type { ComparedDefinition, CompareTask } from './compare-task.js';
import { fieldGains } from './field-gains.js';

export interface CompareDeps {
  readonly regex: RegexEngine;
  /** False if no Avro or Protobuf can be read. Only those formats let a field or enum value have several names. */
  readonly hasSchemas: boolean;
}

interface Compiled extends ComparedDefinition {
  readonly lowered: LoweredFilter;
  readonly paths: readonly RecordPath[];
}

const CANT_TELL = "Winnow can't tell whether";

const GAINS_OF_FORMS = {
  debezium: 'With as_table "debezium", readers also get truncates, and the old row of each delete.',
  upsert: 'With as_table "upsert", readers also get the keys of records that the filter rejects, as tombstones.',
  none: "Without as_table, readers get matches as they are stored, also with an old row or key that doesn't match.",
};

const POLICIES = [
  ['faultPolicy', 'fault_policy'],
  ['foreignPolicy', 'foreign_policy'],
  ['mismatchPolicy', 'mismatch_policy'],
] as const;

/** Returns what the readers gain if `after` replaces `before`. It is empty if the view shows no more. */
export function compareDefinitions(task: CompareTask, deps: CompareDeps): Gain[] {
  const [before, after] = [task.before, task.after].map((one) => one && compiled(one, deps.regex));
  if (before === undefined || after === undefined) {
    const which = before === undefined ? 'earlier' : 'new';
    return [plainGain('unknown', `${CANT_TELL} readers get more, because it doesn't know the ${which} definition.`)];
  }
  if (before.filter.faultsOf !== after.filter.faultsOf)
    return [plainGain('unknown', `${CANT_TELL} readers get more, because they get the faults of another view.`)];
  const hasAliases = { payload: deps.hasSchemas && takesSchemas(after.lowered.codec), key: deps.hasSchemas };
  return [
    ...recordGains(before, after, deps),
    ...tableGains(before, after, deps),
    ...fieldGains(before.paths, after.paths, { ...hasAliases, headers: false }),
    ...hashGains(before, after),
  ];
}

/**
 * Compiles a definition, without schemas or the hash secret. Returns undefined if this release of Winnow refuses the
 * saved filter text, or compiles it to another digest than the saved one.
 */
function compiled(definition: ComparedDefinition, regex: RegexEngine): Compiled | undefined {
  const { filter } = definition;
  const { dialect, text, filterOptions, expectDigest } = filter;
  const options = { strict: false, regex, ...(filterOptions && { filterOptions }) };
  return unlessThrown(() => {
    const { lowered, digest } = compileFilter(dialect, text, options);
    return digest === expectDigest ? { ...definition, lowered, paths: pathsOf(filter) } : undefined;
  }, Refusal);
}

function recordGains(before: Compiled, after: Compiled, { regex, hasSchemas }: CompareDeps): Gain[] {
  const [earlier, next] = [before.lowered, after.lowered];
  const otherReading = plainGain(
    'unknown',
    `${CANT_TELL} readers get more, because the view reads records with another language, codec or schema.`,
  );
  if (matchesEverything(earlier.root)) return rewritesAlike(before, after) ? [] : [otherReading];
  if (matchesEverything(next.root))
    return [plainGain('records', 'The view no longer has a filter, so readers get every record.')];
  if (readingOf(before) !== readingOf(after)) return [otherReading];
  if (earlier.followsCelGo !== next.followsCelGo) return [versionGain(earlier.followsCelGo ? 2 : 1)];
  const isSame = isDeepStrictEqual(earlier.root, next.root);
  // A `pass` policy delivers the records that the filter can't evaluate. Any edit of the filter can add such records.
  const passing = POLICIES.find(([policy]) => next[policy] === 'pass' && !(isSame && earlier[policy] === 'pass'));
  if (passing !== undefined)
    return [plainGain('records', `With the ${passing[1]} "pass", readers get records that the filter can't evaluate.`)];
  const seesAlike = !hasSchemas || seesMapsAlike(earlier, next);
  const meetsEnums = hasSchemas && next.findsSchemas === true;
  if (seesAlike && (isSame || implies(next.root, earlier.root, { regex, meetsEnums }))) return [];
  return [plainGain('records', "The new filter may select records that the earlier one didn't.")];
}

function versionGain(earlier: number): Gain {
  const text = `With cel_version ${3 - earlier}, the filter may select records that it wouldn't with the earlier version. To keep that version, give cel_version ${earlier}.`;
  return plainGain('records', text);
}

function tableGains(before: Compiled, after: Compiled, { regex, hasSchemas }: CompareDeps): Gain[] {
  const form = tableFormOf(after.filter);
  if (form !== tableFormOf(before.filter)) return [plainGain('records', GAINS_OF_FORMS[form ?? 'none'])];
  if (form !== 'upsert') return [];
  const scope: Predicate = { node: 'all', children: scopeOf(after.lowered.root) };
  const holds = (earlier: Predicate): boolean =>
    scope.children.some((one) => isDeepStrictEqual(one, earlier)) ||
    (scope.children.length > 0 && implies(scope, earlier, { regex, meetsEnums: hasSchemas }));
  if (scopeOf(before.lowered.root).every(holds)) return [];
  return [plainGain('records', 'The conditions on the key may be wider, so readers get tombstones with more keys.')];
}

/** Serializes the settings that decide which records a filter can decode, and which values it sees in them. */
function readingOf({ lowered, listedSchemas }: Compiled): string {
  const { codec, findsSchemas, isLenient, heedsHeaders, payloadBytesMax, depthMax, readsRawBytes } = lowered;
  return JSON.stringify([
    codec,
    listedSchemas,
    findsSchemas,
    isLenient,
    heedsHeaders,
    payloadBytesMax,
    depthMax,
    readsRawBytes,
  ]);
}

/**
 * Returns true if the two filters can be compared although they may read Protobuf maps differently. A condition such as
 * `tags.exists(t, t.key == "a")` makes the whole filter read the map `tags` as a list of entries. That is harmless if
 * both filters do so for the same maps, or if one filter reads none of the maps on which they differ.
 */
function seesMapsAlike(one: LoweredFilter, other: LoweredFilter): boolean {
  const [ofOne, ofOther] = [one.entryLists ?? [], other.entryLists ?? []];
  const differing = [...ofOne, ...ofOther].filter((name) => ofOne.includes(name) !== ofOther.includes(name));
  const names = new Set<unknown>(differing.flatMap((name) => [name, ...name.split('.')]));
  const isTouched = ({ root }: LoweredFilter): boolean => {
    let found = false;
    forEachLeaf(root, (leaf) => {
      for (const { path, isDeep } of [...readsOf(leaf), ...lookupsOf(leaf)])
        found ||= (isDeep && leaf.node === 'expression') || path.some((step) => step === null || names.has(step));
    });
    return found;
  };
  return differing.length === 0 || !isTouched(one) || !isTouched(other);
}

/** True if the earlier `keep`, `hide` and `hash` paths name the same fields in every payload that `after` decodes. */
function rewritesAlike(before: Compiled, after: Compiled): boolean {
  if (rulesOf(before.paths).payload.action === 'keep' || readingOf(before) === readingOf(after)) return true;
  const { codec, schemaRefs } = before.lowered;
  return after.lowered.codec === 'json' && (codec === 'json' || (codec === 'auto' && schemaRefs.length === 0));
}

function hashGains(before: Compiled, after: Compiled): Gain[] {
  if (before.secretMark === undefined || after.secretMark === undefined) return [];
  const [earlier, next] = [before.filter.hashContext ?? '', after.filter.hashContext ?? ''];
  if (earlier !== next && next === '') {
    const text = 'The view no longer has a hash context, so readers can join its hashes with those of other views.';
    return [plainGain('hashes', text)];
  }
  if (earlier === next && before.secretMark === after.secretMark) return [];
  const cause = earlier === next ? 'secret' : 'context';
  return [
    plainGain('hashes', `All hashes change, and readers can join them with those of any view with the new ${cause}.`),
  ];
}
