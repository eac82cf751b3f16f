/** A schema registry on loopback, with Confluent's API. Its errors are those recorded from Karapace. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

/** A benchmark runs this file from `dist/`, which has no fixtures. */
const TESTS = import.meta.url.endsWith('.ts') ? '..' : '../../../test';

export function recordedLines<Line>(name: 'records' | 'replies'): Line[] {
  const text = readFileSync(new URL(`${TESTS}/fixtures/registry/${name}.jsonl`, import.meta.url), 'utf8');
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
}

export const RECORDED_REPLIES = recordedLines<{ path: string; status: number; body: object }>('replies');

/** For each kind of path that leads nowhere, a path like it that was recorded. */
const MISSING_PATHS: readonly (readonly [RegExp, string])[] = [
  [/^\/schemas\/ids\//, '/schemas/ids/0'],
  [/^\/subjects\/.*\/latest$/, '/subjects/none-value/versions/latest'],
  [/^\/subjects\//, '/subjects/avro-value/versions/9?deleted=true'],
  [/^/, '/wrong/schemas/ids/1'],
];

/** What else a registry knows about a schema with an id. */
interface Extras {
  readonly guid?: string;
  /** The schema becomes the latest version of this subject. */
  readonly subject?: string;
  readonly ruleSet?: object;
}

export class MockRegistry {
  url = '';
  /** While this is true, every request gets the status 503. */
  isDown = false;
  /** False for a registry that lacks the routes for GUIDs, as Karapace does. */
  hasGuids = true;
  readonly requests: { readonly path: string; readonly authorization: string | undefined }[] = [];
  lastHeaders: IncomingHttpHeaders = {};
  /** Each of these answers one request, before the registry answers any. */
  readonly mishaps: ((reply: ServerResponse) => unknown)[] = [];
  /** The reply for each path. */
  readonly bodies = new Map<string, object>();
  private readonly server = createServer(({ url: path = '', headers }, reply) => {
    this.requests.push({ path, authorization: headers.authorization });
    this.lastHeaders = headers;
    // Confluent's deserializers send a subject with the id, and its registry falls back to the id alone.
    const { status, body } = this.replyTo(path.replace(/\?subject=.*/, ''));
    if (this.mishaps.length > 0) this.mishaps.shift()!(reply);
    else if (this.isDown) reply.writeHead(503).end();
    else reply.writeHead(status).end(JSON.stringify(body));
  });

  async start(): Promise<this> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    return this;
  }

  /** Registers a schema under an id, or as version 1 of a subject. A reference is named like its subject. */
  add(
    place: number | string,
    schema: string,
    uses: readonly string[] = [],
    schemaType?: string,
    extras: Extras = {},
  ): void {
    const { guid, subject, ruleSet } = extras;
    const references = uses.length === 0 ? undefined : uses.map((name) => ({ name, subject: name, version: 1 }));
    const body = { schema, schemaType, references, guid, ruleSet };
    const path =
      typeof place === 'number'
        ? `/schemas/ids/${place}`
        : `/subjects/${encodeURIComponent(place)}/versions/1?deleted=true`;
    this.bodies.set(path, body);
    if (subject !== undefined) {
      this.bodies.set(`/subjects/${encodeURIComponent(subject)}/versions/latest`, { ...body, id: place, subject });
      this.bodies.set(`/schemas/ids/${place}/versions?deleted=true`, [{ subject, version: 1 }]);
    }
    if (guid !== undefined) this.addGuid(Number(place), guid);
  }

  addGuid(id: number, guid: string): void {
    const body = { ...this.bodies.get(`/schemas/ids/${id}`), guid };
    this.bodies.set(`/schemas/ids/${id}`, body);
    this.bodies.set(`/schemas/guids/${guid}`, body);
    this.bodies.set(`/schemas/guids/${guid}/ids`, [{ context: '.', id }]);
  }

  async stop(): Promise<void> {
    this.server.closeAllConnections();
    await once(this.server.close(), 'close');
  }

  private replyTo(path: string): { readonly status: number; readonly body: object } {
    const body = !this.hasGuids && path.includes('/guids/') ? undefined : this.bodies.get(path);
    if (body !== undefined) return { status: 200, body };
    const route = this.hasGuids ? path.replace('/guids/', '/ids/') : path;
    const [, like] = MISSING_PATHS.find(([kind]) => kind.test(route))!;
    return RECORDED_REPLIES.find((recorded) => recorded.path === like)!;
  }
}
