/**
 * Compiles every schema of the registry once at start-up. A schema that doesn't compile stops the start, with a message
 * that names the file and the place in it.
 */
import type { RegisteredSchema } from '../../connectors/registry/schema-folder.js';
import { Refusal } from '../../core/error-codes.js';
import type { TaskPool } from '../pool/scan-pool.js';

/** Throws a `Refusal` for the first schema that fails or takes too long. Each is its own task, with its own timeout. */
export async function checkSchemas(
  pool: Pick<TaskPool, 'run'>,
  schemas: readonly Pick<RegisteredSchema, 'id' | 'file'>[],
): Promise<void> {
  for (const { id, file } of schemas) {
    const reply = await pool.run({ kind: 'schema', id });
    if (!('problem' in reply)) continue;
    const { field, detail, ...rest } = reply.problem;
    if (rest.code === 'backend' && rest.limit !== undefined) {
      throw new Refusal({
        code: 'invalid_request',
        detail: `${file}: The schema takes longer than ${rest.limit} ms to compile. If it is a .proto file with thousands of fields in one message, use its descriptor set instead.`,
        limit: rest.limit,
      });
    }
    const location = field === undefined || field === '' || detail.includes(field) ? '' : ` (at ${field})`;
    const [first, ...lines] = detail.split('\n');
    throw new Refusal({ ...rest, detail: [`${file}: ${first}${location}`, ...lines].join('\n') });
  }
}
