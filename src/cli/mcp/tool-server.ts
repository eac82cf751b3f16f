/** Serves the tools on standard input and output, with the protocol's official library (docs/guides/assistants.md). */
import { type CallToolResult, McpServer } from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
import * as z from 'zod';
import { VERSION } from '../../core/version.js';
import { messageOf } from '../command-output.js';
import { RECORD } from './record-tool.js';
import { errorText, Replies } from './replies.js';
import { FIELDS, WHY_NO_MATCH } from './sample-tools.js';
import { SEARCH } from './search-tool.js';
import type { Session, Tool } from './tool.js';
import { TOPICS } from './topics-tool.js';

const TOOLS: readonly Tool[] = [TOPICS, FIELDS, SEARCH, RECORD, WHY_NO_MATCH];

const INSTRUCTIONS =
  'Winnow searches event logs: Kafka and Iggy topics, and files. List the topics, look at the fields of one, then ' +
  'search. Each reply is JSON. Read its is_complete and notes before you answer. Copy long numbers digit for digit.';

/** No valid call has more. The library's error has a sentence for each wrong value, and must fit a reply. */
const VALUES_MAX = 200;

const ONLY_READS = { readOnlyHint: true, destructiveHint: false, idempotentHint: true, openWorldHint: false };

const CONTINUATION = z
  .string()
  .optional()
  .describe('From the previous reply, to go on where it ended. Repeat all other arguments unchanged.');

export function serveTools(session: Session, say: (text: string) => void): void {
  serveStdio(() => newServer(session), { onerror: ({ message }) => say(message) });
}

function newServer(session: Session): McpServer {
  const server = new McpServer(
    { name: 'winnow', version: VERSION },
    { instructions: INSTRUCTIONS, maxToolInputElements: VALUES_MAX },
  );
  const replies = new Replies();
  for (const tool of TOOLS) {
    const { name, title, description, input } = tool;
    // If a misspelt `filter` were ignored, every record would match.
    const inputSchema = z.strictObject({ ...input.shape, continuation: CONTINUATION });
    server.registerTool(
      name,
      { title, description, inputSchema, annotations: ONLY_READS },
      async ({ continuation, ...given }, { mcpReq: { signal } }): Promise<CallToolResult> => {
        const call = { name, given };
        try {
          await session.check?.();
          const findings = await (continuation
            ? replies.goOn(call, continuation, signal)
            : tool.run(given, session, signal));
          // There is no `structuredContent`, because the parser of a host may round its numbers.
          return { content: [{ type: 'text', text: replies.textOf(call, findings) }] };
        } catch (thrown) {
          return { content: [{ type: 'text', text: errorText(messageOf(thrown)) }], isError: true };
        }
      },
    );
  }
  return server;
}
