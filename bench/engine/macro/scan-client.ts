/**
 * A bare client for timing: MessagePack bodies over one kept connection, the reply handed over as it came.
 */
import { Agent, request } from 'node:http';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import { Checksum } from '../../support/harness.js';
import { decodeMsgpackFrames } from '../../../test/support/msgpack-frames.js';

/** What the measurements look at in a frame of a reply. */
export interface ReplyFrame {
  readonly frame?: string;
  readonly examined?: number;
  readonly examined_bytes?: number;
  readonly matched?: number;
  readonly offsets?: readonly number[];
  readonly records?: { readonly offsets: readonly number[]; readonly bytes: Uint8Array };
  readonly filters?: readonly { readonly id: string; readonly stop: string; readonly continuation: string }[];
  readonly stop?: string;
  readonly continuation?: string;
}

interface ClientOptions {
  readonly agent?: Agent | undefined;
  readonly shard?: string;
  readonly apiKey?: string | undefined;
}

export class ScanClient {
  private readonly agent: Agent;
  private readonly address: string;
  private readonly headers: Record<string, string>;

  /** An `https` address needs an agent of `node:https`. */
  constructor(address: string, { agent, shard, apiKey }: ClientOptions = {}) {
    this.agent = agent ?? new Agent({ keepAlive: true, maxSockets: 1 });
    this.headers = { ...(shard && { 'winnow-shard': shard }), ...(apiKey && { authorization: `Bearer ${apiKey}` }) };
    this.address = address;
  }

  /** Posts a scan and resolves with the whole body of its reply. Rejects unless it is answered 200. */
  post(body: Uint8Array, accept: string, type = 'application/msgpack'): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const headers = { ...this.headers, 'content-type': type, 'content-length': body.length, accept };
      const sent = request(`${this.address}/v1/scan`, { method: 'POST', agent: this.agent, headers }, (reply) => {
        const chunks: Buffer[] = [];
        reply.on('data', (chunk: Buffer) => chunks.push(chunk));
        reply.on('error', reject);
        reply.on('end', () => {
          const bytes = Buffer.concat(chunks);
          const status = reply.statusCode;
          if (status === 200) return resolve(bytes);
          const fault = new Error(`a scan was answered ${status}: ${bytes.toString('latin1', 0, 500)}`);
          reject(Object.assign(fault, { status }));
        });
      });
      sent.on('error', reject);
      sent.end(body);
    });
  }

  /** Posts a scan that is to run to the end of its segments, and resolves with the frames of its reply. */
  async scanToEnd(body: Uint8Array): Promise<readonly ReplyFrame[]> {
    return framesToEnd(await this.postForFrames(body));
  }

  /** Posts a scan and resolves with the frames of its reply as they came, for {@link framesToEnd}. */
  postForFrames(body: Uint8Array): Promise<Buffer> {
    return this.post(body, 'application/vnd.winnow.frames+msgpack');
  }

  /** The text of `/metrics`. */
  async metrics(): Promise<string> {
    return (await fetch(`${this.address}/metrics`)).text();
  }

  close(): void {
    this.agent.destroy();
  }
}

/** Takes a call of {@link ScanClient.post}, and gives undefined if it is answered 429. */
export async function unlessRefused(reply: Promise<Buffer>): Promise<Buffer | undefined> {
  try {
    return await reply;
  } catch (thrown) {
    if ((thrown as { status?: number }).status === 429) return undefined;
    throw thrown;
  }
}

/** The frames of a reply to a scan that was to run to the end of its segments. Throws if it did not. */
export function framesToEnd(reply: Buffer): readonly ReplyFrame[] {
  const frames = decodeMsgpackFrames(reply) as ReplyFrame[];
  const stops = new Set(frames.at(-1)?.filters?.map(({ stop }) => stop));
  if (stops.size !== 1 || !stops.has('end_of_visible')) throw new Error(`a scan ended by ${[...stops].join()}`);
  return frames;
}

export function scanBody(parts: Record<string, unknown>): Uint8Array {
  return encodeMsgpack(scanRequest(parts));
}

/** The members that every request here has, with budgets that let a scan run to its end. */
export function scanRequest(parts: Record<string, unknown>): object {
  return {
    v: 1,
    source: { stream: 'bench', topic: 'orbit' },
    partition_id: 0,
    count: 1000,
    max_reply_bytes: 8 * 1024 * 1024,
    max_examined: 1_000_000,
    max_examined_bytes: 1024 * 1024 * 1024,
    deadline_ms: 60_000,
    pages: 10_000,
    ...parts,
  };
}

/** The checksum of the offsets in a reply for {@link framesToEnd}. */
export function checksumOf(reply: Buffer): number {
  const checksum = new Checksum();
  for (const { records } of framesToEnd(reply)) {
    for (const offset of records?.offsets ?? []) checksum.add(offset);
  }
  return checksum.value;
}
