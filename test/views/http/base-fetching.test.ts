/** What a view's status says about how its base is fetched. */
import { expect, it } from 'vitest';
import { refuse } from '../../../src/core/error-codes.js';
import { fetchingOf, loginFactsOf } from '../../../src/views/http/routes/base-fetching.js';
import type { TopicAdmin } from '../../../src/views/topics/topic-admin.js';

const READ = { topic: 'orders', bytesFetched: 10, bytesSpared: 90, fallback: undefined, clientReaders: [] };
const FACTS = { isOn: true, login: { readable: new Map() }, maySeeBase: true };

it('has the bytes only while the setting is on, and for a caller that may see the base', () => {
  expect(fetchingOf(READ, FACTS)).toEqual({ mode: 'once', bytes_fetched: 10, bytes_spared: 90 });
  expect(fetchingOf(READ, { ...FACTS, maySeeBase: false })).toEqual({ mode: 'once' });
  expect(fetchingOf(READ, { ...FACTS, isOn: false })).toEqual({ mode: 'off' });
});

it('is a fallback if the proxy has met one, or the broker says that it would', () => {
  expect(fetchingOf({ ...READ, fallback: 'Why.' }, FACTS)).toMatchObject({
    mode: 'fallback',
    detail: 'Why. Winnow tries again within a minute, if a consumer is reading.',
  });
  expect(fetchingOf(READ, { ...FACTS, login: { readable: new Map([['orders', false]]) } })).toMatchObject({
    mode: 'fallback',
    detail: expect.stringContaining('may not read orders'),
  });
});

it("calls no base unreadable if the broker can't be asked", async () => {
  const admin = {
    readable: async () => refuse('unavailable', 'Down.'),
    whyNoFetching: async () => undefined,
  } as unknown as TopicAdmin;
  expect(await loginFactsOf(admin, ['orders'])).toEqual({ readable: new Map() });
});
