/** The records that `winnow preview` and `winnow diff` examine: the options, and the lines that say how far they got. */
import type { Command } from 'commander';
import { refuse } from '../../core/error-codes.js';
import { PREVIEW_EXAMINED_MAX } from '../../core/limits/service-limits.js';
import type { RangeInput } from '../../engine/scan/plan/plan-preview.js';
import type { DiffPart, Origin, RangeRead } from '../../api/preview.js';
import { countOf } from '../command-output.js';
import { schemaText, tornText } from '../faults.js';
import { type ClusterArguments, clusterOption } from '../input/cluster-option.js';
import { type InputArguments, inputOptions, segmentOptions } from '../input/segment-argument.js';
import { figure, shown } from '../terminal-text.js';

const EXAMPLES_SHOWN = 3;

/** The timeout of a local sample, which usually takes a second. It is generous, because it delays no other caller. */
const SAMPLE_MS_MAX = 300_000;

/** The parsed options. */
export interface BoundsArguments {
  readonly from?: string;
  readonly examine?: string;
}

/** The parsed options. */
export interface RangeArguments extends InputArguments, ClusterArguments, BoundsArguments {
  readonly json?: boolean;
}

/** Adds the inputs, and the options that say which of their records are examined. */
export function rangeOptions(command: Command, byDefault = 'standard input'): Command {
  const inputs =
    'files (their first records), folders, CLUSTER/TOPIC, kafka://HOST:PORT/TOPIC[/PARTITION] or iggy://USER:PASSWORD@HOST:PORT/STREAM/TOPIC[/PARTITION] (the newest records)';
  return inputOptions(
    segmentOptions(clusterOption(command).argument('[inputs...]', `${inputs}; default: ${byDefault}`)),
  )
    .option('--from <offset>', 'start at this offset, in one file or partition')
    .option(
      '--examine <count>',
      `number of records to examine, at most ${PREVIEW_EXAMINED_MAX}`,
      String(PREVIEW_EXAMINED_MAX),
    );
}

/** Refuses if standard input would have to bring both the records and one of these filter files. */
export function checkStandardInput(names: readonly string[], ...files: (string | undefined)[]): void {
  if (files.includes('-') && (names.length === 0 || names.includes('-')))
    refuse('invalid_request', "Standard input can't bring both a filter and the records. Name a file for one of them.");
}

/** Where the range begins and how long it is, as members of a request. */
export function boundsOf({ from, examine }: BoundsArguments): { from_offset?: number; max_examined: number } {
  const wanted = countOf(examine ?? String(PREVIEW_EXAMINED_MAX), '--examine');
  return {
    ...(from !== undefined && { from_offset: countOf(from, '--from') }),
    max_examined: Math.min(Math.max(wanted, 1), PREVIEW_EXAMINED_MAX),
  };
}

/** Replaces the service's deadline with the longer one of the command line. */
export function withLocalDeadline(input: RangeInput): RangeInput {
  return { ...input, deadlineMs: SAMPLE_MS_MAX };
}

/** Describes how far the command read, why it stopped, and the next offset. `unit` is what a sample is made of. */
export function rangeLine(reply: RangeRead, unit = 'partition'): string {
  const { stop, budget, next_scan_offset: next, budgets, sample } = reply;
  const limit =
    budget === 'examined_bytes'
      ? `${figure(budgets.max_examined_bytes)} bytes`
      : `${figure(budgets.max_examined)} records`;
  const reasons: Readonly<Record<string, string>> = {
    end_of_visible: `to the end${sample === undefined ? ' of the segment' : ''}`,
    budget: `up to the limit of ${limit}`,
    deadline: `as far as ${budgets.deadline_ms / 1000} s allowed`,
  };
  const mib = (reply.examined_bytes / (1024 * 1024)).toFixed(1);
  const goOn = next === undefined ? '' : `; next offset ${next}`;
  const torn = reply.torn_bytes === undefined ? '' : `; ${tornText(reply.torn_bytes)}`;
  const end = `${reasons[stop] ?? `up to a stop (${stop})`}, ${mib} MiB${goOn}${torn}`;
  if (sample === undefined) return end;
  const all = `${figure(sample.partitions)} ${unit}${sample.partitions === 1 ? '' : 's'}`;
  const part = unit === 'partition' && next === undefined ? 'the newest records of' : 'a sample from';
  const hidden = sample.held_back?.map(originText).join(', ');
  const held = hidden === undefined ? '' : `; an open transaction hides the newest records of ${hidden}`;
  return `in ${sample.is_whole ? all : `${part} ${figure(sample.partitions_examined)} of ${all}`}, ${end}${held}`;
}

/** For example `17`, or in a sample `2:17` for partition 2, or `17 in a.ndjson`. */
export function formatRecordLocation({ input, partition, offset }: Origin & { readonly offset: number }): string {
  return `${partition === undefined ? '' : `${partition}:`}${offset}${input === undefined ? '' : ` in ${shown(input)}`}`;
}

/** The first few examples of `total` records. */
export function examplesText(
  { examples, example_places: places }: Pick<DiffPart, 'example_places'> & { readonly examples: readonly number[] },
  total: number,
): string {
  const few = (places?.map(formatRecordLocation) ?? examples).slice(0, EXAMPLES_SHOWN);
  return few.join(', ') + (total > few.length ? ', …' : '');
}

/** Normal stops: the end of the segment, or a limit. */
const NO_TROUBLE: readonly string[] = ['end_of_visible', 'budget', 'deadline'];

/** Describes the fault or damage that stopped the command, if any. */
export function describeAbnormalStop({ stop, fault, sample }: RangeRead): string | undefined {
  if (NO_TROUBLE.includes(stop)) return undefined;
  if (stop === 'flushed') return "stopped: the file doesn't show how a transaction ends. Name the partition's folder.";
  const { reason, offset, segment, position } = fault ?? {};
  const place =
    offset !== undefined ? ` at offset ${offset}` : segment !== undefined ? ` at byte ${position} of the segment` : '';
  const origin = sample?.stopped_in === undefined ? '' : ` in ${originText(sample.stopped_in)}`;
  return `stopped: ${reason ?? stop}${place}${origin}${schemaText(fault ?? {})}`;
}

/** Reports a timeout, but only if nothing was found: an incomplete sample can't show that there is no match. */
export function timeoutLines({ stop }: RangeRead, hasFound: boolean): string[] {
  return stop === 'deadline' && !hasFound ? ['stopped: the time ran out before the sample was read. Try again.'] : [];
}

/** Names what a sample couldn't read, with one line for each cause. */
export function problemLines({ sample }: RangeRead): string[] {
  const causes = new Map<string, string[]>();
  for (const { detail, ...origin } of sample?.problems ?? [])
    causes.set(detail, [...(causes.get(detail) ?? []), originText(origin)]);
  return Array.from(causes, ([detail, origins]) => `not read: ${origins.join(', ')}: ${shown(detail)}`);
}

function originText({ input, partition }: Origin): string {
  return [partition !== undefined && `partition ${partition}`, input && shown(input)].filter(Boolean).join(' of ');
}
