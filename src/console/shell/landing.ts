/** Chooses the screen and the cluster to start on if the URL names none. */
import type { Me, Source } from '../../client/client.js';
import { SEE_VIEW } from '../../core/access/caller.js';
import { grantIn } from '../../core/access/grant.js';
import { isHeadGranted } from '../../core/access/grant-pattern.js';
import { currentAddress, go, type Screen } from '../parts/address.js';
import type { Session } from '../parts/session.js';

/** Redirects a user who may not search, such as an operator, from the topic list to the views or groups. */
export function redirectToStartScreen({ me }: Session): void {
  const { grants, kafka, has_catalog } = me.info;
  if (currentAddress().screen !== 'topics' || me.mayBrowse() || grants === undefined || !has_catalog) return;
  const watched = grantIn(grants).permissions.filter(({ action, isDenied }) => !isDenied && SEE_VIEW.includes(action));
  const hasViews =
    kafka && watched.some(({ topics, group }) => group === null && isHeadGranted([topics], kafka.stream));
  const screen = hasViews ? 'views' : advancedScreen(me);
  if (screen !== undefined) go(screen, {}, 'replace');
}

/** The first screen under "Advanced" that the caller may see. An operator may list no groups. */
export function advancedScreen(me: Me): Screen | undefined {
  if (me.mayBrowse() || me.info.grants!.permissions.some((one) => one.startsWith('source:read:'))) return 'groups';
  return me.may('filter:read') ? 'filters' : undefined;
}

/** Picks the default cluster. Any role sees all stores, but its topics are likely in the one named like its stream. */
export function firstSource({ me, sources }: Session): Source | undefined {
  const streams = me.info.grants ? grantIn(me.info.grants).streams : [];
  return sources.find(({ kind, name }) => kind === 'broker' || isHeadGranted(streams, name)) ?? sources[0];
}
