/** Settings for a service with API keys. A key's name is also its secret. */
import { createHash } from 'node:crypto';

const GRANTS = { broker: 'scan stream:*/*', elsewhere: 'scan stream:other/*' };

export const KEYS = {
  WINNOW_AUTH_KEYS: Object.entries(GRANTS)
    .map(([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`)
    .join(','),
};
