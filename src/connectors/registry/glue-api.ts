/**
 * A client for AWS Glue's schema registry (docs/guides/schema-registry.md "AWS Glue"). It uses only the action
 * `glue:GetSchemaVersion`, so an IAM policy needs no other.
 *
 * Glue has no subjects. AWS's serializer names a schema after its topic, so the schema `orders` stands for the subject
 * `orders-value`. Keys have no name of their own, so nothing stands for `orders-key`.
 */
import type { RegistrySchema, SchemaName } from '../../engine/codec/schema-source.js';
import type { GlueSettings } from '../../config/glue-url.js';
import { refuse } from '../../core/error-codes.js';
import type { Diagnosis } from '../../core/record/diagnosis.js';
import { GLUE_NAME_START } from '../../core/record/glue-frame.js';
import { checkedType, contentOf } from './fetch-schema.js';
import { getSchemaVersion } from './glue-request.js';
import { type Fetch, isGlueName, type RegistryApi } from './registry-api.js';
import { type RegistryConnection, refuseUnavailable, type ReplyBody } from './request.js';
import { collectTexts, quoted } from './schema-texts.js';

/** The characters and length are those that Glue allows in a schema's name. */
const SCHEMA_IN_SUBJECT = /^([\w$#.-]{1,255})-value$/;

/** As in `arn:aws:glue:eu-west-1:123456789012:schema/REGISTRY/SCHEMA`. */
const SCHEMA_ARN = /:schema\/([^/]+)\/([^/]+)$/;

/**
 * How many unavailable versions `latest` steps back over, at one request each. A producer that tries an incompatible
 * schema leaves just one failed version, however often it tries.
 */
const UNAVAILABLE_VERSIONS_MAX = 8;

/** Stands for a schema in another Glue registry. It looks like a topic's subject, but matches no real topic. */
const OF_OTHER_REGISTRY = '\0-value';

export class GlueApi implements RegistryApi {
  readonly #connection: RegistryConnection;
  readonly #settings: GlueSettings;

  constructor(connection: RegistryConnection, settings: GlueSettings) {
    this.#connection = connection;
    this.#settings = settings;
  }

  /** Ignores the version's status: an id's definition never changes, so it always fits the records that name it. */
  async schema(name: SchemaName): Fetch {
    const version = await this.#withId(name);
    return version && schemaIn(version, `Schema ${name}`);
  }

  /** The serializer writes only with a version that is available, so newer ones don't describe the topic. */
  async latest(subject: string): Fetch {
    const connection = { ...this.#connection, retriesMax: 0 };
    const newest = await this.#ofSubject(connection, subject);
    if (newest === undefined) return undefined;
    const which = `The latest schema of ${quoted(SCHEMA_IN_SUBJECT.exec(subject)![1]!)}`;
    if (newest['Status'] === 'AVAILABLE') return schemaIn(newest, which);
    for (const number of numbersFrom(newest, UNAVAILABLE_VERSIONS_MAX + 1).slice(1)) {
      const version = await this.#ofSubject(connection, subject, number);
      if (version?.['Status'] === 'AVAILABLE') return schemaIn(version, which);
    }
    return refuse('invalid_request', `${which} isn't available in Glue, and no recent version of it is.`);
  }

  async versionNumbers(subject: string, countMax: number): Promise<number[]> {
    const newest = await this.#ofSubject(this.#connection, subject);
    return newest === undefined ? [] : numbersFrom(newest, countMax);
  }

  /** A version that has failed Glue's check of compatibility has no records. */
  async version(subject: string, number: number): Fetch {
    const version = await this.#ofSubject(this.#connection, subject, number);
    return version === undefined || version['Status'] === 'FAILURE'
      ? undefined
      : schemaIn(version, `Version ${number}`);
  }

  async subjects(name: SchemaName): Promise<string[]> {
    const version = await this.#withId(name);
    if (version === undefined) return [];
    const [, registry, schema] = SCHEMA_ARN.exec(String(version['SchemaArn'])) ?? [];
    return [registry === this.#settings.registry ? `${schema}-value` : OF_OTHER_REGISTRY];
  }

  whyUnknown(name: SchemaName): Diagnosis {
    if (!isGlueName(name))
      return {
        cause: 'not_of_glue',
        detail: `Schema ${name} is named as in Confluent's registry or Apicurio, but the schema registry is AWS Glue.`,
      };
    return {
      cause: 'not_in_glue',
      detail:
        `Glue has no schema ${name} in ${this.#settings.region}. ` +
        "An id holds only in its own region and account, so check that both are the producer's.",
    };
  }

  async #withId(name: SchemaName): Promise<ReplyBody | undefined> {
    if (!isGlueName(name)) return undefined;
    return getSchemaVersion(this.#connection, this.#settings, { SchemaVersionId: name.slice(GLUE_NAME_START.length) });
  }

  /** Without a `number`, it asks for the newest version. */
  async #ofSubject(connection: RegistryConnection, subject: string, number?: number): Promise<ReplyBody | undefined> {
    const [, schema] = SCHEMA_IN_SUBJECT.exec(subject) ?? [];
    if (schema === undefined) return undefined;
    return getSchemaVersion(connection, this.#settings, {
      SchemaId: { RegistryName: this.#settings.registry, SchemaName: schema },
      SchemaVersionNumber: number === undefined ? { LatestVersion: true } : { VersionNumber: number },
    });
  }
}

/** `which` names the schema in messages. */
async function schemaIn(version: ReplyBody, which: string): Promise<RegistrySchema> {
  const { SchemaDefinition: text, DataFormat: format } = version;
  if (typeof text !== 'string') return refuseUnavailable('gave a version without its definition. It may be pending');
  return contentOf(checkedType(format, which), await collectTexts({ text, links: [] }, which));
}

/** Glue counts a schema's versions from 1, so this counts down from the number of `newest`. */
function numbersFrom({ VersionNumber: newest }: ReplyBody, countMax: number): number[] {
  if (typeof newest !== 'number' || !Number.isSafeInteger(newest)) refuseUnavailable('gave a version without a number');
  return Array.from({ length: Math.min(newest, countMax) }, (_, back) => newest - back);
}
