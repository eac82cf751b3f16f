/** What a person at a terminal is asked before a service gets their token. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { confirm } from '../../src/cli/check/question.js';
import { confirmAudiences, confirmProvider } from '../../src/cli/login/audience.js';
import type { Login } from '../../src/cli/login/login-file.js';

vi.mock('../../src/cli/check/question.js', () => ({ keyboardFor: () => 'stdin', confirm: vi.fn() }));

const [OWN, OTHER, USERINFO] = ['https://dev.example', 'https://prod.example', 'https://id.example/userinfo'];

it('sends a token for another origin only after a yes, whatever the metadata calls that origin', async () => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => written.mockRestore());
  const check = (aud: unknown, isAgreed = false): Promise<void> => {
    const bearer = `a.${Buffer.from(JSON.stringify({ aud, iss: 'https://id.example/' })).toString('base64url')}.c`;
    return confirmAudiences({ bearer, setup: { metadata: { userinfo_endpoint: OTHER } } } as Login, OWN, isAgreed);
  };
  for (const aud of ['winnow', 'api://winnow', [`${OWN}/api`, USERINFO]]) await check(aud);
  await check(OTHER, true);
  expect(confirm).not.toHaveBeenCalled();
  vi.mocked(confirm).mockResolvedValue(false);
  for (const aud of [OTHER, [OWN, OTHER], `${OWN}:8443`]) await expect(check(aud)).rejects.toThrow('neither sent');
  vi.mocked(confirm).mockResolvedValue(true);
  await expect(check(OTHER)).resolves.toBeUndefined();
});

it('names who gets a sign-in, and asks if the endpoints have different origins', async () => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => written.mockRestore());
  vi.mocked(confirm).mockResolvedValue(false);
  const metadata = { authorization_endpoint: `${OTHER}/auth`, token_endpoint: `${OTHER}/token` };
  await confirmProvider({ metadata } as Login['setup']);
  expect(written.mock.calls.join()).toContain(`goes to ${OTHER}.`);
  for (const name of ['token', 'revocation', 'device_authorization']) {
    const setup = { metadata: { ...metadata, [`${name}_endpoint`]: OWN } } as Login['setup'];
    await expect(confirmProvider(setup)).rejects.toThrow("weren't signed in");
    await expect(confirmProvider(setup, true)).resolves.toBeUndefined();
  }
});
