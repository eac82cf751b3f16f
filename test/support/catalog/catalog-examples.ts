/**
 * Fills a new catalog with the things that the examples in `/openapi.json` refer to (`src/server/http/routes/catalog-examples.ts`).
 */
import {
  FREE_GROUP_EXAMPLE,
  GROUP_EXAMPLE,
  PAST_GROUP_EXAMPLE,
} from '../../../src/server/http/routes/catalog-examples.js';
import { EXAMPLE_FILTER } from '../../../src/server/http/routes/openapi-examples.js';
import { ask } from '../http-service.js';

/** The filters 1 and 2, and three groups of which two have this filter as their own. */
export async function saveWhatExamplesSpeakOf(service: { readonly port: number }): Promise<void> {
  const save = async (method: string, path: string, body: object): Promise<void> => {
    const { status, text } = await ask(service, { method, path, body: JSON.stringify(body) });
    if (status !== 200) throw new Error(`${method} ${path}: ${text}`);
  };
  for (const name of ['shared', 'unwanted']) await save('POST', '/v1/filters', { name, filter: EXAMPLE_FILTER });
  for (const key of [GROUP_EXAMPLE, FREE_GROUP_EXAMPLE, PAST_GROUP_EXAMPLE]) {
    const path = `/v1/groups/${[key.stream, key.topic, key.group].map(encodeURIComponent).join('/')}`;
    await save('PUT', path, {});
    if (key !== PAST_GROUP_EXAMPLE) await save('PUT', `${path}/filter`, { filter: EXAMPLE_FILTER });
  }
}
