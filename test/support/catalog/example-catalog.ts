/** Fills a new catalog with what the examples in `/openapi.json` refer to. */
import {
  FREE_GROUP_EXAMPLE,
  GROUP_EXAMPLE,
  PAST_GROUP_EXAMPLE,
} from '../../../src/server/http/routes/catalog-examples.js';
import { SATELLITES } from '../../../src/server/http/routes/openapi-examples.js';
import { ask } from '../http-service.js';

/** The filters 1 and 2, and three groups of which two have this filter as their own. */
export async function saveWhatExamplesSpeakOf(service: { readonly port: number }): Promise<void> {
  const save = async (method: string, path: string, body: object): Promise<void> => {
    const { status, text } = await ask(service, { method, path, body: JSON.stringify(body) });
    if (status !== 200) throw new Error(`${method} ${path}: ${text}`);
  };
  for (const name of ['shared', 'unwanted']) await save('POST', '/v1/filters', { name, ...SATELLITES });
  for (const key of [GROUP_EXAMPLE, FREE_GROUP_EXAMPLE, PAST_GROUP_EXAMPLE]) {
    const path = `/v1/groups/${[key.stream, key.topic, key.group].map(encodeURIComponent).join('/')}`;
    await save('PUT', path, {});
    if (key !== PAST_GROUP_EXAMPLE)
      await save('PUT', `${path}/filter`, { ...SATELLITES, overrule: ['stream_missing'] });
  }
}
