/**
 * Says whether retention has deleted only records that a group's filter had rejected (docs/contract/kafka-progress.md).
 */
import { overridesGroup } from '../../../config/client-ids.js';
import { clientEntry } from '../../../config/name-patterns.js';
import { Refusal } from '../../../core/error-codes.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { ReaderRange } from '../floors/floors.js';
import { type KnownReader, Selections } from './selections.js';

/**
 * Returns a test that is true only if a verified gap (offsets known to have no match) covers the whole range, at both
 * isolation levels. Its promise never rejects.
 */
export function rejectedRangeTest(
  options: FilteringOptions,
  clients: ReadonlyMap<string, string | null>,
): (range: ReaderRange) => Promise<boolean> {
  const { policies, settings, grace, proxyState } = options;
  const selections = new Selections(options);
  const readerOf = ({ group, clientId }: ReaderRange): KnownReader => {
    const [name, filter = null] = clientEntry(clients, clientId) ?? [];
    if (name === undefined) return { is: 'group', group };
    return overridesGroup([name, filter]) ? { is: 'named', filter } : { is: 'group', group, otherwise: filter };
  };
  return async (range) => {
    if (grace?.isServing === true) return false;
    try {
      const view = (await policies.kafkaTopics(settings.stream)).viewNamed(range.topic);
      const { topic } = view ?? range;
      const reader: KnownReader = view === undefined ? readerOf(range) : { is: 'view', view };
      const [selection] = (await selections.ofAsked([{ reader, topic }])).values();
      if (selection?.is !== 'filtered') return false;
      const id = view?.base_id ?? (await proxyState.gaps.currentId(topic));
      if (id === undefined) return false;
      const filteredPartition = { entry: selection.common.entry, topic, id, partition: range.partition };
      const found = await proxyState.gaps.confirm(filteredPartition, false, range.from);
      return found !== undefined && range.to <= found.gap.next;
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) options.onFault(thrown);
      return false;
    }
  };
}
