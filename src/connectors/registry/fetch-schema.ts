/**
 * Fetches one schema with all that it refers to. The texts stay unparsed, because only workers compile schemas.
 *
 * Each function returns undefined if the registry has no such schema. It throws the `Refusal` `unavailable` if asking
 * again may help, and another one if the schema can't be used.
 *
 * Invariant: an id is looked up only in the schema context that the URL names. Another context may use that id for
 * another schema, so the parameter `?subject=`, which searches other contexts, is never sent.
 */
import {
  type IdKind,
  kindAndIdOf,
  type RegistrySchema,
  type SchemaName,
  type SchemaSource,
} from '../../engine/codec/schema-source.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { ApicurioApi, isApicurio } from './apicurio.js';
import { encryptionRulesIn } from './encryption-rules.js';
import { type RegistryConnection, getJson, refuseUnavailable, type ReplyBody } from './request.js';
import { collectTexts, isUrlSegment, type LinkedText, quoted, type SchemaTexts } from './schema-texts.js';

type SchemaType = 'AVRO' | 'PROTOBUF' | 'JSON';

/** Confluent's ids are Java's `int`. It answers a larger id with the same 404 as an unknown route. */
const JAVA_INT_MAX = 2 ** 31 - 1;

/** The start of a subject in a context, as in `:.staging:orders-value`. */
export const CONTEXT_PREFIX = /^:\.[^:]*:/;

/** A reference as the registry gives it. */
interface Link {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

/** Where the registry keeps a schema. `context` is a subject's prefix, and empty for the context of the URL. */
interface SchemaLocation {
  readonly id?: number;
  readonly context: string;
}

export async function fetchSchema(
  connection: RegistryConnection,
  name: SchemaName,
): Promise<RegistrySchema | undefined> {
  const kindAndId = kindAndIdOf(name);
  if (kindAndId !== undefined) return fetchFromApicurio(connection, ...kindAndId);
  const which = `Schema ${name} of the schema registry`;
  // This route is in every registry, so it throws if the URL is wrong.
  const checkUrl = async (): Promise<undefined> => void (await getJson(connection, `/schemas/ids/${JAVA_INT_MAX}`));
  if (typeof name === 'number') {
    const root = await getJson(connection, `/schemas/ids/${name}`, name > JAVA_INT_MAX ? checkUrl : undefined);
    return root && buildSchema(connection, root, { id: name, context: '' }, which);
  }
  const path = `/schemas/guids/${encodeURIComponent(name)}`;
  const root = await getJson(connection, path, async () => {
    await checkUrl();
    refuse('invalid_request', "The schema registry can't look up GUIDs.");
  });
  return root && buildSchema(connection, { ...root, guid: name }, await locateGuid(connection, path), which);
}

export async function fetchLatest(
  connection: RegistryConnection,
  subject: string,
): Promise<RegistrySchema | undefined> {
  if (!isUrlSegment(subject)) return undefined;
  const root = await getJson(connection, `/subjects/${encodeURIComponent(subject)}/versions/latest`);
  if (root === undefined) return undefined;
  const place = { ...(typeof root['id'] === 'number' && { id: root['id'] }), context: '' };
  return buildSchema(connection, root, place, `The latest schema of ${quoted(subject)}`);
}

/** A GUID is the same in all contexts, and has an id in each context that holds its schema. */
async function locateGuid(connection: RegistryConnection, path: string): Promise<SchemaLocation> {
  const reply: unknown = await getJson(connection, `${path}/ids`, async () => undefined);
  const places = (Array.isArray(reply) ? reply : []).filter(
    (place): place is Required<SchemaLocation> => Number.isInteger(place?.id) && isUrlSegment(`:${place.context}:`),
  );
  const ownContext = /\/contexts\/:?\.?([^/:]*):?$/.exec(connection.url)?.[1] ?? '';
  const own = places.find(({ context }) => context === `.${ownContext}`);
  if (own !== undefined) return { id: own.id, context: '' };
  return { context: places.length === 0 ? '' : `:${places[0]!.context}:` };
}

/** Turns the registry's reply into a schema, and fetches its references. `which` names it in messages. */
async function buildSchema(
  connection: RegistryConnection,
  root: ReplyBody,
  place: SchemaLocation,
  which: string,
): Promise<RegistrySchema> {
  const encryption = encryptionRulesIn(root);
  const facts = {
    ...(place.id !== undefined && { id: place.id }),
    ...(typeof root['guid'] === 'string' && { guid: root['guid'].slice(0, 36).toLowerCase() }),
    ...(encryption && { encryption }),
  };
  const type = checkedType(root['schemaType'] ?? 'AVRO', which);
  const mayLackReferences = type === 'JSON' && encryption === undefined;
  const texts = await (mayLackReferences ? fetchTextsLeniently : fetchTexts)(connection, root, place, which);
  const schema = { ...facts, ...contentOf(type, texts) };
  if (type !== 'JSON' || encryption === undefined) return schema;
  return {
    ...schema,
    encryption: { ...encryption, jsonSchema: [{ name: '', text: texts.text }, ...texts.references] },
  };
}

async function fetchTexts(
  connection: RegistryConnection,
  root: ReplyBody,
  place: SchemaLocation,
  which: string,
): Promise<SchemaTexts> {
  const linked = linkedText(connection, root, place.context, which);
  const mayCrossGroups = isApicurio(connection.url) && linked.links.length > 0 && place.id !== undefined;
  const across = mayCrossGroups ? await new ApicurioApi(connection, which).acrossGroups(place.id, linked) : undefined;
  return across ?? collectTexts(linked, which);
}

/** Like `fetchTexts`, but drops missing, forbidden or oversized references, since filters read JSON without a schema. */
async function fetchTextsLeniently(
  ...[connection, root, place, which]: Parameters<typeof fetchTexts>
): Promise<SchemaTexts> {
  const text = typeof root['schema'] === 'string' ? root['schema'] : '';
  try {
    return await fetchTexts({ ...connection, isOptional: true }, { ...root, schema: text }, place, which);
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || thrown.code === 'unavailable') throw thrown;
    return { text, references: [], bytes: Buffer.byteLength(text) };
  }
}

async function fetchFromApicurio(
  connection: RegistryConnection,
  kind: IdKind,
  id: number,
): Promise<RegistrySchema | undefined> {
  const which = `Schema ${id} of the schema registry`;
  const found = await new ApicurioApi(connection, which).schema(kind, id);
  return found && { id, ...contentOf(checkedType(found.type, which), found.texts) };
}

export function checkedType(type: unknown, which: string): SchemaType {
  if (type === 'AVRO' || type === 'PROTOBUF' || type === 'JSON') return type;
  return refuse('invalid_request', `${which} is neither Avro, Protobuf nor JSON Schema.`);
}

export function contentOf(type: SchemaType, { text, references, bytes }: SchemaTexts): RegistrySchema {
  if (type === 'JSON')
    return { source: null, jsonSchema: text, ...(references.length > 0 && { jsonReferences: references }), bytes };
  const source: SchemaSource =
    type === 'AVRO'
      ? { kind: 'avro', schema: text, references }
      : { kind: 'proto_text', text, messageType: '', references };
  return { source, bytes };
}

/** `context` is that of the schema in the reply. */
function linkedText(connection: RegistryConnection, reply: ReplyBody, context: string, which: string): LinkedText {
  const text = reply['schema'];
  const references = reply['references'] ?? [];
  if (typeof text !== 'string') return refuseUnavailable('answered with something other than a schema. Check its URL');
  if (!Array.isArray(references) || !references.every(isLink))
    refuse('invalid_request', `${which} refers to something other than a schema.`);
  const links = references.map(({ name, subject: written, version }) => {
    // A reference without a context is in the context of the schema that has it.
    const subject = CONTEXT_PREFIX.test(written) ? written : context + written;
    const fetch = async (): Promise<LinkedText | undefined> => {
      // Include soft-deleted versions, since records that use them may still exist.
      const next = await getJson(
        connection,
        `/subjects/${encodeURIComponent(subject)}/versions/${version}?deleted=true`,
      );
      return next && linkedText(connection, next, CONTEXT_PREFIX.exec(subject)?.[0] ?? '', which);
    };
    return { name, version: String(version), place: `version ${version} of ${quoted(subject)}`, fetch };
  });
  return { text, links };
}

function isLink(link: Partial<Link> | null): link is Link {
  const { name, subject, version } = link ?? {};
  return isUrlSegment(subject) && typeof name === 'string' && Number.isInteger(version);
}
