/** Puts a service with a mock broker in the state that the examples of views in `/openapi.json` assume. */
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { viewKey } from '../../../src/core/view-key.js';
import { SATELLITES } from '../../../src/server/http/routes/openapi-examples.js';
import { ask } from '../http-service.js';

export async function saveView(
  service: { readonly port: number },
  { name, topic }: Record<'name' | 'topic', string>,
): Promise<void> {
  const body = JSON.stringify({ topic, ...SATELLITES });
  const { status, text } = await ask(service, { method: 'PUT', path: `/v1/views/${name}`, body });
  if (status !== 200) throw new Error(text);
}

/** Notes what the proxy does when a view meets a bad record at offset 1 of partition 0. */
export async function stickView(catalog: Catalog, name: string): Promise<void> {
  const group = viewKey('kafka', name);
  const { identity, policy_generation } = (await catalog.progress.of(group))!.group;
  const fault = { partition_id: 0, offset: 1, reason: 'malformed', byProxy: true } as const;
  await catalog.progress.note([
    { group, generation: '', policy: { group_id: identity.group_id, policy_generation }, fault },
  ]);
}
