/** The inputs, decoder and search of `winnow grep --address`, which use a service instead of the local engine. */
import type { Winnow } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import { type Adviser, localAdviser, schemaText, SERVICE_ADVISER } from '../faults.js';
import { NO_TOPIC } from '../input/list.js';
import { topicChoiceOf } from '../search/grep/addresses.js';
import type { GrepQuery } from '../search/grep/question.js';
import type { GrepInput } from '../search/grep/run-share.js';
import type { RemoteGrep } from '../search/grep/shared.js';
import { RemotePayloads } from './payloads.js';
import { LIST_ADVICE, resolveRemotePath, type RemoteLocation } from './places.js';
import { remoteProblem } from './problem.js';
import { RemoteSearch } from './search.js';

export async function remoteGrep(winnow: Winnow, names: readonly string[], question: GrepQuery): Promise<RemoteGrep> {
  if (names.length === 0) refuse('invalid_request', `After the expression, name a SOURCE/TOPIC. ${LIST_ADVICE}`);
  if ([question.sinceUs, question.untilUs].some((us = 0) => us % 1000 !== 0))
    refuse('invalid_request', 'With --address, --since and --until take at most three decimals of a second.');
  const sources = await winnow.sources();
  const inputs: GrepInput[] = [];
  for (const name of names) {
    try {
      inputs.push(inputOf(name.replace(/\/$/, ''), await resolveRemotePath(winnow, sources, name)));
    } catch (thrown) {
      inputs.push({ kind: 'unreadable', name, why: remoteProblem(thrown).detail });
    }
  }
  // The command compiles the expression only for its messages and colours, and has none of the schemas.
  const { codec, schema_refs: _refs, reader_schema: _reader, ...filter } = question.filter;
  const needsNoSchema = codec !== undefined && codec !== 'avro' && codec !== 'protobuf';
  return {
    inputs,
    advise: adviserOf(question),
    payloadsOf: (engine) => RemotePayloads.of(engine, { ...filter, ...(needsNoSchema && { codec }) }, []),
    log: (run, log, query, signal) => new RemoteSearch(winnow, run, log, query).events(signal),
  };
}

/** Advises flags only for codec problems. For schemas and limits it names the service's settings. */
function adviserOf({ filter }: GrepQuery): Adviser {
  const local = localAdviser(filter, {});
  return (fault) => {
    if (['foreign_codec', 'schema_mismatch', 'missing_schema'].includes(fault.reason)) return local(fault);
    return fault.reason === 'malformed' && schemaText(fault) === '' ? '' : SERVICE_ADVISER(fault);
  };
}

function inputOf(name: string, place: RemoteLocation): GrepInput {
  const { stream, topic = NO_TOPIC, partition } = place;
  if (stream === undefined) refuse('invalid_request', `Name a topic, as in ${name}/STREAM/TOPIC. ${LIST_ADVICE}`);
  const log = { ...place.log, source: { stream, topic } };
  const taken = place.topics.flatMap((one) => (one.stream === stream ? one.topic : []));
  const topics = topicChoiceOf(topic, taken);
  if (topics === undefined && partition !== undefined)
    return { kind: 'partition', name, place: { ...log, partition_id: partition } };
  const partitions = partition === undefined ? undefined : [partition];
  return { kind: 'topic', name, log: { ...log, partitions }, ...(topics && { topics }) };
}
