/** What a tool is, and the arguments that several tools take. An assistant has no manual but their descriptions. */
import * as z from 'zod';
import type { FilterDefinition, Winnow } from '../../client/client.js';
import { EXPRESSION_DIALECT } from '../filter-options.js';
import type { Findings } from './replies.js';

export const CODEC = z
  .enum(['auto', 'json', 'text', 'cbor', 'msgpack'])
  .optional()
  .describe('Rarely needed. auto reads JSON, and Avro and Protobuf that name their schema. text reads plain lines.');

export const TOPIC = z.string().describe('A name from the tool topics.');

export const SOURCE = z
  .string()
  .optional()
  .describe('A source from the tool topics. Needed only if the names fit topics of several sources.');

export const PATHS = z.array(z.string()).min(1).optional();

export const SELECT = PATHS.describe('Show only the values at these paths, such as ["id", "customer.name"].');

/** What the command was given. */
export interface Session {
  readonly winnow: Winnow;
  /** Runs before each call, and throws if nothing may be read. */
  readonly check?: () => Promise<void>;
  /** For calls that name none. */
  readonly codec: z.infer<typeof CODEC>;
}

export interface Tool<Input extends z.ZodObject = z.ZodObject> {
  readonly name: string;
  readonly title: string;
  readonly description: string;
  /** Without `continuation`, which every tool gets. */
  readonly input: Input;
  run(given: z.infer<Input>, session: Session, signal: AbortSignal): Promise<Findings>;
}

export function definitionOf(filter: string, codec: Session['codec']): FilterDefinition {
  return { dialect: EXPRESSION_DIALECT, filter, ...(codec && { codec }) };
}
