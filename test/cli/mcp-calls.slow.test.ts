/** The size of the replies of `winnow mcp`, and the end of a cancelled call. */
import { describe, expect, it } from 'vitest';
import { callClient } from '../../src/cli/mcp/call-client.js';
import { RECORD } from '../../src/cli/mcp/record-tool.js';
import { type Findings, Replies } from '../../src/cli/mcp/replies.js';
import { REPLY_BYTES_DEFAULT, REPLY_BYTES_MIN } from '../../src/cli/mcp/reply-sizes.js';
import { FIELDS, WHY_NO_MATCH } from '../../src/cli/mcp/sample-tools.js';
import { SEARCH } from '../../src/cli/mcp/search-tool.js';
import type { Session, Tool } from '../../src/cli/mcp/tool.js';
import { TOPICS } from '../../src/cli/mcp/topics-tool.js';
import { REASON_NAMES } from '../../src/core/record/verdict.js';

const CALL = { name: 'search', given: {} };
const MOST = Number.MAX_SAFE_INTEGER;

const LARGEST_TOTALS = {
  ...Object.fromEntries(
    ['examined', 'examined_bytes', 'matched', 'broken', 'deleted', 'torn_bytes'].map((name) => [name, MOST]),
  ),
  left_out: Object.fromEntries(Object.values(REASON_NAMES).map((reason) => [reason, MOST])),
  share_read: 1 / 3,
};

function bytesAsMessage(text: string): number {
  return Buffer.byteLength(JSON.stringify({ jsonrpc: '2.0', id: MOST, result: { content: [{ type: 'text', text }] } }));
}

describe.each([REPLY_BYTES_MIN, REPLY_BYTES_DEFAULT])('a reply of at most %d bytes', (bytesMax) => {
  it.each(['a', '注', '😀', '"', '\u0001', '\ud800'])('holds items, notes and errors full of %j', async (character) => {
    const replies = new Replies(bytesMax);
    const items = [10, 400, 900, bytesMax, 5].map((length) => JSON.stringify({ value: character.repeat(length) }));
    const notes = Array.from({ length: 10 }, (_, n) => `${n}${character.repeat(1000)}`);
    let findings: Findings | undefined = { items, notes, totals: LARGEST_TOTALS, isComplete: true };
    let shown = '';
    while (findings !== undefined) {
      const text = replies.textOf(CALL, findings);
      expect(bytesAsMessage(text)).toBeLessThanOrEqual(bytesMax);
      const reply = JSON.parse(text);
      // Some notes are left out.
      expect(reply.is_complete).toBe(false);
      for (const item of reply.untrusted_data) shown += item.text ?? JSON.stringify(item);
      findings = reply.continuation && (await replies.resume(CALL, reply.continuation, new AbortController().signal));
    }
    expect(shown).toBe(items.join(''));
    expect(bytesAsMessage(replies.errorText(character.repeat(40_000)))).toBeLessThanOrEqual(bytesMax);
  });
});

it.each<[string, Tool, Record<string, unknown>]>([
  ['topics', TOPICS, { pattern: '*' }],
  ['fields', FIELDS, { topic: 'orders' }],
  ['search', SEARCH, { topics: ['orders'], filter: 'true' }],
  ['record', RECORD, { topic: 'orders', partition: 0, offset: 0 }],
  ['why_no_match', WHY_NO_MATCH, { topic: 'orders', filter: 'true' }],
])('a cancelled call of %s ends its request, and sends no other', async (_name, tool, given) => {
  const call = new AbortController();
  const reads: AbortSignal[] = [];
  const answer: typeof fetch = async (url, init) => {
    if (String(url).endsWith('/v1/sources')) return Response.json({ sources: [{ kind: 'store', name: 'data' }] });
    if (String(url).includes('offsets=false')) return Response.json({ topics: [{ stream: 'data', topic: 'orders' }] });
    reads.push(init!.signal!);
    call.abort();
    init!.signal!.throwIfAborted();
    return Response.json({});
  };
  const session: Session = {
    clientFor: (signal) => callClient({ address: 'http://winnow.test', fetch: answer }, signal),
    visits: [],
    codec: undefined,
    replyBytesMax: REPLY_BYTES_DEFAULT,
  };
  await expect(tool.run(given, session, call.signal)).rejects.toThrow(/broke off|aborted/);
  expect(reads).toHaveLength(1);
});
