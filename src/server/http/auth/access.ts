/**
 * Authenticates callers and checks their scopes (docs/operating/access-control.md).
 *
 * Callers send an API key or a token as `Authorization: Bearer …`. If neither keys nor tokens are configured,
 * everything is allowed. That is the default on loopback; on other addresses, and behind a reverse proxy, it must be
 * configured explicitly.
 *
 * Invariants:
 * - A route that doesn't declare its access requires `admin`.
 * - A request is refused based on its headers, before it takes a slot and before its body is read.
 * - A token is checked either as the provider's or as one of `auth.jwt_*`, never as both. Their issuers differ.
 * - Credentials are never logged or echoed.
 */
import type { IncomingMessage } from 'node:http';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Config } from '../../../config/load.js';
import { askForRoute } from '../../../core/access/advice.js';
import { type Caller, mayDoSomewhere, type Scope, SCOPES } from '../../../core/access/caller.js';
import type { Action } from '../../../core/access/permission.js';
import type { WallClock } from '../../../core/clock.js';
import { problemOf, refuse } from '../../../core/error-codes.js';
import type { IdentityProvider } from './identity-provider.js';
import type { KeyRing } from './key-ring.js';
import { verifyProviderToken, namesIssuer, whyNoRights } from './provider-tokens.js';
import { TokenReader } from './tokens.js';

/**
 * What a route requires: nothing (`open`), any valid credentials (`known`), a scope, or one of a list of scopes and
 * actions. The route itself checks whether an action is allowed on the specific group (`core/access/caller.ts`).
 */
export type Access = 'open' | 'known' | Scope | readonly (Scope | Action)[];

const REALM = 'Bearer realm="winnow"';

/** The case-insensitive scheme, one or more spaces, and a token as defined in RFC 6750. */
const BEARER_PATTERN = /^bearer +([A-Za-z0-9._~+/-]+=*)$/i;

/** The shape of a JWT: three base64url parts. The third is empty in an unsigned token. */
const TOKEN_PATTERN = /^[\w-]+\.[\w-]+\.[\w-]*$/;

const PROXY_HEADER = /^(forwarded|via|x-real-ip|x-forwarded-(for|host|proto))$/;

/** True if callers must authenticate. */
export function isGuarded(auth: Config['auth']): boolean {
  return auth.keys.length > 0 || auth.jwt !== undefined || auth.oidc !== undefined;
}

/**
 * Throws `forbidden` if a proxy has forwarded the request to a service without authentication, which would otherwise be
 * open to all who reach that proxy. With nothing but `proxy_pass`, nginx adds no header, but speaks HTTP/1.0.
 */
export function refuseForwarded({ headers, httpVersion }: IncomingMessage, auth: Config['auth']): void {
  if (isGuarded(auth) || auth.allow_anonymous) return;
  const isLikeNginx = httpVersion === '1.0' && headers.connection === 'close';
  const sign = isLikeNginx ? 'HTTP/1.0' : Object.keys(headers).find((name) => PROXY_HEADER.test(name));
  if (sign === undefined) return;
  refuse(
    'forbidden',
    `This service has no API keys, so it refuses a request that seems to come through a proxy (${sign}). Set auth.keys, ` +
      'or set auth.allow_anonymous = true if the proxy controls who may call.',
  );
}

interface GuardDeps {
  readonly keys: KeyRing;
  readonly wallClock: WallClock;
}

/** The access check that runs before every route. */
export class Guard {
  private readonly requiresAuth: boolean;
  private readonly keys: KeyRing;
  private readonly provider: IdentityProvider | undefined;
  private readonly clock: WallClock;

  private constructor(requiresAuth: boolean, { keys, wallClock }: GuardDeps, provider: IdentityProvider | undefined) {
    this.requiresAuth = requiresAuth;
    this.keys = keys;
    this.provider = provider;
    this.clock = wallClock;
  }

  /** Loads the keys that verify tokens. Throws `invalid_request` if they are invalid. */
  static async open(auth: Config['auth'], provider: IdentityProvider | undefined, deps: GuardDeps): Promise<Guard> {
    deps.keys.tokens = auth.jwt && (await TokenReader.open(auth.jwt, deps.wallClock));
    deps.keys.replaceGroups(auth.groups);
    deps.keys.replaceClients(auth.clients);
    return new Guard(isGuarded(auth), deps, provider);
  }

  /** Records the caller in the trace. Refuses unknown callers (401) and callers without the route's scope (403). */
  async admit(request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const access = request.routeOptions.config.route?.access ?? 'admin';
    if (access === 'open' || !this.requiresAuth) return;
    const presented = request.headers.authorization;
    if (presented === undefined) {
      reply.header('www-authenticate', REALM);
      refuse(
        'unauthenticated',
        'Authentication is required. Send an API key or token in the header "Authorization: Bearer KEY".',
      );
    }
    const caller = await this.callerOf(BEARER_PATTERN.exec(presented)?.[1] ?? '').catch((thrown: unknown) => {
      const { code, detail } = problemOf(thrown);
      if (code === 'unauthenticated') {
        reply.header('www-authenticate', `${REALM}, error="invalid_token"`);
        request.trace.reason = detail;
      }
      throw thrown;
    });
    request.trace.isCalledBy(caller, () => this.keys.current(caller));
    const accepted = acceptedPermissions(access);
    // Some providers issue tokens to anybody in the world, so a token without rights doesn't satisfy `known`.
    const noRightsReason = request.routeOptions.config.route?.needsNoRights ? undefined : whyNoRights(caller);
    if (noRightsReason === undefined && (access === 'known' || accepted.some((one) => has(caller, one)))) return;
    reply.header('www-authenticate', `${REALM}, error="insufficient_scope", scope="${accepted.join(' ')}"`);
    const why = noRightsReason ?? `Your API key or token needs the scope ${accepted.join(' or ')}.`;
    if (accepted.length === 0) refuse('forbidden', why);
    refuse('forbidden', `${why} ${askForRoute(accepted, request.params, request.trace.proxyBroker)}`);
  }

  private async callerOf(presented: string): Promise<Caller> {
    const holder = this.keys.findKey(presented);
    if (holder !== undefined) return holder;
    const { provider } = this;
    const { tokens } = this.keys;
    if (provider !== undefined && namesIssuer(presented, provider.settings.issuer)) {
      return this.keys.withRights(await verifyProviderToken(presented, provider, this.clock, this.keys.clients));
    }
    if (tokens !== undefined && TOKEN_PATTERN.test(presented)) return tokens.callerOf(presented);
    const hint =
      provider && ` A token of single sign-on must be a JWT whose claim iss is "${provider.settings.issuer}".`;
    return refuse('unauthenticated', `Unknown API key or token.${hint ?? ''}`);
  }
}

/** Returns the scopes and actions that a route accepts. Any one of them is enough. */
export function acceptedPermissions(access: Access): readonly (Scope | Action)[] {
  if (access === 'open' || access === 'known') return [];
  return typeof access === 'string' ? [access] : access;
}

function has(caller: Caller, accepted: Scope | Action): boolean {
  const scope = SCOPES.find((one) => one === accepted);
  return scope === undefined ? mayDoSomewhere(caller, accepted as Action) : caller.grant.scopes.includes(scope);
}
