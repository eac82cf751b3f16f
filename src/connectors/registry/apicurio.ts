/**
 * Uses Apicurio Registry's native API where its Confluent-compatible API falls short (docs/guides/schema-registry.md).
 * Apicurio has two kinds of id, content ids and global ids, and the compatible API accepts only one kind per server. It
 * also drops the artifact group of a reference. Version 2 of the native API is used, which Apicurio 2 and 3 both have.
 */
import type { IdKind } from '../../engine/codec/schema-source.js';
import { refuse } from '../../core/error-codes.js';
import { type RegistryConnection, getJson, getText, refuseUnavailable } from './request.js';
import { collectTexts, isUrlSegment, type LinkedText, quoted, type SchemaTexts } from './schema-texts.js';

const COMPATIBLE_PATH = /\/apis\/ccompat\/v\d+$/;
const DEFAULT_GROUP = 'default';

interface Reference {
  readonly name: string;
  readonly groupId?: string | null;
  readonly artifactId: string;
  readonly version: string;
}

export function isApicurio(url: string): boolean {
  return COMPATIBLE_PATH.test(url);
}

/** The requests for one schema. */
export class ApicurioApi {
  readonly #connection: RegistryConnection;
  /** Names the schema in messages. */
  readonly #which: string;
  #hasMetGroup = false;

  constructor(connection: RegistryConnection, which: string) {
    this.#connection = { ...connection, url: connection.url.replace(COMPATIBLE_PATH, '/apis/registry/v2') };
    this.#which = which;
  }

  /** Returns undefined if the registry has no such schema. `type` is spelled as in the compatible API. */
  async schema(kind: IdKind, id: number): Promise<{ readonly type: unknown; readonly texts: SchemaTexts } | undefined> {
    const root = await this.#textAt(`/ids/${kind}s/${id}`);
    if (root === undefined) return undefined;
    const found = await getJson(this.#connection, `/search/artifacts?${kind}=${id}&limit=1`);
    const [artifact] = Array.isArray(found?.['artifacts']) ? found['artifacts'] : [];
    return artifact && { type: artifact.type, texts: await collectTexts(root, this.#which) };
  }

  /**
   * Takes the compatible API's result for `id`. If a reference is outside the default artifact group, returns all texts
   * from the native API. Returns undefined if the compatible API is enough, or the native one can't be reached.
   */
  async acrossGroups(id: number, { text, links }: LinkedText): Promise<SchemaTexts | undefined> {
    const agrees = (own: LinkedText, member: 'name' | 'version'): boolean =>
      links.every((link) => own.links.some((other) => other.name === link.name && other[member] === link[member]));
    // The server's legacy mode decides which kind of id it was, so look for the one that gives the same schema.
    const fitting: LinkedText[] = [];
    for (const kind of ['contentId', 'globalId'] as const) {
      const own = await this.#textAt(`/ids/${kind}s/${id}`, async () => undefined);
      if (own?.text === text && agrees(own, 'name')) fitting.push(own);
    }
    // The compatible API numbers versions 1, 2, …, so a version that is named "1.0.0" won't agree.
    const root = fitting.find((own) => agrees(own, 'version')) ?? fitting[0];
    const texts = root && (await collectTexts(root, this.#which));
    return this.#hasMetGroup ? texts : undefined;
  }

  async #textAt(path: string, withoutRoute?: () => Promise<undefined>): Promise<LinkedText | undefined> {
    const text = await getText(this.#connection, path, withoutRoute);
    const references: unknown = text === undefined ? undefined : await getJson(this.#connection, `${path}/references`);
    if (text === undefined || references === undefined) return undefined;
    if (!Array.isArray(references))
      return refuseUnavailable('answered with something other than a schema. Check its URL');
    if (!references.every(isReference))
      refuse('invalid_request', `${this.#which} refers to something other than a schema.`);
    return { text, links: references.map((reference) => this.#linkTo(reference)) };
  }

  #linkTo({ name, groupId, artifactId, version }: Reference): LinkedText['links'][number] {
    const group = groupId ?? DEFAULT_GROUP;
    const steps = ['', 'groups', group, 'artifacts', artifactId, 'versions', version];
    return {
      name,
      version,
      place: `version ${quoted(version)} of ${quoted(artifactId)} in the group ${quoted(group)}`,
      fetch: () => {
        this.#hasMetGroup ||= group !== DEFAULT_GROUP;
        return this.#textAt(steps.map(encodeURIComponent).join('/'));
      },
    };
  }
}

function isReference(reference: Partial<Reference> | null): reference is Reference {
  const { name, groupId, artifactId, version } = reference ?? {};
  return typeof name === 'string' && [groupId ?? DEFAULT_GROUP, artifactId, version].every(isUrlSegment);
}
