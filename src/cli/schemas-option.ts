/**
 * The options that say where writer schemas are, for commands that read records or compile filters.
 */
import { type Command, Option } from 'commander';
import { readSchemaFolder, type RegisteredSchema } from '../connectors/registry/schema-folder.js';
import { anchorBrokerUrl } from '../config/broker-url.js';
import { readSchemaVariables } from '../config/schema-variables.js';
import { addOptions } from './help.js';
import type { LocalDeps } from './local-engine.js';

/** The options as the command line gives them. */
export interface SchemasArgument {
  readonly schemas?: string;
  readonly schemaRegistry?: string;
  readonly schemaIdBytes?: string;
}

/** Adds the options to a command. */
export function schemasOption(command: Command): Command {
  return addOptions(command, 'reading', [
    new Option(
      '--schema-registry <url>',
      'registry with the schemas that records name, such as https://HOST or glue://REGION; default: WINNOW_SCHEMAS_REGISTRY_URL',
    ).argParser((url) => anchorBrokerUrl(url, process.cwd())),
    new Option('--schemas <folder>', 'folder of Avro and Protobuf schemas, which is asked first (see winnow schema)'),
    new Option(
      '--schema-id-bytes <count>',
      'length of the schema id in a payload; default: WINNOW_SCHEMAS_ID_BYTES, or 4',
    ).choices(['4', '8']),
  ]);
}

/** Returns the registry flags, which can't be sent to a service because it has its own settings for them. */
export function registryOptionsOf({ options }: Command): Option[] {
  return options.filter(({ long }) => long === '--schema-registry' || long === '--schema-id-bytes');
}

export interface TopicArgument {
  readonly topic?: string;
}

/** Adds `--topic` to a command that has no input to tell the topic from. */
export function topicOption(command: Command): Command {
  return command.option('--topic <name>', "check the filter against this topic's latest schema in the registry");
}

/** Reads the folder's schemas, or refuses an invalid folder. Returns none if the option wasn't given. */
export function schemasOf({ schemas }: SchemasArgument): readonly RegisteredSchema[] {
  return schemas === undefined ? [] : readSchemaFolder(schemas);
}

/** Returns the folder's schemas and the schema registry, for a command that runs without a service. */
export function schemaDepsOf(options: SchemasArgument): Pick<LocalDeps, 'schemas' | 'registry' | 'idBytes'> {
  const { schemaIdBytes = process.env['WINNOW_SCHEMAS_ID_BYTES'], schemaRegistry } = options;
  const variables = { ...process.env, WINNOW_SCHEMAS_ID_BYTES: schemaIdBytes };
  return { schemas: schemasOf(options), ...readSchemaVariables(variables, schemaRegistry) };
}
