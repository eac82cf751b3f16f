/** What every screen needs: the client, and what the service and the caller can do. */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Me, Source, Winnow } from '../../client/client.js';

/** The caller's name if `winnow ui` runs the service. */
export const UI_KEY_NAME = 'winnow-ui';

export interface Session {
  readonly winnow: Winnow;
  /** Where the service listens, as this browser reaches it. */
  readonly address: string;
  readonly me: Me;
  /** The brokers and stores that the caller may read. */
  readonly sources: readonly Source[];
  readonly capabilities: Awaited<ReturnType<Winnow['capabilities']>>;
}

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  return useContext(SessionContext)!;
}
