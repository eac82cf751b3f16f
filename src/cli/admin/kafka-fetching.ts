/** Warnings of `winnow kafka check` about topics that the broker sends separately to several readers. */
import type { KafkaGroup } from '../../connectors/kafka/client/group-members.js';
import { commandText } from '../../core/shell-word.js';
import type { KafkaSummary } from '../../api/capabilities.js';
import type { ViewStatus } from '../../api/views.js';
import type { ReaderDelivery } from './kafka-report.js';

const TURN_ON =
  'Set kafka.fetch_once = true to fetch it once for all its views. Quotas and audit entries then move from the ' +
  'consumers to the principal in kafka.broker, which needs Read on the bases.';

/** Warns that `kafka.fetch_once` isn't in effect. The text is the same for all views of one source topic. */
export function fallbackWarning({ topic, fetching }: ViewStatus): string | undefined {
  if (fetching?.mode !== 'fallback') return undefined;
  return `The views of ${topic} use their consumers' connections, although kafka.fetch_once is on. ${fetching.detail}`;
}

/** Returns a warning for each topic that several readers fetch separately, although they could share one fetch. */
export function repeatedFetches(
  { fetch_once, client_reads = [] }: Pick<KafkaSummary, 'fetch_once' | 'client_reads'>,
  ofViews: readonly ReaderDelivery[],
  inKafka: readonly KafkaGroup[],
): string[] {
  const running = new Set(inKafka.flatMap(({ group, members }) => (members.length > 0 ? group : [])));
  // Each group that reads a view fetches for itself.
  const consumersOf = (reader: string): string[] => {
    const ofView = ofViews.filter(
      ({ kind, name, view }) => kind === 'group' && `view ${view}` === reader && running.has(name),
    );
    return ofView.length > 1 ? ofView.map(({ name }) => `${reader} (group ${name})`) : [reader];
  };
  return client_reads.flatMap(({ topic, readers }) => {
    const groups = readers.filter((reader) => !reader.startsWith('view '));
    // With `kafka.fetch_once` on, a view fetches separately only in a fallback, which `fallbackWarning` reports.
    const all = fetch_once ? groups : readers.flatMap(consumersOf);
    if (all.length < 2) return [];
    const fact = `In the last minute, the broker sent ${topic} separately to each of: ${all.join(', ')}.`;
    return [fact, ...(fetch_once ? [] : [TURN_ON]), ...(groups.length > 0 ? [viewAdvice(topic)] : [])].join(' ');
  });
}

function viewAdvice(topic: string): string {
  return (
    "Only views share their fetches, so let the groups read views in place of their filters. Copy a group's " +
    'offsets to its view, or it starts over. To make one: ' +
    commandText('winnow view create', ['NAME'], '--topic', topic, '--where', 'EXPRESSION')
  );
}
