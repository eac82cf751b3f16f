/**
 * A delivered record (docs/contract/scan-protocol.md §1 "A page"). All 64-bit numbers stay exact.
 */
import { type HeaderValue, headerValueOf, TEXT_KEY_KIND } from '../core/record/header-value.js';
import type { PageRecord } from '../api/page.js';
import { parseExactly } from './exact-parse.js';
import { notJsonError } from './not-json.js';

const UTF8 = new TextDecoder('utf-8', { fatal: true });

export interface RecordHeader {
  /** Bytes if the key wasn't stored as text. */
  readonly key: string | Uint8Array;
  readonly value: HeaderValue;
}

export class WinnowRecord {
  readonly partitionId: number;
  readonly offset: number;
  /** u128 as decimal text; undefined if the log has none (`ndjson`, Kafka). */
  readonly id: string | undefined;
  /** Microseconds since the epoch, 0 if the log has none. */
  readonly timestamp: bigint;
  readonly originTimestamp: bigint | undefined;
  /** The key of a Kafka record, null if it has none; undefined in other logs, whose records have no keys. */
  readonly key: Uint8Array | null | undefined;
  /** In stored order, repeats included. */
  readonly headers: readonly RecordHeader[];
  /** The stored header bytes, if they couldn't be parsed. */
  readonly headerBlock: Uint8Array | undefined;
  /** Empty for a tombstone, and if the scan asked for headers only. */
  readonly payload: Uint8Array;
  /** True for a Kafka record whose value is null, which marks its key as deleted. An empty value doesn't. */
  readonly isTombstone: boolean;
  /** Why the filter couldn't evaluate this record, if a `pass` policy delivered it anyway. */
  readonly unevaluated: string | undefined;

  constructor(partitionId: number, wire: PageRecord, unevaluated: string | undefined) {
    this.partitionId = partitionId;
    this.offset = wire.offset;
    this.id = wire.id;
    this.timestamp = BigInt(wire.timestamp);
    this.originTimestamp = wire.origin_timestamp === undefined ? undefined : BigInt(wire.origin_timestamp);
    this.headers = (wire.headers ?? []).map(headerOf);
    this.headerBlock = wire.header_block === undefined ? undefined : binary(wire.header_block);
    this.key = wire.key === undefined || wire.key === null ? wire.key : binary(wire.key);
    this.payload = binary(wire.payload ?? new Uint8Array(0));
    this.isTombstone = wire.payload === null;
    this.unevaluated = unevaluated;
  }

  /** Returns the payload as text. Throws a `TypeError` if it isn't UTF-8. */
  text(): string {
    return UTF8.decode(this.payload);
  }

  /**
   * Parses the payload as JSON, with a `bigint` for each integer beyond ±(2^53−1). The result isn't checked against `T`.
   * Returns null for a tombstone. Throws a `NotJsonError`, which says what the payload looks like.
   */
  json<T = unknown>(): T {
    try {
      return (this.isTombstone ? null : parseExactly(this.text())) as T;
    } catch (cause) {
      throw notJsonError(this, cause as Error);
    }
  }

  /** The value of the first header with this key; null if the header has none, as it may in Kafka. */
  header(key: string): HeaderValue['value'] | undefined {
    return this.headers.find((header) => header.key === key)?.value.value;
  }
}

function binary(value: string | Uint8Array): Uint8Array {
  return typeof value === 'string' ? Uint8Array.fromBase64(value) : value;
}

function headerOf({ key, key_kind: keyKind, value }: NonNullable<PageRecord['headers']>[number]): RecordHeader {
  return { key: keyKind === TEXT_KEY_KIND ? key : binary(key), value: headerValueOf(value, binary) };
}
