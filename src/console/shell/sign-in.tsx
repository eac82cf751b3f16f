/** Asks for an API key or a token, and offers the identity provider if the service has one. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Winnow } from '../../client/client.js';
import type { Setup } from '../../client/oidc/public-client.js';
import { Message, Notes } from '../parts/states.js';
import { errorOf, useLoad } from '../parts/use-load.js';
import { serviceAddress } from './connect.js';
import { NO_WEB_CRYPTO } from './provider-faults.js';
import type { OidcSettings } from './provider.js';
import { beginSignOn } from './sign-on.js';

interface SignInProps {
  /** Why the last key or sign-on failed, if there was one. */
  readonly refusal: string | undefined;
  readonly onKey: (key: string, isLasting: boolean) => void;
}

export function SignIn({ refusal, onKey }: SignInProps): VNode {
  const [key, setKey] = useState('');
  const [isLasting, setLasting] = useState(false);
  const [failure, setFailure] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  // The API key field doesn't wait for the OIDC settings, and works without them.
  const offer = useLoad(readOffer, []).value;
  const hasProvider = offer?.client_id !== undefined;
  const alert = failure ?? refusal;
  const begin = async (): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    try {
      await beginSignOn(setupOf(await readOffer()));
    } catch (thrown) {
      setFailure(errorOf(thrown).message);
    }
    setBusy(false);
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    onKey(key.trim().replace(/^Bearer +/i, ''), isLasting);
  };
  return (
    <form class="sign-in stack" onSubmit={submit}>
      <h1>Sign in</h1>
      {alert && (
        <p class="note bad" role="alert">
          <Message text={alert} />
        </p>
      )}
      {hasProvider && <ProviderButton issuer={offer.issuer} isBusy={isBusy} onClick={begin} />}
      <label for="key">API key or token</label>
      <input
        id="key"
        type="password"
        ref={focus}
        required
        pattern="\s*[ -~]+\s*"
        title="A key has only ASCII characters."
        onInput={(event) => setKey(event.currentTarget.value)}
      />
      <label class="row">
        <input type="checkbox" onChange={(event) => setLasting(event.currentTarget.checked)} />
        Keep it in this browser, also for other tabs
      </label>
      <button class={hasProvider ? undefined : 'primary'}>Sign in</button>
      {!hasProvider && (
        <p class="muted">
          If you started <code>winnow ui</code>, open the whole URL that it printed.
        </p>
      )}
    </form>
  );
}

function ProviderButton({ issuer, isBusy, onClick }: { issuer: string; isBusy: boolean; onClick: () => void }): VNode {
  if (!isSecureContext) return <Notes texts={[NO_WEB_CRYPTO]} />;
  return (
    <>
      <button type="button" class="primary cut" aria-busy={isBusy} onClick={onClick}>
        Continue with {new URL(issuer).host}
      </button>
      <p class="or muted">or</p>
    </>
  );
}

async function readOffer(): Promise<OidcSettings | undefined> {
  return (await new Winnow({ address: serviceAddress() }).signInOptions()).oidc;
}

/** Throws if the service's OIDC settings are missing or unusable. */
function setupOf(offer: OidcSettings | undefined): Setup {
  if (offer?.client_id === undefined) throw new Error('The service no longer has single sign-on. Use an API key.');
  const { metadata, client_id, trouble } = offer;
  if (metadata === undefined) throw new Error(`${trouble} Try again later, or use an API key.`);
  if (metadata.authorization_endpoint === undefined || metadata.token_endpoint === undefined)
    throw new Error('The identity provider has no page for signing in. Check `auth.oidc_issuer`, or use an API key.');
  return { ...offer, client_id, metadata };
}

function focus(input: HTMLInputElement | null): void {
  input?.focus();
}
