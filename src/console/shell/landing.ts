/** Chooses where the caller starts if the link names no place. */
import type { Me, Source } from '../../client/client.js';
import { SEE_VIEW } from '../../core/access/caller.js';
import { grantIn } from '../../core/access/grant.js';
import { isHeadGranted } from '../../core/access/grant-pattern.js';
import { currentAddress, go, type Screen } from '../parts/address.js';
import type { Session } from '../parts/session.js';

/** Takes somebody who may not search, such as an operator, from the topics to what they may watch. */
export function land({ me }: Session): void {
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

/** A role lists every store, but its topics are most likely in the one that has the name of its stream. */
export function firstSource({ me, sources }: Session): Source | undefined {
  const streams = me.info.grants ? grantIn(me.info.grants).streams : [];
  return sources.find(({ kind, name }) => kind === 'broker' || isHeadGranted(streams, name)) ?? sources[0];
}
