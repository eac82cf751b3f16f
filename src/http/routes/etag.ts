/**
 * ETags for catalog objects (docs/contract/catalog.md §2). An ETag is the catalog position of the object's last change,
 * such as `"12"`. The same object in MessagePack has other bytes, so its tag is `"12-msgpack"` (RFC 9110 §8.8.3).
 *
 * A read with a matching `If-None-Match` gets 304. `If-Match` is compared inside the transaction that applies the
 * change. A mismatch is a `conflict`, because none of our error codes maps to 412.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { refuse } from '../../core/error-codes.js';
import { Accept, MSGPACK_TYPE, objectReplyType } from '../accept.js';

/** `"12"` for one object, or `"12.7"` for a group and its filter. */
const TAG_PATTERN = /^"(\d{1,16})(?:\.(\d{1,16}))?(?:-msgpack)?"$/;

/** The tag of an object last changed at this position, or of a group with its filter. */
export function etagOf(changedAt: number, filterChangedAt?: number): string {
  return filterChangedAt === undefined ? `"${changedAt}"` : `"${changedAt}.${filterChangedAt}"`;
}

/** Sets the `ETag` header for the media type that the request accepts, and returns its value. */
export function tagReply(request: FastifyRequest, reply: FastifyReply, etag: string): string {
  const isMsgpack = objectReplyType(new Accept(request.headers.accept)) === MSGPACK_TYPE;
  const sent = isMsgpack ? `${etag.slice(0, -1)}-msgpack"` : etag;
  reply.header('etag', sent).header('vary', 'Accept');
  return sent;
}

/** Sets the `ETag` header. Returns true if the client already has this version and should get 304. */
export function isCachedByClient(request: FastifyRequest, reply: FastifyReply, etag: string): boolean {
  const sent = tagReply(request, reply, etag);
  const held = request.headers['if-none-match'] ?? '';
  return held.trim() === '*' || tagsIn(held).some((tag) => tag === sent || tag === `W/${sent}`);
}

/** Splits a list of tags. A comma between quotes is part of its tag. */
function tagsIn(header: string): string[] {
  return (header.match(/(?:"[^"]*"?|[^",])+/g) ?? []).map((tag) => tag.trim());
}

/**
 * Returns the catalog positions that `If-Match` allows. Returns `undefined` if the header is missing or `*`, since
 * changing an object requires it to exist anyway. Weak and foreign tags match nothing. Throws if there are no others.
 *
 * `isOfGroup` selects the group's part of a two-part tag instead of the filter's.
 */
export function wantedPositions({ headers }: FastifyRequest, isOfGroup: boolean): number[] | undefined {
  if (headers['if-none-match'] !== undefined) {
    refuse('invalid_request', 'If-None-Match only works for reads. Use If-Match to make a change conditional.');
  }
  const wanted = headers['if-match'];
  if (wanted === undefined || wanted.trim() === '*') return undefined;
  const positions = tagsIn(wanted).flatMap((tag) => {
    const [, first, second] = TAG_PATTERN.exec(tag) ?? [];
    return first === undefined ? [] : [Number(isOfGroup ? first : (second ?? first))];
  });
  if (positions.length === 0) {
    refuse(
      'conflict',
      'Invalid If-Match header. Send each ETag exactly as you received it, with its quotes, such as "12".',
    );
  }
  return positions;
}
