/** The box above a source's topics that searches all of them. Its text also goes to a topic that is clicked. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Source, TopicEntry } from '../../client/client.js';
import { currentAddress, go } from '../parts/address.js';
import { Select } from '../parts/controls.js';
import { carriedToSearch } from './scope.js';

export function SearchAll({ source, topics }: { source: Source; topics: readonly TopicEntry[] }): VNode | null {
  const streams = [...new Set(topics.map((entry) => entry.stream))];
  const [stream = streams[0], setStream] = useState<string>();
  if (stream === undefined) return null;
  const { params } = currentAddress();
  const type = (text: string): void =>
    go('topics', { ...params, filter: text || undefined, as: text ? params['as'] : undefined }, 'replace');
  const search = (event: Event): void => {
    event.preventDefault();
    go('search', { [source.kind]: source.name, stream, ...carriedToSearch(currentAddress().params) });
  };
  // An `<input>` would drop a filter's line breaks, and a comment would then swallow the conditions after it.
  return (
    <form class="row search-all" onSubmit={search}>
      <textarea
        class="grow"
        rows={1}
        spellcheck={false}
        autocapitalize="off"
        aria-label={`Search all topics of ${source.name}`}
        placeholder="An id, any text, or a filter"
        value={params['filter'] ?? ''}
        onInput={(event) => type(event.currentTarget.value)}
        onKeyDown={(event) => event.key === 'Enter' && !event.shiftKey && !event.isComposing && search(event)}
      />
      {streams.length > 1 && (
        <Select label="Stream" value={stream} choices={streams.map((name) => [name, name])} onChoose={setStream} />
      )}
      <button class="primary">Search all topics</button>
    </form>
  );
}
