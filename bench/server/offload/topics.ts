/** The topics of `bench:offload`, each with the four groups that read it, rarest first. */
import type { Dataset } from '../../../test/support/datasets/dataset.js';
import { type FilterDocument, ORBIT_GROUPS } from '../../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../../test/support/datasets/orbit.js';
import { ORDERS } from '../../../test/support/datasets/orders.js';

export interface Group {
  readonly name: string;
  readonly filter: FilterDocument;
}

export interface Topic {
  readonly groups: readonly Group[];
  dataset(): Dataset;
}

/** They select about 0.2 %, 1 %, 3 % and 8.3 %, like the groups of `orbit`. */
const ORDER_GROUPS: readonly Group[] = [
  groupOf('refunds-in-cork', [
    equals('status', 'REFUNDED'),
    equals('shipping.city', 'Cork'),
    equals('shipping.method', 'locker'),
    equals('currency', 'EUR'),
  ]),
  groupOf('partner-orders', [equals('channel', 'partner')]),
  groupOf('large-orders', [{ pred: { field: 'total', op: 'gte', value: { kind: 'int', value: 873 } } }]),
  groupOf('paid-by-gold', [equals('status', 'PAID'), equals('customer.tier', 'gold')]),
];

/** `orbit` shuffles the keys of its records. `orders` keeps their order, as most producers do. */
export const TOPICS = {
  orbit: { groups: ORBIT_GROUPS, dataset: () => orbitDataset() },
  orders: { groups: ORDER_GROUPS, dataset: () => ORDERS },
} as const satisfies Record<string, Topic>;

export type TopicName = keyof typeof TOPICS;

function equals(field: string, value: string): object {
  return { pred: { field, op: 'eq', value: { kind: 'string', value } } };
}

function groupOf(name: string, all: readonly object[]): Group {
  const expr = all.length === 1 ? all[0] : { all };
  return { name, filter: { v: 1, evaluator_version: 1, expr, codec: 'json', fault_policy: 'drop' } };
}
