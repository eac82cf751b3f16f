/**
 * Finds the broker or store that has a topic. The lookup uses Winnow's own login. So a caller who may set the filter of
 * a topic's groups learns whether the topic exists, even without the right to read its records.
 */
import type { Finding } from '../../../api/filter-request.js';
import { mistake, note, unchecked } from '../../../api/findings.js';
import { readableBrokers } from '../../../config/load.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import type { LogSource } from '../../catalog/catalog.js';
import type { FoundTopic } from '../../run/logs/logs.js';
import { refuseMissing } from '../../samples/ranges.js';
import type { RouteCall } from '../route.js';

export interface CheckedTopic {
  readonly stream: string;
  readonly topic: string;
}

/** A topic with the broker or store that has it. */
export type FoundLog = LogSource & { readonly source: CheckedTopic };

/** Looks for the topic in `onlyLog`, or else in every broker and store that may have it. Returns a finding if missing. */
export async function findLog(
  call: RouteCall,
  source: CheckedTopic,
  onlyLog?: LogSource,
  signal = call.trace.disconnected,
): Promise<FoundLog | Finding> {
  const { config, runner, trace } = call;
  const { stream, topic } = source;
  const brokers = Object.keys(readableBrokers(config));
  const possible = brokers.filter((name) => name === stream || runner().logs.hasStreams(name));
  const logs: LogSource[] = onlyLog
    ? [onlyLog]
    : [...possible.map((broker) => ({ broker })), ...Object.keys(config.stores).map((store) => ({ store }))];
  const list = (log: LogSource, wanted: Partial<CheckedTopic>): Promise<FoundTopic[]> =>
    runner().logs.topics(log, wanted, { ...trace, signal });
  let failure: Refusal | undefined;
  for (const log of logs) {
    const found = await list(log, source).catch(asRefusal);
    if (found instanceof Refusal) failure ??= found;
    else if (found.length > 0) return { ...log, source };
  }
  if (failure) return unchecked('topic_not_checked', 'that the topic exists', failure.problem.detail);

  let hasTopics = brokers.length > 0;
  for (const log of logs) {
    const isNamed = 'broker' in log && log.broker === stream;
    const others = isNamed ? [] : await list(log, {}).catch((): FoundTopic[] => []);
    hasTopics ||= others.length > 0;
    if (!isNamed && !others.some((one) => one.stream === stream)) continue;
    const { problem } = await refuseMissing(runner(), { ...log, source }, trace, signal).catch(asRefusal);
    return mistake('topic_missing', `${problem.detail} A filter for a misspelt topic leaves the real one unfiltered.`);
  }
  // Groups can also read segments that their requests carry or name.
  if (!hasTopics) return note('no_records', `The service has no topics, so the filter wasn't tried on ${topic}.`);
  const advice = config.kafka ? ` The stream of the Kafka listener is ${config.kafka.stream}.` : '';
  return mistake('stream_missing', `No broker or store of the service has the stream ${stream}.${advice}`);
}
