/** Jobs that search a view. A view needs a broker, so its source topic is in a mock that runs in this process. */
import { join } from 'node:path';
import { orderAt } from '../../test/support/datasets/orders.js';
import { LogBroker } from '../../test/support/kafka/log-broker.js';
import { checksumOf, type Job } from './feature.js';
import { BATCH_RECORDS, chunksOf } from './inputs.js';
import { call, callSearch, cel } from './requests.js';

/** A Debezium update. One in ten changes the currency, and so moves its row into or out of the view. */
function changeAt(index: number): { key: string; value: string } {
  const { id, status, currency, total, customer, note } = orderAt(index);
  const before = { id, status: 'CREATED', currency: index % 10 === 0 ? 'EUR' : currency, total, email: customer.email };
  const after = { ...before, status, currency, note };
  const source = { connector: 'postgresql', db: 'shop', schema: 'public', table: 'orders', lsn: index };
  return { key: JSON.stringify({ id }), value: JSON.stringify({ before, after, source, op: 'u', ts_ms: index }) };
}

/** Fetches all records of a view that has a third of the rows. `options` are added to the view's definition. */
export function searchView(options: object): Job {
  return {
    name: 'a plain view',
    isWarm: true,
    async run(stage, records) {
      const broker = await stage.keep('broker', () => LogBroker.start());
      const service = await stage.service({ ...broker.env, WINNOW_CATALOG_FILE: join(stage.home, 'catalog.db') });
      const topic = `changes-${records}`;
      const view = `${topic}-${checksumOf(JSON.stringify(options))}`;
      if (!broker.topics.has(topic)) {
        broker.add(topic, { partitions: 1 });
        for (const indexes of chunksOf(records, BATCH_RECORDS)) broker.log(topic).appendRecords(indexes.map(changeAt));
      }
      if (!broker.topics.has(view)) {
        const definition = { topic, ...cel('after.currency == "EUR"', { as_table: 'none', ...options }) };
        await call(service, `views/${view}`, definition, String, { method: 'PUT' });
      }
      return callSearch(service, { broker: 'kafka', source: { stream: 'kafka', topic: view }, ...cel('true') });
    },
  };
}
