/**
 * Turns the request of `POST /v1/search` into a query that checks the caller's grants (docs/contract/search.md §2, §4).
 *
 * Invariant: a topic in `topics` needs exactly the grants that it would need as `source.topic`.
 */
import { permitUnnamed } from '../../core/access/caller.js';
import { checkSomeTopic, topicAccess } from '../../core/access/scan-access.js';
import { refuse } from '../../core/error-codes.js';
import type { SearchQuery, TopicChoice } from '../../search/query.js';
import type { SearchRequest } from '../../api/browse/search.js';
import { CATALOG_MEMBERS, FILTER_MEMBERS } from '../../api/scan-request.js';
import type { RouteCall } from '../../server/http/route.js';
import { findView, namedView } from '../../server/http/routes/named-view.js';

type SearchTarget = Pick<SearchQuery, 'log' | 'topics' | 'mayRead'>;

const FILTER_NAMES = new Set(Object.keys({ ...FILTER_MEMBERS, ...CATALOG_MEMBERS }));

/** Throws `forbidden` unless the caller may run this search. Each topic name that is a view is added to `views`. */
export async function queryOf(call: RouteCall, request: SearchRequest, views: Set<string>): Promise<SearchQuery> {
  const { topics, schemas, order, offsets, follow, key, latest, limit, continuation } = request;
  // `key` would leak what the group's filter hides: the keys of other records choose the partitions, and an error about
  // a broken record would reveal that record's key.
  if (request.key !== undefined && request.group !== undefined)
    refuse('invalid_request', "`key` can't be combined with `group`. Remove it, or send a filter.", { field: '/key' });
  // A group's grants cover only what its filter selects.
  if (request.invert === true && request.group !== undefined)
    refuse('invalid_request', "A group's filter can't be inverted. Remove `invert`, or send a filter.", {
      field: '/invert',
    });
  return {
    ...(topics === undefined ? await oneTopic(call, request, views) : severalTopics(call, request, topics, views)),
    filter: {
      // A saved filter runs as it was saved.
      ...((request.group ?? request.revision) === undefined && { validate: 'candidates', takesTextList: true }),
      ...Object.fromEntries(Object.entries(request).filter(([name]) => FILTER_NAMES.has(name))),
      // A search only reports the broken records that `pass` lets through, so it can still skip those that can't match.
      ...(request.validate === 'candidates' && request.foreign_policy === 'pass' && { passesToReport: true }),
    },
    ...(schemas && { schemas }),
    order,
    offsets,
    follow,
    key,
    latest,
    limit,
    continuation,
    isInverted: request.invert,
    sinceUs: request.since?.timestamp,
    untilUs: request.until?.timestamp,
    readsToEnd: request.read_to_end,
    wantsHistogram: request.histogram,
    // Among several topics, it is usual that some lack a field.
    wantsHints: topics === undefined && continuation === undefined ? { sampleId: call.trace.requestId } : undefined,
    checkOwner: (owner) => permitUnnamed(call.trace.permit, ['filter:read'], owner),
  };
}

async function oneTopic(call: RouteCall, request: SearchRequest, views: Set<string>): Promise<SearchTarget> {
  const { source, group, histogram } = request;
  if (source.topic === undefined) {
    const detail = 'Name a topic in `source.topic`, or several in `topics`. "topics": ["*"] searches all.';
    refuse('invalid_request', detail, { field: '/source' });
  }
  const log = logOf(request, source.topic);
  const mayScan = topicAccess(call.trace, log, group);
  // A histogram counts rejected records, so a group's grants are not enough.
  const mayPreview = histogram === true && group !== undefined ? topicAccess(call.trace, log) : () => true;
  const view = await namedView(call, { ...request, ...log });
  if (view !== undefined) views.add(source.topic);
  return { log: { ...log, view: view?.log }, mayRead: () => mayScan() && mayPreview() && view?.mayRead() !== false };
}

function severalTopics(call: RouteCall, request: SearchRequest, names: string[], views: Set<string>): SearchTarget {
  if (request.source.topic !== undefined)
    refuse('invalid_request', '`topics` takes the place of `source.topic`. Remove one of them.', { field: '/topics' });
  if (request.group !== undefined) {
    const detail = 'A group belongs to one topic. Name that in `source.topic` instead of `topics`, or send a filter.';
    refuse('invalid_request', detail, { field: '/group' });
  }
  const log = logOf(request, '');
  checkSomeTopic(call.trace.caller, log);
  const topics: TopicChoice = {
    names,
    access: (topic) => topicAccess(call.trace, logOf(request, topic)),
    isView: async (topic) => (await findView(call, logOf(request, topic))) !== undefined,
    openView: async (topic) => {
      const view = await namedView(call, { ...request, ...logOf(request, topic) });
      if (view !== undefined) views.add(topic);
      return view;
    },
  };
  return { log, topics };
}

function logOf({ source, store, broker, isolation, partitions }: SearchRequest, topic: string): SearchQuery['log'] {
  return {
    source: { ...source, topic },
    partitions,
    ...(store && { store }),
    ...(broker && { broker }),
    ...(isolation && { isolation }),
  };
}
