/** Fetches one schema with all that it refers to. The texts stay unparsed, because only workers compile schemas. */
import type { SchemaReference, SchemaSource } from '../codec/schema-source.js';
import { refuse } from '../core/error-codes.js';
import { SCHEMA_BYTES_MAX } from '../core/limits/limits.js';
import { REGISTRY_REFERENCES_MAX } from '../core/limits/registry-limits.js';
import { type Connection, getJson, refuseUnavailable, type ReplyBody } from './request.js';

export interface FetchedSchema {
  readonly id: number;
  readonly source: SchemaSource;
  /** The size of the schema with its references. */
  readonly bytes: number;
  readonly isFetched: true;
}

/** A reference as the registry gives it. */
interface Link {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

/** Returns undefined if the registry has no such id. Throws a `Refusal`. */
export async function fetchSchema(connection: Connection, id: number): Promise<FetchedSchema | undefined> {
  const root = await getJson(connection, `/schemas/ids/${id}`);
  if (root === undefined) return undefined;
  const which = `Schema ${id} of the schema registry`;
  const type = root['schemaType'] ?? 'AVRO';
  if (type !== 'AVRO' && type !== 'PROTOBUF') refuse('invalid_request', `${which} is neither Avro nor Protobuf.`);
  const references: SchemaReference[] = [];
  const names = new Set<string>();
  let bytes = 0;

  /** Adds what the reply refers to, each after its own references, and returns the reply's text. */
  async function follow(reply: ReplyBody, ownName: string): Promise<string> {
    const text = reply['schema'];
    const links = reply['references'] ?? [];
    if (typeof text !== 'string' || !Array.isArray(links) || !links.every(isLink))
      return refuseUnavailable('answered with something other than a schema. Check its URL');
    bytes += Buffer.byteLength(ownName + text);
    if (bytes > SCHEMA_BYTES_MAX)
      refuse('too_large', `${which} has more than ${SCHEMA_BYTES_MAX} bytes with its references.`);
    for (const { name, subject, version } of links) {
      if (names.has(name)) continue;
      if (names.add(name).size > REGISTRY_REFERENCES_MAX)
        refuse('too_large', `${which} has more than ${REGISTRY_REFERENCES_MAX} references.`);
      // Records outlive a version that was deleted.
      const next = await getJson(
        connection,
        `/subjects/${encodeURIComponent(subject)}/versions/${version}?deleted=true`,
      );
      if (next === undefined)
        refuse(
          'invalid_request',
          `${which} refers to version ${version} of ${JSON.stringify(subject.slice(0, 64))}, which is gone.`,
        );
      references.push({ name, text: await follow(next, name) });
    }
    return text;
  }

  const text = await follow(root, '');
  const source: SchemaSource =
    type === 'AVRO'
      ? { kind: 'avro', schema: text, references }
      : { kind: 'proto_text', text, messageType: '', references };
  return { id, source, bytes, isFetched: true };
}

function isLink(link: Partial<Link> | null): link is Link {
  const { name, subject, version } = link ?? {};
  // No URL can hold a lone surrogate, or a step that is `.` or `..`.
  const isSubject = typeof subject === 'string' && !/^\.{0,2}$|\p{Surrogate}/u.test(subject);
  return isSubject && typeof name === 'string' && Number.isInteger(version);
}
