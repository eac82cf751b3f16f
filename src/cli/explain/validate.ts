/**
 * `winnow validate FILTER` checks a filter and prints its digest, the fields that it reads, and its cost. It also
 * warns about a CEL pattern that RE2 refuses, which a service doesn't.
 *
 * Exit codes: 0 accepted, 1 refused, 2 unreadable file, wrong command line, or a schema registry that is down.
 */
import type { Command } from 'commander';
import { problemOf } from '../../core/error-codes.js';
import { safeJson } from '../../core/safe-text.js';
import type { ValidateReply } from '../../api/filter-request.js';
import { type CommandOutput, EXIT_TROUBLE, guarded, problemLines, STANDARD_OUTPUT } from '../command-output.js';
import {
  EXPRESSION_DIALECT,
  type FilterArguments,
  filterOf,
  filterOptions,
  jsonSchemaOptions,
} from '../filter-options.js';
import { schemaDepsOf, type TopicArgument, topicOption } from '../schemas-option.js';
import { warningLines } from '../warnings.js';

const EXIT_ACCEPTED = 0;
const EXIT_REFUSED = 1;

interface ValidateArguments extends FilterArguments, TopicArgument {
  readonly strict?: boolean;
  readonly json?: boolean;
}

/** Adds the command to the program. */
export function register(program: Command): void {
  const command = topicOption(filterOptions(program.command('validate')));
  jsonSchemaOptions(command)
    .description('check a filter: digest, what it reads, cost, warnings')
    .argument('[filter]', 'filter file, - for standard input')
    .option('--strict', 'refuse unknown fields instead of warning')
    .option('--json', 'print the reply, or the problem, as one JSON object')
    .action(async (file: string | undefined, options: ValidateArguments) => {
      process.exitCode = await guarded('validate', STANDARD_OUTPUT, () => runValidate(file, options, STANDARD_OUTPUT));
    });
}

/** Runs the command and returns its exit code. */
export async function runValidate(
  file: string | undefined,
  options: ValidateArguments,
  output: CommandOutput,
): Promise<number> {
  const { topic } = options;
  const request = {
    ...filterOf(file, options),
    strict: options.strict === true,
    ...(topic === undefined ? {} : { topic }),
  };
  const { createCliContext, withLocalEngine } = await import('../local-engine.js');
  const reply = await withLocalEngine(schemaDepsOf(options), async ({ runner, clock }) => {
    try {
      return await runner.validate(request, createCliContext(clock), new AbortController().signal);
    } catch (thrown) {
      const problem = problemOf(thrown);
      if (problem.code === 'backend') throw thrown;
      if (options.json === true) output.out(safeJson(JSON.stringify(problem)));
      else for (const line of problemLines(problem)) output.error(line);
      // A registry that is down says nothing about the filter.
      return problem.code === 'unavailable' ? EXIT_TROUBLE : EXIT_REFUSED;
    }
  });
  if (typeof reply === 'number') return reply;
  // RE2 makes code out of strings as it loads, which is forbidden while the engine runs.
  if (request.dialect === EXPRESSION_DIALECT) {
    const { re2Warnings } = await import('./re2-warnings.js');
    reply.warnings.push(...(await re2Warnings(request.filter_text)));
  }
  for (const line of options.json === true ? [JSON.stringify(reply)] : replyLines(reply, request.filter_text))
    output.out(line);
  return EXIT_ACCEPTED;
}

function replyLines(reply: ValidateReply, text: string): string[] {
  const { cost } = reply;
  return [
    `digest    ${reply.digest}`,
    `reads     ${[...reply.paths, ...reply.header_keys.map((key) => `header ${key}`)].join(', ') || 'nothing'}`,
    `cost      ${cost.class}, score ${cost.score}${cost.indexable ? ', indexable' : ''}`,
    ...reply.warnings.flatMap((warning) => warningLines(warning, text)),
  ];
}
