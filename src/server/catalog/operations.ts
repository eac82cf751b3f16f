/**
 * Stores the outcome of every operation forever, so that a client that missed the reply can safely retry
 * (docs/contract/catalog.md §2).
 *
 * Invariant: an operation id belongs to one caller and one mutation. Any other use of it is a conflict, even if the
 * first operation was rejected.
 */
import { domainDigest } from '../../core/digest.js';
import { refuse } from '../../core/error-codes.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { compareByCodePoint } from '../../core/text-order.js';
import type { Mutation, Operation, OperationOutcome } from './catalog.js';
import type { Sql, SqlRow } from './db/database.js';
import { celVersionOfRow, textOf } from './rows.js';

const OPERATION_ID_MAX = 2n ** 128n - 1n;

/** The values that must be equal for a request to count as a retry. */
export interface OperationRequest {
  readonly operationId: string;
  /** JSON-encoded, because a caller's name may contain characters that the database can't store. */
  readonly caller: string;
  /** Digest of the mutation, whatever the order of its members. */
  readonly content: string;
}

/** Computes an operation's identity. Throws `invalid_request` unless its id is a non-zero 128-bit decimal number. */
export function identifyOperation({ operation_id, caller, mutation }: Operation): OperationRequest {
  if (!/^[1-9][0-9]{0,38}$/.test(operation_id) || BigInt(operation_id) > OPERATION_ID_MAX) {
    refuse('invalid_request', 'The operation id must be a whole number from 1 to 2^128-1 in decimal digits.', {
      field: '/operation_id',
    });
  }
  const content = domainDigest('winnow.mutation', orderedJson(mutation));
  return { operationId: operation_id, caller: JSON.stringify(caller), content };
}

/** Returns the stored outcome, if any. Throws `conflict` if the id was used for a different operation. */
export async function findOutcome(sql: Sql, asked: OperationRequest): Promise<OperationOutcome | undefined> {
  const [row] = await sql.rows(
    'SELECT caller, content, outcome FROM operations WHERE operation_id = ?',
    asked.operationId,
  );
  if (row === undefined) return undefined;
  refuseReusedId(asked, { caller: textOf(row, 'caller'), content: textOf(row, 'content') });
  return parseOutcome(sql, row);
}

/** Returns the outcome of one of `caller`'s operations. Throws `not_found` for anyone else's. */
export async function readOutcome(sql: Sql, operationId: string, caller: string): Promise<OperationOutcome> {
  const [row] = await sql.rows(
    'SELECT outcome FROM operations WHERE operation_id = ? AND caller = ?',
    operationId,
    JSON.stringify(caller),
  );
  if (row === undefined)
    refuse('not_found', 'Unknown operation id. Only the caller that sent an operation can see it.');
  return parseOutcome(sql, row);
}

/** An earlier release stored a revision in an outcome without its `cel_version`, so take that from the revision's row. */
async function parseOutcome(sql: Sql, row: SqlRow): Promise<OperationOutcome> {
  const outcome = JSON.parse(textOf(row, 'outcome')) as OperationOutcome;
  if (outcome.status !== 'applied' || !('beside' in outcome.result)) return outcome;
  const { result } = outcome;
  const select = 'SELECT dialect, filter_text, cel_version FROM filter_revisions WHERE filter_id = ? AND revision = ?';
  const [saved = {}] = await sql.rows(select, result.filter_id, result.revision);
  return { ...outcome, result: { ...result, ...celVersionOfRow(saved) } };
}

export async function saveOutcome(sql: Sql, asked: OperationRequest, outcome: OperationOutcome): Promise<void> {
  const { operationId, caller, content } = asked;
  await sql.run(
    'INSERT INTO operations (operation_id, caller, content, outcome) VALUES (?, ?, ?, ?)',
    operationId,
    caller,
    content,
    JSON.stringify(outcome),
  );
}

/** Caches the most recently used outcomes. All others are read from the database. */
export class OutcomeCache {
  readonly #outcomes:
    | RecentlyUsed<{ readonly asked: OperationRequest; readonly outcome: OperationOutcome }>
    | undefined;

  constructor(outcomesMax: number) {
    this.#outcomes = outcomesMax === 0 ? undefined : new RecentlyUsed(outcomesMax, Infinity);
  }

  has(asked: OperationRequest): boolean {
    return this.#outcomes?.get(asked.operationId) !== undefined;
  }

  /**
   * Like {@link findOutcome}. `epoch` is the catalog position at which the current epoch began (epochs.ts). Older
   * outcomes are ignored, because the database may have lost their changes.
   */
  find(asked: OperationRequest, epoch: number): OperationOutcome | undefined {
    const known = this.#outcomes?.get(asked.operationId);
    if (known === undefined || known.outcome.catalog_position < epoch) return undefined;
    refuseReusedId(asked, known.asked);
    return known.outcome;
  }

  keep(asked: OperationRequest, outcome: OperationOutcome): void {
    this.#outcomes?.set(asked.operationId, { asked, outcome }, 1);
  }
}

function refuseReusedId(asked: OperationRequest, first: Pick<OperationRequest, 'caller' | 'content'>): void {
  if (first.caller === asked.caller && first.content === asked.content) return;
  refuse('conflict', `The operation id ${asked.operationId} was already used for another operation. Use a new id.`, {
    field: '/operation_id',
  });
}

/**
 * Serialises a mutation with sorted keys, so that equal mutations give equal text. The default codec `auto` counts as
 * `json`, which was the default when earlier releases stored their operations. They didn't store `named_codec`.
 */
function orderedJson(value: Mutation): string {
  return JSON.stringify(value, (key, member: unknown) => {
    if (key === 'named_codec') return undefined;
    if (key === 'codec' && member === 'auto') return 'json';
    if (typeof member !== 'object' || member === null || Array.isArray(member)) return member;
    const members = Object.entries(member).toSorted(([a], [b]) => compareByCodePoint(a, b));
    return Object.fromEntries(members);
  });
}
