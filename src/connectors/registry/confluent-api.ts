/** Asks a registry that has Confluent's HTTP API. */
import type { SchemaName } from '../../engine/codec/schema-source.js';
import type { Diagnosis } from '../../core/record/diagnosis.js';
import { CONTEXT_PREFIX, fetchLatest, fetchSchema } from './fetch-schema.js';
import { type Fetch, isGlueName, type RegistryApi } from './registry-api.js';
import { getJson, type RegistryConnection } from './request.js';
import { isUrlSegment } from './schema-texts.js';

export class ConfluentApi implements RegistryApi {
  readonly #connection: RegistryConnection;

  constructor(connection: RegistryConnection) {
    this.#connection = connection;
  }

  async schema(name: SchemaName): Fetch {
    return isGlueName(name) ? undefined : fetchSchema(this.#connection, name);
  }

  latest(subject: string): Fetch {
    return fetchLatest({ ...this.#connection, retriesMax: 0 }, subject);
  }

  async versionNumbers(subject: string, countMax: number): Promise<number[]> {
    if (!isUrlSegment(subject)) return [];
    const numbers = (await this.#list(`${versionsPath(subject)}?deleted=true`)).filter(isInteger);
    return numbers.toSorted((a, b) => b - a).slice(0, countMax);
  }

  async version(subject: string, number: number, lookUp: (name: SchemaName) => Fetch): Fetch {
    const id = (await getJson(this.#connection, `${versionsPath(subject)}/${number}?deleted=true`))?.['id'];
    return typeof id === 'number' ? lookUp(id) : undefined;
  }

  /** Only a numeric id can be looked up this way. Any other name gives an empty list. */
  async subjects(name: SchemaName): Promise<string[]> {
    if (typeof name !== 'number') return [];
    // Include soft-deleted versions, since records that use them may still exist.
    const versions = await this.#list(`/schemas/ids/${name}/versions?deleted=true`);
    return versions
      .map((version) => (version as { subject?: unknown } | null)?.subject)
      .filter((subject) => typeof subject === 'string')
      .map((subject) => subject.replace(CONTEXT_PREFIX, ''));
  }

  whyUnknown(name: SchemaName): Diagnosis | undefined {
    if (!isGlueName(name)) return undefined;
    return {
      detail: `Schema ${name} is one of AWS Glue, but the schema registry is of another kind. Set it to glue://REGION.`,
    };
  }

  /** The list is empty if the registry lacks the route. */
  async #list(path: string): Promise<unknown[]> {
    const reply: unknown = await getJson(this.#connection, path, async () => undefined);
    return Array.isArray(reply) ? reply : [];
  }
}

function versionsPath(subject: string): string {
  return `/subjects/${encodeURIComponent(subject)}/versions`;
}

function isInteger(value: unknown): value is number {
  return Number.isInteger(value);
}
