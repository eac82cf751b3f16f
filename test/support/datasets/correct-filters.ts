/**
 * 100 correct CEL filters on the data sets `orders`, `orbit` and `webhooks`, of the kinds that users write. None of
 * them should get a hint or a warning. A `∅` in front marks a filter that matches nothing.
 */
import type { Dataset } from './dataset.js';
import { orbitDataset } from './orbit.js';
import { ORDERS } from './orders.js';
import { webhooksDataset } from './webhooks.js';

const ON_ORDERS = String.raw`
  status == "PAID"
  status != "REFUNDED"
  status in ["SHIPPED", "DELIVERED"] && currency != "EUR"
  !(status in ["CREATED", "REFUNDED"])
  channel != "web" && channel != "ios"
  total >= 10.5 && total < 20
  customer.tier == "gold" || total > 890
  customer.tier != "free" && shipping.method == "express"
  !customer.email.startsWith("user1")
  customer.id.matches("^cust-1\\d+$") && total > 100
  total > 500 && note.matches("(?i)birthday")
  items.exists(item, item.qty >= 5 && item.price > 100)
  status == "PAID" && items.all(item, item.qty != 1)
  !items.exists(item, item.sku.startsWith("SKU-2"))
  total / size(items) > 300
  items[0].price / items[0].qty < 10
  shipping.city.lowerAscii() == "cork"
  int(shipping.zip) < 20000
  payment.attempts > 1 ? payment.provider == "card" : total > 800
  note != "" && !note.contains("gate")
  created_at >= "2026-01-01T00:00:30.000Z"
  timestamp(created_at) >= timestamp("2026-01-01T00:00:30Z")
  seq % 100 == 0
  !has(coupon)
  customer.?tier.orValue("free") == "free"
  payload.?discount.orValue(0) < 10
  search("birthday") && currency == "SEK"
  ∅ customer.email == null
  ∅ note == null || note == ""
  ∅ status == "CANCELLED"
  ∅ currency == "USD" && total > 100
  ∅ id == "00000000-0000-0000-0000-000000000000"
  ∅ has(coupon) && coupon.percent > 10
  ∅ created_at < "2025-12-31T00:00:00.000Z"`;

const ON_ORBIT = String.raw`
  table == "satellites"
  table != "telemetry" && op != "d"
  op in ["c", "d"]
  after.mode == "safe" && before.mode != "safe"
  after.mode != before.mode
  "mode" in changed
  !("battery" in changed)
  after.battery.charge < 0.1 || after.battery.temp_c > 70
  after.fuel < before.fuel
  before.fuel > 0 && after.fuel / before.fuel < 0.5
  after.orbit.alt_km - before.orbit.alt_km > 5
  after.stations[0] != "kourou"
  op == "u" && after.stations.exists(station, station == "troll")
  source.region.startsWith("polar-")
  !source.region.startsWith("equator") && source.unit != "gyro"
  source.txid > 9007199254741000
  source.replayed == true
  source.replayed != true
  source.replayed == null
  cargo == null
  cargo != null && double(cargo.mass_kg) > 1250.5
  cargo != null && cargo.kind != "water"
  cargo.kind in ["xenon", "water"]
  remark.matches(r"\bburn\b") && table == "telemetry"
  search("svalbard")
  source.at >= "2026-01-01T00:00:00.500Z" && source.at < "2026-01-01T00:00:00.600Z"
  headers.unit == "thruster" && headers.severity >= 2
  headers["event.type"] != "satellite.telemetry_changed"
  ∅ after == null
  ∅ source.region == null
  ∅ after.battery.charge > 1
  ∅ cargo.kind == "gold"
  ∅ remark.contains("\n\tat ")`;

const ON_WEBHOOKS = String.raw`
  action == "opened"
  action in ["created", "deleted"] && has(comment)
  has(action) && action != "deleted"
  headers["event.type"] == "push"
  headers["event.type"] != "ping"
  repository.full_name == "Codertocat/Hello-World"
  repository.private
  has(repository) && !repository.fork
  repository.owner.login.lowerAscii() == "codertocat"
  sender.type == "Bot"
  action == "opened" && sender.type != "Bot"
  has(organization) && organization.login == "Octocoders"
  !has(installation)
  issue.state == "open" && issue.assignee == null
  issue.labels.exists(label, label.name == "bug")
  has(issue) && issue.user.login != "dependabot[bot]"
  pull_request.draft == false
  pull_request.state == "open" && pull_request.base.ref != "main"
  has(pull_request) && pull_request.merged_at == null
  ref.startsWith("refs/tags/")
  size(commits) > 0 && !forced
  check_run.status == "completed" && check_run.conclusion != "failure"
  release.tag_name.matches(r"^\d+\.\d+") && !release.prerelease
  issue.created_at > "2019-01-01T00:00:00Z"
  issue.number == 1 || pull_request.number == 2
  payload.?sender.?login.orValue("") != "octocat"
  payload.?repository.?language.orValue("") == "Ruby"
  ∅ action == "exploded"
  ∅ repository.full_name == "acme/website"
  ∅ has(sender) && sender.login == null
  ∅ pull_request.labels.exists(label, label.name == "urgent")
  ∅ ref == "refs/heads/release-9" && !deleted
  ∅ deployment.environment == "staging-7"`;

export interface CorrectFilters {
  readonly dataset: Dataset;
  /** How many of the data set's first records the filters are meant for. */
  readonly records: number;
  readonly filters: readonly { readonly text: string; readonly hasMatches: boolean }[];
}

export function listCorrectFilters(): CorrectFilters[] {
  const parse = (lines: string): CorrectFilters['filters'] =>
    lines
      .trim()
      .split(/\n */)
      .map((line) => ({ text: line.replace('∅ ', ''), hasMatches: !line.startsWith('∅') }));
  return [
    { dataset: ORDERS, records: 1000, filters: parse(ON_ORDERS) },
    { dataset: orbitDataset({ isStamped: true }), records: 1000, filters: parse(ON_ORBIT) },
    { dataset: webhooksDataset(), records: 329, filters: parse(ON_WEBHOOKS) },
  ];
}
