/** A process that freezes while it has the catalog's write lock. After SIGCONT, it prints how its write ended. */
import { writeSync } from 'node:fs';
import { openPostgres } from '../../../src/server/catalog/db/postgres.js';
import type { Refusal } from '../../../src/core/error-codes.js';

const database = openPostgres(process.argv[2]!);
const write = database.write(async (sql) => {
  await sql.run('UPDATE catalog_state SET tombstones = 7');
  writeSync(1, 'frozen');
  process.kill(process.pid, 'SIGSTOP');
});
writeSync(
  1,
  await write.then(
    () => 'applied',
    (thrown: Refusal) => thrown.code,
  ),
);
await database.close();
