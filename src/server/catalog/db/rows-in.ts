/** Reads the rows of many keys with few statements, because a statement costs far more than a row. */
import type { Sql, SqlRow, SqlValue } from './database.js';

/** A shorter list is filled up with its first key, so that one prepared statement serves all lengths. */
const KEYS_PER_STATEMENT = 50;

const PLACEHOLDERS = Array.from({ length: KEYS_PER_STATEMENT }, () => '?').join();

/** `statement` ends with the word `IN`, and `values` are for the parameters before it. The `keys` must differ. */
export async function rowsIn(
  sql: Sql,
  statement: string,
  keys: readonly string[],
  ...values: readonly SqlValue[]
): Promise<SqlRow[]> {
  const queries: Promise<readonly SqlRow[]>[] = [];
  for (let from = 0; from < keys.length; from += KEYS_PER_STATEMENT) {
    const some = Array.from({ length: KEYS_PER_STATEMENT }, (_, at) => keys[from + at] ?? keys[from]!);
    queries.push(sql.rows(`${statement} (${PLACEHOLDERS})`, ...values, ...some));
  }
  return (await Promise.all(queries)).flat();
}
