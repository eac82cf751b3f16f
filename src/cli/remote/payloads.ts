/** The records that a service sends to `winnow grep`. They come decoded, because only the service has their schemas. */
import type { SearchProblem, SearchRecord } from '../../client/search.js';
import { type NamedFault, schemaMembers } from '../../core/record/fault-advice.js';
import type { Readable, ReadableKey, Undecoded } from '../../engine/scan/describe/record-decoder.js';
import type { GrepMatch } from '../search/grep/search.js';
import { Payloads } from '../search/payloads.js';

type Sent<Frame> = Undecoded & { readonly frame: Frame };

/** Converts a record frame of a search with `raw`. `topic` is used if the frame names none. */
export function matchOf(frame: SearchRecord, topic: string): GrepMatch & Sent<SearchRecord> {
  const { offset, id, timestamp, origin_timestamp: origin, key, headers, header_block: block } = frame;
  const record = {
    offset,
    id: id === undefined ? undefined : BigInt(id),
    timestamp: BigInt(timestamp),
    originTimestamp: origin === undefined ? undefined : BigInt(origin),
    key: key === null ? null : bytesOf(key),
    headerBlock: bytesOf(block),
    decodedHeaders: headers && { list: headers, byName: frame.headers_text ?? {} },
  };
  const payload = bytesOf(frame.payload_base64) ?? null;
  return { frame, record, payload, topic: frame.topic ?? topic, partition: frame.partition };
}

export function badRecordOf(frame: SearchProblem): GrepMatch & Sent<SearchProblem> {
  const { topic, partition, offset, problem, reason = problem!.code } = frame;
  return { frame, topic, partition, record: { offset: offset!, timestamp: 0n }, payload: null, fault: reason };
}

function bytesOf(base64: unknown): Buffer | undefined {
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64') : undefined;
}

/** Takes only what `matchOf` and `badRecordOf` have made. */
export class RemotePayloads extends Payloads {
  override isPlain(found: Undecoded): boolean {
    return this.readableNow(found).isPlain;
  }

  override async readable(found: Undecoded): Promise<Readable> {
    return this.readableNow(found);
  }

  private readableNow(found: Undecoded): Readable {
    const { payload_json: json, schema, schema_id, schema_guid } = (found as Sent<SearchRecord>).frame;
    const names = { schema, ...schemaMembers(schema_guid), ...schemaMembers(schema_id) };
    // Print the stored bytes only if decoding them locally, without any schema, gives the same JSON as the service.
    const own = schema === undefined && json !== undefined ? this.readerOf(found).decoder.readable(found) : undefined;
    return { json, names, isPlain: own?.isPlain === true && own.json === json };
  }

  override async decodedKey(found: Undecoded): Promise<ReadableKey | undefined> {
    const { key_json: json, key_window: window } = (found as Sent<SearchRecord>).frame;
    if (json === undefined) return undefined;
    const endMs = window?.end === undefined ? undefined : Date.parse(window.end);
    return { json, window: window && { startMs: Date.parse(window.start), endMs } };
  }

  override async faultOf(found: Undecoded, reason: string): Promise<NamedFault> {
    const { problem, detail = problem?.detail, cause, schema_id, schema_guid } = (found as Sent<SearchProblem>).frame;
    return { reason, detail, cause, ...schemaMembers(schema_id ?? schema_guid) };
  }

  override async decodingFault(found: Undecoded): Promise<NamedFault | undefined> {
    const { json, names } = this.readableNow(found);
    if (json !== undefined) return undefined;
    const name = names.schema_id ?? names.schema_guid;
    const own = name === undefined ? await super.decodingFault(found) : undefined;
    return own ?? { reason: 'malformed', detail: "the service can't decode it", ...schemaMembers(name) };
  }
}
