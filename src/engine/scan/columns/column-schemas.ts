/**
 * Ties a column's values to the content of the schemas that decoded them. An id or GUID alone isn't enough, because a
 * registry can be replaced by one that has other schemas under the same names.
 *
 * A build notes the schema of each row. Before a scan uses a column, it compares the hashes with the worker's schemas:
 *
 *     same hash            the values are used
 *     another hash         the column counts as missing, and is built again
 *     not fetched yet      the scan reads that schema's records, which fetches the schema as it would without columns
 */
import type { IdKind, SchemaName } from '../../codec/schema-source.js';
import { CODE_NOT_KEPT, type Column, type ColumnSchema } from './block.js';
import { COLUMN_SCHEMAS_MAX } from './limits.js';
import { IntegerList, unpackIntegers } from './packed-integers.js';

export interface SchemaHashes {
  /**
   * Returns a hash of the schema's content, with its references and encryption rules, or of the fact that there is no
   * such schema. Returns undefined if the registry would have to be asked. It never causes a request to the registry.
   */
  readonly hashOf: (name: SchemaName, kind?: IdKind) => string | undefined;
}

/** The schema that was looked up while the current record's payload was read. */
export class UsedSchema {
  name: SchemaName | undefined;
  kind: IdKind | undefined;
  /** True if another schema was looked up too. */
  hasOthers = false;

  clear(): void {
    this.name = undefined;
    this.hasOthers = false;
  }

  note(name: SchemaName, kind: IdKind | undefined): void {
    this.hasOthers ||= this.name !== undefined && (this.name !== name || this.kind !== kind);
    this.name = name;
    this.kind = kind;
  }
}

/** Builds a column's `schemas` and `schemaCodes`. */
export class RowSchemas {
  readonly codes = new IntegerList();
  private readonly schemas: ColumnSchema[] = [];
  private readonly codesByName = new Map<SchemaName, number>();
  private readonly hashes: SchemaHashes;

  constructor(hashes: SchemaHashes) {
    this.hashes = hashes;
  }

  /** Returns the row's schema code. Undefined if the row's value can't be tied to one schema, and so can't be kept. */
  codeOf({ name, kind, hasOthers }: UsedSchema): number | undefined {
    if (name === undefined) return 0;
    if (hasOthers) return undefined;
    const key = kind === undefined ? name : `${kind} ${name}`;
    const known = this.codesByName.get(key);
    if (known !== undefined || this.schemas.length === COLUMN_SCHEMAS_MAX) return known;
    const hash = this.hashes.hashOf(name, kind);
    if (hash === undefined) return undefined;
    this.codesByName.set(key, this.schemas.push({ name, ...(kind && { kind }), hash }));
    return this.schemas.length;
  }

  pack(): Pick<Column, 'schemas' | 'schemaCodes'> {
    return { schemas: this.schemas, schemaCodes: this.codes.pack() };
  }
}

/** Returns the column's codes, without the values whose schema isn't fetched yet. Undefined if a schema has changed. */
export function unpackValidCodes(column: Column, hashes: SchemaHashes): Int32Array | undefined {
  const current = column.schemas.map(({ name, kind }) => hashes.hashOf(name, kind));
  if (current.some((hash, at) => hash !== undefined && hash !== column.schemas[at]!.hash)) return undefined;
  const codes = unpackIntegers(column.codes);
  if (!current.includes(undefined)) return codes;
  const schemaCodes = unpackIntegers(column.schemaCodes);
  return codes.map((code, row) =>
    schemaCodes[row] !== 0 && current[schemaCodes[row]! - 1] === undefined ? CODE_NOT_KEPT : code,
  );
}
