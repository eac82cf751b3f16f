/**
 * The registry of writer schemas: a folder that is read once at startup (docs/reference/payloads.md).
 *
 * Invariants:
 * - Subfolders, special files and unexpected names are errors. The number and size of the files are limited.
 * - Symbolic links to files are followed. Names that start with `..` are skipped, because a Kubernetes volume keeps the
 *   links' targets there.
 * - An id always means the same schema. `ids.json` keeps the hash for every id ever added, even after its file is
 *   deleted, and a file with a different hash is refused.
 *
 * A worker checks whether the schemas compile.
 */
import {
  constants,
  fstatSync,
  fsyncSync,
  readdirSync,
  readFileSync,
  renameSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { isUtf8 } from 'node:buffer';
import { join } from 'node:path';
import { type IdentifiedSchema, schemaBytes, schemaHash, type SchemaSource } from '../../engine/codec/schema-source.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { readJsonBytes } from '../../core/json/exact-json.js';
import { SCHEMA_BYTES_MAX, SCHEMA_REGISTRY_BYTES_MAX, SCHEMA_REGISTRY_COUNT_MAX } from '../../core/limits/limits.js';
import { type PlainJson, plainJson } from '../../core/json/plain-json.js';
import { savedText } from '../../core/saved-text.js';
import { openDescriptor } from '../../core/open-descriptor.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { readSchemaFileName, type SchemaFileName, schemaFileName } from './schema-file.js';

/** A schema of the registry. */
export interface RegisteredSchema extends IdentifiedSchema {
  /** Its file, without the folder. */
  readonly file: string;
  /** The display name of an Avro schema. */
  readonly name?: string;
  readonly bytes: number;
}

/**
 * Maps ids to hashes. Its next version is written to the lock file and renamed, so only one command can add at a time.
 */
const IDS_FILE = 'ids.json';
const IDS_LOCK = 'ids.json.tmp';

/** An entry is an id and a hash. Entries outlive their files, so there can be more of them than schemas. */
const IDS_BYTES_MAX = 1024 * 1024;

/**
 * Reads all schemas, sorted by id. Throws a `Refusal` that names the file:
 * - `not_found` if the folder or a file can't be read
 * - `invalid_request` for an unexpected file
 * - `too_large` if a limit is exceeded
 * - `conflict` if two files have the same id, or a file doesn't match its hash in `ids.json`
 */
export function readSchemaFolder(folder: string): readonly RegisteredSchema[] {
  const files = filesOf(folder);
  const records = readRecords(folder);
  const byId = new Map<number, RegisteredSchema>();
  let bytes = 0;
  for (const file of files) {
    const name = readSchemaFileName(file);
    const schema = readSchema(folder, file, name);
    bytes += schema.bytes;
    if (bytes > SCHEMA_REGISTRY_BYTES_MAX) {
      refuse(
        'too_large',
        `${folder} contains more than ${SCHEMA_REGISTRY_BYTES_MAX} bytes of schemas. Remove unused ones.`,
        {
          limit: SCHEMA_REGISTRY_BYTES_MAX,
          given: bytes,
        },
      );
    }
    const other = byId.get(schema.id);
    if (other !== undefined)
      refuse('conflict', `${file}: ${other.file} has the id ${schema.id} too. Give each schema its own id.`);
    const recorded = records.get(schema.id);
    if (recorded !== undefined && recorded !== schema.hash) {
      refuse(
        'conflict',
        `${file}: ${IDS_FILE} records another schema for the id ${schema.id}. Restore the file, and add the ` +
          'changed schema under a new id.',
      );
    }
    byId.set(schema.id, schema);
  }
  return [...byId.values()].toSorted((a, b) => a.id - b.id);
}

/**
 * Adds a schema after `isGood` has checked that it compiles. Returns its file name. `isNew` is false if the same schema
 * already has this id.
 *
 * Throws `conflict` if the id was ever used for another schema. Also passes on errors from {@link readSchemaFolder} and
 * `isGood`.
 */
export async function addSchema(
  folder: string,
  id: number,
  source: SchemaSource,
  name: string | undefined,
  isGood: (schema: IdentifiedSchema) => Promise<void>,
): Promise<{ readonly file: string; readonly isNew: boolean }> {
  const file = schemaFileName(id, source, name);
  const lock = join(folder, IDS_LOCK);
  using opened = openLock(folder, lock);
  try {
    const known = readSchemaFolder(folder).find((schema) => schema.id === id);
    const records = readRecords(folder);
    const hash = schemaHash(source);
    const taken = known?.hash ?? records.get(id);
    if (taken !== undefined && taken !== hash) {
      refuse(
        'conflict',
        `The id ${id} belongs to another schema${known === undefined ? '' : ` (${known.file})`}. Use a new id.`,
      );
    }
    await isGood({ id, hash, source });
    if (known === undefined) writeNew(join(folder, file), schemaBytes(source));
    records.set(id, hash);
    const ids = Object.fromEntries([...records].toSorted(([a], [b]) => a - b));
    writeFileSync(opened.fd, `${JSON.stringify(ids, null, 2)}\n`);
    fsyncSync(opened.fd);
    renameSync(lock, join(folder, IDS_FILE));
    return { file: known?.file ?? file, isNew: known === undefined };
  } catch (thrown) {
    unlinkSync(lock);
    throw thrown;
  }
}

function openLock(folder: string, lock: string): ReturnType<typeof openDescriptor> {
  try {
    return openDescriptor(lock, 'wx', 0o644);
  } catch (thrown) {
    if (codeOf(thrown) === 'EEXIST') {
      refuse('conflict', `Another schema is being added to ${folder}; if not, remove ${lock}.`);
    }
    return refuse('not_found', `${folder} cannot be written: ${codeOf(thrown)}. Check the path and its permissions.`);
  }
}

function writeNew(path: string, bytes: Uint8Array): void {
  using opened = openDescriptor(path, 'wx', 0o644);
  try {
    writeFileSync(opened.fd, bytes);
    fsyncSync(opened.fd);
  } catch (thrown) {
    unlinkSync(path);
    throw thrown;
  }
}

/** Returns the sorted names of the schema files. */
function filesOf(folder: string): string[] {
  let entries;
  try {
    entries = readdirSync(folder);
  } catch (thrown) {
    return refuse(
      'not_found',
      `The schema folder ${folder} cannot be read: ${codeOf(thrown)}. Check the path and its permissions.`,
    );
  }
  const files = entries.filter((name) => name !== IDS_FILE && name !== IDS_LOCK && !name.startsWith('..'));
  if (files.length > SCHEMA_REGISTRY_COUNT_MAX) {
    refuse('too_large', `${folder} contains more than ${SCHEMA_REGISTRY_COUNT_MAX} schemas. Remove unused ones.`, {
      limit: SCHEMA_REGISTRY_COUNT_MAX,
      given: files.length,
    });
  }
  return files.sort();
}

function readSchema(folder: string, file: string, name: SchemaFileName): RegisteredSchema {
  const bytes = readBounded(folder, file, SCHEMA_BYTES_MAX);
  const source = sourceOf(bytes, name, file);
  return {
    id: name.id,
    hash: schemaHash(source),
    source,
    file,
    bytes: bytes.byteLength,
    ...(name.kind === 'avro' && name.name !== undefined ? { name: name.name } : {}),
  };
}

/** Builds a schema source from a file's bytes. Throws `invalid_request` for a text in an unknown encoding. */
export function sourceOf(
  bytes: Uint8Array,
  name: { readonly kind: SchemaSource['kind']; readonly messageType?: string },
  file: string,
): SchemaSource {
  const { kind, messageType = '' } = name;
  if (kind === 'protobuf') return { kind, descriptorSet: Uint8Array.from(bytes), messageType };
  const text = savedText(bytes);
  if (typeof text !== 'string') refuse('invalid_request', `${file} ${text.fault}.`);
  if (kind === 'avro') return { kind, schema: text };
  // Keep a UTF-8 byte order mark: the hashes in `ids.json` include it, and the parser skips it.
  return { kind, text: isUtf8(bytes) ? Buffer.from(bytes).toString() : text, messageType };
}

/** Reads the hashes from `ids.json`. Returns an empty map if the file doesn't exist. */
function readRecords(folder: string): Map<number, string> {
  let bytes: Uint8Array;
  try {
    bytes = readBounded(folder, IDS_FILE, IDS_BYTES_MAX);
  } catch (thrown) {
    if (thrown instanceof Refusal && thrown.problem.given === 'ENOENT') return new Map();
    throw thrown;
  }
  const records = new Map<number, string>();
  for (const [id, hash] of Object.entries(membersOf(bytes))) {
    if (!/^(?:0|[1-9][0-9]{0,9})$/.test(id) || typeof hash !== 'string' || !/^[0-9a-f]{64}$/.test(hash))
      refuseRecords();
    else records.set(Number(id), hash);
  }
  return records;
}

function membersOf(bytes: Uint8Array): { readonly [key: string]: PlainJson } {
  const text = savedText(bytes);
  if (typeof text !== 'string') refuse('invalid_request', `${IDS_FILE} ${text.fault}.`);
  const document = unlessThrown(() => readJsonBytes(Buffer.from(text)), Refusal);
  const value = document && unlessThrown(() => plainJson(document, document.root), Refusal);
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : refuseRecords();
}

function refuseRecords(): never {
  refuse(
    'invalid_request',
    `${IDS_FILE} is damaged. It must have the form {"ID": "HASH", …}, as written by "winnow schema add".`,
  );
}

/** Reads a file of at most `bytesMax` bytes. */
function readBounded(folder: string, file: string, bytesMax: number): Buffer {
  try {
    using opened = openDescriptor(join(folder, file), constants.O_RDONLY | constants.O_NONBLOCK);
    const stats = fstatSync(opened.fd);
    if (!stats.isFile()) refuse('invalid_request', `${file} is not a regular file. Remove it from the schema folder.`);
    const { size } = stats;
    if (size > bytesMax) {
      refuse('too_large', `${file} has ${size} bytes, but at most ${bytesMax} are allowed.`, {
        limit: bytesMax,
        given: size,
      });
    }
    return readFileSync(opened.fd);
  } catch (thrown) {
    if (thrown instanceof Refusal) throw thrown;
    return refuse('not_found', `${file} cannot be read: ${codeOf(thrown)}.`, { given: codeOf(thrown) });
  }
}

function codeOf(thrown: unknown): string {
  return thrown instanceof Error && 'code' in thrown ? String(thrown.code) : String(thrown);
}
