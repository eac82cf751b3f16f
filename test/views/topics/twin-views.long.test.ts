/** The note on a private view with the base and filter of another (docs/contract/filter-check.md). */
import { createHash } from 'node:crypto';
import { beforeEach, expect, it } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { ACTIONS } from '../../../src/core/access/permission.js';
import type { Warning } from '../../../src/api/warnings.js';
import { Stage } from '../proxy/view-logs/stage.js';

const [ACME, BIRCH, PRIVATE] = [cel`tenant == "acme"`, cel`tenant == "birch"`, { private: true }];
const PREVIEW = 'scan stream:kafka/* broker:kafka/*';

/** A key's name is also its secret. */
const KEYS = {
  all: `${ACTIONS.map((action) => `${action}:*/*/*`).join(' ')} ${PREVIEW}`,
  publisher: `filter:admin:*/*/* ${PREVIEW}`,
  tenant: 'filter:read:kafka/birch-*/*',
};
const WINNOW_AUTH_KEYS = Object.entries(KEYS)
  .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
  .join(',');

const WITHOUT_ACL = { private: true, overrule: ['no_acl'] };
const WIDEN = { widen: true };
const stage = new Stage({ kafka: { private_bases: 'topic*' }, env: () => ({ WINNOW_AUTH_KEYS }) });
const clientOf = (token = 'all') => new Winnow({ address: stage.service.address, token });
const twinsIn = (all: readonly Warning[] = []) => all.filter(({ reason }) => reason === 'same_filter');
const noteWith = (words: string) => [{ level: 'note', hint: expect.stringContaining(words) }];
let [topic, acme, birch] = ['', '', ''];

async function checked(filter: object, target: object = {}, token?: string): Promise<Warning[]> {
  const { findings } = await clientOf(token).filters.check({ view: birch, topic, ...PRIVATE, ...target }, filter);
  return twinsIn(findings);
}

beforeEach(async () => {
  topic = stage.base().name;
  [acme, birch] = [`acme-${topic}`, `birch-${topic}`];
  await clientOf().view(acme).create(topic, ACME, WITHOUT_ACL);
});

it('the check, a creation and a change name the twin, whatever the spacing and the lists', async () => {
  const view = clientOf().view(birch);
  expect(await checked({ ...cel`(tenant=='acme')`, hide: ['card'] })).toMatchObject(noteWith(acme));
  expect(twinsIn((await view.create(topic, ACME, WITHOUT_ACL)).warnings)).toMatchObject(noteWith(acme));
  expect(twinsIn((await view.change(BIRCH, WIDEN)).warnings)).toEqual([]);
  expect(twinsIn((await view.change(ACME, WIDEN)).warnings)).toMatchObject(noteWith(acme));
});

it('only another living private view of the same base is a twin', async () => {
  expect(await checked(ACME, { view: acme })).toEqual([]);
  expect(await checked(ACME, { private: false })).toEqual([]);
  expect(await checked(ACME, { topic: stage.base().name })).toEqual([]);
  await clientOf().view(acme).delete();
  expect(await checked(ACME)).toEqual([]);
  await clientOf().view(acme).create(topic, ACME);
  expect(await checked(ACME)).toEqual([]);
});

it('views that only hide fields are no twins', async () => {
  await clientOf()
    .view(`all-${topic}`)
    .create(topic, { keep: ['*'], hide: ['card'] }, { ...PRIVATE, overrule: ['no_acl', 'path_not_found'] });
  expect(await checked({ keep: ['*'], hide: ['email'] })).toEqual([]);
});

it("a caller who may not read the twin's filter doesn't learn its name, and a tenant learns nothing", async () => {
  await clientOf().view(birch).create(topic, BIRCH, WITHOUT_ACL);
  expect(await checked(ACME, {}, 'publisher')).toMatchObject(noteWith('as another private view,'));
  expect(await checked(ACME, { topic: undefined, private: undefined }, 'tenant')).toEqual([]);
});
