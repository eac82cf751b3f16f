/**
 * Content negotiation: parses the `Accept` header and chooses the media type of a reply
 * (docs/contract/scan-protocol.md §1 "Reply").
 */
import { RECORD_FRAMES_TYPE, RECORDS_TYPE } from '../../api/record-types.js';
import type { WireEncoding } from '../../engine/scan/plan/spec.js';

/** Media types of replies. */
export const JSON_TYPE = 'application/json';
export const MSGPACK_TYPE = 'application/msgpack';
export const CBOR_TYPE = 'application/cbor';
export const NDJSON_TYPE = 'application/x-ndjson';
export const MSGPACK_FRAMES_TYPE = 'application/vnd.winnow.frames+msgpack';
export const PROBLEM_TYPE = 'application/problem+json';

/** `curl --json` accepts only JSON, unless it is given this header. */
export const CURL_ADVICE = `With curl, add -H 'accept: ${NDJSON_TYPE}'.`;

/** The media types of a single-object reply. Routes that never answer 406 offer only LENIENT_TYPES. */
export const OBJECT_TYPES = [JSON_TYPE, MSGPACK_TYPE, CBOR_TYPE] as const;
export const LENIENT_TYPES = [JSON_TYPE, CBOR_TYPE] as const;
export type ObjectType = (typeof OBJECT_TYPES)[number];

/** A scan's reply is either a single page or a stream of frames. */
const PAGE_TYPES = [JSON_TYPE, MSGPACK_TYPE, RECORDS_TYPE] as const;
const FRAME_TYPES = [NDJSON_TYPE, MSGPACK_FRAMES_TYPE, RECORD_FRAMES_TYPE] as const;

/** A wildcard never selects these types, so a client that doesn't know one never gets it. */
const NAMED_ONLY_TYPES: readonly string[] = [CBOR_TYPE, RECORDS_TYPE, RECORD_FRAMES_TYPE];

interface MediaRange {
  readonly range: string;
  readonly quality: number;
}

/** A parsed `Accept` header. */
export class Accept {
  private readonly ranges: readonly MediaRange[];

  /** A missing header accepts everything. Malformed entries are ignored. */
  constructor(header: string | undefined) {
    this.ranges = header === undefined ? [{ range: '*/*', quality: 1 }] : header.split(',').flatMap(rangeOf);
  }

  /** Returns the `q` value (0 to 1) of the most specific range that matches `type`. */
  qualityOf(type: string): number {
    const group = `${type.slice(0, type.indexOf('/'))}/*`;
    for (const name of [type, group, '*/*']) {
      const found = this.ranges.find(({ range }) => range === name);
      if (found !== undefined) return found.quality;
    }
    return 0;
  }

  /** True if the header lists this exact type with a `q` above 0. */
  names(type: string): boolean {
    return this.ranges.some(({ range, quality }) => range === type && quality > 0);
  }

  /** True if the header lists this type and no other. */
  namesOnly(type: string): boolean {
    return this.ranges.length === 1 && this.names(type);
  }

  /** Returns the client's preferred type, if any. Ties go by the order in the header, then by the order of `types`. */
  best<T extends string>(types: readonly T[]): T | undefined {
    const wanted = types.filter((type) =>
      NAMED_ONLY_TYPES.includes(type) ? this.names(type) : this.qualityOf(type) > 0,
    );
    return wanted.toSorted(
      (a, b) => this.qualityOf(b) - this.qualityOf(a) || this.indexInHeader(a) - this.indexInHeader(b),
    )[0];
  }

  private indexInHeader(type: string): number {
    const at = this.ranges.findIndex(({ range }) => range === type);
    return at < 0 ? this.ranges.length : at;
  }
}

function rangeOf(entry: string): MediaRange[] {
  const [name = '', ...parameters] = entry.split(';').map((part) => part.trim().toLowerCase());
  if (!/^[^\s/]+\/[^\s/]+$/.test(name)) return [];
  const written = parameters.find((parameter) => parameter.startsWith('q='))?.slice(2);
  const quality = written === undefined ? 1 : Number(written);
  return [{ range: name, quality: quality >= 0 && quality <= 1 ? quality : 0 }];
}

/** The form of a scan's reply. */
export interface ScanReplyForm {
  readonly type: string;
  readonly framed: boolean;
  readonly encoding: WireEncoding;
}

/**
 * Chooses the form of a scan's reply. Returns `undefined` if none is acceptable (406).
 *
 * `isSinglePage` means one filter and `pages: 1`. Such a scan gets a page object unless the client names a frame type.
 */
export function scanReplyForm(accept: Accept, isSinglePage: boolean): ScanReplyForm | undefined {
  const framed = !isSinglePage || FRAME_TYPES.some((type) => accept.names(type));
  const type = accept.best<string>(framed ? FRAME_TYPES : PAGE_TYPES);
  return type === undefined ? undefined : { type, framed, encoding: encodingOf(type) };
}

/** Like {@link scanReplyForm}, for the route that always streams. */
export function scanStreamForm(accept: Accept): ScanReplyForm | undefined {
  const type = streamType(accept, FRAME_TYPES);
  return type === undefined ? undefined : { type, framed: true, encoding: encodingOf(type) };
}

export type FormChoice = typeof scanReplyForm;

/** True if the client accepts at least one form of scan reply. This can be checked before the body is read. */
export function acceptsAnyScanReply(accept: Accept, chooseForm: FormChoice = scanReplyForm): boolean {
  return (chooseForm(accept, true) ?? chooseForm(accept, false)) !== undefined;
}

/**
 * Chooses the media type for a route that only streams. Java's generated OkHttp client picks the only JSON type that
 * such a route declares, and so accepts just `application/problem+json`. That request gets the first of `types`.
 */
export function streamType(accept: Accept, types: readonly string[]): string | undefined {
  return accept.namesOnly(PROBLEM_TYPE) ? types[0] : accept.best(types);
}

/** Chooses the media type of a single-object reply. Returns `undefined` if none is acceptable (406). */
export function objectReplyType(accept: Accept): ObjectType | undefined {
  return accept.best(OBJECT_TYPES);
}

/** Chooses JSON, unless the client prefers CBOR to it. */
export function lenientReplyType(accept: Accept): ObjectType {
  return accept.best(LENIENT_TYPES) ?? JSON_TYPE;
}

function encodingOf(type: string): ScanReplyForm['encoding'] {
  if (type === RECORDS_TYPE || type === RECORD_FRAMES_TYPE) return 'msgpack_records';
  return type === JSON_TYPE || type === NDJSON_TYPE ? 'json' : 'msgpack';
}
