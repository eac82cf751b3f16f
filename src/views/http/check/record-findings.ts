/**
 * Tries a filter on the newest records of a topic. A misspelt field matches nothing and causes no error, so only real
 * records reveal it. The findings quote the records' fields, so the caller needs the grants of a preview. For a view
 * that hides fields, they quote no value.
 *
 * A *preview* runs only the filter. A *trial* also applies the view's hidden fields and table form.
 */
import { withoutLists } from '../../../server/catalog/views/hiding.js';
import { grantsToSearch } from '../../../core/access/advice.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import {
  type FieldLists,
  type GivenOptions,
  hidesFields,
  readingOptionsOf,
  tableFormOf,
} from '../../../core/options/filter-options.js';
import { causeOf, faultAdvice, faultText, maySkip, type NamedFault } from '../../../core/record/fault-advice.js';
import { pathsOf } from '../../../server/run/definition.js';
import type { Runner } from '../../../server/run/runner.js';
import type { CheckSample, FilterCheck, Finding, ValidateReply, ValidateRequest } from '../../../api/filter-request.js';
import { mistake, note, unchecked } from '../../../api/findings.js';
import type { PreviewReply } from '../../../api/preview.js';
import type { Trial } from '../../../api/trial.js';
import type { RouteCall } from '../../../server/http/route.js';
import { runSample } from '../../../server/http/routes/filters.js';
import { PartitionCounts } from './idle-partitions.js';
import { RECORDS_MIN, replyWithHints, whySampleIncomplete, whyTrialIncomplete } from './sample-gap.js';
import type { FoundLog } from '../../../server/http/routes/find-log.js';
import { clusterOf } from './table-findings.js';
import { planTrial } from '../../tasks/plan-trial.js';

/** The most fields that a preview's hints track. */
const PATHS_MAX = 32;

/** The field names at the start of a path, up to its first index: `a.b` of `a.b[0].c`. */
const LEADING_NAMES = /^[A-Za-z_][\w-]*(\.[A-Za-z_][\w-]*)*(?=$|\[|\.\d)/;

type Filter = Omit<ValidateRequest, 'stream' | 'topic'> & GivenOptions<keyof FieldLists>;

type SubjectSchemas = Awaited<ReturnType<Runner['latestSchema']>>;
type TrialSchemas = Record<'latest' | 'ofKeys', SubjectSchemas>;

/** The fields that a filter reads, as its language spells them. */
type Paths = Pick<ValidateReply, 'paths' | 'optional_paths'>;

export async function checkRecords(
  call: RouteCall,
  filter: Filter & GivenOptions<'as_table'>,
  paths: Paths,
  log: FoundLog,
  sample: CheckSample | undefined,
  view: { readonly isPrivate: boolean } | undefined,
): Promise<FilterCheck> {
  const isPrivate = view?.isPrivate === true;
  const tableForm = tableFormOf(filter);
  const what = `the filter against recent records of ${log.source.topic}`;
  const notChecked = (why: string): Finding => unchecked('records_not_checked', what, why);
  const preview = async (tried: Filter): Promise<PreviewReply & { counts: PartitionCounts }> => {
    const counts = new PartitionCounts();
    const request = { ...withoutLists(tried), ...log, ...sample, max_records: 0 };
    return { ...(await runSample<PreviewReply>({ ...call, onPart: counts.add }, ['preview', request])), counts };
  };
  const tryOn = async (range: CheckSample | undefined): Promise<Trial> => {
    const request = { ...filter, ...log, ...range, ...(await schemasFor(call, filter, log)), isPrivate };
    return runSample(call, [(input) => planTrial(request, input), request]);
  };
  try {
    // Preview twice: only `stop` reports a fault's cause, and only `drop` counts all faults.
    const hasPolicy = call.dialects.some(
      ({ name, beside }) => name === filter.dialect && beside.includes('fault_policy'),
    );
    const first = await preview(hasPolicy ? { ...filter, fault_policy: 'stop' } : filter);
    const whole = first.fault && hasPolicy ? await preview({ ...filter, fault_policy: 'drop' }) : first;
    const trial = hidesFields(filter) || sample || tableForm ? await tryOn(sample) : undefined;
    // Without lists or a form, a trial serves only to find out whether the topic holds a table, and what that shows.
    const ofTopic = !trial && clusterOf(call, log) ? await tryOn({ max_records: 0 }).catch(asRefusal) : undefined;
    const older = tableForm && sample?.from_offset === undefined ? await oldestRowNotes(trial!, tryOn) : [];
    const presence = filter.dialect === 'cel' ? undefined : presenceTest(filter, paths);
    const {
      hints = [],
      optional_hints: optional = [],
      advisory_hints: advisory = [],
    } = presence === undefined ? replyWithHints(whole, trial) : await preview(presence);
    const whyIncomplete = whySampleIncomplete(whole) ?? (trial && whyTrialIncomplete(trial));
    const findings = [
      ...(whyIncomplete === undefined ? [] : [notChecked(whyIncomplete)]),
      ...hints.map((hint, at) => {
        if (optional.includes(at)) return note('optional_field_absent', hint);
        return advisory.includes(at) ? note('no_record_fits', hint) : mistake('no_record_fits', hint);
      }),
      ...faultFindings(first, whole),
      // With `upsert`, a partition without matches still has tombstones.
      ...(view && tableForm !== 'upsert' ? whole.counts.idleFindings() : []),
      // If the sample is incomplete, drop the trial's `path_not_found` notes: the paths may well be right.
      ...(trial?.findings ?? []).filter((one) => whyIncomplete === undefined || !isDoubtAboutPath(one)),
      ...(ofTopic instanceof Refusal ? [notChecked(ofTopic.problem.detail)] : ((trial ?? ofTopic)?.ofReaders ?? [])),
      ...older,
    ];
    if (whole.examined === 0 && whole.fault === undefined && whyIncomplete === undefined) {
      const hint = `The topic ${log.source.topic} has no records yet, so the filter wasn't tried on any.`;
      findings.push(note('no_records', hint));
    }
    if (trial?.stop === 'deadline' && whyIncomplete === undefined)
      findings.push(note('few_records', `The time ran out, so the view was tried on only ${trial.examined} records.`));
    if (sample === undefined) return { findings };
    return { findings, records: trial!.records, ...(filter.hash?.length && { has_random_secret: true }) };
  } catch (thrown) {
    const { code, detail } = asRefusal(thrown).problem;
    call.trace.audit.logRefusal(code);
    return {
      findings: [
        notChecked(code === 'forbidden' ? `That needs these grants: ${grantsToSearch(log).join(' ')}` : detail),
      ],
    };
  }
}

/** Checks the oldest records too, since rebuilding a table starts there. All partitions have the same columns. */
async function oldestRowNotes(newest: Trial, tryOn: (range: CheckSample) => Promise<Trial>): Promise<Finding[]> {
  const isOfColumns = ({ reason }: Finding): boolean => reason === 'column_changed' || reason === 'older_rows';
  if (newest.stop === 'end_of_visible' || newest.ofReaders.some(isOfColumns)) return [];
  const range = { partition_id: 0, from_offset: 0, max_records: 0, max_examined: RECORDS_MIN };
  const oldest = await tryOn(range).catch(asRefusal);
  return oldest instanceof Refusal ? [] : [...oldest.ofOldest];
}

async function schemasFor(call: RouteCall, filter: Filter, log: FoundLog): Promise<TrialSchemas> {
  const of = (part: string): Promise<SubjectSchemas> =>
    call.runner().latestSchema(log, log.source.topic, call.trace.disconnected, part);
  const entersKey = pathsOf(filter).some(({ part, steps }) => part === 'key' && steps.length > 0);
  const [latest, ofKeys] = await Promise.all([of('value'), entersKey ? of('key') : {}]);
  return { latest, ofKeys };
}

function isDoubtAboutPath({ level, reason }: Finding): boolean {
  return level === 'note' && reason === 'path_not_found';
}

/** Only CEL produces hints about fields. For another language, builds a CEL filter that tests the same fields. */
function presenceTest(
  { document, schemas, ...options }: Filter,
  { paths, optional_paths: optional = [] }: Paths,
): Filter | undefined {
  const tests = paths.flatMap((path) => {
    const inPayload = document === 'input' ? (/^input\.(.+)/.exec(path)?.[1] ?? '') : path;
    const names = LEADING_NAMES.exec(inPayload)?.[0].split('.');
    if (names === undefined) return [];
    const field = `payload${names.map((name) => `["${name}"]`).join('')}`;
    // Both forms accept a value of any type, but only `has` marks the field as optional.
    return optional.includes(path) ? `has(${field})` : `!(${field} in [null])`;
  });
  if (tests.length === 0) return undefined;
  const reading = { ...readingOptionsOf(options), ...(schemas && { schemas }) };
  const filter_text = [...new Set(tests)].slice(0, PATHS_MAX).join(' && ');
  return { ...reading, dialect: 'cel', filter_text, fault_policy: 'drop' };
}

/**
 * Reports the records that the filter can't evaluate. A few are only a note, since they are the producer's mistake.
 * `first` is the preview that stopped at the first such record, and `whole` the preview that went on.
 */
function faultFindings(first: PreviewReply, whole: PreviewReply): Finding[] {
  const { unjudged } = whole.funnel;
  const count = unjudged.reduce((sum, { records }) => sum + records, whole.fault ? 1 : 0);
  const total = whole.examined + (whole.fault ? 1 : 0);
  const stop = whole.fault ?? first.fault;
  const reason = stop?.reason ?? unjudged.toSorted((a, b) => b.records - a.records)[0]?.reason;
  if (reason === undefined || reason === 'schema_pending') return [];
  const fault: NamedFault = { ...stop, reason };
  const others = unjudged.filter((one) => one.reason !== reason);
  const causes = [faultText(fault), ...others.map((one) => `${one.records} of them ${one.reason}`)].join('; ');
  const fact = `The filter can't evaluate ${count} of ${total} recent records (${causes}).`;
  const hint = `${fact} ${faultAdvice(fault)}`.trimEnd();
  if (causeOf(fault) === 'no_registry') return [mistake('registry_missing', hint)];
  // If a fault ended the sample early, the share of unreadable records is unknown.
  const isMost = whole.fault === undefined && count > total / 2;
  const isMisread = reason === 'unknown_schema' || (whole.fault !== undefined && !maySkip(fault));
  return [isMost || isMisread ? mistake('records_unreadable', hint) : note('some_records_unreadable', fact)];
}
