/**
 * The options that say where writer schemas are, for commands that read records or compile filters.
 */
import type { Command } from 'commander';
import { readSchemaFolder, type RegisteredSchema } from '../registry/schema-folder.js';
import { readRegistry } from '../config/registry-url.js';
import { refuse } from '../core/error-codes.js';
import type { LocalDeps } from './local-engine.js';

/** The options as the command line gives them. */
export interface SchemasArgument {
  readonly schemas?: string;
  readonly schemaRegistry?: string;
}

/** Adds the options to a command. */
export function schemasOption(command: Command): Command {
  return command
    .option('--schemas <folder>', 'folder of writer schemas for Avro and Protobuf payloads (see winnow schema)')
    .option('--schema-registry <url>', 'fetch other schemas from there (default: WINNOW_SCHEMAS_REGISTRY_URL)');
}

/** Reads the folder's schemas, or refuses an invalid folder. Returns none if the option wasn't given. */
export function schemasOf({ schemas }: SchemasArgument): readonly RegisteredSchema[] {
  return schemas === undefined ? [] : readSchemaFolder(schemas);
}

/** Returns the folder's schemas and the schema registry, for a command that runs without a service. */
export function schemaDepsOf(options: SchemasArgument): Pick<LocalDeps, 'schemas' | 'registry'> {
  const { WINNOW_SCHEMAS_REGISTRY_URL: url = '', WINNOW_SCHEMAS_REGISTRY_TOKEN: token = '' } = process.env;
  const registry = readRegistry(options.schemaRegistry ?? url, token);
  if (registry !== undefined && 'fault' in registry) refuse('invalid_request', `Schema registry: ${registry.fault}.`);
  return { schemas: schemasOf(options), registry };
}
