/** The console suggests only names that the caller's grants allow. */
import { expect, it } from 'vitest';
import { Me } from '../../src/client/me.js';
import { suggestedNames } from '../../src/console/deliver/names.js';
import { type Grant, grantTexts, joinGrants, readGrant, readRole } from '../../src/core/access/grant.js';

it.each([
  ['owner:kafka/*', 'orders', 'eu-orders'],
  ['owner:kafka/orders*', 'orders', 'orders-eu'],
  ['owner:kafka/orders owner:kafka/orders.*', 'orders', 'orders.eu-orders'],
  ['owner:kafka/shop.*', 'shop.orders', 'shop.eu-orders'],
  ['owner:kafka/orders* owner:kafka/team*', 'orders', 'team-eu-orders'],
  ['owner:kafka/orders owner:kafka/*.view', 'orders', 'eu.view'],
  ['owner:kafka/orders owner:kafka/europe', 'orders', 'europe'],
  ['owner:kafka/* deny:filter:admin:kafka/eu*/*', 'orders', 'orders-eu'],
  ['owner:kafka/orders owner:dev/*', 'orders', undefined],
  ['searcher:kafka/* owner:kafka/eu*', 'orders', undefined],
])('offers %s for a view of %s the name %s', (words, topic, name) => {
  const grant = joinGrants(words.split(' ').map((word) => readRole(word) ?? (readGrant([word]) as Grant)));
  const me = new Me({ grants: grantTexts(grant), has_catalog: true, kafka: { stream: 'kafka' } } as Me['info']);
  const filter = { dialect: 'cel', filter: 'region == "EU"' } as const;
  expect(suggestedNames(me, 'view', { stream: 'kafka', topic }, filter)[0]).toBe(name);
});
