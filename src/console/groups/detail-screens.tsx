/** Shows one view or group. */
import type { VNode } from 'preact';
import type { Params } from '../parts/address.js';

export function ViewScreen({ params }: { params: Params }): VNode {
  return <h1>{params['name'] ?? params['topic']}</h1>;
}

export function GroupScreen({ params }: { params: Params }): VNode {
  return <h1>{params['name'] ?? params['topic']}</h1>;
}
