/** Asks for an API key or a token. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';

interface SignInProps {
  /** Why the service refused the last key, if there was one. */
  readonly refusal: string | undefined;
  readonly onKey: (key: string, isLasting: boolean) => void;
}

export function SignIn({ refusal, onKey }: SignInProps): VNode {
  const [key, setKey] = useState('');
  const [isLasting, setLasting] = useState(false);
  const submit = (event: Event): void => {
    event.preventDefault();
    onKey(key.trim().replace(/^Bearer +/i, ''), isLasting);
  };
  return (
    <form class="sign-in stack" onSubmit={submit}>
      <h1>Sign in</h1>
      {refusal && (
        <p class="note bad" role="alert">
          {refusal}
        </p>
      )}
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
      <button class="primary">Sign in</button>
      <p class="muted">
        If you started <code>winnow ui</code>, open the whole URL that it printed.
      </p>
    </form>
  );
}

function focus(input: HTMLInputElement | null): void {
  input?.focus();
}
