/**
 * The page's state is the fragment of its URL: `#/SCREEN?name=value&…`. Servers and proxies never see a fragment, which
 * matters because filters hold personal data.
 */
import { useEffect, useState } from 'preact/hooks';

export type Screen = 'topics' | 'search' | 'views' | 'groups' | 'view' | 'group' | 'filters' | 'filter';

/** A parameter that is `undefined` is left out of the URL. */
export type Params = Readonly<Record<string, string | undefined>>;

export interface Address {
  readonly screen: string;
  readonly params: Params;
}

export function hrefOf(screen: Screen, params: Params = {}): string {
  const given = Object.entries(params).filter((entry): entry is [string, string] => entry[1] !== undefined);
  return given.length === 0 ? `#/${screen}` : `#/${screen}?${new URLSearchParams(given)}`;
}

export function currentAddress(): Address {
  const [, screen = '', query = ''] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash)!;
  return { screen: screen || 'topics', params: Object.fromEntries(new URLSearchParams(query)) };
}

/** Shows a screen. `replace` adds no step for the Back button. */
export function go(screen: Screen, params: Params = {}, how: 'push' | 'replace' = 'push'): void {
  const href = hrefOf(screen, params);
  if (how === 'replace' || href === location.hash) history.replaceState(null, '', href);
  else history.pushState(null, '', href);
  dispatchEvent(new Event('hashchange'));
}

export function useAddress(): Address {
  const [address, setAddress] = useState(currentAddress);
  useEffect(() => {
    const update = (): void => setAddress(currentAddress());
    addEventListener('hashchange', update);
    update();
    return () => removeEventListener('hashchange', update);
  }, []);
  return address;
}
