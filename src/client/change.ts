/**
 * Sends changes to the catalog (docs/contract/catalog.md §2). Each change has its own operation id, so the service
 * applies it once however often it arrives.
 */
import { refuse } from '../core/error-codes.js';
import type { OutcomeReply } from '../api/catalog.js';
import type { FilterEntryInput, SchemaInput } from '../api/scan-request.js';
import type { Warning } from '../api/warnings.js';
import type { ServiceRequest, Connection } from './connection.js';
import { documentText } from './document-text.js';
import { pathNamed } from './group-address.js';

type Result = NonNullable<OutcomeReply['result']>;

/** A saved filter, as the service shows it. */
export type FilterObject = Extract<Result, { description: string }>;
/** One immutable text of a filter. */
export type Revision = Extract<Result, { enabled: boolean }>;
/** A consumer group after one of its offsets was reset. */
export type ResetGroup = Extract<Result, { reset: object }>;
/** A consumer group, as the service shows it. */
export type GroupObject = Exclude<Extract<Result, { identity: object }>, ResetGroup>;

/** A result with warnings about likely mistakes in the change. `warnings` is absent if there are none. */
export type Warned<T> = T & { readonly warnings?: readonly Warning[] };

export interface ChangeOptions {
  /**
   * A UUID, or a non-zero 128-bit number in decimal. Save it and send it again after a crash to get the first outcome
   * back. By default the client makes a new one for each call.
   */
  readonly operationId?: string;
  /** Makes the call fail with `conflict` unless the group, view or filter still has this `changed_at`. */
  readonly ifChangedAt?: number;
}

/** The service checks a view's or a group's new filter, and throws `conflict` with `findings` for a likely mistake. */
export interface CheckOptions {
  /** The `reason` of each mistake that is meant, such as `['topic_missing']`. The error's `overrule` lists them. */
  readonly overrule?: readonly string[] | undefined;
  /** Overrules nothing, and also refuses the change if a check can't be made. */
  readonly strict?: boolean | undefined;
}

/** The settings that go with a filter, such as its codec (docs/contract/scan-protocol.md §1). */
type GivenOptions = Omit<FilterEntryInput, 'id' | 'filter' | 'filter_text' | 'revision' | 'group' | 'start'>;

/** A filter, as text from a builder or as a document, with its settings. */
export interface FilterDefinition extends GivenOptions {
  readonly filter: string | object;
  /** Writer schemas to check it against, in addition to the registry's. */
  readonly schemas?: SchemaInput[];
  /** The broker or store whose schema registry to use, if the request doesn't already imply one. */
  readonly registry?: string;
}

/** A filter to save or validate. An `iii` filter is checked against these JSON Schemas, which are not stored. */
export interface CheckedDefinition extends FilterDefinition {
  readonly input_schema?: object | boolean;
  readonly output_schema?: object | boolean;
}

/** Converts a filter to the members of a request body. */
export function definitionBody(definition: FilterDefinition): object {
  if (typeof definition !== 'object' || !('filter' in definition)) {
    refuse(
      'invalid_request',
      "Give the filter as cel`…` or { dialect, filter }, and to a group's create() as its `filter`.",
    );
  }
  const { filter, ...options } = definition;
  return { ...options, filter_text: documentText(filter, options.dialect) };
}

/** Sends a change, with retries, and resolves to the changed object. */
export async function change<R extends Result>(
  connection: Connection,
  { body, ...ask }: Pick<ServiceRequest, 'method' | 'path'> & { readonly body?: object },
  { operationId = newOperationId(), ifChangedAt }: ChangeOptions = {},
): Promise<Warned<R>> {
  const outcome = await connection.sendWithRetries<OutcomeReply>({
    ...ask,
    body: body ?? {},
    headers: { 'idempotency-key': operationId, ...(ifChangedAt !== undefined && { 'if-match': `"${ifChangedAt}"` }) },
  });
  const { result, catalog_position: position, warnings } = outcome;
  if (result !== undefined && 'identity' in result) {
    const { minCatalogPositions } = connection;
    const group = pathNamed(result, result.group);
    if (result.binding !== undefined)
      minCatalogPositions.set(group, Math.max(minCatalogPositions.get(group) ?? 0, position));
    else if (ask.method === 'DELETE') minCatalogPositions.delete(group);
  }
  for (const warning of warnings ?? []) connection.noteWarning(warning);
  return (warnings === undefined ? result : { ...result, warnings }) as Warned<R>;
}

/** A random number of 128 bits that is not 0. */
export function newOperationId(): string {
  const words = crypto.getRandomValues(new BigUint64Array(2));
  const id = (words[0]! << 64n) | words[1]!;
  return id === 0n ? newOperationId() : String(id);
}
