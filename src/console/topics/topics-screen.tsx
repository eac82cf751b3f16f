/** Lists the topics of a broker or store. A topic's figures are asked for when its row comes into view. */
import './topics.css';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Source, TopicEntry } from '../../client/client.js';
import { currentAddress, go, hrefOf, type Params } from '../parts/address.js';
import { Fold } from '../parts/controls.js';
import { Snippet } from '../parts/copy.js';
import { agoText, bytesText, counted, countText, durationText, UNAVAILABLE } from '../parts/format.js';
import { clusterOf, searchHref } from '../parts/place.js';
import { UI_KEY_NAME, useSession } from '../parts/session.js';
import { Empty, Loaded, Message } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { carriedToSearch } from '../search/scope.js';
import { SearchAll } from '../search/search-all.js';
import { ViewBadge } from './view-badge.js';

/** A cluster may have 100,000 topics. This many rows can be redrawn between two keystrokes. */
const ROWS_AT_ONCE = 200;

/** More views than this would crowd the topics out, so they are listed on demand. */
const VIEWS_LISTED_MAX = 10;

export function TopicsScreen({ params }: { params: Params }): VNode {
  const source = clusterOf(params);
  const sought = params['q'] ?? '';
  const page = useRef<HTMLDivElement>(null);
  if (source === undefined) return <NoSources />;
  return (
    <div class="page stack" ref={page}>
      <div class="row">
        <h1 class="grow">Topics of {source.name}</h1>
        <input
          type="search"
          aria-label="Find a topic"
          placeholder="Find a topic"
          value={sought}
          onInput={(event) => go('topics', { ...params, q: event.currentTarget.value || undefined }, 'replace')}
          onKeyDown={({ key }) => key === 'Enter' && page.current!.querySelector<HTMLElement>('th a')?.click()}
        />
      </div>
      <SourceTopics source={source} sought={sought} />
    </div>
  );
}

function NoSources(): VNode {
  const { me } = useSession();
  if (me.info.name === UI_KEY_NAME)
    return (
      <Empty title="There is nothing to show here">
        <p>Start the command again with a file, a folder or a broker:</p>
        <Snippet text="winnow ui events.ndjson" />
        <Snippet text="winnow ui kafka://localhost:9092" />
      </Empty>
    );
  return me.info.name === undefined ? (
    <Empty title="The service has no broker or store yet">
      <p>Start it with a Kafka cluster, an Iggy server, or a folder that holds their files:</p>
      <Snippet text="WINNOW_BROKERS_LOCAL=kafka://localhost:9092 winnow serve" />
      <Snippet text="WINNOW_BROKERS_LOCAL=iggy://USER:PASSWORD@localhost:8090 winnow serve" />
      <Snippet text="WINNOW_STORES_DATA=/var/lib/kafka/data winnow serve" />
      <p>To look at any file, use a command that needs no settings:</p>
      <Snippet text="winnow ui events.ndjson" />
    </Empty>
  ) : (
    <Empty title="There is no topic for you to read">
      <p>
        To search, ask for the role <code>searcher</code>.{' '}
        {me.info.has_catalog && me.may('filter:read') && (
          <>
            You can already watch the <a href={hrefOf('views')}>views</a>.
          </>
        )}
      </p>
      {me.info.grants?.permissions.some((one) => one.startsWith('offset:store:')) && (
        <p>
          To see a group's filter or reset its offsets, use the command <code>winnow group</code>.
        </p>
      )}
      <Fold title="For whoever runs Winnow">
        <p>
          Without a role, a key needs the scope <code>scan</code>, a <code>stream:</code> grant, and a{' '}
          <code>broker:</code> or <code>store:</code> grant. If the role or those grants are there, the service lacks an
          entry in <code>[brokers]</code> or <code>[stores]</code>.
        </p>
      </Fold>
    </Empty>
  );
}

function SourceTopics({ source, sought }: { source: Source; sought: string }): VNode {
  const { winnow, sources } = useSession();
  const topics = useLoad(() => Array.fromAsync(winnow.topics(source, { offsets: false })), []);
  const [rows, setRows] = useState(ROWS_AT_ONCE);
  const nameOf = ({ stream, topic }: TopicEntry): string => (stream === source.name ? topic : `${stream}/${topic}`);
  const [showsViews, setShowsViews] = useState(false);
  const named = topics.value?.filter((one) => nameOf(one).toLowerCase().includes(sought.trim().toLowerCase())) ?? [];
  const [views, plain] = [named.filter(({ is_view }) => is_view), named.filter(({ is_view }) => !is_view)];
  const foldsViews = !showsViews && views.length > VIEWS_LISTED_MAX && plain.length > 0;
  const fitting = foldsViews ? plain : named;
  return (
    <section>
      <SearchAll source={source} topics={topics.value ?? []} />
      <Loaded load={topics}>
        {(all) =>
          fitting.length === 0 ? (
            <p class="loading">
              {all.length === 0 ? 'It has no topic that you may read.' : `No topic has "${sought}" in its name.`}
              {sources.length > 1 && ' You can choose another cluster at the top.'}
            </p>
          ) : (
            <table class="topics cards">
              <thead>
                <tr>
                  <th>Topic</th>
                  <th class="figure">Partitions</th>
                  <th class="figure">Records</th>
                  {source.kind === 'broker' && (
                    <>
                      <th class="figure">Size</th>
                      <th class="figure retention">Retention</th>
                    </>
                  )}
                  <th class="figure">Newest record</th>
                </tr>
              </thead>
              <tbody>
                {fitting.slice(0, rows).map((entry) => (
                  <TopicRow
                    key={JSON.stringify([entry.stream, entry.topic])}
                    source={source}
                    entry={entry}
                    name={nameOf(entry)}
                  />
                ))}
              </tbody>
            </table>
          )
        }
      </Loaded>
      {foldsViews && (
        <button class="quiet" onClick={() => setShowsViews(true)}>
          Show {counted(views.length, 'view')} too
        </button>
      )}
      {fitting.length > rows && (
        <button class="quiet" onClick={() => setRows(rows + ROWS_AT_ONCE)}>
          Show more of {counted(fitting.length, 'topic')}
        </button>
      )}
    </section>
  );
}

function TopicRow({ source, entry, name }: { source: Source; entry: TopicEntry; name: string }): VNode {
  const { winnow } = useSession();
  const { stream, topic } = entry;
  const place = { ...source, stream, topic };
  const row = useRef<HTMLTableRowElement>(null);
  const [wasSeen, setSeen] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((rows) => rows.some((one) => one.isIntersecting) && setSeen(true));
    observer.observe(row.current!);
    return () => observer.disconnect();
  }, []);
  const { value, error } = useLoad(async () => {
    if (!wasSeen) return undefined;
    const [found] = await Array.fromAsync(winnow.topics(source, { stream, topic }));
    if (found === undefined) throw new Error('The topic is gone.');
    return found;
  }, [wasSeen]);
  const isView = entry.is_view === true;
  const isOtherView = value?.is_other_view === true;
  const problem = isOtherView ? undefined : (error?.message ?? value?.problem?.detail);
  // A view's own topic is empty, and its settings say nothing of the records.
  const stored = isView ? undefined : value;
  const newest = value?.newest_timestamp;
  return (
    <tr ref={row}>
      <th scope="row">
        <a href={searchHref(place, carriedToSearch(currentAddress().params))}>{name}</a>
        {isView && ' '}
        {isView && <ViewBadge name={topic} />}
        {isOtherView && ' '}
        {isOtherView && (
          <span class="badge muted" title="Read it through that Winnow. Here it is an empty topic.">
            view of another Winnow
          </span>
        )}
        {stored?.is_compacted && (
          <>
            {' '}
            <span class="badge" title="The broker drops a key's older records.">
              compacted
            </span>
          </>
        )}
        {problem && (
          <p class="muted">
            <Message text={problem} />
          </p>
        )}
      </th>
      <td class="figure" data-label="Partitions">
        {countText(entry.partition_count)}
      </td>
      <td class="figure" data-label="Records">
        {(value ?? error) && !isView && !isOtherView && countText(value?.records)}
      </td>
      {source.kind === 'broker' && (
        <>
          <td class="figure" data-label="Size">
            {stored?.size_bytes !== undefined && bytesText(stored.size_bytes)}
          </td>
          <td class="figure" data-label="Retention">
            {stored && retentionText(stored)}
          </td>
        </>
      )}
      <td class="figure muted" data-label="Newest">
        {newest === undefined ? problem && UNAVAILABLE : agoText(newest)}
      </td>
    </tr>
  );
}

/** Such as "7 days or 50 GB". A limit of -1 is none. */
function retentionText({ retention_ms: ms, retention_bytes: bytes }: TopicEntry): string | undefined {
  const limits: string[] = [];
  if (ms !== undefined && ms >= 0) limits.push(durationText(ms));
  if (bytes !== undefined && bytes >= 0) limits.push(bytesText(bytes));
  if (limits.length > 0) return limits.join(' or ');
  return ms === undefined ? undefined : 'no limit';
}
