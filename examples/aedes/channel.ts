/** Calls Winnow on one channel (docs/contract/channel.md). Each message gets one reply, in order. */
interface Reply {
  readonly added?: string;
  readonly removed?: string;
  readonly warnings?: readonly { reason: string; hint: string }[];
  readonly matches?: readonly { id: string; offsets: number[] }[];
  readonly left_out?: readonly { offset: number; reason: string; filter_count: number }[];
  readonly problem?: { code: string; detail: string };
}
type OnReply = (reply: Reply) => void;
type Request = { readonly text: string; readonly onReply: OnReply };
export type Channel = ReturnType<typeof openChannel>;

export function openChannel(url: string, headers: Record<string, string>, onLost: (why: string) => void) {
  const filters = new Map<string, Request>();
  let unanswered: Request[] = [];
  let socket: WebSocket;
  let isClosed = false;

  function connect(): void {
    // A new connection has no filters, so they go ahead of the messages that are still unanswered.
    unanswered = [...filters.values(), ...unanswered];
    filters.clear();
    socket = new WebSocket(url, { headers });
    socket.addEventListener('open', () => unanswered.forEach(({ text }) => socket.send(text)));
    socket.addEventListener('message', ({ data }) => {
      const reply: Reply = JSON.parse(data);
      const request = unanswered.shift()!;
      if (reply.added !== undefined) filters.set(reply.added, request);
      if (reply.removed !== undefined) filters.delete(reply.removed);
      request.onReply(reply);
    });
    socket.addEventListener('close', ({ code, reason }) => {
      if (isClosed) return;
      // Node's WebSocket doesn't tell a refused key from a service that is down.
      onLost(`${code} ${reason || 'Winnow is unreachable, or refuses the key.'}`);
      setTimeout(() => isClosed || connect(), 500);
    });
  }

  function send(message: object, onReply: OnReply): void {
    const text = JSON.stringify(message);
    unanswered.push({ text, onReply });
    if (socket.readyState === WebSocket.OPEN) socket.send(text);
  }

  connect();
  return {
    /** `onReply` is called again after each reconnection. */
    add: (id: string, filter: string, onReply: OnReply) =>
      send({ add: { id, dialect: 'cel', filter_text: filter, codec: 'json' } }, onReply),
    remove: (id: string) => send({ remove: id }, () => undefined),
    match: (records: object[], onReply: OnReply) => send({ records }, onReply),
    close(): void {
      isClosed = true;
      socket.close();
    },
  };
}
