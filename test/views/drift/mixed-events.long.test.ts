/** Schema drift on a topic that mixes 20 tenants, several kinds of events in bursts, and optional fields. */
import { describe, expect, it } from 'vitest';
import type { Base } from '../proxy/view-logs/stage.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';
import { Scene, times, where, write } from './scene.js';
import { ANY_MISTAKE } from '../../support/overrule.js';

const scene = new Scene();
const { stage } = scene;

type Event = Record<string, unknown>;

const TENANTS = times(20, (at) => `org${at}`);
const FILTER = 'type == "order" && total > 5 && region != "us" && (!has(audience) || audience != "staff")';

/** Fixed, because some seeds leave a tenant fewer than the four orders that the watch needs from before a change. */
const ALARM_SEED = 1;

/** Returns a source of events. A refund and a quote differ from an order in only one or two members. */
function producer(seed: number): () => Event {
  const random = new Seeded(seed);
  let [id, left, type, onlyTenant] = [0, 0, '', ''];
  return () => {
    if (left-- === 0) {
      left = random.below(random.pick([5, 30, 90]));
      type = random.pick(['order', 'order', 'order', 'refund', 'quote', 'login']);
      onlyTenant = random.chance(0.1) ? random.pick(TENANTS) : '';
    }
    const common = { id: ++id, type, org: onlyTenant || random.pick(TENANTS), email: `u${random.below(1e6)}@a.test` };
    if (type === 'login') return { ...common, page: '/', ms: random.below(500) };
    const [total, region] = [random.below(90_000) / 100, random.pick(['eu', 'us', 'asia'])];
    const sale = {
      ...common,
      currency: random.pick(['EUR', 'USD']),
      channel: random.pick(['web', 'app']),
      note: random.pick([null, '', 'gift']),
      ...(random.chance(0.7) && { audience: random.pick(['staff', 'all']) }),
      ...(random.chance(0.3) && { coupon: random.pick(['spring', 'fall']) }),
    };
    if (type === 'refund') return { ...sale, refunded: total, region };
    return { ...sale, total, ...((type === 'order' || random.chance(0.5)) && { region }) };
  };
}

function filterOf(tenant: string, text = FILTER, hide = ['email']) {
  return where(`org == "${tenant}" && ${text}`, { tenant_condition: `org == "${tenant}"`, keep: ['*'], hide });
}

function tenantViews(base: Base): Promise<string[]> {
  return Promise.all(TENANTS.map((tenant) => scene.view(base, filterOf(tenant), true)));
}

async function driftedAmong(views: readonly string[]): Promise<string[]> {
  const statuses = await Promise.all(views.map((view) => stage.winnow.view(view).status()));
  return views.filter((_, at) => statuses[at]!.schema_drift !== undefined);
}

function renamed(from: string, to: string, rest: Event = {}): (event: Event) => Event {
  return ({ [from]: value, ...others }) => (value === undefined ? others : { ...others, ...rest, [to]: value });
}

describe('mixed events', FUZZ_SUITE, () => {
  it('raise no alarm while no producer changes', async () => {
    // Each partition has a sample of its own, and so is one run.
    const runs = times(fuzzScale(200), (run) => producer(fuzzSeed(1) + run));
    const base = stage.base(runs.length);
    await tenantViews(base);
    for (const text of ['coupon == "fall"', 'note == "gift"', 'refunded > 5']) await scene.view(base, where(text));
    for (let look = 0; look < 12; look++) {
      for (const [partition, next] of runs.entries()) write(base, times(look === 0 ? 300 : 60, next), partition);
      await scene.round();
    }
    expect(stage.service.lines.filter(({ message }) => message === 'schema drift')).toEqual([]);
  });

  const both = (field: string, name: string): string => `${FILTER} && (!has(${name}) || ${name} != ${field})`;
  const wrapped = (data: Event): Event => ({ specversion: '1.0', type: 'com.example.event', data });

  it.each<[string, (event: Event) => Event, string, string[]?]>([
    ['a rename', renamed('total', 'amount'), FILTER.replace('total', '(has(total) ? total : amount)')],
    ['an old field that stays null', renamed('region', 'area', { region: null }), both('"us"', 'area')],
    ['an old field that stays empty', renamed('region', 'area', { region: '' }), both('"us"', 'area')],
    ['a rename of a guarded field', renamed('audience', 'visibility'), both('"staff"', 'visibility')],
    ['a rename of a hidden field', renamed('email', 'contact'), FILTER, ['email', 'contact']],
  ])('have an alarm for only the tenant with %s, until its view is repaired', async (_, change, repaired, hide) => {
    const [base, next] = [stage.base(), producer(ALARM_SEED)];
    const views = await tenantViews(base);
    const changed = (event = next()): Event => (event['org'] === 'org7' ? change(event) : event);
    await expectLastingAlarm(base, views, [views[7]!], next, () => changed());
    await stage.winnow.view(views[7]!).change(filterOf('org7', repaired, hide), { ...ANY_MISTAKE, widen: true });
    await scene.round();
    expect(await driftedAmong(views)).toEqual([]);
  });

  it("have an alarm for only the tenant that renames the tenant's field", async () => {
    const [base, next] = [stage.base(), producer(ALARM_SEED)];
    const views = await tenantViews(base);
    const changed = (event = next()): Event => (event['org'] === 'org7' ? renamed('org', 'owner')(event) : event);
    await expectLastingAlarm(base, views, [views[7]!], next, () => changed());
  });

  it('have an alarm for a tenant without records too, if all tenants change', async () => {
    const [base, next] = [stage.base(), producer(ALARM_SEED)];
    const views = [...(await tenantViews(base)), await scene.view(base, filterOf('quiet'), true)];
    await expectLastingAlarm(base, views, views, next, () => renamed('total', 'amount')(next()));
  });

  it('have an alarm for an envelope with a type of its own, until the view is repaired', async () => {
    const [base, next] = [stage.base(), producer(ALARM_SEED)];
    const view = await scene.view(base, where('type == "order" && total > 5'));
    await expectLastingAlarm(base, [view], [view], next, () => wrapped(next()));
    const repaired = 'has(data) ? data.type == "order" && data.total > 5 : type == "order" && total > 5';
    await stage.winnow.view(view).change(where(repaired));
    expect(await scene.driftOf(view)).toBeUndefined();
  });
});

/** After the change, exactly the `expected` views get an alarm within 25 looks, and keep it for 8 more. */
async function expectLastingAlarm(
  base: Base,
  views: readonly string[],
  expected: readonly string[],
  before: () => Event,
  after: () => Event,
): Promise<void> {
  const look = async (next: () => Event, watched = views): Promise<string[]> => {
    write(base, times(60, next));
    await scene.round();
    return driftedAmong(watched);
  };
  for (let count = 0; count < 10; count++) await look(before, []);
  expect(await driftedAmong(views)).toEqual([]);
  const last = expected.slice(-1);
  for (let count = 0; count < 25; count++) if ((await look(after, last)).length > 0) break;
  for (let count = 0; count < 8; count++) expect(await look(after, last)).toEqual(last);
  expect(await driftedAmong(views)).toEqual(expected);
}

it.each<[string, Event[], Event]>([
  ['beside the field', [{ payer: 'acme', payee: 'birch' }, { payer: 'acme' }], { payee: 'acme' }],
  ['in place of the field', [{ payee: 'acme' }, { payer: 'acme' }], { payee: 'acme' }],
])('a name that earlier records had %s is no successor', async (_, earlier, newest) => {
  const base = stage.base();
  const view = await scene.view(base, where('payer == "acme"'));
  for (const parties of [...earlier, newest]) {
    write(
      base,
      times(60, (id) => ({ id, cents: id, currency: 'EUR', ...parties })),
    );
    expect(JSON.stringify((await scene.driftOf(view)) ?? {})).not.toContain('payee');
  }
});

it('a field that the filter compares tells kinds apart, even by a number', async () => {
  const base = stage.base();
  const view = await scene.view(base, where('op == 1 && name == "a"'));
  write(base, [...times(60, (id) => ({ id, op: 1, name: 'a' })), ...times(60, (id) => ({ id, op: 2 }))]);
  expect(await scene.driftOf(view)).toBeUndefined();
  write(
    base,
    times(60, (id) => ({ id, op: 1 })),
  );
  expect(await scene.driftOf(view)).toMatchObject({ fields: ['name'], offset: 120 });
});

it('a new field is no successor of a guarded field that is seldom set', async () => {
  const base = stage.base();
  const view = await scene.view(base, where('!has(flag)'));
  write(
    base,
    times(120, (id) => ({ id, total: 5, ...(id % 10 === 0 && { flag: 'x' }) })),
  );
  await scene.round();
  write(
    base,
    times(20, (id) => ({ id, total: 5, added: 'x' })),
  );
  expect(await scene.driftOf(view)).toBeUndefined();
});

describe('a field that turns up in a new object', () => {
  const common = { action: 0, sender: 1, repository: 2, installation: 3 };

  async function driftAfter(old: Event, milestone: Event, count: number, isHidden = false): Promise<string> {
    const base = stage.base();
    const filter = isHidden ? where('sender == 1', { keep: ['*'], hide: ['number'] }) : where('number > 1');
    const view = await scene.view(base, filter, isHidden);
    write(base, [
      ...times(count + 1, () => ({ ...common, ...old, number: 2 })),
      ...times(count, () => ({ ...common, milestone: { number: 1, ...milestone } })),
    ]);
    return JSON.stringify((await scene.driftOf(view)) ?? {});
  }

  it('has moved, if no other object is gone', async () => {
    expect(await driftAfter({ pull: 1 }, {}, 3)).toContain('milestone.number');
    expect(await driftAfter({ pull: { id: 1 } }, { pull: { id: 1 } }, 3)).toContain('milestone.number');
  });

  it('is no drift after a few records, if another object is gone', async () => {
    expect(await driftAfter({ pull: { id: 1 } }, {}, 3)).toBe('{}');
  });

  it('is a dropped field after many records, if another object is gone', async () => {
    const drift = await driftAfter({ pull: { id: 1 } }, {}, 31);
    expect(drift).toContain('lack `number`');
    expect(drift).not.toContain('milestone.number');
  });

  it('has moved if it is hidden, even if another object is gone', async () => {
    expect(await driftAfter({ pull: { id: 1 } }, {}, 3, true)).toContain('milestone.number');
  });
});
