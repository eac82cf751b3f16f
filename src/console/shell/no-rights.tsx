/** Tells somebody who has signed in, but whose groups give no rights, what to ask for. */
import type { VNode } from 'preact';
import type { Params } from '../parts/address.js';
import { parseTopicLocation } from '../parts/place.js';
import { Empty } from '../parts/states.js';

/** `notice` is the service's, and names the groups. `params` are those of the link, which may name a topic. */
export function NoRights({ notice, params }: { notice: string; params: Params }): VNode {
  const place = parseTopicLocation(params);
  return (
    <Empty title="Ask for a role">
      <p>{notice}</p>
      <p>
        The role <code>searcher</code> reads{' '}
        {place === undefined ? 'topics' : <code>{`${place.stream}/${place.topic}`}</code>}, and <code>owner</code> also
        makes views. Once you have one, sign out and sign in again.
      </p>
    </Empty>
  );
}
