/** Combines the calls ("parts") made within one turn of the event loop into a few batched requests. */

interface OpenRequest<Part, Answer> {
  readonly parts: Part[];
  readonly answers: Promise<readonly Answer[]>;
}

export class JointRequests<Part, Answer> {
  readonly #hasRoom: (parts: readonly Part[], more: Part) => boolean;
  /** The requests that aren't sent yet. */
  readonly #open = new Map<string, OpenRequest<Part, Answer>>();

  constructor(hasRoom: (parts: readonly Part[], more: Part) => boolean) {
    this.#hasRoom = hasRoom;
  }

  /** Parts with the same `key` may share a request. The first part's `send` is used, and answers all in order. */
  async request(
    key: string,
    part: Part,
    send: (parts: readonly Part[]) => Promise<readonly Answer[]>,
  ): Promise<Answer> {
    let request = this.#open.get(key);
    if (request === undefined || !this.#hasRoom(request.parts, part)) {
      const parts: Part[] = [];
      const answers = new Promise((resolve) => setImmediate(resolve)).then(() => {
        if (this.#open.get(key)?.parts === parts) this.#open.delete(key);
        return send(parts);
      });
      request = { parts, answers };
      this.#open.set(key, request);
    }
    const at = request.parts.push(part) - 1;
    return (await request.answers)[at]!;
  }
}
