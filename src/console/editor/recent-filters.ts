/** The filters that were last used on each topic. They hold personal data, so they go when the browser's tab closes. */
import type { TopicLocation } from '../parts/place.js';
import { withStorage } from '../parts/storage.js';

/** More don't fit the list without scrolling far. */
const FILTERS_MAX = 20;

function keyOf({ kind, name, stream, topic }: TopicLocation): string {
  return `winnow.recent.${JSON.stringify([kind, name, stream, topic])}`;
}

/** Newest first. */
export function recentFilters(place: TopicLocation): string[] {
  return withStorage(() => JSON.parse(sessionStorage.getItem(keyOf(place)) ?? '[]') as string[]) ?? [];
}

export function rememberFilter(place: TopicLocation, text: string): void {
  if (text.trim() === '') return;
  const texts = [...new Set([text, ...recentFilters(place)])].slice(0, FILTERS_MAX);
  withStorage(() => sessionStorage.setItem(keyOf(place), JSON.stringify(texts)));
}
