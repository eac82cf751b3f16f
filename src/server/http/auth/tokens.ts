/**
 * Verifies the JSON Web Tokens of `auth.jwt_*` and reads their grants (docs/operating/access-control.md "Tokens").
 * Those of single sign-on are in `provider-tokens.ts`.
 *
 * Invariants:
 * - Only the configured algorithm is accepted, and all keys are checked against it at startup. A token's header can't
 *   choose how the token is verified.
 * - Keys come only from the configuration. Keys and key URLs inside a token are ignored.
 * - A key of a JWK set that is meant for encryption or for another algorithm verifies nothing.
 * - A token without `exp` is refused.
 * - A token allows only what its claims grant.
 */
import { createHash } from 'node:crypto';
import {
  errors,
  importJWK,
  importSPKI,
  jwtVerify,
  type CryptoKey,
  type JWTHeaderParameters,
  type JWTPayload,
} from 'jose';
import type { Config } from '../../../config/load.js';
import { HS256_BYTES_MIN } from '../../../config/load.js';
import { blockName, pemBlocks } from '../../../config/pem.js';
import { readPattern, type GrantPattern } from '../../../core/access/grant-pattern.js';
import { SCOPES, type Caller } from '../../../core/access/caller.js';
import { ACTIONS, type Permission, permissionOn } from '../../../core/access/permission.js';
import { boundedName } from '../../../core/bounded-name.js';
import type { WallClock } from '../../../core/clock.js';
import { Refusal, refuse } from '../../../core/error-codes.js';
import { tryParseJson } from '../../../core/json/is-json.js';

/** The `auth.jwt_*` settings. */
export type JwtSettings = NonNullable<Config['auth']['jwt']>;

/** The most usable keys. This is plenty for rotation, and each key may be tried for every token. */
const KEYS_MAX = 16;

/** Shortest RSA modulus in bits that the algorithm allows. */
const RSA_BITS_MIN = 2048;

/** Longest name of a caller that stays whole in the log, in characters. */
export const NAME_LENGTH_MAX = 128;

/** The JWK key type (`kty`) of each algorithm. */
const KINDS = { HS256: 'oct', RS256: 'RSA', ES256: 'EC' } as const;

interface VerifyingKey {
  /** The key is skipped for tokens that name a different `kid`. */
  readonly kid: string | undefined;
  readonly key: CryptoKey | Uint8Array;
}

export const NO_TOKEN_WORKS = 'No token works now.';

export class TokenReader {
  /** Says which of the configured keys are left out, if any. */
  readonly fault: string | undefined;
  private readonly config: JwtSettings;
  private readonly keys: readonly VerifyingKey[];
  private readonly clock: WallClock;

  private constructor(config: JwtSettings, keys: readonly VerifyingKey[], clock: WallClock, fault?: string) {
    this.fault = fault;
    this.config = config;
    this.keys = keys;
    this.clock = clock;
  }

  /**
   * Loads the usable keys. At startup, throws `invalid_request`, never quoting the setting, if there is none or if a JWK
   * set has an invalid key. A reload only skips invalid keys, because failing would keep a removed key alive.
   */
  static async open(config: JwtSettings, clock: WallClock, isRenewal = false): Promise<TokenReader> {
    const { keys, faults } = await readKeys(config);
    const owner = config.keyFile === undefined ? 'auth.jwt_key' : `auth.jwt_key: the file ${config.keyFile}`;
    const fault = faults.length === 0 ? undefined : `${owner}: ${faults.slice(0, KEYS_MAX).join('; ')}`;
    if (!isRenewal && (keys.length === 0 || (fault !== undefined && isJwkSet(config.key))))
      refuse('invalid_request', `configuration refused: ${fault}`);
    const effect = keys.length === 0 ? NO_TOKEN_WORKS : 'Only the other keys work.';
    return new TokenReader(config, keys, clock, fault && `${fault}. ${effect}`);
  }

  /**
   * Verifies a token and returns its caller. Throws `unauthenticated`, and names the bad claim only if the signature is
   * valid.
   */
  async callerOf(token: string): Promise<Caller> {
    const { algorithm, issuer, audience, clockToleranceMs } = this.config;
    const options = {
      algorithms: [algorithm],
      issuer,
      audience,
      clockTolerance: clockToleranceMs / 1000,
      requiredClaims: ['exp'],
      currentDate: new Date(this.clock.unixMs()),
    };
    for (const { kid, key } of this.keys) {
      try {
        const { payload } = await jwtVerify(
          token,
          (header: JWTHeaderParameters) => {
            if (header.kid !== undefined && kid !== undefined && header.kid !== kid)
              throw new errors.JWKSNoMatchingKey();
            return key;
          },
          options,
        );
        return callerIn(payload, clockToleranceMs);
      } catch (thrown) {
        if (!isWrongKey(thrown)) throw refusalOf(thrown);
      }
    }
    return refuse('unauthenticated', NOT_VALID);
  }
}

const NOT_VALID = 'Invalid token. Check that it is signed with the key and algorithm that this service uses.';

/** True if another key may still verify the token. */
function isWrongKey(thrown: unknown): boolean {
  return thrown instanceof errors.JWKSNoMatchingKey || thrown instanceof errors.JWSSignatureVerificationFailed;
}

function refusalOf(thrown: unknown): unknown {
  if (!(thrown instanceof errors.JOSEError)) return thrown;
  const detail =
    thrown instanceof errors.JWTExpired
      ? 'The token has expired. Get a new one.'
      : thrown instanceof errors.JWTClaimValidationFailed
        ? `The claim ${thrown.claim} of the token is missing or has a value that this service does not accept.`
        : NOT_VALID;
  return new Refusal({ code: 'unauthenticated', detail });
}

/**
 * Builds the caller from the claims. `scope` is space-separated, and unknown scopes are ignored. `streams`, `stores`
 * and `brokers` are lists of patterns, and `grants` is a list of permissions. All tokens without `sub` count as one
 * caller.
 */
function callerIn(payload: JWTPayload, clockToleranceMs: number): Caller {
  const { sub, scope, exp } = payload;
  const words = typeof scope === 'string' ? scope.split(' ') : [];
  const subject = typeof sub === 'string' ? sub : '';
  return {
    name: typeof sub === 'string' ? boundedName(sub, NAME_LENGTH_MAX) : 'token',
    // Hashed, because a subject may be of any length.
    identity: `token:${createHash('sha256').update(subject).digest('hex')}`,
    grant: {
      scopes: SCOPES.filter((one) => words.includes(one)),
      streams: patternsIn(payload, 'streams'),
      stores: patternsIn(payload, 'stores'),
      brokers: patternsIn(payload, 'brokers'),
      permissions: permissionsIn(payload),
    },
    endsAtMs: exp! * 1000 + clockToleranceMs,
  };
}

/** Reads `grants: [{action, resource, deny?}]`. A malformed entry invalidates the token, since it could be a denial. */
function permissionsIn({ grants = [] }: JWTPayload): Permission[] {
  const permissions = Array.isArray(grants) ? grants.map(permissionIn) : [undefined];
  if (permissions.includes(undefined)) {
    refuse('unauthenticated', 'The claim grants of the token must be a list of {action, resource, deny?}.');
  }
  return permissions as Permission[];
}

function permissionIn(entry: unknown): Permission | undefined {
  if (typeof entry !== 'object' || entry === null) return undefined;
  const { action: name, resource, deny = false, ...others } = entry as Record<string, unknown>;
  const action = ACTIONS.find((one) => one === name);
  const isRead = action !== undefined && typeof resource === 'string' && typeof deny === 'boolean';
  return isRead && Object.keys(others).length === 0 ? permissionOn(action, resource, deny) : undefined;
}

function patternsIn(payload: JWTPayload, claim: 'streams' | 'stores' | 'brokers'): GrantPattern[] {
  const texts: unknown = payload[claim] ?? [];
  const patterns = Array.isArray(texts)
    ? texts.map((text) => (typeof text === 'string' ? readPattern(text) : undefined))
    : [];
  if (!Array.isArray(texts) || patterns.includes(undefined)) {
    refuse('unauthenticated', `The claim ${claim} of the token must be a list of patterns, such as ["shop/*"].`);
  }
  return patterns as GrantPattern[];
}

/** Returns the usable keys, and why each of the others is left out. The two lists are never both empty. */
async function readKeys({ algorithm, key: text }: JwtSettings): Promise<{ keys: VerifyingKey[]; faults: string[] }> {
  const keys: VerifyingKey[] = [];
  const faults: string[] = [];
  const add = async (name: string, open: () => Promise<CryptoKey | Uint8Array>, kid?: unknown): Promise<void> => {
    if (keys.length === KEYS_MAX) return void faults.push(`${name}: expected 1 to ${KEYS_MAX} keys, given more`);
    const key = await open().catch(() => undefined);
    const fault = key === undefined ? `not a valid ${algorithm} key` : sizeFault(key);
    if (fault !== undefined) faults.push(`${name}: ${fault}`);
    else keys.push({ kid: typeof kid === 'string' ? kid : undefined, key: key! });
  };
  if (isJwkSet(text)) {
    const jwks = jwksIn(text);
    if (typeof jwks === 'string') return { keys, faults: [jwks] };
    for (const [index, jwk] of jwks.entries()) {
      // Web Crypto refuses a public key whose `key_ops` also lists "sign".
      const open = (): Promise<CryptoKey | Uint8Array> => importJWK({ ...jwk, alg: algorithm, key_ops: ['verify'] });
      if (jwk['kty'] !== 'oct' && 'd' in jwk)
        faults.push(`key ${index} is a private key: configure only the public key`);
      else if (findMissingProperty(jwk, algorithm) === undefined) await add(`key ${index}`, open, jwk['kid']);
    }
    if (keys.length + faults.length === 0) {
      const why =
        jwks[0] === undefined ? 'the set is empty' : `key 0 must have ${findMissingProperty(jwks[0], algorithm)}`;
      faults.push(`expected 1 to ${KEYS_MAX} keys for ${algorithm}, given none: ${why}`);
    }
  } else if (algorithm === 'HS256') keys.push({ kid: undefined, key: new TextEncoder().encode(text) });
  else {
    const expected = `expected a public key as PEM (BEGIN PUBLIC KEY) for ${algorithm}, or a JWK set`;
    for (const block of pemBlocks(text)) {
      if (block.label === 'PUBLIC KEY') await add(blockName(block), () => importSPKI(block.text, algorithm));
      else faults.push(`${blockName(block)}: ${expected}`);
    }
    if (keys.length + faults.length === 0) faults.push(expected);
  }
  return { keys, faults };
}

function isJwkSet(text: string): boolean {
  return text.trimStart().startsWith('{');
}

/**
 * Returns what a key would need to verify this algorithm's signatures, or `undefined` if it can (RFC 7517 §4). Identity
 * providers publish all their keys in one set, so keys for other purposes are normal.
 */
function findMissingProperty(jwk: Record<string, unknown>, algorithm: JwtSettings['algorithm']): string | undefined {
  const { kty, crv, use = 'sig', key_ops = ['verify'], alg = algorithm } = jwk;
  if (kty !== KINDS[algorithm]) return `"kty": "${KINDS[algorithm]}"`;
  if (algorithm === 'ES256' && crv !== 'P-256') return '"crv": "P-256"';
  if (use !== 'sig') return '"use": "sig"';
  if (!Array.isArray(key_ops) || !key_ops.includes('verify')) return '"verify" in "key_ops"';
  return alg === algorithm ? undefined : `"alg": "${algorithm}"`;
}

/** Parses a JWK set. Returns an error message if the text isn't one. */
function jwksIn(text: string): Record<string, unknown>[] | string {
  const read = tryParseJson(text);
  if (read === undefined) return 'the JWK set is not valid JSON';
  const keys: unknown = (read as { readonly keys?: unknown }).keys;
  if (!Array.isArray(keys) || !keys.every((key) => typeof key === 'object' && key !== null)) {
    return 'a JWK set must have the form {"keys": [ … ]}';
  }
  return keys as Record<string, unknown>[];
}

/** Says if a key is too short for its algorithm. */
function sizeFault(key: CryptoKey | Uint8Array): string | undefined {
  if (key instanceof Uint8Array)
    return key.byteLength < HS256_BYTES_MIN ? `the secret must have at least ${HS256_BYTES_MIN} bytes` : undefined;
  const { modulusLength: bits = Infinity } = key.algorithm as { readonly modulusLength?: number };
  return bits < RSA_BITS_MIN ? `an RSA key must have at least ${RSA_BITS_MIN} bits, given ${bits}` : undefined;
}
