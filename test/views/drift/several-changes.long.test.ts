/** Several fields change, at once or one after another (docs/operating/schema-drift.md). */
import { describe, expect, it } from 'vitest';
import type { FilterDefinition } from '../../../src/client/client.js';
import { Scene, times, where, write } from './scene.js';

const scene = new Scene();
const { stage } = scene;

type Form = (id: number) => object;

const order = (id: number) => ({ id, region: id % 10 ? 'us' : 'eu', shop: id % 3, total: id });
/** An order with personal data under these names. No value occurs twice, so values don't show which name is which. */
const personal =
  (...names: string[]): Form =>
  (id) => ({ ...order(id), ...Object.fromEntries(names.map((name) => [name, `${name}-${id}`])) });
const hiding = (...hide: string[]) => where('total > 5', { hide });

async function watched(filter: FilterDefinition, form: Form) {
  const base = stage.base();
  write(base, times(60, form));
  const name = await scene.view(base, filter);
  await scene.round();
  const driftAfter = (next: Form) => {
    write(base, times(60, next));
    return scene.driftOf(name);
  };
  return { name, view: stage.winnow.view(name), driftAfter };
}

describe('tested fields', () => {
  it('are both reported if one is renamed while the other gets another type', async () => {
    const { driftAfter } = await watched(where('region == "eu" && shop == 1'), order);
    const drift = await driftAfter((id) => ({ id, area: order(id).region, shop: String(id % 3), total: id }));
    expect(drift!.fields!.toSorted()).toEqual(['region', 'shop']);
  });

  it('are watched behind .?, and get no ready-made filter', async () => {
    const nested = (name: string) => (id: number) => ({ id, to: { ...order(id), [name]: id % 2 ? 'all' : 'staff' } });
    const { driftAfter } = await watched(where('to.?audience.orValue("all") == "all"'), nested('audience'));
    const drift = await driftAfter(nested('visibility'));
    expect(drift).toMatchObject({ fields: ['to.audience'], offset: 60 });
    expect(drift!.steps[0]).toContain('--where FILTER');
  });
});

describe('a one-off mistake of a producer', () => {
  const broken = { value: '{"id":' };
  const renamed = (id: number) => ({ id, area: order(id).region, shop: id % 3, total: id });

  it.each([
    ['a malformed record', { 94: broken }],
    ['several malformed records', { 93: broken, 94: broken, 100: broken, 110: broken }],
    ['a value of another type', { 94: { ...order(94), region: 7 } }],
    ['a malformed record on either side', { 94: broken, 152: broken }],
  ])('is not the start of a rename that follows: %s', async (_, mistakes: Record<number, object>) => {
    const base = stage.base();
    const records = times(153, (id) => mistakes[id] ?? (id < 123 ? order(id) : renamed(id)));
    write(base, records.slice(0, 60));
    const name = await scene.view(base, where('region == "eu"'));
    await scene.round();
    write(base, records.slice(60, 123));
    expect(await scene.driftOf(name)).toBeUndefined();
    // The first two renamed records prove nothing, not even together with the mistake.
    write(base, records.slice(123, 125));
    expect(await scene.driftOf(name)).toBeUndefined();
    write(base, records.slice(125));
    const drift = await scene.driftOf(name);
    expect(drift).toMatchObject({ offset: 123, suggested_filter: '(has(region) ? region : area) == "eu"' });
    await stage.winnow.view(name).change(where(drift!.suggested_filter!));
    await scene.round();
    const { ranges } = (await stage.winnow.view(name).status()).past_drifts![0]!;
    expect(ranges).toMatchObject([{ offset: expect.toBeOneOf([121, 122, 123]), end_offset: 153 }]);
  });
});

describe("a leak's warning", () => {
  it('stays until both new names are hidden, if two hidden fields are renamed at once', async () => {
    const { name, view, driftAfter } = await watched(hiding('email', 'phone'), personal('email', 'phone'));
    const drift = await driftAfter(personal('contact', 'tel'));
    await view.change(hiding('email', 'phone', 'contact'));
    expect(await scene.driftOf(name)).toMatchObject({ offset: 60 });
    expect(drift!.steps[0]).toContain("--hide 'email,phone,contact,tel'");
    await view.change(hiding('email', 'phone', 'contact', 'tel'));
    expect(await scene.driftOf(name)).toBeUndefined();
  });

  it('comes if the renamed hidden fields are most of a small record', async () => {
    const small = (email: string, phone: string) => (id: number) => ({
      total: id,
      [email]: `${email}${id}`,
      [phone]: `${phone}${id}`,
    });
    const { driftAfter } = await watched(hiding('email', 'phone'), small('email', 'phone'));
    expect(await driftAfter(small('contact', 'tel'))).toMatchObject({ fields: ['email', 'phone'], offset: 60 });
  });

  it('comes for each of two hidden fields that are renamed at different times', async () => {
    const { name, view, driftAfter } = await watched(hiding('email', 'phone'), personal('phone', 'email'));
    expect(await driftAfter(personal('phone', 'contact'))).toMatchObject({ fields: ['email'] });
    await view.change(hiding('email', 'phone', 'contact'));
    expect((await driftAfter(personal('tel', 'contact')))!.fields).toContain('phone');
    await view.change(hiding('email', 'phone', 'contact', 'tel'));
    expect(await scene.driftOf(name)).toBeUndefined();
  });

  it.each(['hidden', 'accepted'])('comes again if a new name that was %s is renamed', async (how) => {
    const { name, view, driftAfter } = await watched(hiding('email'), personal('email'));
    await driftAfter(personal('contact'));
    await (how === 'hidden' ? view.change(hiding('email', 'contact')) : view.acceptDrift(['email']));
    expect(await scene.driftOf(name)).toBeUndefined();
    expect((await driftAfter(personal('mail')))!.steps[0]).toMatch(/--hide \S*,mail/);
  });

  it('stays until both new names are hidden, if one hidden path stands for two renamed fields', async () => {
    const parties = (buyer: string, seller: string) => (id: number) => ({
      total: id,
      buyer: personal(buyer)(id),
      seller: personal(seller)(id),
    });
    const { name, view, driftAfter } = await watched(hiding('**.email'), parties('email', 'email'));
    await driftAfter(parties('contact', 'mail'));
    for (const one of ['buyer.contact', 'seller.mail']) {
      await view.change(hiding('**.email', one), { widen: true });
      expect(await scene.driftOf(name)).toMatchObject({ offset: 60 });
    }
    await view.change(hiding('**.email', 'buyer.contact', 'seller.mail'));
    expect(await scene.driftOf(name)).toBeUndefined();
  });
});
