/**
 * Reads the parts of a catalog request outside its body: path parameters, the query and the operation id
 * (docs/contract/catalog.md §2).
 *
 * Invariant: an impossible name or id in the path is refused without a catalog lookup.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import type { GroupKey, ListQuery } from '../../catalog/catalog.js';
import { LIST_PAGE_MAX } from '../../../core/limits/catalog-limits.js';
import { refuse } from '../../../core/error-codes.js';

/** The longest stream, topic or group name in UTF-8 bytes. Scans have the same limit. */
export const GROUP_NAME_BYTES_MAX = 255;

/** The default `page_size` of a list. */
export const LIST_PAGE_DEFAULT = 50;

/** The path of a group. */
export const GROUP = '/v1/groups/:stream/:topic/:group';

/** Filter ids and revision numbers are u32. */
const ID_MAX = 0xffffffff;

const OPERATION_IDS = 1n << 128n;
const OPERATION_ID_PATTERN = /^[1-9][0-9]{0,38}$/;
const UUID_PATTERN = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** A string of a structured header (RFC 8941 §3.3.3) that isn't empty: printable ASCII, with `"` and `\` escaped. */
const QUOTED_PATTERN = /^"((?:[ !#-[\]-~]|\\["\\])+)"$/;

/** Returns the group in a path `…/:stream/:topic/:group`. Checks the names like {@link topicOf}. */
export function groupOf(request: FastifyRequest): GroupKey {
  const { group } = request.params as Record<'group', string>;
  const topic = topicOf(request);
  checkName('group', group);
  return { ...topic, group };
}

/**
 * Returns the topic in a path `…/:stream/:topic`. Throws `invalid_request` if a name is too long or contains U+0000,
 * which PostgreSQL can't handle.
 */
export function topicOf(request: FastifyRequest): Pick<GroupKey, 'stream' | 'topic'> {
  const { stream, topic } = request.params as Record<'stream' | 'topic', string>;
  checkName('stream', stream);
  checkName('topic', topic);
  return { stream, topic };
}

function checkName(what: string, name: string): void {
  const given = Buffer.byteLength(name);
  if (given < 1 || given > GROUP_NAME_BYTES_MAX) {
    refuse(
      'invalid_request',
      `The ${what} name in the path must be 1 to ${GROUP_NAME_BYTES_MAX} bytes long, but has ${given}.`,
      {
        limit: GROUP_NAME_BYTES_MAX,
        given,
      },
    );
  }
  if (name.includes('\0')) refuse('invalid_request', `The ${what} name in the path must not contain U+0000 (%00).`);
}

/** Returns a numeric path parameter (the route only matches digits). Throws `not_found` if it is out of range. */
export function numberOf(request: FastifyRequest, name: 'id' | 'revision', limit = ID_MAX): number {
  const value = Number((request.params as Record<typeof name, string>)[name]);
  return value > limit
    ? refuse('not_found', `The ${name} ${value} does not exist. The highest possible one is ${limit}.`, {
        limit,
        given: value,
      })
    : value;
}

/** Returns the operation id in the path. Throws `not_found` if it is out of range. */
export function operationOf(request: FastifyRequest): string {
  const { operation } = request.params as { readonly operation: string };
  return isOperationId(operation)
    ? operation
    : refuse('not_found', `Operation ${operation} does not exist. Operation ids are below 2^128.`);
}

/**
 * Returns the operation id from the `Idempotency-Key` header or the body, or generates one. Throws `invalid_request` if
 * both are given and differ.
 */
export function operationIdOf(request: FastifyRequest, inBody: string | number | undefined): string {
  const key = request.headers['idempotency-key'];
  const inHeader = typeof key === 'string' ? idOfKey(key) : undefined;
  const field = '/operation_id';
  const wanted = 'a whole number from 1 to 2^128-1 in decimal digits, such as "1001"';
  if (key !== undefined && inHeader === undefined) {
    refuse('invalid_request', `The Idempotency-Key header must be a UUID, a string in double quotes, or ${wanted}.`);
  }
  if (inBody === undefined) return inHeader ?? newOperationId();
  const id = String(inBody);
  if (!isOperationId(id)) refuse('invalid_request', `${field} must be ${wanted}.`, { field });
  if (inHeader !== undefined && inHeader !== id) {
    refuse(
      'invalid_request',
      `${field} is ${id}, but the Idempotency-Key header means ${inHeader}. Send only one of them.`,
      { field, given: id },
    );
  }
  return id;
}

/**
 * Returns the operation id that an `Idempotency-Key` stands for. A number or a UUID is its own id, with or without
 * quotes. Any other quoted text is hashed. Outcomes are stored under these ids, so the mapping must never change.
 */
function idOfKey(key: string): string | undefined {
  const quoted = QUOTED_PATTERN.exec(key)?.[1];
  const text = quoted ?? key;
  if (isOperationId(text)) return text;
  if (UUID_PATTERN.test(text)) return idOfHex(text.replaceAll('-', ''));
  return quoted === undefined ? undefined : idOfHex(createHash('sha256').update(quoted).digest('hex').slice(0, 32));
}

/** Returns 32 hex digits as an operation id, or `undefined` for zero. */
function idOfHex(hex: string): string | undefined {
  const id = BigInt(`0x${hex}`);
  return id === 0n ? undefined : String(id);
}

function isOperationId(text: string): boolean {
  return OPERATION_ID_PATTERN.test(text) && BigInt(text) < OPERATION_IDS;
}

function newOperationId(): string {
  return idOfHex(randomBytes(16).toString('hex')) ?? newOperationId();
}

/** Reads a query parameter that is `true` or `false` (the default). Throws `invalid_request`. */
export function flagOf(name: string, value = 'false'): boolean {
  if (value !== 'true' && value !== 'false') {
    refuse(
      'invalid_request',
      `The query parameter ${name} must be true or false, not ${JSON.stringify(value.slice(0, 64))}.`,
    );
  }
  return value === 'true';
}

const STATES = ['active', 'archived', 'dropped'] as const;

/** Reads the query of a list route (docs/contract/catalog.md §2). Throws `invalid_request`. */
export function listQueryOf({
  page_size,
  before_id,
  name_contains,
  state: given,
}: Partial<Record<'page_size' | 'before_id' | 'name_contains' | 'state', string>>): ListQuery {
  const state = STATES.find((one) => one === given);
  if (given !== undefined && state === undefined) {
    refuse(
      'invalid_request',
      `The query parameter state must be one of ${STATES.join(', ')}, not ${JSON.stringify(given.slice(0, 64))}.`,
    );
  }
  return {
    page_size: page_size === undefined ? LIST_PAGE_DEFAULT : integerOf('page_size', page_size, LIST_PAGE_MAX),
    ...(before_id === undefined ? {} : { before_id: integerOf('before_id', before_id, ID_MAX) }),
    ...(name_contains === undefined ? {} : { name_contains }),
    ...(state === undefined ? {} : { state }),
  };
}

function integerOf(name: string, text: string, limit: number): number {
  const value = /^[1-9][0-9]{0,15}$/.test(text) ? Number(text) : NaN;
  if (value <= limit) return value;
  const given = Number.isNaN(value) ? {} : { given: value };
  return refuse(
    'invalid_request',
    `The query parameter ${name} must be an integer from 1 to ${limit}, not ${JSON.stringify(text.slice(0, 64))}.`,
    { limit, ...given },
  );
}
