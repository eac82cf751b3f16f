/**
 * Writes and reads continuation tokens (docs/contract/scan-protocol.md §1 "Continuation"). A token is a signed record
 * of where one filter's scan resumes.
 *
 * It is the base64url encoding of these bytes. Integers are little-endian.
 *
 *     0       version (1)                        98      partition id u32
 *     1       code of the dialect               102      start kind (0 offset, 1 first, 2 last, 3 timestamp)
 *     2–33    filter digest                     103–110  start value u64 (offset or microseconds)
 *     34–49   options                           111      1 if a hint follows, else 0
 *     50–65   stream                            112–115  hint: segment u32
 *     66–81   topic                             116–123  hint: position u64
 *     82–97   generation                        124–155  HMAC-SHA256 over bytes 0–123
 *
 * Version 2 is for groups and saved revisions (docs/contract/catalog.md §3). It adds the fields of the page's `policy`
 * before the signature. A group without a filter has dialect 0, a digest of zeros and revision 0.
 *
 *     111      1 if a hint follows, plus 2 if a group was named
 *     124–127  filter id u32                    140–147  policy generation u64
 *     128–131  revision u32                     148–179  HMAC-SHA256 over bytes 0–147
 *     132–139  group id u64
 *
 * Version 3 is for logs that have an identity (`core/log-identity.ts`). It uses the layout of version 2, even for
 * inline filters, and adds:
 *
 *     111      plus 4 if the catalog holds the filter
 *     148      bytes of the identity, 1…128
 *     149–     the identity, and 0 to 2 zero bytes; then the HMAC-SHA256 over all of this
 *
 * Version 4 is like version 3, but has the hint's proof (u48) in bytes 148–153 instead of an identity.
 *
 * Names and options are only compared, never read back. So each is stored as the first 16 bytes of a SHA-256 over a
 * label and the text. However long the names are, a token has 208 to 248 characters, or 244 to 416 with an identity.
 *
 * Nothing in a token is trusted until its signature is verified. A bad token is an error; it never restarts the scan.
 */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { refuse } from '../core/error-codes.js';
import type { ResolvedPolicy } from './policy.js';

/** What a token is bound to: it only continues a scan of the same source by the same filter. */
export interface ContinuationBinding {
  readonly stream: string;
  readonly topic: string;
  readonly partitionId: number;
  readonly generation: string;
  /** The dialect's code (1 to 255), or 0 for an unfiltered read. */
  readonly dialect: number;
  /** Filter digest, 64 hex characters. */
  readonly digest: string;
  /** The other settings that affect the selection, as canonical text: codec, policies, schema hashes and so on. */
  readonly options: string;
  /** The result of the catalog lookup. Absent for an inline filter. */
  readonly resolved?: ResolvedPolicy;
}

/** The digest of an unfiltered read. */
export const NO_DIGEST = '0'.repeat(64);

/** Where the scan resumes. If it examined nothing, this is its original start. */
export type ContinuationStart =
  | { readonly at: 'offset'; readonly offset: number }
  | { readonly at: 'first' }
  | { readonly at: 'last' }
  /** Microseconds, u64 as decimal text. */
  | { readonly at: 'timestamp'; readonly timestamp: string };

/** The byte position of a frame. Use it only after checking that the frame there has the expected offset. */
export interface ContinuationHint {
  readonly segment: number;
  readonly position: number;
  /** Replaces the check of the offset in formats whose frames carry no offset (`scan/hint-proof.ts`). */
  readonly proof?: number;
}

const NAME_HASH_BYTES = 16;
const MAC_BYTES = 32;
/** The signed length of versions 1 and 2. With the signature, each is a multiple of three (see `TOKEN_CHARACTERS`). */
const SIGNED_BYTES_1 = 124;
const SIGNED_BYTES_2 = 148;
const NEWEST_VERSION = 4;
const PROOF_BYTES = 6;
/** Bits of byte 111. */
const HAS_HINT = 1;
const HAS_GROUP = 2;
const IS_RESOLVED = 4;
/** Describes `options` in error messages. */
const OPTIONS = 'codec, policies, schemas, net_compat or document';
const RESTART = 'Start a new scan without it.';
const REPEAT_OR_RESTART = 'Repeat the original request, or start a new scan at an offset.';

const START_KINDS = ['offset', 'first', 'last', 'timestamp'] as const;

/** The length of a version 1 token. It is a multiple of four, so the base64 text has no unused bits. */
export const TOKEN_CHARACTERS = ((SIGNED_BYTES_1 + MAC_BYTES) / 3) * 4;

/** Where a scan resumes, and in which log. */
export interface Continuation {
  readonly start: ContinuationStart;
  readonly hint?: ContinuationHint | undefined;
  /** See `core/log-identity.ts`. Absent if the log has no identity, and in tokens from earlier releases. */
  readonly logIdentity?: string | undefined;
}

/** Writes and signs a token with `key`, the newest of the configured ones. */
export function writeContinuation(
  key: Uint8Array,
  binding: ContinuationBinding,
  { start, hint, logIdentity }: Continuation,
): string {
  const identity = Buffer.from(logIdentity ?? '');
  const version = identity.length > 0 ? 3 : hint?.proof !== undefined ? 4 : binding.resolved === undefined ? 1 : 2;
  const signedLength = signedBytesOf(version, identity.length);
  const bytes = Buffer.alloc(signedLength + MAC_BYTES);
  bytes[0] = version;
  bytes[1] = binding.dialect;
  bytes.write(binding.digest, 2, 32, 'hex');
  nameHash('options', binding.options).copy(bytes, 34);
  nameHash('stream', binding.stream).copy(bytes, 50);
  nameHash('topic', binding.topic).copy(bytes, 66);
  nameHash('generation', binding.generation).copy(bytes, 82);
  bytes.writeUInt32LE(binding.partitionId, 98);
  bytes[102] = START_KINDS.indexOf(start.at);
  bytes.writeBigUInt64LE(startValue(start), 103);
  if (hint !== undefined) {
    bytes[111] = HAS_HINT;
    bytes.writeUInt32LE(hint.segment, 112);
    bytes.writeBigUInt64LE(BigInt(hint.position), 116);
  }
  if (binding.resolved !== undefined) writeResolved(bytes, binding.resolved);
  if (version >= 3 && binding.resolved !== undefined) bytes[111]! |= IS_RESOLVED;
  if (version === 4) bytes.writeUIntLE(hint!.proof!, SIGNED_BYTES_2, PROOF_BYTES);
  if (version === 3) {
    bytes[IDENTITY_LENGTH_AT] = identity.length;
    identity.copy(bytes, IDENTITY_LENGTH_AT + 1);
  }
  macOf(key, bytes.subarray(0, signedLength)).copy(bytes, signedLength);
  return bytes.toString('base64url');
}

/** The fields of version 3 start after those of version 2. */
const IDENTITY_LENGTH_AT = SIGNED_BYTES_2;

/** Returns how many bytes of a token are signed, or undefined for an unknown version. */
function signedBytesOf(version: 1 | 2 | 3 | 4, identityBytes: number): number;
function signedBytesOf(version: number, identityBytes: number): number | undefined;
function signedBytesOf(version: number, identityBytes: number): number | undefined {
  if (version === 1) return SIGNED_BYTES_1;
  if (version === 2) return SIGNED_BYTES_2;
  if (version === 4) return SIGNED_BYTES_2 + PROOF_BYTES;
  return version === 3 ? SIGNED_BYTES_2 + Math.ceil((1 + identityBytes) / 3) * 3 : undefined;
}

/** True if the token has a known version and the right length for it. */
function hasKnownLayout(bytes: Buffer): boolean {
  return bytes.length - MAC_BYTES === signedBytesOf(bytes[0]!, bytes[IDENTITY_LENGTH_AT] ?? 0);
}

function writeResolved(bytes: Buffer, { revision, group }: ResolvedPolicy): void {
  bytes.writeUInt32LE(revision?.filter_id ?? 0, 124);
  bytes.writeUInt32LE(revision?.revision ?? 0, 128);
  if (group === undefined) return;
  bytes[111]! |= HAS_GROUP;
  bytes.writeBigUInt64LE(BigInt(group.group_id), 132);
  bytes.writeBigUInt64LE(BigInt(group.policy_generation), 140);
}

/**
 * Reads a token and checks that it belongs to `binding`. `field` is the token's JSON pointer in the request.
 *
 * The checks run in the order of the contract:
 * - signature (any of `keys`), version, stream, topic, partition: `invalid_request`
 * - dialect, digest, options: `conflict`
 * - generation: `source_changed`
 * - group and revision: `conflict`. This comes last, because a new generation always has a different group too.
 *
 * The log's identity is checked later, when the log is read.
 */
export function readContinuation(
  keys: readonly Uint8Array[],
  token: string,
  binding: ContinuationBinding,
  field: string,
): Continuation {
  const bytes = signedBytes(keys, token);
  if (bytes === undefined) {
    refuse(
      'invalid_request',
      'The continuation was changed, or signed with a key that is not in continuation.keys. Send it ' +
        'unchanged, or start from an offset.',
      { field },
    );
  }
  if (!hasKnownLayout(bytes)) {
    refuse(
      'invalid_request',
      `The continuation has the unsupported version ${bytes[0]!}. Send it to the release that issued it, or ` +
        'start from an offset.',
      {
        field,
        limit: NEWEST_VERSION,
        given: bytes[0]!,
      },
    );
  }
  const sameName = (at: number, label: string, name: string) =>
    bytes.subarray(at, at + NAME_HASH_BYTES).equals(nameHash(label, name));
  if (!sameName(50, 'stream', binding.stream)) {
    refuse(
      'invalid_request',
      `The continuation belongs to another stream, not "${binding.stream}". ${REPEAT_OR_RESTART}`,
      { field },
    );
  }
  if (!sameName(66, 'topic', binding.topic)) {
    refuse(
      'invalid_request',
      `The continuation belongs to another topic, not "${binding.topic}". ${REPEAT_OR_RESTART}`,
      { field },
    );
  }
  if (bytes.readUInt32LE(98) !== binding.partitionId) {
    refuse(
      'invalid_request',
      `The continuation belongs to another partition, not ${binding.partitionId}. ${REPEAT_OR_RESTART}`,
      { field },
    );
  }
  if (bytes[1] !== binding.dialect && (bytes[1] === 0 || binding.dialect === 0)) {
    refuse('conflict', `A filter was added or removed since the continuation was issued. ${RESTART}`, { field });
  }
  if (bytes[1] !== binding.dialect) {
    refuse('conflict', `The continuation belongs to a filter in another dialect. ${REPEAT_OR_RESTART}`, { field });
  }
  if (bytes.toString('hex', 2, 34) !== binding.digest) {
    refuse('conflict', `The continuation belongs to another filter: the digests differ. ${REPEAT_OR_RESTART}`, {
      field,
    });
  }
  if (!sameName(34, 'options', binding.options)) {
    refuse('conflict', `The continuation was issued for other options (${OPTIONS}). ${REPEAT_OR_RESTART}`, { field });
  }
  if (!sameName(82, 'generation', binding.generation)) {
    refuse(
      'source_changed',
      `The continuation belongs to another generation of the source, not "${binding.generation}". ${RESTART}`,
      { field },
    );
  }
  checkResolved(bytes, binding.resolved, field);
  return continuationIn(bytes);
}

function continuationIn(bytes: Buffer): Continuation {
  const proof = bytes[0] === 4 ? { proof: bytes.readUIntLE(SIGNED_BYTES_2, PROOF_BYTES) } : {};
  const hint = { segment: bytes.readUInt32LE(112), position: Number(bytes.readBigUInt64LE(116)), ...proof };
  return {
    start: startOf(bytes),
    ...((bytes[111]! & HAS_HINT) === 0 ? {} : { hint }),
    ...(bytes[0] === 3 ? { logIdentity: identityOf(bytes) } : {}),
  };
}

function identityOf(bytes: Buffer): string {
  const start = IDENTITY_LENGTH_AT + 1;
  return bytes.toString('utf8', start, start + bytes[IDENTITY_LENGTH_AT]!);
}

/**
 * Reads a token's position without checking its binding. Returns undefined unless one of `keys` signed it. Use this
 * only to locate data. Resuming a scan requires {@link readContinuation}. If `partitionId` is given, it has to fit.
 */
export function peekContinuation(
  keys: readonly Uint8Array[],
  token: string,
  partitionId?: number,
): Continuation | undefined {
  const bytes = signedBytes(keys, token);
  if (bytes === undefined || !hasKnownLayout(bytes)) return undefined;
  return partitionId === undefined || partitionId === bytes.readUInt32LE(98) ? continuationIn(bytes) : undefined;
}

/** Throws `conflict` unless the token was issued for the same group and revision, or both have none. */
function checkResolved(bytes: Buffer, resolved: ResolvedPolicy | undefined, field: string): void {
  const isResolved = bytes[0] === 2 || (bytes[111]! & IS_RESOLVED) !== 0;
  if (!isResolved) {
    if (resolved === undefined) return;
    refuse(
      'conflict',
      'The continuation belongs to an inline filter, but this request names a group or revision. ' +
        `${REPEAT_OR_RESTART}`,
      { field },
    );
  }
  if (resolved === undefined) {
    refuse(
      'conflict',
      'The continuation belongs to a group or revision, but this request has an inline filter. ' +
        `${REPEAT_OR_RESTART}`,
      { field },
    );
  }
  const { revision, group } = resolved;
  const isOfGroup = (bytes[111]! & HAS_GROUP) !== 0;
  if (isOfGroup !== (group !== undefined) || bytes.readBigUInt64LE(132) !== BigInt(group?.group_id ?? 0)) {
    refuse(
      'conflict',
      `The continuation belongs to another group, or to an earlier group with the same name. ${RESTART}`,
      { field },
    );
  }
  // Changing only the option `validate` doesn't raise a group's policy generation, so its tokens stay valid.
  const isSamePolicy = isOfGroup
    ? bytes.readBigUInt64LE(140) === BigInt(group!.policy_generation)
    : bytes.readUInt32LE(124) === revision?.filter_id && bytes.readUInt32LE(128) === revision.revision;
  if (!isSamePolicy)
    refuse('conflict', `The revision or the group's policy has changed since the continuation was issued. ${RESTART}`, {
      field,
    });
}

/** The longest continuation of a search, which holds a position for each partition (`search/continuation.ts`). */
export const SEARCH_CONTINUATION_CHARACTERS_MAX = 7 * 1024 * 1024;

/** Signs the continuation of a search with a key derived from `key`, so that it is never valid as a scan's token. */
export function writeSearchToken(key: Uint8Array, bytes: Uint8Array): string {
  return Buffer.concat([bytes, macOf(searchKeyOf(key), bytes)]).toString('base64url');
}

/** Returns the signed payload. Throws `invalid_request` unless the token was signed with one of `keys`. */
export function readSearchToken(keys: readonly Uint8Array[], token: string, field: string): Uint8Array {
  const detail =
    "The continuation was changed, isn't from a search, or was signed with a key that is not in continuation.keys. " +
    'Send it unchanged, or start a new search.';
  const bytes =
    token.length > SEARCH_CONTINUATION_CHARACTERS_MAX ? undefined : signedBytes(keys.map(searchKeyOf), token);
  return bytes?.subarray(0, -MAC_BYTES) ?? refuse('invalid_request', detail, { field });
}

/** Derives the signing key for searches. If the token's layout changes, change the label to invalidate old tokens. */
function searchKeyOf(key: Uint8Array): Uint8Array {
  return macOf(key, Buffer.from('winnow.search 1'));
}

/** Returns the token's bytes if one of the keys signed them and the text is canonical base64url. */
function signedBytes(keys: readonly Uint8Array[], token: string): Buffer | undefined {
  const bytes = Buffer.from(token, 'base64url');
  if (bytes.length <= MAC_BYTES || bytes.toString('base64url') !== token) return undefined;
  const signed = bytes.subarray(0, -MAC_BYTES);
  const mac = bytes.subarray(-MAC_BYTES);
  // Try every key, even after a match, so that the timing doesn't reveal which one it was.
  let fits = false;
  for (const key of keys) fits = timingSafeEqual(macOf(key, signed), mac) || fits;
  return fits ? bytes : undefined;
}

function startOf(bytes: Buffer): ContinuationStart {
  const kind = START_KINDS[bytes[102]!];
  const value = bytes.readBigUInt64LE(103);
  if (kind === 'offset') return { at: 'offset', offset: Number(value) };
  return kind === 'timestamp' ? { at: 'timestamp', timestamp: String(value) } : { at: kind ?? 'first' };
}

function startValue(start: ContinuationStart): bigint {
  if (start.at === 'offset') return BigInt(start.offset);
  return start.at === 'timestamp' ? BigInt(start.timestamp) : 0n;
}

function macOf(key: Uint8Array, bytes: Uint8Array): Buffer {
  return createHmac('sha256', key).update(bytes).digest();
}

/**
 * Caches recent name hashes. A scan with thousands of filters writes thousands of tokens with the same names, and
 * hashing the four names costs four times as much as signing.
 */
const nameHashCache = new Map<string, Buffer>();
const NAME_HASHES_MAX = 64;

function nameHash(label: string, name: string): Buffer {
  const key = `${label} ${name}`;
  const known = nameHashCache.get(key);
  if (known !== undefined) return known;
  const hash = createHash('sha256')
    .update(`winnow.continuation.${label}\0`)
    .update(name)
    .digest()
    .subarray(0, NAME_HASH_BYTES);
  if (nameHashCache.size >= NAME_HASHES_MAX) nameHashCache.clear();
  nameHashCache.set(key, hash);
  return hash;
}
