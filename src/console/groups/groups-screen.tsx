/** Lists views and groups. */
import type { VNode } from 'preact';
import type { Params } from '../parts/address.js';

export function GroupsScreen({ params }: { params: Params }): VNode {
  return <h1>{params['name'] ?? params['topic']}</h1>;
}
