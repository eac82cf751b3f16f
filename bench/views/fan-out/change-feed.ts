/** A cycle of Debezium's change events with old rows, and what each tenant gets of them with and without `as_table`. */
import { type Change, type CycleRecord, shuffledPlaces, type Wish } from './workload.js';

type Row = Readonly<Record<string, unknown>>;

interface ChangeEvent {
  readonly before: Row | null;
  readonly after: Row | null;
  readonly op: string;
}

/** Of every ten events. A move is an update that gives the row to the next tenant. */
const KINDS = ['c', 'u', 'u', 'move', 'u', 'c', 'u', 'u', 'd', 'u'] as const;
const SOURCE = { version: '3.6.0.Final', connector: 'postgresql', db: 'shop', schema: 'public', table: 'orders' };
const FIRST_MS = 1_700_000_000_000;

export function changeFeedOf(tenantCounts: readonly number[]): CycleRecord[] {
  return shuffledPlaces().map((lot, id) => {
    const kind = KINDS[id % KINDS.length]!;
    const rowOf = (owner: number, status: string): Row => ({
      id,
      ...Object.fromEntries(tenantCounts.map((count) => [`tenant_of_${count}`, `t${owner % count}`])),
      status,
      total: lot % 997,
      email: `customer-${lot}@example.com`,
      address: `${lot % 300} Station Road, floor ${lot % 7}`,
      created_at: new Date(FIRST_MS - 60_000 * lot).toISOString(),
    });
    const event = {
      before: kind === 'c' ? null : rowOf(lot, 'placed'),
      after: kind === 'd' ? null : rowOf(kind === 'move' ? lot + 1 : lot, 'paid'),
      source: { ...SOURCE, name: 'shop', snapshot: 'false', ts_ms: FIRST_MS + id, txId: id, lsn: 400 * id, xmin: null },
      transaction: null,
      op: kind === 'move' ? 'u' : kind,
      ts_ms: FIRST_MS + id,
    };
    const value = Buffer.from(JSON.stringify(event));
    // Only the wishes of this file read it.
    const change = event as unknown as Change;
    return { key: JSON.stringify({ id }), value, rewrittenBytes: value.length, headers: {}, change };
  });
}

export function rowsWish(tenant: number, count: number, isTable: boolean): Wish {
  const [field, value] = [`tenant_of_${count}`, `t${tenant}`];
  const owns = (row: Row | null): boolean => row?.[field] === value;
  const view = { name: `tenant-${count}-${tenant}`, cel: `after.${field} == "${value}"` };
  if (!isTable) return { ...view, wants: ({ after }) => owns(after) };
  return {
    ...view,
    wants: ({ before, after }) => owns(before) || owns(after),
    edited(event: ChangeEvent) {
      if (event.op !== 'u' || owns(event.before) === owns(event.after)) return undefined;
      const edit = owns(event.after) ? { before: null, op: 'c' } : { after: null, op: 'd' };
      return Buffer.from(JSON.stringify({ ...event, ...edit }));
    },
  };
}
