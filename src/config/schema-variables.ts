/** Reads the settings of `[schemas]` from their variables, for commands that run without a service and its file. */
import { refuse } from '../core/error-codes.js';
import { GivenSettings, type Variables } from './given.js';
import { readRegistry, type RegistrySettings } from './registry-url.js';
import { isFault } from './setting.js';
import { SETTINGS } from './settings.js';

const REGISTRY_VARIABLE = /^WINNOW_SCHEMAS_REGISTRY_((URL|TOKEN)(_FILE)?|CLUSTER|IDENTITY_POOL)$/;

/** `url` takes the place of its variable. Throws `invalid_request` for a wrong value. */
export function readSchemaVariables(
  env: Variables,
  url?: string,
): { readonly registry: RegistrySettings | undefined; readonly idBytes: 4 | 8 } {
  const variables = Object.entries(env).filter(([name]) => REGISTRY_VARIABLE.test(name));
  const given = new GivenSettings().addVariables(Object.fromEntries(variables));
  // SAFETY: the value of a variable is text.
  const part = (key: string): string => (given.value('schemas', `registry_${key}`) ?? '') as string;
  const tokenFile = given.fileOf('schemas', 'registry_token');
  const registry = readRegistry(url ?? part('url'), part('token'), part('cluster'), part('identity_pool'), tokenFile);
  if (given.faults.length > 0) refuse('invalid_request', `${given.faults.join('; ')}.`);
  if (isFault(registry)) refuse('invalid_request', `Schema registry: ${registry.fault}.`);
  const setting = SETTINGS.schemas.id_bytes;
  const idBytes = setting.read(env['WINNOW_SCHEMAS_ID_BYTES'] ?? setting.fallback, 'id_bytes');
  if (isFault(idBytes)) refuse('invalid_request', `WINNOW_SCHEMAS_ID_BYTES: ${idBytes.fault}.`);
  return { registry, idBytes };
}
