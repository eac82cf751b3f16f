/**
 * The records that `winnow view preview` shows as a view's consumers get them.
 *
 * Invariant: for a view that hides fields, no stored record is printed, not even with `--json`.
 */
import { EVERY_RECORD } from '../../server/catalog/views/hiding.js';
import { ServiceError } from '../../client/errors.js';
import type { SearchOptions, SearchProblem, SearchRecord, SearchSummary } from '../../client/search.js';
import type { ViewDefinition } from '../../client/view.js';
import type { Winnow } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import { tableFormOf } from '../../core/options/filter-options.js';
import { withFoldedSchema } from '../../core/record/connect-envelope.js';
import type { CheckSample, FilterCheck } from '../../api/filter-request.js';
import type { ViewStatus } from '../../api/views.js';
import type { Warning } from '../../api/warnings.js';
import type { ServiceAccess } from '../admin/service-command.js';
import { type CommandOutput, EXIT_TROUBLE } from '../command-output.js';
import { EXIT_DELIVERS, EXIT_NONE } from '../explain/preview.js';
import { formatRecordLocation } from '../explain/range.js';
import { EXPRESSION_DIALECT } from '../filter-options.js';
import { SCHEMA_FOLDED, shown } from '../terminal-text.js';
import { printWarnings } from '../warnings.js';

/** Longer values are truncated. It is the same limit as for the records that the service's check returns. */
const VALUE_BYTES_MAX = 16 * 1024;

/** The search's timeout. A view with few matches may have to read all of a long source topic to find them. */
const SEARCH_MS = 10_000;

/** The members that `--json` gains. */
interface Delivery extends Pick<FilterCheck, 'findings' | 'has_random_secret'> {
  readonly delivered: readonly SearchRecord[];
}

interface Searched {
  readonly records: readonly SearchRecord[];
  readonly problems: readonly SearchProblem[];
  readonly summary: SearchSummary;
}

export async function deliveryOf(
  winnow: Winnow,
  view: ViewStatus,
  filter: ViewDefinition,
  sample: CheckSample,
  isSaved: boolean,
): Promise<Delivery> {
  const { findings, records = [], has_random_secret } = await winnow.filters.check({ view: view.name }, filter, sample);
  const delivered = records.map(({ after }) => after);
  if (!has_random_secret || delivered.length === 0) return { findings, delivered };
  // The check hashes with a random secret, so search the view itself for the real hashes. That fails if the view is
  // paused or the caller may not read it.
  const real = isSaved && (await search(winnow, view, sample, delivered.length).catch(unlessRefused));
  return real && real.records.length > 0
    ? { findings, delivered: real.records }
    : { findings, delivered, has_random_secret };
}

/** `printedWarnings` are the warnings that have already been printed. */
export function printDelivery(
  output: CommandOutput,
  { stream, name, revision }: ViewStatus,
  { findings, delivered, has_random_secret }: Delivery,
  printedWarnings: readonly Warning[] | undefined,
  isJson: boolean,
): void {
  if (!isJson && delivered.length > 0) {
    const lines = ['', 'Some matches, as consumers get them:', ...recordsLines(delivered)];
    const random =
      'These hashes are made with a random secret. Consumers get other ones. To see those, preview the running view ' +
      `as it is saved. That needs the role searcher:${stream}/${name}.`;
    for (const line of has_random_secret ? [...lines, random] : lines) output.out(line);
  }
  // Skip the note `replica_identity`: it doesn't depend on the sample, and was printed when `as_table` was set.
  const isTable = tableFormOf(revision?.beside ?? {}) === 'debezium';
  const isPrinted = ({ reason, hint }: Warning): boolean =>
    (isTable && reason === 'replica_identity') || printedWarnings?.some((warning) => warning.hint === hint) === true;
  printWarnings(
    output,
    findings.filter((finding) => !isPrinted(finding)),
  );
}

/** Prints the newest records of a `faults_of` view (those another view can't evaluate). Returns the exit code. */
export async function previewFaults(
  { winnow, output }: Pick<ServiceAccess, 'winnow' | 'output'>,
  view: ViewStatus,
  sample: CheckSample,
  isJson: boolean,
): Promise<number> {
  if (sample.max_records === 0)
    refuse('invalid_request', 'The preview of a view of faults has only records. Give --records 1 or more.');
  const { records, problems, summary } = await search(winnow, view, sample, sample.max_records);
  const { is_complete } = summary;
  const none = `No fault of ${view.faults_of} was found${is_complete ? '' : ', but not all records were read'}.`;
  const title = `Some faults of ${view.faults_of}, as they are stored, with nothing hidden:`;
  const lines = records.length === 0 ? [none] : [title, ...recordsLines(records)];
  for (const line of isJson ? [JSON.stringify({ delivered: records, is_complete })] : lines) output.out(line);
  for (const { partition, offset, reason, problem } of problems) {
    const where = partition === undefined ? '' : `partition ${partition}: `;
    output.error(shown(where + (problem?.detail ?? `offset ${offset} can't be read (${reason}).`)));
  }
  return problems.length > 0 ? EXIT_TROUBLE : records.length > 0 ? EXIT_DELIVERS : EXIT_NONE;
}

async function search(
  winnow: Winnow,
  { stream, name }: ViewStatus,
  sample: CheckSample,
  limit: number,
): Promise<Searched> {
  const { partition_id, from_offset, max_examined } = sample;
  const range: Partial<SearchOptions> = {
    ...(partition_id !== undefined && { partitions: [partition_id] }),
    ...(from_offset === undefined ? { order: 'newest' } : { offsets: { start: from_offset } }),
    ...(max_examined !== undefined && { max_examined }),
  };
  const records: SearchRecord[] = [];
  const problems: SearchProblem[] = [];
  const found = winnow.search({
    source: { stream, topic: name },
    broker: stream,
    filter: { dialect: EXPRESSION_DIALECT, filter: EVERY_RECORD },
    ...range,
    limit,
    deadline_ms: SEARCH_MS,
    max_value_bytes: VALUE_BYTES_MAX,
    onProblem: (problem) => void (problem.deleted === undefined && problems.push(problem)),
  });
  for await (const record of found) records.push(record);
  return { records, problems, summary: found.summary! };
}

function unlessRefused(thrown: unknown): undefined {
  if (!(thrown instanceof ServiceError)) throw thrown;
}

function recordsLines(records: readonly SearchRecord[]): string[] {
  let isFolded = false;
  const fold = (json: string): string => {
    const folded = withFoldedSchema(json);
    isFolded ||= folded !== json;
    return folded;
  };
  const lines = records.flatMap((record) => recordLines(record, fold));
  return isFolded ? [...lines, SCHEMA_FOLDED] : lines;
}

function recordLines(record: SearchRecord, fold: (json: string) => string): string[] {
  const { key_json, key_text, key, headers_text, payload_json, payload_base64, cut = {} } = record;
  const startOf = (...members: string[]): string | undefined =>
    members.flatMap((member) => (member in cut ? `${fold(cut[member]!)}…` : []))[0];
  const parts = {
    key:
      (key_json && fold(key_json)) ??
      JSON.stringify(key_text) ??
      bytesText(key) ??
      startOf('key_value', 'key_text', 'key'),
    headers: JSON.stringify(headers_text) ?? startOf('headers_text'),
    payload: (payload_json && fold(payload_json)) ?? bytesText(payload_base64) ?? startOf('payload', 'payload_base64'),
  };
  const lines = Object.entries(parts).flatMap(([name, text]) =>
    text === undefined ? [] : `  ${name.padEnd(8)} ${shown(text)}`,
  );
  return [`offset ${formatRecordLocation(record)}`, ...lines];
}

function bytesText(base64: SearchRecord['key']): string | undefined {
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64').toString() : undefined;
}
