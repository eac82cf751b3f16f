/**
 * `winnow test FILTER --payload FILE` runs a filter on one record and explains every node. For a CBOR
 * filter, the payload may be given as JSON.
 *
 * Exit codes: 0 selected, 1 rejected, 2 the filter couldn't evaluate the record or the command failed.
 */
import type { Command } from 'commander';
import { wireText } from '../../client/wire-text.js';
import type { TestReply } from '../../api/filter-request.js';
import { type CommandOutput, EXIT_TROUBLE, guarded, STANDARD_OUTPUT } from '../command-output.js';
import { explanationLines } from './explanation-text.js';
import { type FilterArguments, filterOf, filterOptions, type GivenFilter } from '../filter-options.js';
import { type RecordArguments, recordOf, recordOptions } from './record-options.js';
import { type Adviser, localAdviser, schemaText } from '../faults.js';
import { schemaDepsOf, type TopicArgument, topicOption } from '../schemas-option.js';
import { withDetail } from '../terminal-text.js';
import { printWarnings, printFilterWarnings } from '../warnings.js';
import { unlessThrown } from '../../core/unless-thrown.js';

const EXIT_SELECTED = 0;
const EXIT_REJECTED = 1;

const EXAMPLES = `
Examples:
  winnow test --where 'mode == "safe"' --payload record.json
  winnow test --where 'mode == "safe"' --payload record.json --codec cbor   # a JSON object or array is converted`;

interface TestArguments extends FilterArguments, RecordArguments, TopicArgument {
  readonly json?: boolean;
}

/** Adds the command to the program. */
export function register(program: Command): void {
  recordOptions(topicOption(filterOptions(program.command('test'))))
    .description('run a filter on one record and explain every node')
    .argument('[filter]', 'filter file')
    .option('--json', 'print the reply as one JSON object')
    .addHelpText('after', EXAMPLES)
    .action(async (file: string | undefined, options: TestArguments) => {
      process.exitCode = await guarded('test', STANDARD_OUTPUT, () => runTest(file, options, STANDARD_OUTPUT));
    });
}

/** Runs the command and returns its exit code. */
export async function runTest(
  file: string | undefined,
  options: TestArguments,
  output: CommandOutput,
): Promise<number> {
  const filter = filterOf(file, options);
  const record = recordOf(options);
  const { converted, note } =
    (await codecOf(filter)) === 'cbor' ? (await import('./cbor-sample.js')).cborSample(record.payload) : {};
  const request = { ...filter, record: wireText({ ...record, payload: converted ?? record.payload }) };
  const { createCliContext, withLocalEngine } = await import('../local-engine.js');
  const deps = schemaDepsOf(options);
  const reply = await withLocalEngine(deps, async (engine) => {
    await printFilterWarnings(engine, filter, options.topic, output);
    return engine.runner.test(request, createCliContext(engine.clock), new AbortController().signal);
  });
  if (note !== undefined) output.error(`note: ${note}`);
  return printTest(
    { ...reply, ...(converted && { payload_converted_from: 'json' }) },
    options,
    output,
    localAdviser(filter, deps),
  );
}

/** Returns the codec: the option, or in dialects without it the filter's own member. Bad JSON is reported later. */
async function codecOf({ codec, dialect, filter_text: text }: GivenFilter): Promise<unknown> {
  const { DEFAULT_DIALECT, DIALECTS } = await import('../../engine/filter/dialect/dialects.js');
  const { optionMembers } = await import('../../engine/scan/plan/plan-options.js');
  const language = DIALECTS.get(dialect ?? DEFAULT_DIALECT);
  if (language === undefined || optionMembers(language).includes('codec')) return codec;
  return unlessThrown(() => JSON.parse(text)?.codec, SyntaxError);
}

/** Prints the verdict and its explanation, and returns the exit code. */
export function printTest(
  reply: TestReply,
  { json }: { readonly json?: boolean },
  output: CommandOutput,
  advise: Adviser,
): number {
  printWarnings(output, reply.warnings);
  for (const line of json === true ? [JSON.stringify(reply)] : replyLines(reply)) output.out(line);
  const { fault: reason, schema_id, schema_guid, fault_detail: detail, fault_cause: cause } = reply.explanation;
  const advice = reason === undefined ? '' : advise({ reason, schema_id, schema_guid, detail, cause });
  if (advice !== '') output.error(advice);
  return { selected: EXIT_SELECTED, rejected: EXIT_REJECTED, fault: EXIT_TROUBLE }[reply.explanation.verdict];
}

function replyLines({ policy, explanation }: TestReply): string[] {
  const reason = explanation.fault === undefined ? '' : ` (${explanation.fault})${schemaText(explanation)}`;
  const lines = [withDetail(`${explanation.verdict}${reason}  digest ${policy.digest}`, explanation.fault_detail)];
  return [...lines, ...explanationLines(explanation.root)];
}
