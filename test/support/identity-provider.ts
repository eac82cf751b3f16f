/**
 * A real OpenID Connect provider (`oidc-provider`) on loopback. `stopProviders` stops everything started here.
 *
 * It has a public client for the console, which must use PKCE, and a client with a secret for CI. Its access tokens are
 * JWTs. Its pages load nothing from elsewhere: the one to sign in has the field "Account" and the buttons "Sign in" and
 * "Cancel", and the one to sign out has the button "Sign out".
 */
import { createHash, generateKeyPairSync, type KeyObject, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { SignJWT } from 'jose';
import Provider from 'oidc-provider';
import { createMemoryAdapter } from 'oidc-provider/lib/adapters/memory_adapter.js';

export const AUDIENCE = 'https://winnow.example';
export const CONSOLE_CLIENT = 'winnow-console';
export const CI_CLIENT = 'ci';

const CI_SECRET = 'the secret of the tests';
const OWN_REDIRECT_URI = 'http://127.0.0.1/signed-in';
const DAY_S = 86_400;

const SIGN_IN_PAGE =
  '<!doctype html><title>Provider</title><link rel="icon" href="data:,"><form method="post">' +
  '<label>Account <input name="account"></label><button>Sign in</button><button name="cancel">Cancel</button></form>';

export type Claims = Record<string, unknown>;

export interface ProviderOptions {
  /** The claims of each account, as `{ analyst: { groups: ['analysts'] } }`. CI's are those of the account `ci`. */
  readonly accounts?: Record<string, Claims>;
  /** The life of access tokens and ID tokens. Default one hour. */
  readonly tokenLifeS?: number;
  /** If true, the console gets refresh tokens. `strict` keeps the provider's own rule, which wants consent. */
  readonly hasRefreshTokens?: boolean | 'strict';
}

export interface Tokens {
  readonly access_token: string;
  readonly id_token: string;
}

interface SigningKey {
  readonly kid: string;
  readonly key: KeyObject;
}

const running: TestProvider[] = [];

export async function startProvider(options: ProviderOptions = {}): Promise<TestProvider> {
  const provider = new TestProvider(options);
  await provider.start();
  running.push(provider);
  return provider;
}

export async function stopProviders(): Promise<void> {
  await Promise.all(running.splice(0).map((provider) => provider.stop()));
}

export class TestProvider {
  /** The paths of all requests so far. */
  readonly requests: string[] = [];
  /** A test may change them. The next token has the new claims. */
  readonly accounts: Record<string, Claims>;
  /** A test may change it too. */
  tokenLifeS: number;
  /** If true, an access token is opaque unless the request names its resource. */
  needsResource = false;
  private readonly options: ProviderOptions;
  private readonly server = createServer((request, reply) => this.answer(request, reply));
  private readonly redirectUris = [OWN_REDIRECT_URI];
  private readonly sessions = createMemoryAdapter();
  /** The first one signs. */
  private keys = [newKey()];
  private port = 0;
  /** `oidc-provider` reads its keys and clients once, so a change builds another. Sessions live on. */
  private built: { readonly provider: Provider; readonly listener: RequestListener } | undefined;

  constructor(options: ProviderOptions) {
    this.options = options;
    this.tokenLifeS = options.tokenLifeS ?? 3600;
    this.accounts = { ...options.accounts };
  }

  get issuer(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  /** The variables of a service that trusts this provider. Add the table of groups. */
  get settings(): Record<string, string> {
    return {
      WINNOW_AUTH_OIDC_ISSUER: this.issuer,
      WINNOW_AUTH_OIDC_AUDIENCE: AUDIENCE,
      WINNOW_AUTH_OIDC_CLIENT_ID: CONSOLE_CLIENT,
    };
  }

  /** Registers an address, such as `http://127.0.0.1:PORT/console/`, for the return from signing in and out. */
  allowRedirect(uri: string): void {
    this.redirectUris.push(uri);
    this.built = undefined;
  }

  /** Signs with a new key from now on. The old ones stay published until `dropOldKeys`. */
  rotateKeys(): void {
    this.keys.unshift(newKey());
    this.built = undefined;
  }

  dropOldKeys(): void {
    this.keys = this.keys.slice(0, 1);
    this.built = undefined;
  }

  /** After `stop`, it comes back on the same port. */
  async start(): Promise<void> {
    await once(this.server.listen(this.port, '127.0.0.1'), 'listening');
    this.port = (this.server.address() as AddressInfo).port;
  }

  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    this.server.closeAllConnections();
    await closed;
  }

  /** Gets a token with client credentials. */
  async ciToken(): Promise<string> {
    const form = { grant_type: 'client_credentials', client_id: CI_CLIENT, client_secret: CI_SECRET };
    return (await this.askForTokens(form)).access_token;
  }

  /** Goes through the code flow as the console's client, without a browser. */
  async signIn(account: string): Promise<Tokens> {
    const verifier = randomUUID() + randomUUID();
    const client = { client_id: CONSOLE_CLIENT, redirect_uri: OWN_REDIRECT_URI };
    const query = new URLSearchParams({
      ...client,
      response_type: 'code',
      scope: 'openid profile email',
      code_challenge: createHash('sha256').update(verifier).digest('base64url'),
      code_challenge_method: 'S256',
    });
    const cookies: string[] = [];
    const follow = async (url: string, init: RequestInit = {}): Promise<string> => {
      const reply = await fetch(url, { ...init, redirect: 'manual', headers: { cookie: cookies.join('; ') } });
      const page = await reply.text();
      if (reply.status !== 303) throw new Error(`the provider answered ${reply.status}: ${page}`);
      cookies.push(...reply.headers.getSetCookie().map((cookie) => cookie.split(';')[0]!));
      return new URL(reply.headers.get('location')!, url).href;
    };
    const form = await follow(`${this.issuer}/auth?${query}`);
    const back = await follow(await follow(form, { method: 'POST', body: new URLSearchParams({ account }) }));
    const code = new URL(back).searchParams.get('code')!;
    return this.askForTokens({ ...client, grant_type: 'authorization_code', code, code_verifier: verifier });
  }

  /** Signs what the provider would never issue, with its current key. `undefined` removes a usual claim. */
  sign(claims: Claims, header: { alg?: string; kid?: string | undefined; typ?: string } = {}): Promise<string> {
    const { kid, key } = this.keys[0]!;
    const usual = { iss: this.issuer, aud: AUDIENCE, sub: 'somebody', exp: Math.floor(Date.now() / 1000) + 3600 };
    return new SignJWT({ ...usual, ...claims })
      .setProtectedHeader({ alg: 'RS256', kid, ...(header as object) })
      .sign(key);
  }

  private async askForTokens(form: Record<string, string>): Promise<Tokens> {
    const reply = await fetch(`${this.issuer}/token`, { method: 'POST', body: new URLSearchParams(form) });
    if (!reply.ok) throw new Error(`the provider answered ${reply.status}: ${await reply.text()}`);
    return (await reply.json()) as Tokens;
  }

  private answer(request: IncomingMessage, reply: ServerResponse): void {
    const path = request.url!.split('?')[0]!;
    this.requests.push(path);
    // A kept connection that `stop` has cut would fail the first request after `start`.
    reply.setHeader('connection', 'close');
    if (this.built === undefined) {
      const provider = new Provider(this.issuer, this.configuration());
      this.built = { provider, listener: provider.callback() };
    }
    if (!path.startsWith('/interaction/')) return this.built.listener(request, reply);
    interact(this.built.provider, request, reply).catch((thrown) => reply.writeHead(500).end(String(thrown)));
  }

  private configuration(): object {
    const { hasRefreshTokens = false } = this.options;
    const tokenLifeS = (): number => this.tokenLifeS;
    const claimNames = Object.values(this.accounts).flatMap((claims) => Object.keys(claims));
    return {
      adapter: this.sessions,
      clients: [
        ...[CONSOLE_CLIENT, 'terminal'].map((client_id) => ({
          client_id,
          token_endpoint_auth_method: 'none',
          grant_types: ['authorization_code', 'refresh_token', 'urn:ietf:params:oauth:grant-type:device_code'],
          redirect_uris: this.redirectUris,
          post_logout_redirect_uris: this.redirectUris,
        })),
        {
          client_id: CI_CLIENT,
          client_secret: CI_SECRET,
          token_endpoint_auth_method: 'client_secret_post',
          grant_types: ['client_credentials'],
          response_types: [],
        },
      ],
      jwks: { keys: this.keys.map(({ kid, key }) => ({ ...key.export({ format: 'jwk' }), kid, alg: 'RS256' })) },
      cookies: { keys: [CI_SECRET] },
      claims: { openid: ['sub'], profile: ['groups', ...claimNames], email: ['email'] },
      conformIdTokenClaims: false,
      findAccount: (_context: unknown, sub: string) => ({
        accountId: sub,
        claims: () => ({ ...this.accounts[sub], sub }),
      }),
      extraTokenClaims: (_context: unknown, token: { accountId?: string }) =>
        this.accounts[token.accountId ?? CI_CLIENT],
      ...(hasRefreshTokens !== 'strict' && { issueRefreshToken: () => hasRefreshTokens }),
      clientBasedCORS: (_context: unknown, origin: string) =>
        this.redirectUris.some((uri) => new URL(uri).origin === origin),
      renderError: (context: { body: unknown }, error: object) => void (context.body = error),
      ttl: {
        AccessToken: tokenLifeS,
        ClientCredentials: tokenLifeS,
        IdToken: tokenLifeS,
        DeviceCode: DAY_S,
        Grant: DAY_S,
        Interaction: DAY_S,
        RefreshToken: DAY_S,
        Session: DAY_S,
      },
      features: {
        devInteractions: { enabled: false },
        clientCredentials: { enabled: true },
        deviceFlow: {
          enabled: true,
          userCodeInputSource: (context: { body: string }, form: string) => void (context.body = form),
          userCodeConfirmSource: (context: { body: string }, form: string) => void (context.body = form),
          successSource: (context: { body: string }) => void (context.body = 'Signed in'),
        },
        revocation: { enabled: true, allowedPolicy: () => true },
        resourceIndicators: {
          defaultResource: () => (this.needsResource ? undefined : AUDIENCE),
          useGrantedResource: () => true,
          getResourceServerInfo: (_context: unknown, audience: string) => ({
            audience,
            scope: 'openid profile email',
            accessTokenFormat: 'jwt',
          }),
        },
        rpInitiatedLogout: {
          logoutSource: (context: { body: string }, form: string) => {
            context.body =
              `<!doctype html><title>Provider</title><link rel="icon" href="data:,">${form}` +
              '<button form="op.logoutForm" name="logout" value="yes">Sign out</button>';
          },
          postLogoutSuccessSource: (context: { body: string }) => void (context.body = 'Signed out'),
        },
      },
    };
  }
}

/** Acts as a browser: it follows redirects and submits each form with `typed`. Returns the first page without a form. */
export async function browse(start: string, typed: Record<string, string>): Promise<string> {
  const cookies = new Map<string, string>();
  const visit = async (url: URL, init: RequestInit = {}): Promise<string> => {
    const reply = await fetch(url, {
      ...init,
      redirect: 'manual',
      headers: { cookie: [...cookies.values()].join('; ') },
    });
    for (const cookie of reply.headers.getSetCookie()) cookies.set(cookie.split('=')[0]!, cookie.split(';')[0]!);
    const [page, location] = [await reply.text(), reply.headers.get('location')];
    if (location !== null) return visit(new URL(location, url));
    if (!reply.ok || !page.includes('<form')) return page;
    const body = new URLSearchParams(typed);
    for (const [, name, value] of page.matchAll(/name="(\w+)" value="([^"]*)"/g)) body.set(name!, value!);
    return visit(new URL(/action="([^"]+)"/.exec(page)?.[1] ?? url), { method: 'POST', body });
  };
  return visit(new URL(start));
}

/** Shows the page to sign in, and takes its answer. Nobody is asked for a password or for consent. */
async function interact(provider: Provider, request: IncomingMessage, reply: ServerResponse): Promise<void> {
  const { params } = await provider.interactionDetails(request, reply);
  if (request.method === 'GET') return void reply.setHeader('content-type', 'text/html').end(SIGN_IN_PAGE);
  const form = new URLSearchParams(await text(request));
  if (form.has('cancel')) return provider.interactionFinished(request, reply, { error: 'access_denied' });
  const accountId = form.get('account')!;
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  grant.addResourceScope(AUDIENCE, params.scope);
  return provider.interactionFinished(request, reply, {
    login: { accountId },
    consent: { grantId: await grant.save() },
  });
}

function newKey(): SigningKey {
  return { kid: randomUUID(), key: generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey };
}
