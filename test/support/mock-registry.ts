/** A schema registry on loopback, with the replies and error codes of Confluent's API. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

export class MockRegistry {
  url = '';
  readonly requests: { readonly path: string; readonly authorization: string | undefined }[] = [];
  /** Each of these answers one request, before the registry answers any. */
  readonly mishaps: ((reply: ServerResponse) => unknown)[] = [];
  private readonly bodies = new Map<string, object>();
  private readonly server = createServer(({ url: path = '', headers }, reply) => {
    this.requests.push({ path, authorization: headers.authorization });
    const body = this.bodies.get(path);
    const missing = { error_code: path.startsWith('/schemas') ? 40_403 : 40_401 };
    if (this.mishaps.length > 0) this.mishaps.shift()!(reply);
    else reply.writeHead(body === undefined ? 404 : 200).end(JSON.stringify(body ?? missing));
  });

  async start(): Promise<this> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    return this;
  }

  /** Registers a schema under an id, or as version 1 of a subject. A reference is named like its subject. */
  add(place: number | string, schema: string, uses: readonly string[] = [], schemaType?: string): void {
    const path =
      typeof place === 'number'
        ? `/schemas/ids/${place}`
        : `/subjects/${encodeURIComponent(place)}/versions/1?deleted=true`;
    const references = uses.length === 0 ? undefined : uses.map((name) => ({ name, subject: name, version: 1 }));
    this.bodies.set(path, { schema, schemaType, references });
  }

  async stop(): Promise<void> {
    this.server.closeAllConnections();
    await once(this.server.close(), 'close');
  }
}
