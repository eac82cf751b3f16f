/**
 * Validates the arguments of an MCP tool call. Some hosts can't omit an argument, and send null, "" or [] instead.
 *
 * Invariant: the published schemas don't list null, because several hosts refuse a tool whose argument has two types.
 */
import type { StandardSchemaWithJSON } from '@modelcontextprotocol/server';
import * as z from 'zod';
import { refuse } from '../../core/error-codes.js';
import type { Tool } from './tool.js';

const CONTINUATION = z
  .string()
  .optional()
  .describe('From the previous reply, to go on where it ended. Repeat all other arguments unchanged.');

const EMPTY_FILTER = 'The filter is empty, so every record matches.';

export interface GivenArguments {
  readonly given: Record<string, unknown>;
  readonly continuation: string | undefined;
  readonly notes: readonly string[];
}

export class ToolArguments {
  /** The schema for the MCP library to publish. It validates nothing, as the library's errors have unbounded size. */
  readonly published: StandardSchemaWithJSON<Record<string, unknown>>;
  readonly #schema: z.ZodObject;
  readonly #optional: ReadonlySet<string>;

  constructor({ input }: Tool) {
    // If a misspelt `filter` were ignored, every record would match.
    const schema = z.strictObject({ ...input.shape, continuation: CONTINUATION });
    const members = Object.entries<z.ZodType>(schema.shape);
    this.#schema = schema;
    this.#optional = new Set(members.filter(([, type]) => type.safeParse(undefined).success).map(([name]) => name));
    const validate = (value: unknown): { value: Record<string, unknown> } => ({ value: { ...(value as object) } });
    this.published = { '~standard': { ...schema['~standard'], validate } };
  }

  /** Refuses what the schema doesn't allow. */
  read(sent: Record<string, unknown>): GivenArguments {
    const meant = Object.entries(sent).filter(([name, value]) => !(this.#optional.has(name) && isEmpty(value)));
    const { data, error } = this.#schema.safeParse(Object.fromEntries(meant));
    if (error !== undefined) refuse('invalid_request', `Invalid arguments. ${error.issues.map(issueText).join(' ')}`);
    const { continuation, ...given } = data;
    // Unlike null, an empty string or list may mean that the assistant's filter was lost, so add a note.
    const notes = sent['filter'] !== null && isEmpty(sent['filter']) ? [EMPTY_FILTER] : [];
    return { given, continuation: continuation as string | undefined, notes };
  }
}

function isEmpty(value: unknown): boolean {
  return value === null || value === '' || (Array.isArray(value) && value.length === 0);
}

function issueText({ path, message }: z.core.$ZodIssue): string {
  return path.length === 0 ? `${message}.` : `${path.join('.')}: ${message}.`;
}
