/**
 * `winnow preview INPUT… --where FILTER` explains why nothing matched. It prints the expression as a tree, with counts
 * for each node, and marks the node that rejected the most records. It uses the same runner as the service.
 *
 * Exit codes, as for `winnow scan`: 0 some record would be delivered, 1 none would, 2 the preview couldn't finish (a
 * fault under the policy `stop`, damage, an input or partition that can't be read, an invalid filter).
 */
import type { Command } from 'commander';
import { PREVIEW_RECORDS_MAX } from '../../core/limits/service-limits.js';
import { withFoldedSchema } from '../../core/record/connect-envelope.js';
import { PREVIEW_HINT } from '../../core/record/fault-advice.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import type { PreviewRecord, PreviewReply } from '../../api/preview.js';
import { type CommandOutput, countOf, EXIT_TROUBLE, guarded, STANDARD_OUTPUT } from '../command-output.js';
import { explanationLines } from './explanation-text.js';
import { type Adviser, adviserAfter, leftOutLines, localAdviser, schemaText, withAdvice } from '../faults.js';
import { type FilterArguments, filterOf, filterOptions, type GivenFilter } from '../filter-options.js';
import { funnelLines } from './funnel-text.js';
import {
  boundsOf,
  checkStandardInput,
  formatRecordLocation,
  timeoutLines,
  problemLines,
  type RangeArguments,
  rangeLine,
  rangeOptions,
  describeAbnormalStop,
  withLocalDeadline,
} from './range.js';
import type { Sampled } from './sample-inputs.js';
import { schemaDepsOf, type SchemasArgument } from '../schemas-option.js';
import { printWarnings } from '../warnings.js';
import { cut, figure, SCHEMA_FOLDED, shown, withDetail } from '../terminal-text.js';
import { jsonWithBigints } from '../../core/json/bigints.js';

export const EXIT_DELIVERS = 0;
export const EXIT_NONE = 1;

const PAYLOAD_WIDTH = 96;

const FUNNEL_HINT = 'The column "mismatch" shows which one differs.';
const NOT_ALL = 'Nothing in this sample matches, but other records may. "winnow grep" reads them all.';
const NONE_EXAMINED = "No record was examined, so this sample doesn't show whether anything matches.";

/** The options that choose which records a preview shows. */
export interface ShownArguments {
  readonly records?: string;
  readonly explain?: boolean;
}

interface PreviewArguments extends RangeArguments, FilterArguments, ShownArguments {
  readonly filter?: string;
}

/** Adds the command to the program. */
export function register(program: Command): void {
  shownOptions(rangeOptions(filterOptions(program.command('preview'))))
    .description('find out why nothing matched: count the records at each node of a filter')
    .option('--filter <file>', 'filter file, - for standard input')
    .option('--json', 'print the reply as one JSON object')
    .action(async (names: string[], options: PreviewArguments) => {
      process.exitCode = await guarded('preview', STANDARD_OUTPUT, () => {
        checkStandardInput(names, options.filter);
        return runPreview(names, filterOf(options.filter, options), options, STANDARD_OUTPUT);
      });
    });
}

/** Adds `--records` and `--explain` to a command. */
export function shownOptions(command: Command): Command {
  return command
    .option('--records <count>', `also show this many records, at most ${PREVIEW_RECORDS_MAX}`)
    .option('--explain', 'explain every record that is shown');
}

/** Converts `--records` and `--explain` to request members. */
export function shownOf({ records = '0', explain }: ShownArguments): { max_records: number; explain: boolean } {
  return { max_records: Math.min(countOf(records, '--records'), PREVIEW_RECORDS_MAX), explain: explain === true };
}

/** Previews the inputs without a service, and returns the exit code. */
export async function runPreview(
  names: readonly string[],
  filter: GivenFilter,
  options: RangeArguments & ShownArguments & SchemasArgument,
  output: CommandOutput,
  print: typeof printPreview = printPreview,
): Promise<number> {
  const request = { ...filter, ...boundsOf(options), ...shownOf(options) };
  const deps = schemaDepsOf(options);
  const { planPreview } = await import('../../engine/scan/plan/plan-preview.js');
  const { sampleInputs } = await import('./sample-inputs.js');
  const sampled = await sampleInputs<PreviewReply>(
    names,
    options,
    deps,
    (input) => planPreview(request, withLocalDeadline(input)),
    [[filter, output]],
  );
  return print(sampled, options, output, localAdviser(filter, { ...deps, registries: sampled.registries ?? {} }));
}

/** Prints a preview and returns the exit code that says whether anything would be delivered. */
export function printPreview(
  { reply, notes = [], unit }: Sampled<PreviewReply>,
  { json }: RangeArguments,
  output: CommandOutput,
  advise: Adviser,
): number {
  printWarnings(output, reply.warnings);
  const delivers = reply.matched + reply.unevaluated_count > 0;
  const caveat = reply.examined === 0 ? NONE_EXAMINED : NOT_ALL;
  const lines = [...replyLines(reply, unit), ...(!delivers && reply.sample?.is_whole === false ? ['', caveat] : [])];
  for (const line of json === true ? [jsonWithBigints(reply)] : lines) output.out(line);
  const ofLeftOut = adviserAfter(advise, reply.left_out, reply.examined, reply);
  for (const line of leftOutLines(reply.left_out, ofLeftOut)) output.error(line.replace(PREVIEW_HINT, FUNNEL_HINT));
  const trouble = describeAbnormalStop(reply);
  const troubles = [...problemLines(reply), ...timeoutLines(reply, delivers)];
  if (trouble !== undefined) troubles.push(withAdvice(trouble, reply.fault, advise), ...notes);
  for (const line of troubles) output.error(line);
  return troubles.length > 0 ? EXIT_TROUBLE : delivers ? EXIT_DELIVERS : EXIT_NONE;
}

function replyLines(reply: PreviewReply, unit: string | undefined): string[] {
  const { matched, rejected, unevaluated_count: unevaluated, dropped } = reply;
  const outcomes = [
    `${figure(matched)} matched`,
    `${figure(rejected)} rejected`,
    `${figure(unevaluated)} unevaluated`,
    `${figure(dropped)} dropped`,
  ];
  return [
    `examined ${figure(reply.examined)} = ${outcomes.join(' + ')}`,
    `looked ${rangeLine(reply, unit)}`,
    '',
    ...funnelLines(reply.funnel, reply.examined),
    ...(reply.hints ?? []).map((hint) => shown(hint)),
    ...reply.records.flatMap((record) => ['', ...recordLines(record)]),
    ...(reply.records.some((record) => payloadText(record) !== record.payload_text) ? ['', SCHEMA_FOLDED] : []),
  ];
}

function recordLines(record: PreviewRecord): string[] {
  const { verdict, fault, explanation } = record;
  const text = payloadText(record);
  const reason = fault === undefined ? '' : ` (${fault})${schemaText(record)}`;
  return [
    withDetail(
      `offset ${formatRecordLocation(record)}  ${verdict}${reason}  ${cut(text === null ? 'no payload' : shown(text), PAYLOAD_WIDTH)}`,
      record.fault_detail,
    ),
    ...(explanation === undefined ? [] : explanationLines(explanation.root, 1)),
  ];
}

/** Returns the payload with Kafka Connect's `schema` member collapsed. Text that isn't JSON is returned unchanged. */
function payloadText({ payload_text: text }: PreviewRecord): string | null {
  return text && (unlessThrown(() => withFoldedSchema(text), SyntaxError) ?? text);
}
