/**
 * Runs `winnow login` and `winnow logout`.
 *
 * Invariants:
 * - Before a sign-in, the person is told which origins get its code and its refresh token.
 * - A login is stored only once the service has accepted its token.
 */
import { WinnowError } from '../../client/errors.js';
import { WaitBudget } from '../../client/network/patience.js';
import { Winnow } from '../../client/winnow.js';
import { isProtectedUrl } from '../../config/oidc-settings.js';
import { refuse } from '../../core/error-codes.js';
import { shellWord } from '../../core/shell-word.js';
import { failureOf, opaqueTokenText } from '../../client/oidc/failure.js';
import { fetchMetadata, JWT_PATTERN, mayNameResource, revokeToken } from '../../client/oidc/public-client.js';
import type { Setup, Tokens } from '../../client/oidc/public-client.js';
import { EXIT_DONE, unless } from '../admin/service-command.js';
import { type ServiceTls, type TlsArguments, tlsOptions } from '../admin/service-tls.js';
import { countOf, guarded, messageOf, STANDARD_OUTPUT } from '../command-output.js';
import { hasBrowser } from '../ui/open-browser.js';
import { audiencesOf, confirmAudiences, confirmProvider } from './audience.js';
import { signInWithBrowser, signInWithDevice } from './flows.js';
import { type Login, LoginFile } from './login-file.js';
import { providerError } from './provider-error.js';
import { timesOf } from './renewal.js';

interface LoginArguments extends TlsArguments {
  readonly device?: boolean;
  readonly browser?: boolean;
  readonly port: string;
  readonly clientId?: string;
  readonly scope?: string;
  readonly yes?: boolean;
}

interface Attempt extends LoginArguments {
  /** The OIDC client id of the web console, as the service reports it. */
  readonly consoleClient: string | undefined;
  readonly asksConsent?: boolean;
}

const ENDPOINTS = [
  'authorization_endpoint',
  'device_authorization_endpoint',
  'token_endpoint',
  'revocation_endpoint',
] as const;

/** Most providers give a refresh token only for this scope. */
const OFFLINE = 'offline_access';

const { out, error: say } = STANDARD_OUTPUT;

export function runLogin(address: string, options: LoginArguments): Promise<void> {
  return withLoginFile('login', address, async (file) => {
    const tls = await tlsOptions(file.address, options);
    const { consoleClient, ...setup } = await setupOf(file.address, tls, options);
    await confirmProvider(setup, options.yes);
    const attempt = { ...options, consoleClient };
    const login = await withRefreshToken(await signIn(setup, attempt), attempt);
    await confirmAudiences(login, file.address, options.yes);
    const { name, notice } = (await clientOf(file.address, tls, login.bearer).me()).info;
    await file.locked(async () => file.write(login));
    out(`Signed in to ${file.address} as ${name}.`);
    if (notice !== undefined) say(notice);
    if (login.refresh === undefined)
      say(
        `The provider gave no refresh token, so the session ends with this token. For one, the client must be allowed refresh tokens there, ` +
          `and usually needs your consent to the scope ${OFFLINE}.`,
      );
    for (const variable of ['WINNOW_TOKEN', 'WINNOW_TOKEN_FILE'])
      if (process.env[variable]) say(`${variable} is set. Unset it, or commands use it in place of this session.`);
    if (LoginFile.of(process.env['WINNOW_ADDRESS'] ?? '')?.address !== file.address)
      say(`Give commands --address ${shellWord(file.address)}, or set WINNOW_ADDRESS to that.`);
  });
}

export function runLogout(address: string): Promise<void> {
  return withLoginFile('logout', address, async (file) => {
    if (!file.exists) return out(`You aren't signed in to ${file.address}.`);
    const trouble = await file.locked(() =>
      revoke(file)
        .catch(messageOf)
        .finally(() => file.remove()),
    );
    if (trouble !== undefined)
      refuse(
        'unavailable',
        `The tokens are removed here, but not revoked. ${trouble} End the session at the provider.`,
      );
    out(`Signed out of ${file.address}.`);
  });
}

async function withLoginFile(name: string, address: string, work: (file: LoginFile) => Promise<void>): Promise<void> {
  process.exitCode = await guarded(name, STANDARD_OUTPUT, async () => {
    const file = LoginFile.of(address);
    if (file === undefined)
      refuse(
        'invalid_request',
        'Give the service as https://HOST, without a password. Tokens go over http:// only to loopback.',
      );
    await work(file).catch((thrown) => {
      if (thrown instanceof WinnowError) refuse('unavailable', thrown.message);
      throw thrown;
    });
    return EXIT_DONE;
  });
}

/** Creates a client that never sends the stored login, which may be expired or invalid. */
function clientOf(address: string, tls: ServiceTls, token?: string): Winnow {
  const options = { address, ...tls, patience: new WaitBudget(), ...(token && { token }) };
  return new Winnow(options);
}

async function setupOf(
  address: string,
  tls: ServiceTls,
  options: LoginArguments,
): Promise<Setup & Pick<Attempt, 'consoleClient'>> {
  const { oidc } = (await unless(clientOf(address, tls).signInOptions(), 'not_found', 'unauthenticated')) ?? {};
  if (oidc === undefined)
    refuse('unsupported', `No service with single sign-on is at ${address}. For an API key, set WINNOW_TOKEN.`);
  const { issuer, audience } = oidc;
  const client_id = options.clientId ?? oidc.client_id;
  if (client_id === undefined)
    refuse(
      'unsupported',
      'The service names no client of its provider. Set auth.oidc_client_id there, or give --client-id.',
    );
  checkProtected('issuer', issuer);
  const metadata = await fetchMetadata(issuer).catch((thrown) => {
    throw providerError(thrown, issuer);
  });
  for (const name of ENDPOINTS) if (metadata[name]) checkProtected(name, metadata[name]);
  const scopes = new Set(oidc.scope.split(' '));
  if (metadata.scopes_supported?.includes(OFFLINE)) scopes.add(OFFLINE);
  const scope = options.scope ?? [...scopes].join(' ');
  return { issuer, audience, client_id, scope, metadata, consoleClient: oidc.client_id };
}

function checkProtected(name: string, url: string): void {
  if (!isProtectedUrl(url)) refuse('unsupported', `The identity provider's ${name} must be an https URL.`);
}

async function signIn(setup: Setup, options: Attempt): Promise<Login> {
  say(`Asking ${setup.issuer} for a token with the audience ${setup.audience}.`);
  const tokens = await runFlow(setup, options);
  const { bearer = '', refresh } = tokens;
  if (audiencesOf(bearer).includes(setup.audience)) return { setup, bearer, refresh, ...timesOf(tokens) };
  if (!mayNameResource(setup)) refuse('unsupported', uselessTokenText(bearer, setup, options));
  say('The provider gave no JWT for that audience. Sign in once more, to ask for one by its resource.');
  return signIn({ ...setup, namesResource: true }, options);
}

function uselessTokenText(token: string, { audience, client_id }: Setup, { consoleClient }: Attempt): string {
  if (audience === consoleClient && client_id !== consoleClient)
    return (
      `The service takes the ID tokens of the client ${audience}, which ${client_id} doesn't get. ` +
      `Leave out --client-id, and allow ${audience} this command's redirect URI or the device flow.`
    );
  if (!JWT_PATTERN.test(token)) return opaqueTokenText(audience);
  return `The token is meant for another service, so it wasn't sent. Have the provider put "${audience}" in its claim aud.`;
}

/**
 * A strict provider ignores `offline_access` without `prompt=consent` (OpenID Connect Core, 11). That isn't sent at
 * first, because Entra ID then stops people who may not consent. If the second sign-in fails, the first one counts.
 */
async function withRefreshToken(login: Login, options: Attempt): Promise<Login> {
  const { setup, refresh } = login;
  if (refresh !== undefined || !setup.scope.split(' ').includes(OFFLINE) || usesDevice(setup, options)) return login;
  say('To stay signed in, give your consent at the provider within a minute.');
  return signIn(setup, { ...options, asksConsent: true }).catch((thrown) => {
    say(messageOf(thrown));
    return login;
  });
}

function usesDevice({ metadata }: Setup, { device, browser }: LoginArguments): boolean {
  return device ?? (Boolean(metadata.device_authorization_endpoint) && !browser && !hasBrowser());
}

async function runFlow(setup: Setup, options: Attempt): Promise<Tokens> {
  const port = countOf(options.port, '--port', 65_535);
  const offersDevice = Boolean(setup.metadata.device_authorization_endpoint);
  const isDevice = usesDevice(setup, options);
  const useBrowser = `Give --browser. Over SSH, forward its port too: ssh -L ${port}:127.0.0.1:${port}`;
  if (isDevice && !offersDevice) refuse('unsupported', `The identity provider has no device flow. ${useBrowser}`);
  if (!isDevice && !setup.metadata.authorization_endpoint)
    refuse('unsupported', 'The identity provider has no page for signing in. Set WINNOW_TOKEN to an API key or token.');
  try {
    return await (isDevice ? signInWithDevice(setup, say) : signInWithBrowser(setup, port, say, options.asksConsent));
  } catch (thrown) {
    if (thrown instanceof WinnowError) throw thrown;
    const { error } = failureOf(thrown);
    const lines = [providerError(thrown, setup.issuer).message];
    // Keycloak answers `not_allowed` to someone who may have no offline token.
    if (error === 'invalid_scope' || error === 'not_allowed')
      lines.push(`The scopes were "${setup.scope}". Choose others with --scope.`);
    if (error === 'invalid_client' || error === 'unauthorized_client') {
      const other = setup.audience === options.consoleClient ? '' : ' --client-id names another.';
      lines.push(`The client ${setup.client_id} must be public, and allow this flow.${other}`);
      if (isDevice) lines.push(`Or do without the device flow. ${useBrowser}`);
    }
    return refuse('unauthenticated', lines.join('\n'));
  }
}

/** Only the refresh token is revoked. The service checks a JWT by itself, so that works until it expires. */
async function revoke(file: LoginFile): Promise<void> {
  const { setup, refresh } = file.read();
  if (refresh === undefined) return;
  if (!setup.metadata.revocation_endpoint)
    return say('The identity provider revokes no tokens on request. To make a copy useless, end the session there.');
  await revokeToken(setup, refresh).catch((thrown) => {
    throw providerError(thrown, setup.issuer);
  });
}
