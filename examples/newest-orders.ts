/** Finds the newest records of a topic that match, over all its partitions. */
import { cel, type Winnow } from 'winnow/client';

/** Returns the JSON text of a customer's 20 newest orders. */
export async function newestOrders(winnow: Winnow, customerId: bigint): Promise<string[]> {
  const orders: string[] = [];
  const search = winnow.search({
    source: { stream: 'data', topic: 'sales' },
    store: 'data',
    filter: cel`customer_id == ${customerId}`,
    order: 'newest',
    limit: 20,
  });
  // The loop throws if the search is incomplete, so an empty list means that the topic holds no such order.
  // `search.warnings` then says whether retention may have taken one.
  for await (const record of search) orders.push(record.payload_json!);
  return orders;
}
