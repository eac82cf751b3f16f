/**
 * Samples the inputs of `preview`, `diff` and `fields`: the first records of files and pipes, and the newest of topics
 * and partitions. The inputs share one budget.
 */
import { Refusal, refuse } from '../../core/error-codes.js';
import { isJson } from '../../core/json/is-json.js';
import type { ExplainPlan, RangeInput } from '../../engine/scan/plan/plan-preview.js';
import { readNewest, type Tail, tailsOf } from '../../server/samples/newest-records.js';
import { type LogRanges, rangesOf } from '../../server/samples/ranges.js';
import { Sample } from '../../server/samples/sample.js';
import type { Origin, RangeRead } from '../../api/preview.js';
import { type CommandOutput, STANDARD_OUTPUT } from '../command-output.js';
import { maySkip } from '../../core/record/fault-advice.js';
import { EXPRESSION_DIALECT, type FilterArguments, type GivenFilter } from '../filter-options.js';
import { refuseEach } from '../input/each-path.js';
import { rethrowWithHints, unsealedHints } from '../input/file-hints.js';
import { documentAdvice } from '../input/inner-list.js';
import type { ClusterArguments } from '../input/cluster-option.js';
import { type Input, InputList, type Records, type TopicInput } from '../input/list.js';
import { type InputReader, readInput } from '../input/open.js';
import { hasPrefix } from '../input/prefix.js';
import type { InputArguments } from '../input/segment-argument.js';
import { brokerIn, topicOf } from '../input/topic.js';
import { troubleText } from '../input/trouble.js';
import { createCliContext, type LocalDeps, type LocalEngine, withLocalEngine } from '../local-engine.js';
import { Payloads } from '../search/payloads.js';
import { otherTextKind } from '../input/text-kind.js';
import { printFilterWarnings } from '../warnings.js';
import { type BoundsArguments, boundsOf } from './range.js';

type Options = ClusterArguments & InputArguments & BoundsArguments & Pick<InputReader, 'question'> & FilterArguments;

const NEVER = new AbortController().signal;

export interface Sampled<Answer> {
  readonly reply: Answer;
  /** Advice for standard error. */
  readonly notes?: readonly string[];
  /** What the reply's `sample.partitions` counts, for `rangeLine`. */
  readonly unit?: string;
  /** The schema registries of the inputs' clusters. Advice about decoding errors depends on them. */
  readonly registries?: LocalDeps['registries'];
}

/** Starts an engine and samples the named inputs. Each of `filters` comes with the output for its warnings. */
export function sampleInputs<Answer extends RangeRead>(
  names: readonly string[],
  options: Options,
  deps: LocalDeps,
  plan: (input: RangeInput) => ExplainPlan,
  filters: readonly (readonly [GivenFilter, CommandOutput])[] = [],
): Promise<Sampled<Answer>> {
  const list = new InputList(names, options);
  const { stores, registries } = list;
  return withLocalEngine({ ...deps, stores, brokers: list.brokers, registries }, async (engine) => {
    const topic = topicOf(list.inputs);
    const brokers = list.inputs.map(brokerIn);
    for (const [filter, output] of filters) await printFilterWarnings(engine, filter, topic, output, brokers);
    // As in `grep`, the filter decides how a text is cut into records.
    const [filter] = filters[0] ?? [];
    const question = filter && (await Payloads.of(engine, filter, deps.schemas, brokers));
    const asked = question && { question, codec: question.filter.codec, dialect: question.dialect };
    return { ...(await sampleList<Answer>(engine, list, { ...options, ...asked }, plan)), registries };
  });
}

async function sampleList<Answer extends RangeRead>(
  { runner, clock }: LocalEngine,
  { inputs, namesInputs }: InputList,
  options: Options,
  plan: (input: RangeInput) => ExplainPlan,
): Promise<Sampled<Answer>> {
  if (options.from !== undefined && (inputs.length !== 1 || inputs[0]!.kind === 'topic'))
    refuse('invalid_request', '--from goes with one file or one partition, such as kafka://HOST:PORT/TOPIC/0.');
  const sample = await Sample.begin<Answer>(
    runner,
    plan,
    { broker: inputs.map(brokerIn)[0] },
    createCliContext(clock),
    NEVER,
  );
  const notes: string[] = [];
  const tails: Tail[] = [];
  const measure = (input: Parameters<typeof logOf>[0]): Promise<LogRanges> => {
    const { log, partitions } = logOf(input);
    return rangesOf(runner, { ...log, partitions }, { wantsVisibleEnd: true }, createCliContext(clock), NEVER);
  };
  // Small files come first, so that the larger inputs get the part of the record budget that they don't use.
  for (const [index, input] of inputs.toSorted((a, b) => sizeOf(a) - sizeOf(b)).entries()) {
    const named = namesInputs ? { input: input.name } : undefined;
    try {
      if (input.kind === 'topic' || (input.kind === 'partition' && options.from === undefined)) {
        refuseEach(options);
        for (const tail of tailsOf(sample, logOf(input).log, await measure(input), named)) tails.push(tail);
        continue;
      }
      const origin = input.kind === 'partition' ? { ...named, partition: input.place.partition_id } : named;
      if (origin !== undefined) sample.cover(origin);
      if (input.kind === 'partition') sample.noteHeldBack(origin!, (await measure(input)).partitions[0]!);
      const share = Math.ceil(sample.recordsLeft / (inputs.length - index + tails.length));
      if (!sample.isOver) notes.push(...(await readFirst(sample, input, origin, share, options)));
    } catch (thrown) {
      const isExplained = thrown instanceof Refusal && input.kind !== 'unreadable';
      const detail = `${named === undefined ? `${input.name}: ` : ''}${troubleText(thrown)}`;
      sample.fail(named && sample.cover(named), isExplained ? thrown.problem : { code: 'not_found', detail });
    }
  }
  await readNewest(sample, tails);
  const reply = sample.answer();
  const { fault } = reply;
  const isStray = fault?.reason !== undefined && maySkip({ ...fault, reason: fault.reason }) && notes.length === 0;
  if (isStray && options.dialect === EXPRESSION_DIALECT)
    notes.push('A filter with --fault-policy drop goes past such records.');
  const isOfLogs = inputs.every(({ kind }) => kind === 'topic' || kind === 'partition');
  return { reply, notes, unit: isOfLogs ? 'partition' : 'input' };
}

function sizeOf(input: Input | TopicInput): number {
  return input.kind === 'file' ? input.bytes : Number.MAX_SAFE_INTEGER;
}

function logOf(input: TopicInput | (Input & { kind: 'partition' })) {
  if (input.kind === 'topic') return { log: input.log };
  const { partition_id, ...log } = input.place;
  return { log, partitions: [partition_id] };
}

/** Reads up to `share` records from `--from` on. Returns advice about what stopped it. */
async function readFirst(
  sample: Sample<RangeRead>,
  input: Input,
  origin: Origin | undefined,
  share: number,
  options: Options,
): Promise<string[]> {
  const from = boundsOf(options).from_offset ?? 0;
  const enough = new AbortController();
  let left = share;
  let notes: string[] = [];
  let document: string | undefined;
  const read = async ({ place, schemas }: Records): Promise<RangeRead | undefined> => {
    const [part] = left > 0 ? await sample.read([{ place, schemas, origin, from, recordsMax: left }]) : [];
    if (part === undefined) sample.cut();
    if (typeof part !== 'object') return undefined;
    left -= part.examined;
    return part;
  };
  const reader: InputReader = {
    question: options.question,
    note: (text) => STANDARD_OUTPUT.error(`${input.name}: ${text}`),
    async lines(chunks) {
      for await (const chunk of chunks) {
        const stop = (await read(chunk))?.stop;
        const first = chunk.next && chunk.lines[0] === 1 && options.codec !== 'text' && String(chunk.text(0));
        // `fields` and most fault policies go on after a bad line.
        if (first && !isJson(first) && (stop === 'fault' || hasPrefix(first)))
          notes = [otherTextKind(chunk.bytes) ?? []].flat();
        // Suggest `--each` only if the first record is the file's only one, or failed, as when it is too large.
        const isDocument =
          options.each === undefined && left >= share - 1 && (stop === 'fault' || chunk.lines.length === 1);
        document = isDocument ? documentAdvice(chunk.bytes) : undefined;
        if (stop !== 'end_of_visible') return enough.abort();
        chunk.release();
      }
    },
    async log(place, { file, mayGrow }) {
      if (file === undefined || !mayGrow) return void (await read({ place }));
      const part = await read({ place }).catch((thrown: unknown) => rethrowWithHints(thrown, file, options));
      notes = await unsealedHints(file, options, part?.fault?.position);
    },
  };
  await readInput(input, options, reader, enough.signal).finally(() => enough.abort());
  return document === undefined ? notes : [...notes, document];
}
