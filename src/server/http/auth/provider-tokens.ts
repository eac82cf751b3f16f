/**
 * Verifies the tokens of the OpenID Connect provider, and reads who sent them (docs/operating/single-sign-on.md).
 *
 * Invariants:
 * - Only signatures with a public key that the provider publishes count. Keys and key URLs inside a token are ignored.
 * - Of the claims, only the groups and a program's client id lead to rights, through `auth.groups` and `auth.clients`.
 */
import { createHash } from 'node:crypto';
import { decodeJwt, errors, type JWTPayload, jwtVerify, type JWTVerifyOptions } from 'jose';
import type { GroupGrants } from '../../../config/group-grants.js';
import type { Caller } from '../../../core/access/caller.js';
import { boundedName } from '../../../core/bounded-name.js';
import type { WallClock } from '../../../core/clock.js';
import { Refusal, refuse } from '../../../core/error-codes.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import { isObject } from './discovery.js';
import type { IdentityProvider } from './identity-provider.js';
import { NAME_LENGTH_MAX } from './tokens.js';

/** HS256 is left out on purpose: anybody could sign with the public key as the secret. */
const ALGORITHMS = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
  'Ed25519',
];

/** How many of a caller's groups a refusal names. `GET /v1/me` has them all. */
const GROUPS_NAMED_MAX = 20;

/** A caller that the identity provider has authenticated. */
export interface Member extends Caller {
  /** The client id, if the token is a program's own. */
  readonly client: string | undefined;
  readonly groups: readonly string[];
  readonly groupsClaim: string;
  /** Why the token lists no groups, if it lacks the claim. */
  readonly whyNoGroups: string | undefined;
}

export function isMember(caller: Caller): caller is Member {
  return 'groups' in caller;
}

/** True if the unverified token claims this issuer. The claim only decides which keys must verify the token. */
export function namesIssuer(token: string, issuer: string): boolean {
  return unlessThrown(() => decodeJwt(token).iss) === issuer;
}

/** Verifies a token and returns its sender. Throws `unauthenticated`, or `unavailable` if the keys can't be fetched. */
export async function verifyProviderToken(
  token: string,
  provider: IdentityProvider,
  clock: WallClock,
  clients: GroupGrants,
): Promise<Omit<Member, 'grant'>> {
  const { settings } = provider;
  const { issuer, audience, clockToleranceMs } = settings;
  const claims = await verified(token, provider, {
    algorithms: ALGORITHMS,
    issuer,
    clockTolerance: clockToleranceMs / 1000,
    requiredClaims: ['exp'],
    currentDate: new Date(clock.unixMs()),
  }).catch((thrown: unknown) => {
    throw thrown instanceof Refusal ? thrown : new Refusal({ code: 'unauthenticated', detail: whyInvalid(thrown) });
  });
  const client = clientOf(claims);
  checkAudience(claims, audience, client !== undefined && clients.has(client));
  const { sub, exp } = claims;
  if (typeof sub !== 'string' || sub === '')
    refuse('unauthenticated', 'The token names nobody: it needs the claim sub.');
  const name = claimAt(claims, settings.nameClaim);
  return {
    name: boundedName(typeof name === 'string' && name !== '' ? name : sub, NAME_LENGTH_MAX),
    // Hashed, because a subject may be of any length. An issuer has no space.
    identity: `oidc:${createHash('sha256').update(`${issuer} ${sub}`).digest('hex')}`,
    endsAtMs: exp! * 1000 + clockToleranceMs,
    client,
    groupsClaim: settings.groupsClaim,
    ...groupsIn(claims, settings.groupsClaim),
  };
}

/**
 * Returns the client id of a client-credentials token, whose subject equals its `client_id` (RFC 9068 §2.2; `cid` in
 * Okta). A person's login could equal a client id too, but then Okta adds `uid`, and Cognito `username`.
 */
function clientOf({ sub, cid, client_id = cid, uid, username }: JWTPayload): string | undefined {
  return sub === client_id && uid === undefined && username === undefined ? sub : undefined;
}

/** Checks `aud`. Cognito (recognised by `token_use`) gives programs no `aud`, so they must be in `auth.clients`. */
function checkAudience({ aud, token_use }: JWTPayload, audience: string, isListedProgram: boolean): void {
  const isCognitos = aud === undefined && token_use === 'access';
  if (isCognitos ? isListedProgram : [aud].flat().includes(audience)) return;
  const advice = isCognitos ? " For a program's token from Cognito, add its client id to auth.clients." : '';
  refuse(
    'unauthenticated',
    `The token is meant for another service. Get one whose claim aud has "${audience}".${advice}`,
  );
}

/** Returns advice for a single sign-on caller without any rights, or undefined for every other caller. */
export function whyNoRights(caller: Caller): string | undefined {
  if (!isMember(caller)) return undefined;
  const { grant, client, groups, groupsClaim, whyNoGroups } = caller;
  if (grant.scopes.length > 0 || grant.permissions.some(({ isDenied }) => !isDenied)) return undefined;
  const named = groups.slice(0, GROUPS_NAMED_MAX).map((group) => JSON.stringify(group));
  const more = groups.length > named.length ? ` and ${groups.length - named.length} more` : '';
  const has =
    groups.length === 0
      ? 'You are in no group. Ask to join one that has a role in auth.groups.'
      : `Your groups are ${named.join(', ')}${more}. They come from the token's claim ${groupsClaim}. ` +
        'One of them needs a role in auth.groups, such as searcher:STREAM/TOPIC.';
  const why =
    client !== undefined && groups.length === 0
      ? `The client ${JSON.stringify(client)} needs a role in auth.clients, such as searcher:STREAM/TOPIC.`
      : (whyNoGroups ?? has);
  return `You are signed in, but have no permissions here. ${why}`;
}

async function verified(token: string, provider: IdentityProvider, options: JWTVerifyOptions): Promise<JWTPayload> {
  try {
    return (await jwtVerify(token, (header) => provider.keyFor(header), options)).payload;
  } catch (thrown) {
    if (!(thrown instanceof errors.JWKSMultipleMatchingKeys)) throw thrown;
    // A token without `kid` fits each key of its kind.
    for await (const key of thrown) {
      try {
        return (await jwtVerify(token, key, options)).payload;
      } catch (next) {
        if (!(next instanceof errors.JWSSignatureVerificationFailed)) throw next;
      }
    }
    throw new errors.JWSSignatureVerificationFailed();
  }
}

/**
 * Explains a failed verification. jose checks claims only if the signature is valid. A broken or short key throws a
 * non-jose error, which gets the last message.
 */
function whyInvalid(thrown: unknown): string {
  if (thrown instanceof errors.JWTExpired) return 'The token has expired. Get a new one.';
  if (thrown instanceof errors.JWTClaimValidationFailed) {
    return `The claim ${thrown.claim} of the token is missing or has a value that this service does not accept.`;
  }
  if (thrown instanceof errors.JOSEAlgNotAllowed) {
    return `The token's algorithm isn't accepted. Have the provider sign with one of ${ALGORITHMS.join(', ')}.`;
  }
  return 'The token is not signed with a usable key that the identity provider publishes. Get a new one.';
}

function groupsIn(claims: JWTPayload, claim: string): Pick<Member, 'groups' | 'whyNoGroups'> {
  const value = claimAt(claims, claim);
  if (value === undefined || value === null) return { groups: [], whyNoGroups: whyMissing(claims, claim) };
  const groups: unknown[] = Array.isArray(value) ? value : [value];
  // Refuse rather than skip a malformed entry: it could be a group that denies a permission.
  if (!groups.every((group) => typeof group === 'string')) {
    refuse(
      'unauthenticated',
      `The claim ${claim} of the token must be a string or a list of strings. Check auth.oidc_groups_claim.`,
    );
  }
  return { groups: [...new Set(groups)], whyNoGroups: undefined };
}

/** For somebody in too many groups, Entra ID sends `_claim_names` or `hasgroups` in place of the list. */
function whyMissing(claims: JWTPayload, claim: string): string {
  const { _claim_names: elsewhere, hasgroups } = claims;
  const isOverage = (isObject(elsewhere) && Object.hasOwn(elsewhere, claim)) || (claim === 'groups' && hasgroups);
  return isOverage
    ? 'The provider left your groups out of the token, as Entra ID does for more than 200 ("group overage"). Have it ' +
        'send only the groups that are assigned to the application, or use app roles with auth.oidc_groups_claim = "roles".'
    : `Your token has no claim ${claim}. Ask to join a group, or have the provider send the claim that ` +
        'auth.oidc_groups_claim names.';
}

/**
 * A dot either belongs to a name or leads into an object, and the longest name wins. So `https://example.com/groups`,
 * `realm_access.roles` and `resource_access.my.app.roles` all work.
 */
function claimAt(claims: unknown, path: string): unknown {
  if (!isObject(claims)) return undefined;
  if (Object.hasOwn(claims, path)) return claims[path];
  for (let dot = path.lastIndexOf('.'); dot > 0; dot = path.lastIndexOf('.', dot - 1)) {
    const name = path.slice(0, dot);
    if (Object.hasOwn(claims, name)) return claimAt(claims[name], path.slice(dot + 1));
  }
  return undefined;
}
