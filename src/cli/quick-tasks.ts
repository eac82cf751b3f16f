/**
 * Recognises scan tasks that no record can make slow. A command runs those on its main thread without a timeout,
 * because setting one up would cost a plain search of a topic about 0.2 ms for each chunk.
 *
 * `search("7f3a")` and `level == "error" && has(user)` are quick on JSON: their work grows only with the bytes that they
 * read, and the scan checks the time as it goes. A regex or a loop may take a second for one record. With a schema
 * any filter may be slow, because one byte of a payload can stand for a name of any length.
 *
 * Invariant: a task that isn't known to be quick counts as slow, which only adds the overhead of the timeout.
 */
import { hidesFields } from '../core/options/filter-options.js';
import { EXPRESSIONS } from '../engine/filter/dialect/dialects.js';
import type { FilterSpec, ScanSpec } from '../engine/scan/plan/spec.js';
import type { WorkerTask } from '../engine/scan/task.js';
import type { WorkerSetup } from '../engine/scan/worker-setup.js';
import { decodeFromThread } from '../api/msgpack.js';

/** Matches `(` unless it calls one of the cheap functions. It also matches inside string literals, which is safe. */
const OTHER_CALL = /(?<!\b(?:search|has|contains|startsWith|endsWith|size))\(/;

const JOINS_CONDITIONS = /&&|\|\||\?/;

/** The most conditions in a quick filter. Each may take 0.5 s on the worst payload, and the timeout is 2 s. */
const CONDITIONS_MAX = 4;

export class QuickTasks {
  private readonly hasSchemas: boolean;
  /** Caches the result by the scan's spec, a buffer that all tasks of one scan share. */
  private readonly known = new WeakMap<SharedArrayBuffer, boolean>();

  constructor({ schemas = [], registries }: Pick<WorkerSetup, 'schemas' | 'registries'>) {
    this.hasSchemas = schemas.length > 0 || [...(registries?.values() ?? [])].some(({ hasRegistry }) => hasRegistry);
  }

  has(task: WorkerTask): boolean {
    // These tasks evaluate no record. They list files, or compile the filter.
    if (task.kind === 'list' || task.kind === 'topic' || task.kind === 'validate') return true;
    if (this.hasSchemas || (task.kind !== 'slice' && task.kind !== 'chunks')) return false;
    if (!this.known.has(task.spec)) {
      const { filters, schemas } = decodeFromThread(new Uint8Array(task.spec)) as ScanSpec;
      this.known.set(task.spec, schemas.length === 0 && filters.length === 1 && isQuick(filters[0]!));
    }
    return this.known.get(task.spec)!;
  }
}

function isQuick(filter: FilterSpec): boolean {
  const { dialect, text } = filter;
  // A scan without a filter, as when a search looks for the end of a partition.
  if (dialect === '') return true;
  if (dialect !== EXPRESSIONS.name || hidesFields(filter)) return false;
  return !OTHER_CALL.test(text) && text.split(JOINS_CONDITIONS).length <= CONDITIONS_MAX;
}
