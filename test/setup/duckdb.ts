/** DuckDB's command, from the wheel that its makers publish. Only the release suite downloads it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Download, pipDownload } from './download.js';

export const DUCKDB: Download = pipDownload('duckdb-cli', '2.0.1');

/** Parquet and JSON are built in. An example that needs another extension must fail, and not fetch it. */
const NO_EXTENSIONS = 'SET autoinstall_known_extensions = false; SET autoload_known_extensions = false';

/** Writes the script `duckdb` into `folder`, which the caller puts on `PATH`. */
export function writeDuckdb(folder: string): void {
  const program = join(DUCKDB.folder, 'duckdb_cli/duckdb');
  writeFileSync(join(folder, 'duckdb'), `#!/bin/sh\nexec "${program}" -cmd '${NO_EXTENSIONS}' "$@"\n`, { mode: 0o755 });
}
