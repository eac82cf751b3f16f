/** Lists saved filters, and shows one. */
import type { VNode } from 'preact';
import type { Params } from '../parts/address.js';

export function FiltersScreen({ params }: { params: Params }): VNode {
  return <h1>{params['name'] ?? params['topic']}</h1>;
}

export function FilterScreen({ params }: { params: Params }): VNode {
  return <h1>{params['name'] ?? params['topic']}</h1>;
}
