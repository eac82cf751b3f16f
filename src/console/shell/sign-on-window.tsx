/**
 * Signs in again in a second window, so that the page keeps what was entered. That window only forwards the provider's
 * reply, which is useless without the secrets in the first. It uses a BroadcastChannel, as it has no `opener`.
 */
import { render, type VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Tokens } from '../../client/oidc/public-client.js';
import { Dialog } from '../parts/dialog.js';
import { Empty, Problem } from '../parts/states.js';
import { errorOf } from '../parts/use-load.js';
import { consoleUrl, type Provider } from './provider.js';

/** The prefix of the OAuth `state` of a sign-in in a second window. The whole `state` names the channel. */
const STATE_PREFIX = 'window.';

/** Prompts until a sign-in works. Returns undefined if the user cancels or `signal` aborts. Throws in an outage. */
export async function signOnInWindow(provider: Provider, signal: AbortSignal): Promise<Tokens | undefined> {
  let fault: Error | undefined;
  for (;;) {
    const state = STATE_PREFIX + crypto.randomUUID();
    const { url, secrets } = await provider.request({ state });
    const reply = signal.aborted ? undefined : await askForReply(url, state, fault, signal);
    if (reply === undefined) return undefined;
    try {
      return await provider.redeem(new URLSearchParams(reply), secrets);
    } catch (thrown) {
      fault = errorOf(thrown);
    }
  }
}

/** Shows a dialog first, because browsers open a window only after a click. */
function askForReply(
  url: string,
  state: string,
  fault: Error | undefined,
  signal: AbortSignal,
): Promise<string | void> {
  const channel = new BroadcastChannel(state);
  const host = document.body.appendChild(document.createElement('div'));
  const run = async (): Promise<unknown> => window.open(url, '_blank', 'noopener');
  return new Promise<string | void>((resolve) => {
    channel.addEventListener('message', ({ data }) => resolve(data));
    signal.addEventListener('abort', () => resolve());
    render(
      <Dialog title="Sign in again" action={{ label: 'Sign in', run }} onClose={() => resolve()}>
        <p>Your sign-in can't be renewed. Sign in from a new tab, and this page stays as it is.</p>
        {fault && <Problem error={fault} />}
      </Dialog>,
      host,
    );
  }).finally(() => {
    channel.close();
    render(null, host);
    host.remove();
  });
}

function stateInUrl(): string {
  return new URLSearchParams(location.search).get('state') ?? '';
}

export function isSignOnWindow(): boolean {
  return stateInUrl().startsWith(STATE_PREFIX);
}

/** The second window, back from the provider. */
export function SignOnWindow(): VNode {
  useEffect(() => {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A channel reaches only its own origin.
    new BroadcastChannel(stateInUrl()).postMessage(location.search);
    history.replaceState(null, '', consoleUrl());
    window.close();
  }, []);
  return <Empty title="You can close this tab" />;
}
