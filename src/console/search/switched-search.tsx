/**
 * Moves a search to another cluster. While the URL has `switched`, its `stream` is still the previous cluster's, and
 * nothing is searched: the new cluster may have the topic in another stream, or not at all.
 */
import { createRef, type VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { type TopicEntry } from '../../client/client.js';
import { go, hrefOf, type Params } from '../parts/address.js';
import { clusterParams } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { Empty, Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import type { FilterBoxText } from './question.js';
import { carriedToTopics, type SearchScope } from './scope.js';
import { ignoreNotFound } from '../deliver/target.js';

/** The most topics suggested as links. More are easier to find in the list of topics. */
const OFFERED_MAX = 8;

/** What the filter box holds, which the URL lacks until it is searched for. */
export const DRAFT = createRef<FilterBoxText>();

/** Returns the URL parameters for the switch. The open record is dropped: in another cluster its offset differs. */
export function switchedSearch(params: Params): Params {
  const { q, as } = DRAFT.current ?? params;
  return { ...params, q: q || undefined, as, record: undefined, record_topic: undefined, switched: '1' };
}

export function SwitchedSearch({ scope, params }: { scope: SearchScope; params: Params }): VNode {
  const { winnow } = useSession();
  const { kind, name } = scope;
  const { topic } = params;
  const load = useLoad(async () => {
    const list = (only?: string): Promise<TopicEntry[]> =>
      Array.fromAsync(winnow.topics({ kind, name }, { ...(only && { topic: only }), offsets: false })).catch(
        (thrown) => ignoreNotFound(thrown) ?? [],
      );
    const streams = [...new Set((await list(topic)).map(({ stream }) => stream))];
    const similar = streams.length === 0 && topic ? (await list()).filter((one) => areAlike(one.topic, topic)) : [];
    return { streams, similar };
  }, []);
  const { streams = [], similar = [] } = load.value ?? {};
  const found = streams.length === 1 ? streams[0] : streams.find((stream) => stream === scope.stream);
  const kept = { ...params, switched: undefined };
  useLayoutEffect(() => void (found !== undefined && go('search', { ...kept, stream: found }, 'replace')), [found]);
  if (load.value === undefined || found !== undefined) return <Loaded load={load} />;
  const offers = streams.length > 0 ? streams.map((stream) => ({ stream, topic })) : similar;
  const missing = `${name} has no topic ${topic ? `"${topic}" ` : ''}that you may read`;
  return (
    <Empty title={streams.length > 0 ? `Choose a stream of ${name}` : missing}>
      <p>Nothing was searched. Your filter is kept for another topic or cluster.</p>
      {offers.slice(0, OFFERED_MAX).map((one) => (
        <a href={hrefOf('search', { ...kept, stream: one.stream, topic: one.topic })}>
          Search {one.stream === name && one.topic ? one.topic : `${one.stream}/${one.topic ?? '…'}`}
        </a>
      ))}
      <a href={hrefOf('topics', { ...clusterParams(scope), ...carriedToTopics(params) })}>Show the topics of {name}</a>
    </Empty>
  );
}

/** True if the names share a word, as `dev.orders` and `prod.orders` do. A short one such as `v1` says too little. */
function areAlike(one: string, other: string): boolean {
  return (other.toLowerCase().match(/[\p{L}\d]{4,}/gu) ?? []).some((word) => one.toLowerCase().includes(word));
}
