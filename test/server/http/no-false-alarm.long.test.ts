/** Correct filters on the benchmarks' data sets get no warning from `validate` or a scan, even if they match nothing. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { orbitDataset } from '../../support/datasets/orbit.js';
import { ORDERS } from '../../support/datasets/orders.js';
import { webhooksDataset } from '../../support/datasets/webhooks.js';
import { segmentBytes } from '../../support/datasets/write.js';
import type { Warning } from '../../../src/api/warnings.js';
import { ask, eventually, scanBody, serviceWith, stopServices, type TestService } from '../../support/http-service.js';

const RECORDS = 1000;

/** One filter on each line. A `∅` in front marks a filter that matches nothing. */
const ORBIT_FILTERS = String.raw`
  table == "satellites"
  op in ["c", "d"]
  after.mode == "safe" && before.mode != "safe"
  "mode" in changed
  changed.exists(name, name == "fuel")
  after.battery.charge < 0.1
  after.battery.temp_c >= -10 && after.battery.temp_c <= 10
  after.fuel < before.fuel
  after.orbit.alt_km - before.orbit.alt_km > 5
  after.stations[0] == "kourou"
  after.stations.all(station, station.size() > 6)
  source.region.startsWith("polar-")
  source.slot % 10 == 3
  source.txid > 9007199254741000
  source.replayed == true
  has(source.replayed) && source.replayed == null
  cargo != null
  !has(cargo) || cargo == null
  cargo != null && double(cargo.mass_kg) > 1250.5
  cargo.kind in ["xenon", "water"]
  remark.contains("C:\\orbit")
  remark.matches(r"\bburn\b")
  search("svalbard")
  headers.unit == "thruster" && headers.severity >= 2
  headers["event.type"].endsWith(".deleted")
  timestamp(source.at) > timestamp("2020-01-01T00:00:00Z")
  record.offset < 10
  ∅ after == null
  ∅ table == "launches"
  ∅ after.battery.charge > 1
  ∅ source.region == "lunar-1" && op == "u"
  ∅ "gravity" in changed
  ∅ headers.severity > 100
  ∅ remark.contains("\n\tat ")
  ∅ cargo.kind == "gold"`;

const ORDER_FILTERS = String.raw`
  status == "PAID"
  status in ["SHIPPED", "DELIVERED"] && currency == "EUR"
  status != "REFUNDED"
  channel == "partner"
  total > 500
  total >= 10.5 && total < 20
  customer.tier == "gold" || total > 890
  customer.email.endsWith("@example.com")
  customer.id.matches("^cust-1\\d+$")
  items.exists(item, item.qty >= 5 && item.price > 100)
  items.all(item, item.sku.startsWith("SKU-1"))
  size(items) == 3
  items[1].qty == 2
  items.filter(item, item.price < 50).size() >= 2
  shipping.city == "Malmö"
  shipping.city.lowerAscii() == "cork"
  shipping.zip.startsWith("10")
  int(shipping.zip) < 20000
  payment.attempts > 1 ? payment.provider == "card" : total > 800
  note.contains("birthday present")
  timestamp(created_at) >= timestamp("2026-01-01T00:00:30Z")
  created_at >= "2026-01-01"
  created_at == "2026-01-01T00:00:00.041Z"
  seq == 999
  !has(coupon)
  ∅ status == "CANCELLED"
  ∅ total < 0
  ∅ currency == "USD" && total > 100
  ∅ customer.id == "cust-999999"
  ∅ id == "00000000-0000-0000-0000-000000000000"
  ∅ items.exists(item, item.qty > 50)
  ∅ timestamp(created_at) < timestamp("2025-01-01T00:00:00Z")
  ∅ note.contains("fragile")`;

const WEBHOOK_FILTERS = String.raw`
  action == "opened"
  action in ["created", "deleted"] && has(comment)
  headers["event.type"] == "push"
  headers.action == "closed"
  repository.full_name == "Codertocat/Hello-World"
  repository.private
  repository.stargazers_count >= 1
  repository.owner.login.lowerAscii() == "codertocat"
  sender.type == "Bot"
  has(organization) && organization.login == "Octocoders"
  !has(installation)
  issue.state == "open"
  issue.labels.exists(label, label.name == "bug")
  pull_request.draft == false
  pull_request.base.ref == "master" && pull_request.additions > 0
  has(pull_request) && has(pull_request.merged_at) && pull_request.merged_at == null
  ref.startsWith("refs/tags/")
  size(commits) > 0
  check_run.conclusion == "success"
  release.tag_name.matches(r"^\d+\.\d+")
  workflow_job.status == "queued"
  timestamp(issue.created_at) > timestamp("2019-01-01T00:00:00Z")
  pages.exists(page, page.action == "edited")
  has(zen)
  ∅ action == "exploded"
  ∅ repository.full_name == "acme/website"
  ∅ sender.login == "nobody-at-all"
  ∅ issue.comments > 100000
  ∅ pull_request.labels.exists(label, label.name == "urgent")
  ∅ headers["event.type"] == "push" && ref == "refs/heads/release-9"
  ∅ deployment.environment == "staging-7"
  ∅ sponsorship.tier.monthly_price_in_dollars > 9000`;

const DATASETS = [
  { dataset: orbitDataset({ isStamped: true }), lines: ORBIT_FILTERS },
  { dataset: ORDERS, lines: ORDER_FILTERS },
  { dataset: webhooksDataset(), lines: WEBHOOK_FILTERS },
].map(({ dataset, lines }) => ({ name: dataset.name, dataset, filters: lines.trim().split(/\n */) }));

let service: TestService;
beforeAll(async () => {
  service = await serviceWith();
});
afterAll(stopServices);

async function post(
  path: string,
  body: string,
): Promise<{ matched?: number; warnings?: Warning[]; hints?: Warning[] }> {
  const { status, text } = await ask(service, { path, body, headers: { 'content-type': 'application/json' } });
  expect(status, text).toBe(200);
  return JSON.parse(text);
}

it('tries 100 different filters', () => {
  expect(new Set(DATASETS.flatMap(({ filters }) => filters)).size).toBe(100);
});

describe.each(DATASETS)('on $name', ({ dataset, filters }) => {
  const segments = [
    {
      format: 'iggy',
      bytes: Buffer.from(segmentBytes(dataset, 'iggy', dataset.name === 'webhooks' ? 329 : RECORDS)).toString('base64'),
    },
  ];

  it('a misspelt field gets a hint, which shows that the scan looks at these records', async () => {
    const entry = { id: 'f', dialect: 'cel', filter_text: 'tabel == "a" || statsu == "a" || actoin == "a"' };
    // A sample has a time limit. On a busy machine, the next scan goes on with it.
    await eventually(async () => {
      const { hints = [] } = await post('/v1/scan', scanBody({ segments, filters: [entry], reply: 'offsets' }));
      return hints.some(({ reason }) => reason === 'no_record_fits');
    });
  });

  it.each(filters)('there is no warning for %s', async (line) => {
    const filter = { dialect: 'cel', filter_text: line.replace('∅ ', '') };
    const validated = await post('/v1/filters/validate', JSON.stringify(filter));
    const request = { segments, filters: [{ id: 'f', ...filter }], reply: 'offsets', count: RECORDS };
    const page = await post('/v1/scan', scanBody(request));
    // These two state a fact about every loop or pattern, and about every `!=`.
    const isAlarm = ({ reason }: Warning): boolean =>
      reason !== 'heavy' && !(reason === 'not_over_missing' && line.includes('!= "'));
    expect([...validated.warnings!, ...(page.warnings ?? []), ...(page.hints ?? [])].filter(isAlarm)).toEqual([]);
    expect(page.matched === 0).toBe(line.startsWith('∅'));
  });
});
