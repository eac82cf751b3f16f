/** Serves the tools on standard input and output, with the protocol's official library (docs/guides/assistants.md). */
import { type CallToolResult, McpServer } from '@modelcontextprotocol/server';
import { serveStdio } from '@modelcontextprotocol/server/stdio';
import { VERSION } from '../../core/version.js';
import { messageOf } from '../command-output.js';
import { RECORD } from './record-tool.js';
import { Replies } from './replies.js';
import { FIELDS, WHY_NO_MATCH } from './sample-tools.js';
import { SEARCH } from './search-tool.js';
import { ToolArguments } from './tool-arguments.js';
import type { Session, Tool } from './tool.js';
import { TOPICS } from './topics-tool.js';
import { VIEW_WHY } from './view-why-tool.js';

const TOOLS: readonly Tool[] = [TOPICS, FIELDS, SEARCH, RECORD, WHY_NO_MATCH];

const INSTRUCTIONS =
  'Winnow searches event logs: Kafka and Iggy topics, and files. List the topics, look at the fields of one, then ' +
  'search. Each reply is JSON. Read its is_complete and notes before you answer. Copy long numbers digit for digit.';

/** The most values in a call's arguments. No valid call has more, so a larger one is rejected without validation. */
const VALUES_MAX = 200;

const ONLY_READS = { readOnlyHint: true, destructiveHint: false, idempotentHint: true, openWorldHint: false };

export function serveTools(session: Session, say: (text: string) => void): void {
  serveStdio(() => newServer(session), { onerror: ({ message }) => say(message) });
}

function newServer(session: Session): McpServer {
  const server = new McpServer(
    { name: 'winnow', version: VERSION },
    { instructions: INSTRUCTIONS, maxToolInputElements: VALUES_MAX },
  );
  const replies = new Replies(session.replyBytesMax);
  const tools: readonly Tool[] = session.mayHaveViews ? [...TOOLS, VIEW_WHY] : TOOLS;
  for (const tool of tools) {
    const { name, title, description } = tool;
    const input = new ToolArguments(tool);
    server.registerTool(
      name,
      { title, description, inputSchema: input.published, annotations: ONLY_READS },
      async (sent, { mcpReq: { signal } }): Promise<CallToolResult> => {
        try {
          const { given, continuation, notes } = input.read(sent);
          const call = { name, given };
          await session.check?.(session.clientFor(signal));
          const findings = await (continuation === undefined
            ? tool.run(given, session, signal)
            : replies.resume(call, continuation, signal));
          // Don't store a continuation for a cancelled call: it could evict one that is in use.
          signal.throwIfAborted();
          const text = replies.textOf(call, { ...findings, notes: [...notes, ...findings.notes] });
          // There is no `structuredContent`, because the parser of a host may round its numbers.
          return { content: [{ type: 'text', text }] };
        } catch (thrown) {
          return { content: [{ type: 'text', text: replies.errorText(messageOf(thrown)) }], isError: true };
        }
      },
    );
  }
  return server;
}
