/** Finds the names and types of a search's fields. Of several topics, it samples those with the first matches. */
import { useMemo } from 'preact/hooks';
import type { FieldsReply, FilterDefinition, SearchRecord } from '../../client/client.js';
import { sumOf } from '../parts/format.js';
import { toRequestFields } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { type Load, useLoad } from '../parts/use-load.js';
import { LIMITS } from '../search/run.js';
import { locateTopic, type SearchScope } from '../search/scope.js';
import { TOPIC_PATH } from './listed-fields.js';
import { useMatchFields } from './match-fields.js';

/** Each sampled topic costs a request that reads up to 1,000 records. */
const SAMPLED_TOPICS_MAX = 8;

export interface FieldSample extends Load<FieldsReply | undefined> {
  /** The error from requesting the matches' fields. If set, the sample may lack fields that only the matches have. */
  readonly matchesError: Error | undefined;
}

export function useSample(
  scope: SearchScope,
  rows: readonly SearchRecord[],
  codec: FilterDefinition['codec'],
): FieldSample {
  const { winnow } = useSession();
  const replies = useMemo(() => new Map<string, FieldsReply>(), [codec]);
  const firstRows = useMemo(() => rows.slice(0, LIMITS.pageRows), [rows]);
  const fieldsIn = (topic: string, range?: object): Promise<FieldsReply> =>
    winnow.fields({ ...toRequestFields(locateTopic(scope, topic)), ...(codec && { codec }), ...range });
  const found = new Set('topic' in scope ? [scope.topic] : firstRows.map(({ topic }) => topic!));
  const topics = [...found].slice(0, SAMPLED_TOPICS_MAX).toSorted();
  const load = useLoad(
    async (signal) => {
      // One at a time, because the search needs the browser's other connections.
      for (const topic of topics) {
        signal.throwIfAborted();
        if (replies.has(topic)) continue;
        replies.set(topic, await fieldsIn(topic));
      }
      const samples = topics.map((topic) => replies.get(topic)!);
      return 'topic' in scope || samples.length === 0 ? samples[0] : mergeSamples(samples);
    },
    [replies, JSON.stringify(topics)],
  );
  const reload = (): void => {
    replies.clear();
    load.reload();
  };
  const { value, error } = useMatchFields(load.value, firstRows, ({ topic = topics[0]!, partition, offset }) =>
    fieldsIn(topic, { partition_id: partition, from_offset: offset, max_examined: 1 }),
  );
  return { ...load, value, matchesError: error, reload };
}

/** Merges the samples of several topics. For a field that several have, the last topic's description wins. */
function mergeSamples(samples: readonly FieldsReply[]): FieldsReply {
  const fields = new Map(samples.flatMap((one) => one.fields).map((field) => [field.path, field]));
  const declared = new Map(samples.flatMap((one) => one.declared_fields ?? []).map((field) => [field.path, field]));
  declared.set(TOPIC_PATH, { path: TOPIC_PATH, schema_types: ['string'] });
  const { sample: _, ...first } = samples[0]!;
  return {
    ...first,
    examined: sumOf(samples.map((one) => one.examined)),
    fields: [...fields.values()],
    declared_fields: [...declared.values()].filter(({ path }) => !fields.has(path)),
    undecoded: samples.flatMap((one) => one.undecoded),
    records_with_more: sumOf(samples.map((one) => one.records_with_more)),
  };
}
