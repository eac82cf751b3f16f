/** A request can only name a configured broker. A URL in its place must not make Winnow log in anywhere. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { type Bystander, startBystander } from '../../support/kafka/bystander.js';

let service: TestService;
let bystander: Bystander;

beforeAll(async () => {
  [service, bystander] = await Promise.all([serviceWith(), startBystander()]);
});
afterAll(async () => {
  bystander.stop();
  await stopServices();
});

it('takes no URL for the name of a broker', async () => {
  const headers = { 'content-type': 'application/json' };
  for (const broker of bystander.urls) {
    const place = { broker, source: { stream: broker, topic: 'orders' } };
    const filter = { dialect: 'cel', filter: 'true' };
    const bodies = {
      scan: { ...place, v: 1, partition_id: 0, filters: [{ id: 'all', ...filter }] },
      search: { ...place, filter },
      fields: place,
    };
    const replies = await Promise.all([
      ...Object.entries(bodies).map(([name, body]) =>
        ask(service, { path: `/v1/${name}`, headers, body: JSON.stringify(body) }),
      ),
      ask(service, { method: 'GET', path: `/v1/topics?source=${encodeURIComponent(broker)}` }),
    ]);
    for (const { status, text } of replies) expect(status, text).toBe(404);
  }
  expect(bystander.connections()).toBe(0);
});
