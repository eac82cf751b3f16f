/** The interface of an MCP tool, and shared arguments. Their descriptions are an assistant's only documentation. */
import * as z from 'zod';
import type { FilterDefinition, Winnow } from '../../client/client.js';
import { EXPRESSION_DIALECT } from '../filter-options.js';
import type { Findings } from './replies.js';
import type { LocatedTopic } from './topic-places.js';

export const CODEC = z
  .enum(['auto', 'json', 'text', 'cbor', 'msgpack'])
  .optional()
  .describe('Rarely needed. auto reads JSON, and Avro and Protobuf that name their schema. text reads plain lines.');

export const TOPIC = z.string().describe('A name from the tool topics.');

export const SOURCE = z
  .string()
  .optional()
  .describe('A source from the tool topics. Needed only if the names fit topics of several sources.');

/** An empty list counts as left out. */
export const PATHS = z.array(z.string()).optional();

export const SELECT = PATHS.describe('Show only the values at these paths, such as ["id", "customer.name"].');

/** The service that the tools call. */
export interface ToolService {
  /** Returns a client whose requests end when `signal` aborts. */
  readonly clientFor: (signal: AbortSignal) => Winnow;
  /** Runs before each call, and throws if nothing may be read. */
  readonly check?: (winnow: Winnow) => Promise<void>;
  /** True for a local input file with a line that isn't UTF-8. It is known only once the file was searched. */
  readonly hasOtherEncoding?: (topic: LocatedTopic) => boolean;
  /** Connection checks for startup. Each tries one server, and throws a `Refusal` if it can't be used. */
  readonly visits: readonly (() => Promise<void>)[];
  /** True if the tools start even though a connection check finds a configuration error. */
  readonly mayLackServers?: boolean;
  /** True for a separately running service. The one inside this process has no catalog, and so no views. */
  readonly mayHaveViews?: boolean;
}

/** What the command was given. */
export interface Session extends ToolService {
  /** The default codec, for calls that name none. */
  readonly codec: z.infer<typeof CODEC>;
  readonly replyBytesMax: number;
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
