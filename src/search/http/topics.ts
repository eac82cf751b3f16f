/**
 * The routes that show what there is to search: sources, their topics, and the fields of records
 * (docs/contract/logs.md §7).
 */
import { type Caller, mayDo } from '../../core/access/caller.js';
import { isHeadGranted } from '../../core/access/grant-pattern.js';
import { type Config, readableBrokers, registryOf } from '../../config/load.js';
import { publicBrokerUrl, publicRegistryUrl } from '../../config/public-url.js';
import { isAllowed, refuse } from '../../core/error-codes.js';
import { STATUS_LIST_MS } from '../../core/limits/status-limits.js';
import { type FoundTopic, pathOf } from '../../server/run/logs/logs.js';
import { entryOf, type ListedTopic, measureTopics } from '../../search/topics.js';
import { FieldsReplySchema, FieldsRequestSchema } from '../../api/browse/fields.js';
import type { Source, SourceList, TopicEntry, TopicList } from '../../api/browse/topics.js';
import { SourceListSchema, TOPIC_QUERY, TopicListSchema, TopicQuerySchema } from '../../api/browse/topics.js';
import { checked } from '../../api/check.js';
import { topicAccess } from '../../core/access/scan-access.js';
import { type RouteCall, type Query, type RouteGroup, route } from '../../server/http/route.js';
import { runSampleOnTopicOrView } from '../../server/http/routes/filters.js';
import { findView, mayReadView, openView, viewsOn } from '../../server/http/routes/named-view.js';
import { RANGE_READ, SEGMENTS } from '../../server/http/routes/openapi-examples.js';

/** A page ends at either number. Topics take under 600 bytes each and partitions about 120, so it has about 1 MB. */
const TOPICS_PER_PAGE = 1000;
const PARTITIONS_PER_PAGE = 5000;

const FIGURES = { records: 2, newest_timestamp: 1_790_000_000_000_000 };

const exampleField = (path: string, ...values: string[]): object => ({
  path,
  records: values.length,
  types: { string: values.length },
  top_values: values.map((value) => ({ value, records: 1, filter: `${path} == ${value}` })),
});

export const TOPICS: RouteGroup = {
  name: 'Topics',
  description: 'Find out what there is to search.',
  routes: [
    route({
      id: 'listSources',
      method: 'GET',
      url: '/v1/sources',
      label: 'sources',
      access: 'scan',
      summary: 'List the brokers and stores that you may read',
      reply: {
        description: "Brokers first, then stores. The listener's broker has the name of its stream.",
        schema: SourceListSchema,
        example: {
          sources: [
            { name: 'kafka', kind: 'broker', address: 'kafka://localhost:9092' },
            { name: 'data', kind: 'store' },
          ],
        },
      },
      handle: ({ config, trace }): SourceList => ({ sources: sourcesOf(config, trace.caller) }),
    }),
    route({
      id: 'listTopics',
      method: 'GET',
      url: '/v1/topics',
      label: 'topics',
      access: 'scan',
      summary: 'List the topics of a source that you may read',
      query: TOPIC_QUERY,
      reply: {
        description: 'A page of topics, by stream and name.',
        schema: TopicListSchema,
        example: {
          topics: [
            {
              stream: 'fleet',
              topic: 'changes',
              partition_count: 1,
              ...FIGURES,
              partitions: [{ partition: 0, start_offset: 0, end_offset: 2, ...FIGURES }],
            },
          ],
        },
      },
      handle: ({ query, ...call }) => topicPage(call, query),
    }),
    route({
      id: 'listFields',
      method: 'POST',
      url: '/v1/fields',
      label: 'fields',
      access: 'scan',
      summary: 'List the fields in a sample of records',
      body: FieldsRequestSchema,
      examples: [{ segments: SEGMENTS }],
      reply: {
        description: 'Each path as CEL, with its types and top values.',
        schema: FieldsReplySchema,
        example: {
          ...RANGE_READ,
          fields: [exampleField('table', '"satellites"', '"stations"'), exampleField('op', '"u"', '"d"')],
          undecoded: [],
          records_with_more: 0,
        },
      },
      handle: ({ body, ...call }) => runSampleOnTopicOrView(call, ['fields', body]),
    }),
  ],
};

function sourcesOf(config: Config, caller: Caller | undefined): Source[] {
  const ofKind = (kind: Source['kind'], configured: object): Source[] => {
    const patterns = caller?.grant[`${kind}s`];
    const names = Object.keys(configured).filter((name) => patterns === undefined || isHeadGranted(patterns, name));
    return names.toSorted().map((name) => ({ name, kind }));
  };
  const brokers = readableBrokers(config);
  const withAddresses = (source: Source): Source => {
    const registry = registryOf(config, source.name);
    const address = publicBrokerUrl(brokers[source.name]!);
    return { ...source, address, ...(registry && { schema_registry: publicRegistryUrl(registry) }) };
  };
  // Only operators see the addresses. An ordinary client needn't learn which brokers lie behind this service.
  const isOperator = caller === undefined || mayDo(caller, 'filter:admin', undefined);
  const granted = ofKind('broker', brokers);
  return [...(isOperator ? granted.map(withAddresses) : granted), ...ofKind('store', config.stores)];
}

async function topicPage(call: RouteCall, query: Query<string>): Promise<TopicList> {
  const { config, trace, clock, runner } = call;
  const { source, kind, stream, topic, after = '', offsets, internal } = checked(TopicQuerySchema, query);
  const found =
    sourcesOf(config, trace.caller).find((one) => one.name === source && one.kind === (kind ?? one.kind)) ??
    refuse('not_found', `There is no source ${JSON.stringify(source)} that you may read. GET /v1/sources lists them.`);
  const log = found.kind === 'broker' ? { broker: source } : { store: source };
  const asked = { stream, topic, withInternal: internal === 'true' };
  const all = await runner().logs.topics(log, asked, { ...trace, signal: trace.disconnected });
  const granted = all.filter(
    (one) => pathOf(one) > after && isAllowed(() => topicAccess(trace, { ...log, source: one, partitions: one.ids })),
  );
  const left = found.kind === 'broker' ? await withViews(call, source, granted) : granted;
  const wanted = left.slice(0, TOPICS_PER_PAGE);
  const entries =
    offsets === 'false' ? wanted.map(entryOf) : measureTopics(runner(), log, wanted, trace, trace.disconnected);
  const topics: TopicEntry[] = [];
  let partitions = 0;
  for await (const entry of entries) {
    topics.push(entry);
    partitions += entry.partitions?.length ?? 0;
    if (partitions >= PARTITIONS_PER_PAGE) break;
    if (offsets !== 'false' && clock.nowMs() > trace.arrivedAtMs + STATUS_LIST_MS) break;
  }
  const last = topics.at(-1);
  return { topics, ...(last && topics.length < left.length && { next_after: pathOf(last) }) };
}

/** Marks the views among a broker's topics, and leaves out those that the caller may not read. */
async function withViews(call: RouteCall, broker: string, topics: readonly FoundTopic[]): Promise<ListedTopic[]> {
  const views = await viewsOn(call, broker);
  const listed = topics.map(async (source): Promise<ListedTopic[]> => {
    const view = views && (await findView(call, { broker, source }, views));
    if (view === undefined) return [source];
    return mayReadView(call, view) ? [{ ...source, openView: () => openView(call, view) }] : [];
  });
  return (await Promise.all(listed)).flat();
}
