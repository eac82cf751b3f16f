/** Holds the user's credentials, a pasted API key or a single sign-on, and changes them on sign-in and sign-out. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import { errorOf, useLoad } from '../parts/use-load.js';
import { type SignOn, takeSignOn } from './sign-on.js';
import { keepKey, takeKey } from './stored-key.js';

/** At most one field is set. Setting a new Login object reconnects, even with the same key. */
export interface Login {
  readonly key?: string | undefined;
  readonly signOn?: SignOn;
  /** What went wrong at the identity provider. */
  readonly trouble?: string;
}

interface LoginControl {
  /** Undefined while the page waits for the identity provider. */
  readonly login: Login | undefined;
  readonly setLogin: (login: Login) => void;
  readonly signIn: (key: string, isLasting: boolean) => void;
  readonly signOut: () => void;
}

const SESSION_GOES_ON =
  "You are signed out of the console. The identity provider doesn't answer, so your session there may go on.";

/** Call it before reading the URL: it removes secrets from there, and restores the link saved before a sign-on. */
export function useLogin(): LoginControl {
  const [loginOrPromise, setLogin] = useState(takeLogin);
  const awaited = useLoad(async () => loginOrPromise, [loginOrPromise]).value;
  const login = loginOrPromise instanceof Promise ? awaited : loginOrPromise;
  // Each tab has its own tokens, and signing out in one must leave none in the others.
  const otherTabs = useMemo(() => new BroadcastChannel(`winnow-sign-out:${location.pathname}`), []);
  const replace = (key?: string, isLasting?: boolean): void => {
    keepKey(key, isLasting);
    setLogin({ key });
  };
  useEffect(() => {
    const controller = new AbortController();
    const follow = (): void => {
      if (login?.signOn === undefined) return;
      void login.signOn.drop();
      replace();
    };
    otherTabs.addEventListener('message', follow, { signal: controller.signal });
    return () => controller.abort();
  }, [login]);
  const signOut = (): void => {
    replace();
    if (login?.signOn === undefined) return;
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A channel reaches only its own origin.
    otherTabs.postMessage(null);
    setLogin(
      login.signOn.end().then(
        () => ({}),
        () => ({ trouble: SESSION_GOES_ON }),
      ),
    );
  };
  return { login, setLogin, signIn: replace, signOut };
}

function takeLogin(): Login | Promise<Login> {
  // A secret in the URL replaces a sign-on, so it is taken first.
  const key = takeKey();
  const taken = takeSignOn();
  if (!(taken instanceof Promise)) return taken === undefined ? { key } : { signOn: taken };
  return taken.then(
    (signOn) => ({ signOn }),
    (thrown) => ({ trouble: errorOf(thrown).message }),
  );
}
