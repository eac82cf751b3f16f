/** Scans of a list of messages with one filter for each subscriber. The replies have the offsets that match. */
import { Checksum } from '../../support/harness.js';
import { scanRequest } from '../../engine/macro/scan-client.js';

export interface Subscribers {
  readonly records: number;
  /** A single filter is `score < 5`. Otherwise each filter selects half of one tenant's messages. */
  readonly filters: number;
  readonly isSparse?: boolean;
  /** Replaces the last filter in each request by a filter that was never sent before. */
  readonly hasNewFilter?: boolean;
  /** Gives a message about 210 bytes instead of 600. */
  readonly hasShortMessages?: boolean;
}

export interface Matches {
  readonly id?: string;
  readonly offsets?: readonly number[];
}

/** A page or another frame of Winnow's, or the Go program's reply. */
interface ReplyLine extends Matches {
  readonly matches?: readonly Matches[];
  readonly others?: { readonly matches: readonly Matches[] };
}

const SINGLE_SCORE_BELOW = 5;
const TENANT_SCORE_BELOW = 50;

/** `sequence` is the request's number, which names its new filter. */
export function createScan(load: Subscribers, sequence = 0): object {
  const filters = Array.from({ length: load.filters }, (_, at) => {
    const tenant = load.hasNewFilter && at === load.filters - 1 ? load.filters + sequence : at;
    const text =
      load.filters === 1 ? `score < ${SINGLE_SCORE_BELOW}` : `tenant == "t${tenant}" && score < ${TENANT_SCORE_BELOW}`;
    return { id: `f${tenant}`, dialect: 'cel', filter_text: text };
  });
  const records = Array.from({ length: load.records }, (_, offset) => ({
    offset,
    payload_text: JSON.stringify(createMessage(load, offset)),
  }));
  const sparse = load.isSparse && { sparse: true };
  return scanRequest({ pages: 1, reply: 'offsets', ...sparse, filters, segments: [{ records }] });
}

/** Throws unless each reply has the checksum of the right pairs of a filter and an offset. */
export function checkMatches(load: Subscribers, replies: readonly Buffer[]): void {
  const expected = checksumOf(expectedMatches(load));
  for (const reply of replies) {
    const found = checksumOf(matchesIn(reply));
    if (found !== expected)
      throw new Error(`Expected matches with the checksum ${expected}, but got ${found}: ${reply.subarray(-400)}`);
  }
}

export function matchesIn(reply: Buffer): Matches[] {
  const lines = reply.toString().trimEnd().split('\n');
  return lines.flatMap((text) => {
    const line = JSON.parse(text) as ReplyLine;
    return line.others?.matches ?? line.matches ?? [line];
  });
}

/** The first message always matches, so an empty reply never passes. */
function expectedMatches(load: Subscribers): Matches[] {
  return Array.from({ length: load.records }, (_, offset) => offset)
    .filter((offset) => scoreOf(offset) < (load.filters === 1 ? SINGLE_SCORE_BELOW : TENANT_SCORE_BELOW))
    .map((offset) => ({ id: `f${tenantOf(load, offset)}`, offsets: [offset] }));
}

/** The order of the matches doesn't count. */
export function checksumOf(matches: readonly Matches[]): number {
  const pairs = matches.flatMap(({ id = 'f0', offsets = [] }) => offsets.map((at) => [at, Number(id.slice(1))]));
  const checksum = new Checksum();
  for (const value of pairs.toSorted((a, b) => a[0]! - b[0]! || a[1]! - b[1]!).flat()) checksum.add(value);
  return checksum.value;
}

// The factors are primes, so consecutive messages spread evenly over the tenants and the scores.
function tenantOf({ filters }: Subscribers, offset: number): number {
  return (7919 * offset) % filters;
}

function scoreOf(offset: number): number {
  return (37 * offset) % 100;
}

function createMessage(load: Subscribers, offset: number): object {
  return {
    id: `order-${1_000_000 + offset}`,
    created_at: new Date(Date.UTC(2026, 0, 1, 0, 0, offset)).toISOString(),
    tenant: `t${tenantOf(load, offset)}`,
    customer: { name: `Customer ${offset}`, country: 'DE' },
    items: Array.from({ length: load.hasShortMessages ? 1 : 8 }, (_, at) => ({
      sku: `SKU-${100_000 + 31 * offset + at}`,
      quantity: 1 + at,
      price_cents: 1999 + offset,
    })),
    score: scoreOf(offset),
  };
}
