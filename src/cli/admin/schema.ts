/**
 * `winnow schema add | list | check` manages a folder of writer schemas on disk. Schemas are compiled in a worker,
 * as in the service.
 *
 * Exit codes: 0 success, 1 a schema was refused (it doesn't compile, its id is taken, or the folder has a stray file),
 * 2 unreadable file or folder, or wrong command line.
 */
import { basename } from 'node:path';
import type { Command } from 'commander';
import { listedSchema } from '../../connectors/registry/listed-schema.js';
import { isSchemaName, kindOfFile } from '../../connectors/registry/schema-file.js';
import {
  addSchema,
  readSchemaFolder,
  type RegisteredSchema,
  sourceOf,
} from '../../connectors/registry/schema-folder.js';
import { schemaBytes, type SchemaSource } from '../../engine/codec/schema-source.js';
import { problemOf, refuse } from '../../core/error-codes.js';
import { SCHEMA_ID_MAX } from '../../core/record/header-value.js';
import { SCHEMA_BYTES_MAX } from '../../core/limits/limits.js';
import { type CommandOutput, guarded, problemLines, readWhole, STANDARD_OUTPUT } from '../command-output.js';
import { aligned, figure } from '../terminal-text.js';

const EXIT_DONE = 0;
const EXIT_REFUSED = 1;

/** Digits of a hash that a table shows; `--json` has all. */
const HASH_SHOWN = 12;

interface FolderArguments {
  readonly folder: string;
  readonly json?: boolean;
}

interface AddArguments {
  readonly folder: string;
  readonly id: string;
  readonly message?: string;
}

export function register(program: Command): void {
  const schema = program
    .command('schema')
    .description('manage a folder of writer schemas for Avro and Protobuf payloads');
  schema
    .command('add')
    .description('add a schema under a permanent id')
    .argument('<file>', 'schema: .avsc, .desc (a FileDescriptorSet) or .proto')
    .requiredOption('--id <number>', 'schema id, as records carry it in the header agdx.sid')
    .requiredOption('--folder <folder>', 'the schema folder')
    .option('--message <type>', 'full name of the message, for .desc and .proto')
    .action(async (file: string, options: AddArguments) => {
      process.exitCode = await guarded('schema add', STANDARD_OUTPUT, () => runAdd(file, options, STANDARD_OUTPUT));
    });
  schema
    .command('list')
    .description('list the schemas of a folder')
    .requiredOption('--folder <folder>', 'the schema folder')
    .option('--json', 'one JSON object per schema instead of a table')
    .action(async (options: FolderArguments) => {
      process.exitCode = await guarded('schema list', STANDARD_OUTPUT, () => runList(options, STANDARD_OUTPUT));
    });
  schema
    .command('check')
    .description('find out whether a service would start with this folder')
    .requiredOption('--folder <folder>', 'the schema folder')
    .action(async (options: FolderArguments) => {
      process.exitCode = await guarded('schema check', STANDARD_OUTPUT, () => runCheck(options, STANDARD_OUTPUT));
    });
}

async function runAdd(file: string, options: AddArguments, output: CommandOutput): Promise<number> {
  const id = idOf(options.id);
  const source = sourceOfFile(file, options.message);
  const stem = basename(file).replace(/\.[a-z]+$/, '');
  const name = source.kind === 'avro' && isSchemaName(stem) && !/^\d/.test(stem) ? stem : undefined;
  const { withLocalEngine } = await import('../local-engine.js');
  return refusing(output, async () => {
    const added = await addSchema(options.folder, id, source, name, (schema) =>
      withLocalEngine(
        { schemas: [{ ...schema, file: basename(file), bytes: schemaBytes(source).byteLength }], isIsolated: true },
        async () => undefined,
      ),
    );
    output.out(`${added.isNew ? 'added' : 'already there'}: ${added.file}`);
    return EXIT_DONE;
  });
}

async function runList({ folder, json }: FolderArguments, output: CommandOutput): Promise<number> {
  return refusing(output, async () => {
    const schemas = readSchemaFolder(folder);
    const lines =
      json === true
        ? schemas.map((schema) => JSON.stringify({ file: schema.file, ...listedSchema(schema) }))
        : tableOf(schemas);
    for (const line of lines) output.out(line);
    return EXIT_DONE;
  });
}

async function runCheck({ folder }: FolderArguments, output: CommandOutput): Promise<number> {
  return refusing(output, async () => {
    const schemas = readSchemaFolder(folder);
    const { withLocalEngine } = await import('../local-engine.js');
    await withLocalEngine({ schemas, isIsolated: true }, async () => undefined);
    output.out(`${figure(schemas.length)} ${schemas.length === 1 ? 'schema compiles' : 'schemas compile'}`);
    return EXIT_DONE;
  });
}

/** Turns a refused schema into exit code 1. An unreadable file or folder is thrown to the caller. */
async function refusing(output: CommandOutput, run: () => Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (thrown) {
    const problem = problemOf(thrown);
    if (problem.code === 'backend' || problem.code === 'not_found') throw thrown;
    for (const line of problemLines(problem)) output.error(line);
    return EXIT_REFUSED;
  }
}

function idOf(text: string): number {
  if (!/^(?:0|[1-9][0-9]{0,9})$/.test(text) || Number(text) > SCHEMA_ID_MAX) {
    refuse('invalid_request', `--id takes an integer from 0 to ${SCHEMA_ID_MAX}, not ${JSON.stringify(text)}.`);
  }
  return Number(text);
}

function sourceOfFile(file: string, messageType: string | undefined): SchemaSource {
  const kind = kindOfFile(file);
  if (kind === undefined)
    refuse(
      'invalid_request',
      `Can't tell what kind of schema ${file} is. Its name must end in .avsc, .desc or .proto.`,
    );
  if (kind !== 'avro' && messageType === undefined) {
    refuse('invalid_request', `--message is needed. Give the full name of the payloads' message type in ${file}.`);
  }
  if (kind === 'avro' && messageType !== undefined)
    refuse('invalid_request', '--message is only for .desc and .proto files. Leave it out for an Avro schema.');
  const bytes = readWhole(file);
  if (bytes.byteLength > SCHEMA_BYTES_MAX) {
    const given = bytes.byteLength;
    refuse('too_large', `${file} has more than ${SCHEMA_BYTES_MAX} bytes, the limit for a schema.`, {
      limit: SCHEMA_BYTES_MAX,
      given,
    });
  }
  return sourceOf(bytes, { kind, ...(messageType === undefined ? {} : { messageType }) }, file);
}

function tableOf(schemas: readonly RegisteredSchema[]): string[] {
  const rows = schemas.map((schema) => {
    const { id, kind, name, message_type: messageType, hash, bytes } = listedSchema(schema);
    return [String(id), kind, messageType ?? name ?? '', hash.slice(0, HASH_SHOWN), figure(bytes)];
  });
  return aligned([['id', 'kind', 'message or name', 'hash', 'bytes'], ...rows], [1, 2, 3]);
}
