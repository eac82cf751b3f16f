/**
 * ETags for catalog objects (docs/contract/catalog.md §2). An ETag is the catalog position of the object's last
 * change, such as `"12"`. Other media types have other bytes, so their tags are `"12-msgpack"` and `"12-cbor"`
 * (RFC 9110 §8.8.3).
 *
 * A read with a matching `If-None-Match` gets 304. `If-Match` is compared inside the transaction that applies the
 * change. A mismatch is a `conflict`, because none of our error codes maps to 412.
 */
import type { FastifyRequest } from 'fastify';
import { refuse } from '../../../core/error-codes.js';
import { CBOR_TYPE, JSON_TYPE, MSGPACK_TYPE } from '../accept.js';
import { negotiateReplyType, type RouteCall } from '../route.js';

const TAG_ENDINGS = { [JSON_TYPE]: '', [MSGPACK_TYPE]: '-msgpack', [CBOR_TYPE]: '-cbor' };

/**
 * `"12"` for one object, or `"12.7"` for a group and its filter. A proxy that compresses a reply makes its tag weak, as
 * in `W/"12"`. RFC 9110 lets no weak tag match in `If-Match`, but ours still names exactly one version of the object.
 */
const TAG_PATTERN = /^(?:W\/)?"(\d{1,16})(?:\.(\d{1,16}))?(?:-msgpack|-cbor)?"$/;

/** The `headers` of a route that calls {@link unlessCached}. */
export const READ_HEADERS = {
  'if-none-match': { type: 'string', description: 'Return 304 if the object still has this ETag.' },
};

/** Sets the `ETag` header for the media type that the request accepts, and returns its value. */
export function tagReply({ request, reply }: RouteCall, parts: readonly number[]): string {
  const etag = `"${parts.join('.')}${TAG_ENDINGS[negotiateReplyType(request)]}"`;
  reply.header('etag', etag);
  return etag;
}

/** Tags the reply and returns `body`. If the client already has this version, answers 304 and returns nothing. */
export function unlessCached(call: RouteCall, body: object, ...parts: number[]): object | undefined {
  const etag = tagReply(call, parts);
  const cached = call.request.headers['if-none-match'] ?? '';
  if (cached.trim() !== '*' && !tagsIn(cached).some((tag) => tag === etag || tag === `W/${etag}`)) return body;
  return void call.reply.header('vary', 'Accept').code(304).send();
}

/** Splits a list of tags. A comma between quotes is part of its tag. */
function tagsIn(header: string): string[] {
  return (header.match(/(?:"[^"]*"?|[^",])+/g) ?? []).map((tag) => tag.trim());
}

/**
 * Returns the catalog positions that `If-Match` allows. Returns `undefined` if the header is missing or `*`, since
 * changing an object requires it to exist anyway. Tags in another format are ignored. Throws if no tag is left.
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
